// Package healthcheck runs server-side health checks of persistent instances, which send no
// heartbeats. The owner of a service passes each new view to the [Prober], which probes the
// instances and reports health changes as commands.
//
// The instance's cluster (naming.ClusterMeta) selects the check. As in Nacos, the default is a TCP
// check of the instance's own port.
//
//   - TCP: connecting within 500 ms is a success, a refused connection is an immediate failure, and
//     anything else is a failure.
//   - HTTP: a GET of the path, with the headers "k:v|k2:v2". The expected status (default 200) is a
//     success; 503 and 302 are failures; any other status or a refused connection is an immediate
//     failure. The connect and response timeouts are 500 ms each.
//   - NONE: no checks; an operator sets the health.
//   - MYSQL: log in as user with pwd on the instance's own port, run cmd, and close. Any result set
//     is a success, except that "show global variables where variable_name='read_only'" returning
//     ON (a replica) is a failure. A timeout is a failure too: 500 ms to connect and for each read
//     or write, 1 s each for the login and the command. A server error, a refused or reset
//     connection, and a protocol error are immediate failures.
//
// The health changes after checkTimes (a switch, default 3) consecutive successes or failures, or
// after one immediate failure. While the healthCheckEnabled switch is off, only the services in
// healthCheckWhiteList are checked (no API sets that list, here or in Nacos).
//
// The first check runs 2 s after an instance appears, plus a jitter of up to tcpHealthParams.max.
// After that the interval adapts to the response time, within the bounds of tcpHealthParams,
// httpHealthParams or mysqlHealthParams. These are the rules of Nacos 2.0.3 (HealthCheckTaskV2,
// HealthCheckCommonV2 and the TCP, HTTP and MYSQL processors). The differences from Nacos are:
//
//   - The expected status is honored. Nacos stores it but always requires 200.
//   - Each instance has its own interval. In Nacos all instances at one ip:port share one.
//   - Each MYSQL check opens a new connection. Nacos keeps one per instance forever, which hides a
//     changed password and mistakes a server restart for a failure. A single timeout is not an
//     immediate failure; in Nacos it is, although its code counts to three.
//   - If the adapted intervals would exceed a moderate total check rate, they grow, up to the
//     maximum.
//   - A local error (out of file descriptors or ports) does not count against the instance.
//   - Link-local, multicast and cloud metadata addresses are never checked, and this machine's
//     addresses only if a setting allows it. That includes host names that resolve to them.
//     Redirects are not followed and bodies are not read. Otherwise anyone who can register an
//     instance could make the server request secrets, or its own endpoints that trust local callers
//     (SSRF).
package healthcheck
