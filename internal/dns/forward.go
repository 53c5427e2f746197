package dns

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/sync/semaphore"

	"nactor/internal/logging"
	"nactor/internal/sys/network"
)

// maxForwards limits the queries that wait for upstream servers. It is below maxWaiting and
// maxConnections, so that a server that is down does not hold up the names of services.
const maxForwards = 256

var errServerFailure = errors.New("it has returned SERVFAIL")

// forwarder passes queries on to upstream servers. It has no cache.
type forwarder struct {
	servers  []string
	timeout  time.Duration // for one server; as in Nacos, all together get twice as long
	inFlight *semaphore.Weighted
	rejected atomic.Uint64 // counts the queries beyond maxForwards
	logger   *slog.Logger
	logLimit logging.Limiter
}

func newForwarder(servers []string, timeout time.Duration, logger *slog.Logger) *forwarder {
	return &forwarder{servers: servers, timeout: timeout, inFlight: semaphore.NewWeighted(maxForwards), logger: logger}
}

// answer fills in the response with that of the first server that knows, or else with SERVFAIL.
func (f *forwarder) answer(ctx context.Context, q *query, resp *dns.Msg) {
	resp.Rcode = dns.RcodeServerFailure
	if !f.inFlight.TryAcquire(1) {
		f.rejected.Add(1)
		return
	}
	defer f.inFlight.Release(1)
	ctx, cancel := context.WithTimeout(ctx, 2*f.timeout)
	defer cancel()
	rejectedBefore := f.rejected.Load()
	for _, server := range f.servers {
		got, err := f.exchange(ctx, q, server)
		if err == nil {
			resp.Rcode, resp.Truncated, resp.AuthenticatedData = got.Rcode, got.Truncated, got.AuthenticatedData
			resp.Answer, resp.Ns, resp.Extra = got.Answer, got.Ns, slices.DeleteFunc(got.Extra, isForOneHop)
			return
		}
		if f.logLimit.Allow(time.Now(), time.Minute) {
			f.logger.Warn("an upstream DNS server has failed", "server", server, "err", err)
		}
		// A server that forwards back to this node fails once the loop has reached maxForwards. If each
		// query in the loop then tried the next server, the loop would never end.
		if errors.Is(err, errServerFailure) && f.rejected.Load() != rejectedBefore {
			return
		}
	}
}

func isForOneHop(rr dns.RR) bool {
	return rr.Header().Rrtype == dns.TypeOPT || rr.Header().Rrtype == dns.TypeTSIG
}

// exchange asks one server. The query gets a random ID, since a client could choose one that others can guess.
func (f *forwarder) exchange(ctx context.Context, q *query, server string) (*dns.Msg, error) {
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	protocol := "udp"
	if q.overTCP {
		protocol = "tcp"
	}
	conn, err := network.DialContext(ctx, protocol, server)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()

	asked := q.Question[0]
	request := new(dns.Msg).SetQuestion(asked.Name, asked.Qtype)
	request.RecursionDesired, request.CheckingDisabled, request.AuthenticatedData = q.RecursionDesired, q.CheckingDisabled, q.AuthenticatedData
	if opt := q.IsEdns0(); opt != nil {
		request.SetEdns0(uint16(q.maxResponse()), opt.Do())
	}
	got, _, err := (&dns.Client{Timeout: f.timeout}).ExchangeWithConn(request, &dns.Conn{Conn: conn})
	switch {
	case err != nil:
		return nil, err
	case got.Rcode == dns.RcodeServerFailure:
		return nil, errServerFailure
	case got.Rcode != dns.RcodeSuccess && got.Rcode != dns.RcodeNameError:
		return nil, fmt.Errorf("it has returned %s", dns.RcodeToString[got.Rcode])
	case len(got.Question) != 1 || lower(got.Question[0].Name) != lower(asked.Name):
		return nil, errors.New("it has answered another question")
	}
	return got, nil
}
