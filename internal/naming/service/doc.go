// Package service is the state machine of one service. It has the rules of Nacos 1.x and those of
// 2.0; a [State] goes by one of them. (These are ways to keep a service, never versions of the HTTP API.)
//
// There is no clock, goroutine or I/O: [State.Step] takes a command and returns its effects, and
// [naming.Tick] lets time pass.
//
// The rules differ in this:
//
//	                            1.x                                   2.0
//	an instance is              ip:port in a cluster                  ip:port
//	an operator's change        is the record, until the next         lies over what is registered
//	                            registration                          (an overlay), and survives it
//	names                       are checked                           may have any characters
//	a service with instances    can be removed: they come back with   cannot be removed
//	                            their next heartbeats
//	a weight below 0.01         is raised                             stays
//	heartbeats                  name a cluster; a persistent          name an ip:port
//	                            instance answers them too
//	a persistent instance that  keeps its health                      is as healthy as it says
//	registers again
//	the protect threshold       is for every service                  needs metadata (see [naming.View])
//	errors                      have the words of 1.4.2               have the words of 2.0.3
//
// Where Nacos 1.4.2 differs, on purpose: operators name an instance by ip:port:cluster, their changes are no
// sign of life, and a service that an operator created stays although it is empty.
package service
