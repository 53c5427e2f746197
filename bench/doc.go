// Package bench contains an HTTP load generator, a minimal 2.x client, and the benchmarks of
// cmd/nactor-bench. Throughput is reported as a ratio to a baseline: in one run on one machine, the
// same client alternates between the server under test and a bare fasthttp handler whose responses
// have the same size.
package bench
