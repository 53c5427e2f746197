// Package clienttest runs official Nacos clients for tests, each in its own process: the Go SDKs
// 1.x (gosdk) and 2.x (gosdk2), the SDKs for Node (node), Python (python) and Rust (rust), and the
// Java client (java). Each has a small runner.
//
// A runner reads one JSON request per line, and writes replies and events in any order. When its
// input is closed it exits at once, without deregistering anything:
//
//	{"id":1,"op":"create","client":"c","args":{"servers":"host:port,…","namespace":"","dir":"/tmp/x","user":"u","password":"p","ca":"/tmp/ca.pem"}}
//	{"id":1,"ok":{"sdk":"1.1.6","hosts":[…],"services":[…]}}
//	{"id":2,"error":"text"}
//	{"event":"push","client":"c","service":"s","group":"g","hosts":[…],"at":1700000000000}
//
// The naming operations are create, register, deregister, list (all instances), select (healthy
// ones if args.healthy), subscribe, unsubscribe, services and close. The config operations take the
// data ID in args.service; they are publishConfig, getConfig, removeConfig and listenConfig, which
// reports changes as "config" events. The Java client 3.x also has watchConfigs and watchServices,
// which take a pattern and report "name" events. Each reply includes the version that the SDK or
// its package reports, and the tests check it against the client's name.
package clienttest
