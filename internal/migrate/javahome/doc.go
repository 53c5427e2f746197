// Package javahome manages the local installation (the Nacos home) of a Nacos 1.x Java node: its
// files, its process, and how to start it.
package javahome
