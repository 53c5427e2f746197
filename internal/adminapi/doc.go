// Package adminapi has the types of Nactor's own HTTP endpoints that the server and the command line
// share. Their JSON is a public interface: the API returns it, and --json prints it.
package adminapi
