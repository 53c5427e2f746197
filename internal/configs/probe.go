package configs

import (
	"strings"

	"nactor/internal/naming"
)

// Probe is a configuration that a client of 1.x listens to, and what it has of it.
type Probe struct {
	Group, DataID, Namespace string // as the client writes them: the answer repeats it
	MD5                      string // "": it has nothing
}

// Key returns the configuration.
func (p Probe) Key() Key { return NewKey(p.Namespace, p.Group, p.DataID) }

const (
	endField  = "\x02"
	endRecord = "\x01"

	maxProbes = 10_000
)

// errProbe is Nacos's answer to whatever is wrong with a list of probes.
func errProbe() error { return naming.Invalid("invalid probeModify") }

// ParseProbes reads what a client listens to: records of data id, group, checksum and, if there is
// one, namespace, each field but the last ended by 0x02 and each record by 0x01. What follows the
// last record is passed over, as in Nacos.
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
		f := strings.Split(record, endField)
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

// AppendProbe appends the name of a configuration as clients of 1.x are told that it has changed,
// before it is escaped.
func AppendProbe(b []byte, p Probe) []byte {
	b = append(append(append(b, p.DataID...), endField...), p.Group...)
	if p.Namespace != "" {
		b = append(append(b, endField...), p.Namespace...)
	}
	return append(b, endRecord...)
}
