// Package replace tests replacing the Java nodes of a Nacos 1.4 cluster and rolling back, as an
// operator would. It runs the load of package loadtest meanwhile and checks what clients observe.
//
// Most tests simulate the Java nodes, and -short runs one of them. The others take an hour and need
// an unpacked Nacos release, without which they are skipped:
//
//	NACOS_1X_HOME=/opt/nacos go test -parallel 4 -timeout 150m ./test/replace
package replace
