package healthcheck

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strconv"
	"syscall"
	"time"

	"nactor/internal/naming"
	"nactor/internal/sys/egress"
	"nactor/internal/sys/errno"
	"nactor/internal/sys/ipaddr"
)

// Timeouts, as in Nacos's health check processors.
const (
	connectTimeout  = 500 * time.Millisecond
	responseTimeout = 500 * time.Millisecond
)

const (
	maxResponseHeader = 16 << 10 // bytes of status line and headers
	maxInterim        = 5        // 1xx responses before the final one
)

// result classifies a single check.
type result uint8

const (
	inconclusive result = iota // could not be run, or is not allowed
	passed
	failed            // counts toward the threshold; the instance may only be busy
	failedImmediately // connection refused or wrong response
)

// outcome is the result of one check, with details.
type outcome struct {
	result result
	busy   bool // back off toward twice the interval instead of the maximum
	kind   kind
	status int   // HTTP status; 0 if none
	err    error // nil if there was a response
}

func (o outcome) String() string {
	name := "tcp:"
	switch o.kind {
	case kindHTTP:
		name = "http:"
	case kindMySQL:
		name = "mysql:"
	}
	switch {
	case o.err != nil:
		return name + o.err.Error()
	case o.kind == kindHTTP:
		return name + strconv.Itoa(o.status)
	}
	return name + "ok"
}

// notThisHost is the text by which a node recognizes [errLoopback] from another node.
const notThisHost = "instances on this server's host are checked only with nactor.check.this-host=true"

var (
	errForbidden = errors.New("link-local, multicast and cloud metadata addresses are never checked")
	errLoopback  = errors.New("loopback " + notThisHost)
	errPort      = errors.New("no port to check")
	errPath      = errors.New("no path to check")
)

// probe runs one check.
func (p *Prober) probe(plan *plan, addr naming.Addr) outcome {
	out := outcome{kind: plan.kind}
	port := plan.portOf(addr.Port)
	if port <= 0 || port > 65535 {
		out.result, out.err = failed, errPort
		return out
	}
	address := ipaddr.JoinHostPort(ipaddr.Canonical(addr.IP), port)
	switch plan.kind {
	case kindHTTP:
		p.http.Add(1)
		p.probeHTTP(&out, plan, address)
	case kindMySQL:
		p.mysql.Add(1)
		p.probeMySQL(&out, plan, address)
	default:
		p.tcp.Add(1)
		p.probeTCP(&out, address)
	}
	return out
}

func (p *Prober) probeTCP(out *outcome, address string) {
	conn, err := p.dial(address)
	if err != nil {
		out.classify(err)
		return
	}
	conn.Close()
	out.result = passed
}

func (p *Prober) dial(address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(p.ctx, connectTimeout)
	defer cancel()
	return p.cfg.Dial(ctx, "tcp", address)
}

func (p *Prober) probeHTTP(out *outcome, plan *plan, address string) {
	if plan.url == nil {
		out.result, out.err = failed, errPath
		return
	}
	conn, err := p.dial(address)
	if err != nil {
		out.classify(err)
		return
	}
	defer conn.Close()
	defer context.AfterFunc(p.ctx, func() { conn.Close() })()
	deadline := time.Now().Add(cmp.Or(plan.timeout, responseTimeout))
	if err := conn.SetDeadline(deadline); err != nil {
		out.classify(err)
		return
	}
	if out.status, err = httpStatus(conn, plan, address); err != nil {
		if !time.Now().Before(deadline) {
			err = os.ErrDeadlineExceeded // a response cut short by the timeout fails as a parse error
		}
		out.classify(err)
		return
	}
	switch out.status {
	case plan.expected:
		out.result = passed
	case http.StatusServiceUnavailable, http.StatusFound:
		out.result, out.busy = failed, true
	default:
		out.result = failedImmediately
	}
}

// httpStatus sends the request and returns the response status. It bypasses http.Client so that
// there is one request per connection and no redirects, proxies or pooling.
func httpStatus(conn net.Conn, plan *plan, address string) (status int, err error) {
	u := *plan.url
	u.Host = address
	req := &http.Request{Method: http.MethodGet, URL: &u, Host: plan.host, Header: plan.header, Close: true}
	if err := req.Write(conn); err != nil {
		return 0, err
	}
	in := bufio.NewReaderSize(io.LimitReader(conn, maxResponseHeader), 1<<10)
	for range maxInterim {
		// Do not close the body, because that would read it.
		resp, err := http.ReadResponse(in, req)
		if err != nil {
			return 0, err
		}
		if resp.StatusCode >= 200 {
			return resp.StatusCode, nil
		}
	}
	return 0, errors.New("too many 1xx responses")
}

// classify records the error of a check that got no valid response, and sets the result.
func (o *outcome) classify(err error) {
	o.err = err
	var timeout net.Error
	switch {
	case errors.Is(err, errForbidden) || errors.Is(err, errLoopback) || isLocalError(err):
		o.result = inconclusive
	case errno.Is(err, syscall.ECONNREFUSED):
		o.result = failedImmediately
	case errors.As(err, &timeout) && timeout.Timeout():
		o.result, o.busy = failed, true
	default:
		o.result = failed
	}
}

// isLocalError reports whether an error is this node's fault rather than the instance's.
func isLocalError(err error) bool {
	return errno.Is(err, syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM, syscall.EADDRNOTAVAIL)
}

// dialer returns the default dial function. Anyone who can register an instance chooses the address
// and learns the result of the check, so the dialer rejects addresses that only this server can
// reach (SSRF). The rule is applied in Control, after DNS resolution, so it covers host names too.
func dialer(allowLoopback bool) func(context.Context, string, string) (net.Conn, error) {
	d := &net.Dialer{KeepAlive: -1, Control: func(_, address string, _ syscall.RawConn) error {
		if err := checkAddress(address, allowLoopback); err != nil {
			return err
		}
		return egress.Check(netip.MustParseAddrPort(address)) // checkAddress has parsed it
	}}
	return d.DialContext
}

// checkAddress returns why a resolved address must not be dialed, or nil.
func checkAddress(address string, allowLoopback bool) error {
	to, err := netip.ParseAddrPort(address)
	switch {
	case err != nil:
		return fmt.Errorf("%w: %w", errForbidden, err)
	case forbidden(to.Addr()):
		return errForbidden
	case !allowLoopback && loopback(to.Addr()):
		return errLoopback
	}
	return nil
}

// Cloud metadata services, which expose the machine's credentials, listen on link-local addresses
// (such as 169.254.169.254) and on these.
var (
	awsMetadata6    = netip.MustParseAddr("fd00:ec2::254")
	alibabaMetadata = netip.MustParseAddr("100.100.100.200")
	oracleMetadata  = netip.MustParseAddr("192.0.0.192")
)

// nat64 is the prefix through which IPv6 hosts reach IPv4 addresses, which are embedded in the last
// four bytes (RFC 6052).
var nat64 = netip.MustParsePrefix("64:ff9b::/96")

func normalizeAddr(ip netip.Addr) netip.Addr {
	ip = ip.Unmap().WithZone("")
	if nat64.Contains(ip) {
		b := ip.As16()
		ip = netip.AddrFrom4([4]byte(b[12:]))
	}
	return ip
}

// forbidden reports whether an address must never be checked.
func forbidden(ip netip.Addr) bool {
	ip = normalizeAddr(ip)
	return ip.IsLinkLocalUnicast() || ip.IsMulticast() || ip == awsMetadata6 || ip == alibabaMetadata || ip == oracleMetadata
}

// loopback reports whether an address leads to what listens only on this machine's loopback interface.
func loopback(ip netip.Addr) bool {
	ip = normalizeAddr(ip)
	return ip.IsLoopback() || ip.IsUnspecified()
}
