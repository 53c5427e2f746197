// Package nacos is the bridge's client of the remote server. Like a Nacos SDK, it uses gRPC for
// Nacos 2.x and later and for Nactor, and HTTP for Nacos 1.x. Registrations and subscriptions are
// replayed after each reconnect.
//
// Imports: internal/nacosclient, naming.
package nacos
