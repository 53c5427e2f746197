// Package logging writes the log files that Nacos operators know: nacos.log, naming-server.log,
// naming-raft.log and naming-push.log. Each has one event per line and is rotated by size, keeping
// a limited number of old files.
//
// A line has the local time, the level, the verbatim message and then the attributes: "2026-05-04
// 13:01:02,345 INFO upgrade check result true node=10.0.0.1:8848". Scripts search for messages, so
// their wording is part of the public interface.
package logging
