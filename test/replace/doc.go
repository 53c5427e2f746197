// Package rolling tests replacing the Java nodes of a Nacos 1.4 cluster and rolling back, as an
// operator would. It runs the load of package loadtest meanwhile and checks what clients observe.
//
// Two tests simulate the Java nodes, for what only real processes show; test/sim has the other
// scenarios. The rest take an hour and need an unpacked Nacos release, without which they are skipped:
//
//	NACOS_1X_HOME=/opt/nacos go test -tags full -parallel 4 -timeout 150m ./test/replace
//
// TestThereAndBack prints a table of what clients have seen in each step. Its size is set by flags:
//
//	go test -tags full -v -timeout 1h -run ThereAndBack/database ./test/replace -args -bulk 2000 -configs 3000
package rolling
