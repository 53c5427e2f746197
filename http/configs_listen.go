package http

import (
	"cmp"
	"context"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

const listenerPath = configsPath + "/listener"

var (
	opConfigListeners = op(configArea, configRead, (*request).configListeners)
	opListenedConfigs = op(configArea, authenticated, (*request).listenedConfigs)
)

func listenerRows() []row {
	return []row{
		{post, listenerPath, op(configArea, configRead, (*request).listenToConfigs).with(clientAPI).onConfigs((*request).probedConfigs)},
		{get, listenerPath, opConfigListeners},
		{get, "/v1/cs/listener", opListenedConfigs},
	}
}

// probes parses the configs that a 1.x client listens to.
func (r *request) probes() []configs.Probe {
	list := string(r.raw("Listening-Configs"))
	if strings.Contains(list, "%") { // some clients escape it twice
		var err error
		list, err = url.QueryUnescape(list)
		if err != nil {
			r.setErr(errdefs.Invalid("invalid probeModify"))
			return nil
		}
	}
	probes, err := configs.ParseProbes(list)
	r.setErrIf(err)
	return probes
}

func (r *request) probedConfigs() (keys []configs.Key) {
	for _, p := range r.probes() {
		keys = append(keys, p.Key())
	}
	return keys
}

// A long poll ends after the client's timeout, less longPollMargin for the response to arrive. It
// lasts at least minLongPoll, as in Nacos, and at most maxLongPoll.
const (
	longPollMargin = 500 * time.Millisecond
	minLongPoll    = 10 * time.Second
	maxLongPoll    = 2 * time.Minute
)

// longPollTimeout returns how long to wait for a change, or 0 if the request is not a long poll.
func (r *request) longPollTimeout() time.Duration {
	text := string(r.Request.Header.Peek(longPollHeader))
	if text == "" {
		return 0
	}
	ms, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		r.setErr(errdefs.Invalid("For input string: %q", printable(errdefs.Excerpt(text))))
	}
	return min(max(time.Duration(min(ms, maxLongPoll.Milliseconds()))*time.Millisecond-longPollMargin, minLongPoll), maxLongPoll)
}

// listenToConfigs responds to a 1.x client with those of its configs that have changed. If none
// has, a long poll waits for the first change.
func (r *request) listenToConfigs() error {
	probes, timeout := r.probes(), r.longPollTimeout()
	if r.err != nil {
		return r.err
	}
	caller := r.configCaller()
	var changed []configs.Probe
	for i := range probes {
		p, key := &probes[i], probes[i].Key()
		p.MD5 = r.s.cfg.Configs.StoredMD5(key, caller, p.MD5)
		if r.s.cfg.Configs.Outdates(key, caller, p.MD5) {
			changed = append(changed, *p)
		}
	}
	if timeout > 0 && len(changed) == 0 && string(r.Request.Header.Peek(noHangupHeader)) != "true" {
		var err error
		changed, err = r.awaitChange(caller, probes, timeout)
		if err != nil {
			return err
		}
	}
	r.SetContentType(plainText)
	if len(changed) == 0 {
		return nil
	}
	r.setNoCache()
	list := make([]byte, 0, 64*len(changed))
	for _, p := range changed {
		list = configs.AppendProbe(list, p)
	}
	escaped := url.QueryEscape(string(list))
	if timeout > 0 {
		r.SetBodyString(escaped + "\n")
		return nil
	}
	// A short poll gets the result in headers. Older clients read the first of the two.
	var old strings.Builder
	for _, p := range changed {
		old.WriteString(p.DataID + ":" + p.Group + ";")
	}
	r.setHeader(changedHeader, old.String())
	r.setHeader(changedNewHeader, escaped)
	return nil
}

// A long poll for more than manyProbes configs reserves probeCost bytes per config from the memory
// budget.
const (
	manyProbes = 500
	probeCost  = 1 << 10
)

// awaitChange returns the first config that changes for the caller, or none on timeout, shutdown or
// hangup. It blocks the connection's goroutine, which has nothing else to do until this request completes.
func (r *request) awaitChange(caller configs.Caller, probes []configs.Probe, timeout time.Duration) ([]configs.Probe, error) {
	r.Request.ReleaseBody(0) // it may be large, and is fully parsed
	if len(probes) > manyProbes {
		if err := r.reserveMemory(int64(len(probes)) * probeCost); err != nil {
			return nil, err
		}
	}
	if err := r.admitListeners(len(probes)); err != nil {
		return nil, err
	}
	released, began := r.s.released.Load().ctx, time.Now()
	waiting, wake := context.WithTimeout(released, timeout)
	defer wake()
	first := make(chan configs.Key, 1)
	var l *center.Listener
	l = r.s.cfg.Configs.Listen(caller, func(k configs.Key) {
		l.Delivered(k) // the client may fetch the content from another node
		select {
		case first <- k:
		default:
		}
		wake()
	})
	defer l.Close()
	l.Declare(string(r.Request.Header.Peek("Client-AppName")))
	r.s.longPolls.Add(1)
	defer r.s.longPolls.Add(-1)
	for _, p := range probes {
		differs, err := l.Add(p.Key(), p.MD5)
		if err != nil {
			return nil, err
		}
		if differs { // changed since the first comparison
			return []configs.Probe{p}, nil
		}
	}
	if err := r.checkConfigsReady(); err != nil {
		return nil, err
	}
	if r.awaitHangup(waiting) {
		// A client that asks for less than minLongPoll gives up on every poll.
		if patience, _ := strconv.ParseInt(string(r.Request.Header.Peek(longPollHeader)), 10, 64); time.Since(began).Milliseconds() < patience {
			l.Abort()
		}
		return nil, nil
	}
	select {
	case k := <-first:
		for _, p := range probes {
			if p.Key() == k {
				return []configs.Probe{p}, nil
			}
		}
	default:
		if released.Err() != nil && r.s.stopping.Err() == nil {
			return nil, r.checkConfigsReady()
		}
	}
	return nil, nil
}

// listenersResponse is Nacos's format, including its misspelling.
type listenersResponse struct {
	Code   int               `json:"collectStatus"`
	Status map[string]string `json:"lisentersGroupkeyStatus"`
}

// ConfigListeners reports the config listeners on all nodes that respond.
type ConfigListeners interface {
	// Of returns the MD5 that each listener of a config has, by IP address.
	Of(context.Context, configs.Key) (map[string]string, naming.Coverage)
	// At returns the configs that the clients at an IP address listen to, with the MD5 that they
	// have.
	At(ctx context.Context, ip string) (map[configs.Key]string, naming.Coverage)
}

// configListeners lists the addresses that listen to a config, with the MD5 that each has.
func (r *request) configListeners() error {
	key := r.configKey()
	if r.err != nil {
		return r.err
	}
	status, err := untruncated(r.s.cfg.Listeners.Of(context.Background(), key))
	if err != nil {
		return err
	}
	return r.marshal(listenersResponse{fasthttp.StatusOK, status})
}

// listenedConfigs lists the configs that the clients at an address listen to: in one namespace
// (public by default), or in all with all=true.
func (r *request) listenedConfigs() error {
	status, err := r.listenedBy("")
	if err != nil {
		return err
	}
	return r.marshal(listenersResponse{fasthttp.StatusOK, status})
}

// listenedBy returns the MD5s for listenedConfigs. public is the name of the public namespace.
func (r *request) listenedBy(public string) (map[string]string, error) {
	ip := r.springString("ip")
	all, tenant := r.springBool("all", false), configs.Namespace(r.stringOr("tenant", ""))
	if r.err != nil {
		return nil, r.err
	}
	listened, err := untruncated(r.s.cfg.Listeners.At(context.Background(), ip))
	if err != nil {
		return nil, err
	}
	out := map[string]string{}
	escape := strings.NewReplacer("+", "%2B", "%", "%25")
	for k, md5 := range listened {
		if !all && k.Namespace != tenant || !r.allowsConfig(auth.Read, k) {
			continue
		}
		name := escape.Replace(k.DataID) + "+" + escape.Replace(k.Group)
		if namespace := cmp.Or(k.Namespace, public); namespace != "" {
			name += "+" + escape.Replace(namespace)
		}
		out[name] = md5
	}
	return out, nil
}
