package main

func disableCoreDumps() {}
