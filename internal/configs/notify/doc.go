// Package notify tells the Java nodes that share the database which configurations have changed here. They
// serve copies of their own and never look by themselves.
package notify
