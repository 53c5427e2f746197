package naming

import (
	"cmp"
	"strings"
)

// NacosVersion is the version of a Nacos server or client.
type NacosVersion struct {
	Major, Minor, Patch int
	Known               bool // the major version is a plain number
}

// ParseNacosVersion reads up to three leading numbers, as in "2.0.3-SNAPSHOT". Missing ones are 0.
func ParseNacosVersion(s string) NacosVersion {
	major, _, _ := strings.Cut(s, ".")
	known := major != "" && strings.TrimLeft(major, "0123456789") == ""
	var v [3]int
	for i := range v {
		part := s
		if n := strings.IndexAny(s, ".-_/;:"); n >= 0 {
			part, s = s[:n], s[n+1:]
		} else {
			s = ""
		}
		for _, c := range []byte(part) {
			if c < '0' || c > '9' || v[i] > 1e6 {
				break
			}
			v[i] = v[i]*10 + int(c-'0')
		}
	}
	return NacosVersion{v[0], v[1], v[2], known}
}

// Less orders versions by their numbers, known or not.
func (v NacosVersion) Less(o NacosVersion) bool {
	return cmp.Or(v.Major-o.Major, v.Minor-o.Minor, v.Patch-o.Patch) < 0
}

// AtLeast reports whether v is known to be major.minor or later.
func (v NacosVersion) AtLeast(major, minor int) bool {
	return v.Known && !v.Less(NacosVersion{Major: major, Minor: minor})
}

// Before reports whether v is known to be older than major.minor.
func (v NacosVersion) Before(major, minor int) bool { return v.Known && !v.AtLeast(major, minor) }
