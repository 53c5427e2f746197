// Package boot tests that whatever started Nacos starts Nactor, also after a reboot. Each
// installation is a Debian in namespaces of its own, with real systemd, cron and supervisord, and
// simulated Java. The machines share a network that has only loopback addresses. Run it with make boot.
package boot
