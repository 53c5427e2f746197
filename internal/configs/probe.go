package configs

import (
	"strings"

	"nactor/internal/errdefs"
)

// Probe is one entry of a 1.x client's long poll: a config, and the MD5 of the client's copy.
type Probe struct {
	Group, DataID, Namespace string // not normalized: the response echoes them
	MD5                      string // "" if the client has no copy
}

// Key returns the config's normalized key.
func (p Probe) Key() Key { return NewKey(p.Namespace, p.Group, p.DataID) }

const (
	endField  = "\x02"
	endRecord = "\x01"

	maxProbes = 10_000
)

// errProbe is Nacos's error for any malformed list of probes.
func errProbe() error { return errdefs.Invalid("invalid probeModify") }

// ParseProbes parses the configs of a long poll. Each record has data ID, group, MD5 and an
// optional namespace, separated by 0x02, and ends with 0x01. As in Nacos, anything after the last
// record is ignored.
func ParseProbes(list string) ([]Probe, error) {
	n := strings.Count(list, endRecord)
	if strings.TrimSpace(list) == "" || n > maxProbes {
		return nil, errProbe()
	}
	out := make([]Probe, 0, n)
	for {
		record, rest, ended := strings.Cut(list, endRecord)
		if !ended {
			return out, nil
		}
		list = rest
		f := strings.SplitN(record, endField, 5) // one more than is valid
		if len(f) != 3 && len(f) != 4 {
			return nil, errProbe()
		}
		p := Probe{DataID: f[0], Group: f[1], MD5: f[2]}
		if len(f) == 4 {
			p.Namespace = f[3]
		}
		if p.Key().Check() != nil {
			return nil, errProbe()
		}
		out = append(out, p)
	}
}

// AppendProbe appends a changed config to a long poll response, before URL encoding.
func AppendProbe(b []byte, p Probe) []byte {
	b = append(append(append(b, p.DataID...), endField...), p.Group...)
	if p.Namespace != "" {
		b = append(append(b, endField...), p.Namespace...)
	}
	return append(b, endRecord...)
}
