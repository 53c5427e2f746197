// Package replace tests replacing the Java nodes of a Nacos 1.4 cluster and rolling back, as an
// operator would. It runs the load of package loadtest meanwhile and checks what clients observe.
//
// Most tests simulate the Java nodes, and -short runs one of them. The others take an hour and need
// an unpacked Nacos release, without which they are skipped:
//
//	NACOS_1X_HOME=/opt/nacos go test -parallel 4 -timeout 150m ./test/replace
//
// TestThereAndBack, with real nodes, and TestPause, with simulated ones, print a table of what clients
// have seen in each step. Their sizes are flags:
//
//	go test -v -timeout 1h -run ThereAndBack/database ./test/replace -args -bulk 2000 -configs 3000
//	go test -v -timeout 1h -run TestPause ./test/replace -args -sizes 500,5000,20000
package replace
