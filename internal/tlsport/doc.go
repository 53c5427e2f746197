// Package tlsport takes plain and TLS connections on one port, told apart by their first byte, so
// that a fleet of clients can move from one to the other without a second address. Certificates are
// read again when their files change.
package tlsport
