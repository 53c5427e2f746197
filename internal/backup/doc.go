// Package backup is what a server keeps, object by object, in a form that people can read: the
// lines of a backup, and what one server is given of another. See the package server below for
// how they get in and out of a node, and nactor/internal/nacosclient for how they are read from Nacos.
package backup
