// Package javahome reads and writes the data files in the home of a Nacos 1.x Java node, and the markers
// that an unfinished replacement or rollback leaves there. Package machine has its process and scripts.
package javahome
