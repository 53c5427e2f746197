// Package file implements a self-verifying database file: a bbolt file in which every record has a
// checksum, and which stores the record count, the sum of the record hashes and the store's
// identity. The file is read in full before bbolt opens it, and rejected if any check fails.
// Package persistence documents its contents.
package file
