// Package nacos speaks to the other side of a bridge as its clients do: to Nacos 2.x and later, and to Nactor, over gRPC, to Nacos
// 1.x over HTTP. What is registered there, and what is watched, is said again after each loss of a connection.
//
// Imports: internal/nacosclient, naming.
package nacos
