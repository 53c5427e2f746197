package http

import (
	"context"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/configs/service"
	"nactor/internal/naming"
)

// probes returns what a client of 1.x listens to.
func (r *request) probes() []configs.Probe {
	list := string(r.raw("Listening-Configs"))
	if strings.Contains(list, "%") { // some clients escape it twice
		var err error
		if list, err = url.QueryUnescape(list); err != nil {
			r.fault(naming.Invalid("invalid probeModify"))
			return nil
		}
	}
	probes, err := configs.ParseProbes(list)
	r.faultIf(err)
	return probes
}

// A held request is answered after the time that the client gives, less holdMargin for the answer to
// arrive; not before minHold, as in Nacos, and not after maxHold.
const (
	holdMargin = 500 * time.Millisecond
	minHold    = 10 * time.Second
	maxHold    = 2 * time.Minute
)

// holdTime returns for how long the client wants to wait for a change; 0: not at all.
func (r *request) holdTime() time.Duration {
	text := string(r.Request.Header.Peek(longPollHeader))
	if text == "" {
		return 0
	}
	ms, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		r.fault(naming.Invalid("For input string: %q", printable(cut(text))))
	}
	return min(max(time.Duration(min(ms, maxHold.Milliseconds()))*time.Millisecond-holdMargin, minHold), maxHold)
}

// listenToConfigs tells a client of 1.x which of its configurations have changed: at once, or, if none
// has, when the first does.
func (r *request) listenToConfigs() error {
	probes, hold := r.probes(), r.holdTime()
	if r.err != nil {
		return r.err
	}
	who := r.reader()
	var changed []configs.Probe
	for _, p := range probes {
		if r.s.cfg.Configs.Entry(p.Key()).MD5(who) != p.MD5 {
			changed = append(changed, p)
		}
	}
	if hold > 0 && len(changed) == 0 && string(r.Request.Header.Peek(noHangupHeader)) != "true" {
		var err error
		if changed, err = r.awaitChange(who, probes, hold); err != nil {
			return err
		}
	}
	r.SetContentType(plainText)
	if len(changed) == 0 {
		return nil
	}
	r.uncached()
	list := make([]byte, 0, 64*len(changed))
	for _, p := range changed {
		list = configs.AppendProbe(list, p)
	}
	escaped := url.QueryEscape(string(list))
	if hold > 0 {
		r.SetBodyString(escaped + "\n")
		return nil
	}
	// Who does not wait reads it in headers, the older ones in the first.
	var old strings.Builder
	for _, p := range changed {
		old.WriteString(p.DataID + ":" + p.Group + ";")
	}
	r.header(changedHeader, old.String())
	r.header(changedNewHeader, escaped)
	return nil
}

// Who listens to more than manyProbes configurations in one request takes memory from the budget, for each of them
// about probeCost bytes.
const (
	manyProbes = 500
	probeCost  = 1 << 10
)

// awaitChange returns the first of the configurations that changes for the caller, or none when the
// time is over or the server stops. The connection's own goroutine waits: it has nothing else to do
// until this request is answered.
func (r *request) awaitChange(who configs.Caller, probes []configs.Probe, hold time.Duration) ([]configs.Probe, error) {
	r.Request.ReleaseBody(0) // it may be large, and all of it is read
	if len(probes) > manyProbes {
		if err := r.hold(int64(len(probes)) * probeCost); err != nil {
			return nil, err
		}
	}
	first := make(chan configs.Key, 1)
	l := r.s.cfg.Configs.Listen(who, func(k configs.Key) {
		select {
		case first <- k:
		default:
		}
	})
	defer l.Close()
	r.s.held.Add(1)
	defer r.s.held.Add(-1)
	for _, p := range probes {
		differs, err := l.Add(p.Key(), p.MD5)
		if err != nil {
			return nil, err
		}
		if differs { // a moment ago it did not
			return []configs.Probe{p}, nil
		}
	}
	away := *r.s.away.Load()
	if err := r.checkConfigs(); err != nil {
		return nil, err
	}
	end := time.NewTimer(hold)
	defer end.Stop()
	select {
	case k := <-first:
		for _, p := range probes {
			if p.Key() == k {
				return []configs.Probe{p}, nil
			}
		}
	case <-away:
		return nil, r.checkConfigs()
	case <-end.C:
	case <-r.Done():
	}
	return nil, nil
}

// listenersAnswer is Nacos's, with its spelling.
type listenersAnswer struct {
	Code   int               `json:"collectStatus"`
	Status map[string]string `json:"lisentersGroupkeyStatus"`
}

// ConfigListeners tells who listens to configurations, on all nodes that answer.
type ConfigListeners interface {
	// Of returns the checksum of what each listener to a configuration has, by address.
	Of(context.Context, configs.Key) map[string]string
	// At returns what the clients at an address listen to, and the checksum of what they have.
	At(ctx context.Context, ip string) map[configs.Key]string
}

// local are the listeners of this node.
type local struct{ *service.Service }

func (l local) Of(_ context.Context, k configs.Key) map[string]string  { return l.Listeners(k) }
func (l local) At(_ context.Context, ip string) map[configs.Key]string { return l.ListenedBy(ip) }

// configListeners tells which addresses listen to a configuration, and what they have of it.
func (r *request) configListeners() error {
	key := r.configKey()
	if r.err != nil {
		return r.err
	}
	return r.marshal(listenersAnswer{fasthttp.StatusOK, r.s.cfg.Listeners.Of(context.Background(), key)})
}

// listenedConfigs tells what the clients at an address listen to: in the public namespace, with all=true
// everywhere.
func (r *request) listenedConfigs() error {
	ip := r.spring("ip")
	all, tenant := r.springBool("all", false), configs.Namespace(r.springOr("tenant", ""))
	if r.err != nil {
		return r.err
	}
	out := listenersAnswer{fasthttp.StatusOK, map[string]string{}}
	escape := strings.NewReplacer("+", "%2B", "%", "%25")
	for k, md5 := range r.s.cfg.Listeners.At(context.Background(), ip) {
		if !all && k.Namespace != tenant || !r.mayConfig(auth.Read, k) {
			continue
		}
		name := escape.Replace(k.DataID) + "+" + escape.Replace(k.Group)
		if k.Namespace != "" {
			name += "+" + escape.Replace(k.Namespace)
		}
		out.Status[name] = md5
	}
	return r.marshal(out)
}
