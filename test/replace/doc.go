// Package replace replaces Java nodes of Nacos 1.4 under the load of package loadtest, as an
// operator does, gives their places back, and checks what clients noticed.
//
// Most tests simulate the Java nodes, and -short runs one of them. The others need an unpacked
// release of Nacos and take an hour. They are skipped without it:
//
//	NACOS_1X_HOME=/opt/nacos go test -parallel 4 -timeout 150m ./test/replace
package replace
