// Package bench contains load generators for HTTP and gRPC, a minimal 2.x client, and the benchmarks
// of cmd/nactor-bench. Throughput is reported as a ratio to a baseline: in one run on one machine,
// the same generator alternates between the server under test and a bare fasthttp or grpc-go server
// whose responses have the same size.
package bench
