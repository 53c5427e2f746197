package http

import (
	"bytes"

	"github.com/valyala/fastjson"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

var opBeat = op(namingArea, clientWrite, (*request).beat).with(heartbeat | critical | servedIsolated | clientAPI)

func beatRows() []row {
	return []row{
		{put, "/v1/ns/instance/beat", opBeat},
	}
}

var beatParsers fastjson.ParserPool

// beat handles a heartbeat, either light or full (with the instance in it). This is the hot path.
// Nearly all heartbeats are for registered instances, so the instance is built only when it is
// unknown.
func (r *request) beat() error {
	var full beatInfo
	if b := r.optional("beat"); len(b) > 0 {
		p := beatParsers.Get()
		defer beatParsers.Put(p)
		var err error
		if full, err = parseBeat(p, b); err != nil {
			r.setErr(err)
			return err
		}
	}
	port := r.optional("port")
	cmd := naming.Beat{Addr: naming.Addr{IP: r.name("ip", ""), Cluster: r.name("clusterName", naming.DefaultCluster)}}
	if len(port) > 0 {
		cmd.Port = r.portOf(port)
	}
	r.setErrIf(naming.CheckPort(cmd.Port))
	key := r.key()
	if full.present {
		cmd.Addr = r.beatAddr(&full, cmd.Cluster)
	}
	if r.err != nil {
		return r.err
	}
	if full.present && r.caller.Name != "" && r.staleAccounts() != nil {
		full = beatInfo{} // a user who may have been deleted must not register by a heartbeat
	}
	sw := r.s.cfg.Settings.Switches()
	res := naming.Result{}
	if cmd.IP != "" { // otherwise no instance can match
		var err error
		if res, err = r.beatOrRegister(key, cmd, &full); err != nil {
			return err
		}
	}
	interval := sw.ClientBeatInterval
	if res.Known && res.Interval > 0 {
		interval = res.Interval.Milliseconds()
	}
	if !res.Known && r.emulates142() {
		r.json(wire.AppendBeatUnknown142(r.begin(), interval))
		return nil
	}
	r.json(wire.AppendBeat(r.begin(), res.Known, interval, sw.LightBeatEnabled))
	return nil
}

// beatOrRegister executes a heartbeat. If the instance is unknown, a full heartbeat registers it.
func (r *request) beatOrRegister(key naming.Key, cmd naming.Beat, full *beatInfo) (res naming.Result, err error) {
	// Invalid metadata must be rejected before any command runs.
	registerAtOnce := full.hasMetadata() && r.s.cfg.Reader.View(key) == nil
	if !registerAtOnce {
		res, err = r.beatAnySpelling(key, cmd.Addr)
		if err != nil || res.Known || !full.present {
			return res, err
		}
	}
	if cmd.Instance, err = r.beatInstance(full, cmd.Addr); err != nil {
		return res, err
	}
	return r.do(key, cmd)
}

// beatAnySpelling executes a light heartbeat. Other spellings of the address are tried only after
// a miss, so that they cost the usual heartbeat nothing.
func (r *request) beatAnySpelling(key naming.Key, addr naming.Addr) (naming.Result, error) {
	res, err := r.do(key, naming.Beat{Addr: addr})
	if err != nil || res.Known {
		return res, err
	}
	registered := r.s.cfg.Reader.View(key).RespellClient(addr, true)
	if registered == addr {
		return res, nil
	}
	return r.do(key, naming.Beat{Addr: registered})
}

// beatInfo holds the relevant fields of a heartbeat's JSON. Its byte slices belong to the parser.
type beatInfo struct {
	present   bool
	ip        []byte
	port      int
	cluster   []byte
	weight    float64
	ephemeral bool
	metadata  *fastjson.Object
}

func (b *beatInfo) hasMetadata() bool { return b.metadata != nil && b.metadata.Len() > 0 }

// parseBeat parses the JSON of a heartbeat. Malformed JSON or a field of the wrong type rejects the
// whole heartbeat. Fields that Nacos does not know are ignored, and null counts as absent.
func parseBeat(p *fastjson.Parser, b []byte) (beatInfo, error) {
	if err := checkUTF8("beat", b); err != nil {
		return beatInfo{}, err
	}
	// Parse first: the parser limits the nesting depth, and the strict validator does not.
	v, err := p.ParseBytes(b)
	if err != nil || fastjson.ValidateBytes(b) != nil {
		return beatInfo{}, badBeat("not JSON")
	}
	if v.Type() == fastjson.TypeNull {
		return beatInfo{}, nil
	}
	o, err := v.Object()
	if err != nil {
		return beatInfo{}, badBeat("not a JSON object")
	}
	out := beatInfo{present: true, weight: 1, ephemeral: true}
	var bad string
	o.Visit(func(k []byte, v *fastjson.Value) {
		if v.Type() == fastjson.TypeNull || bad != "" {
			return
		}
		ok := true
		switch string(k) {
		case "ip":
			out.ip, ok = jsonScalar(v)
		case "cluster":
			out.cluster, ok = jsonScalar(v)
		case "port":
			out.port, ok = jsonInt(v)
		case "weight":
			out.weight, ok = jsonFloat(v)
		case "ephemeral":
			out.ephemeral, ok = jsonBool(v)
		case "metadata":
			if out.metadata, err = v.Object(); err != nil {
				ok = false
				break
			}
			out.metadata.Visit(func(_ []byte, v *fastjson.Value) {
				if t := v.Type(); t == fastjson.TypeObject || t == fastjson.TypeArray {
					ok = false
				}
			})
		}
		if !ok {
			bad = string(k)
		}
	})
	if bad != "" {
		return beatInfo{}, badBeat("wrong type of member " + bad)
	}
	return out, nil
}

func badBeat(cause string) error {
	return errdefs.Rejected("errCode: 101, errMsg: Nacos deserialize for class "+
		"[com.alibaba.nacos.naming.healthcheck.RsInfo] failed.  ;caused: %s", cause)
}

// beatAddr returns the address in a full heartbeat, and validates the fields that a registration
// would use.
func (r *request) beatAddr(full *beatInfo, cluster string) naming.Addr {
	ip := bytes.TrimSpace(full.ip)
	if len(ip) == 0 {
		r.setErr(errdefs.Invalid("Param 'ip' is required."))
	}
	r.setErrIf(naming.CheckWeight(full.weight))
	addr := naming.Addr{IP: r.copyName("ip", ip), Port: full.port, Cluster: cluster}
	if c := bytes.TrimSpace(full.cluster); len(c) > 0 {
		addr.Cluster = r.copyName("cluster", c)
	}
	r.setErrIf(naming.CheckPort(addr.Port))
	return addr
}

// beatInstance builds the instance that a full heartbeat describes.
func (r *request) beatInstance(full *beatInfo, addr naming.Addr) (*naming.Instance, error) {
	in := &naming.Instance{
		IP: addr.IP, Port: addr.Port, Cluster: addr.Cluster,
		Weight: full.weight, Enabled: true, Healthy: true, Ephemeral: full.ephemeral,
	}
	if full.hasMetadata() {
		pairs := make([]naming.Pair, 0, full.metadata.Len())
		full.metadata.Visit(func(k []byte, v *fastjson.Value) {
			if b, ok := jsonScalar(v); ok {
				pairs = append(pairs, naming.Pair{Key: string(k), Value: string(b)})
			}
		})
		in.Metadata = naming.NewMetadata(pairs...)
	}
	return in, naming.CheckMetadata(in.Metadata)
}

// The functions below coerce JSON scalars to the target type, as leniently as Jackson does.

func jsonScalar(v *fastjson.Value) ([]byte, bool) {
	switch v.Type() {
	case fastjson.TypeString:
		return v.GetStringBytes(), true
	case fastjson.TypeNumber, fastjson.TypeTrue, fastjson.TypeFalse:
		return v.MarshalTo(nil), true
	}
	return nil, false
}

func jsonInt(v *fastjson.Value) (int, bool) {
	switch v.Type() {
	case fastjson.TypeNumber:
		if n, err := v.Int(); err == nil {
			return n, true
		}
		f, err := v.Float64()
		return int(f), err == nil && f > -1e9 && f < 1e9
	case fastjson.TypeString:
		n, err := parseInt(string(bytes.TrimSpace(v.GetStringBytes())))
		return n, err == nil
	}
	return 0, false
}

func jsonFloat(v *fastjson.Value) (float64, bool) {
	switch v.Type() {
	case fastjson.TypeNumber:
		f, err := v.Float64()
		return f, err == nil
	case fastjson.TypeString:
		f, err := parseDouble(string(bytes.TrimSpace(v.GetStringBytes())))
		return f, err == nil
	}
	return 0, false
}

func jsonBool(v *fastjson.Value) (bool, bool) {
	switch v.Type() {
	case fastjson.TypeTrue:
		return true, true
	case fastjson.TypeFalse:
		return false, true
	case fastjson.TypeString:
		b := bytes.TrimSpace(v.GetStringBytes())
		return parseStrict(b), parseStrict(b) || bytes.EqualFold(b, []byte("false"))
	}
	return false, false
}
