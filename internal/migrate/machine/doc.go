// Package machine manages the Java process of a Nacos home, and the files that decide what starts there.
package machine
