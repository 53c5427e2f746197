// Package machine knows the machine on which a Nacos home changes between Java and Nactor. Both
// replacements use it: package rolling for Nacos 1.4, and the cutover for later versions. They decide
// when to do what; it does not depend on the version, and knows no other member.
//
//   - Which server runs in the home, and with which command: process.go, command.go, startable.go.
//   - What starts it, and whether that would start the other server: package launcher, installation.go,
//     installation_checks.go, and replaced_home.go for doctor.
//   - Whether this user may restart it: permitted.go, sudo.go.
//   - How it is started, awaited and stopped: start.go, supervisor.go, await.go, evidence.go, stop.go, ports.go.
//   - Which files are swapped: install.go and scripts.go, settings_file.go for the settings.
//   - What the new server inherits: java_settings.go, startup_options.go, tokens.go.
//
// Functions that take a home read or change its files, or the system's processes. A [Machine] is one
// run's view of a home. It reaches processes only through its [Env], which the simulator replaces.
package machine
