// Package javahome knows the installation of a Java node of Nacos 1.x on this machine: its
// settings, its process, and how to start it.
package javahome
