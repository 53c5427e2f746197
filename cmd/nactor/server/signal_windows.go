package server

import "os"

func notifyProbes(chan<- os.Signal) {}

func signalName(s os.Signal) string { return s.String() }
