// Package backup defines a human-readable, object-by-object representation of a server's persistent
// data. It is the format of backup files, and is also used to copy data between servers. The server
// subpackage lists and restores a node's objects, and nactor/internal/nacosclient reads them from
// Nacos.
package backup
