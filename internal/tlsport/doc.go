// Package tlsport accepts plaintext and TLS connections on one port, distinguished by their first
// byte, so that clients can migrate to TLS without a second address. Certificates are reloaded when
// their files change.
package tlsport
