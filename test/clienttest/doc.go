// Package clienttest runs official Nacos clients for tests, each in a process of its own: the Go SDKs
// 1.x (gosdk) and 2.x (gosdk2), those for Node (node), Python (python) and Rust (rust), and the Java
// client (java). Each has a small runner.
//
// A runner reads requests, a line of JSON each, and answers with replies and events, in any
// order; it ends when its input does, at once and without deregistering anything:
//
//	{"id":1,"op":"create","client":"c","args":{"servers":"host:port,…","namespace":"","dir":"/tmp/x","user":"u","password":"p","ca":"/tmp/ca.pem"}}
//	{"id":1,"ok":{"sdk":"1.1.6","hosts":[…],"services":[…]}}
//	{"id":2,"error":"text"}
//	{"event":"push","client":"c","service":"s","group":"g","hosts":[…],"at":1700000000000}
//
// The operations are create, register, deregister, list (all instances), select (healthy
// ones if args.healthy), subscribe, unsubscribe, services and close; for configurations, whose data id
// is in args.service, publishConfig, getConfig, removeConfig and listenConfig, which is told with events
// "config". Each reply tells the
// version of the SDK as the SDK or its package says it; the suite checks it against the name
// of the client.
package clienttest
