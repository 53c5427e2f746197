// Package cutover tests the replacement of a Nacos 2.x on all machines at once, and its rollback:
// the real binary and a real database against simulated Java processes. Run it with make cutover.
package cutover
