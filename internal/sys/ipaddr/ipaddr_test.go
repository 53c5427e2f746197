package ipaddr

import "testing"

func TestCanonical(t *testing.T) {
	for want, spellings := range map[string][]string{
		"::1":         {"::1", "[::1]", "0:0:0:0:0:0:0:1", "[0:0:0:0:0:0:0:1%lo]", "0000::0001"},
		"2001:db8::a": {"2001:DB8::A", "2001:db8:0:0:0:0:0:a%eth0"},
		"127.0.0.1":   {"127.0.0.1", "::ffff:127.0.0.1", "[0:0:0:0:0:FFFF:7f00:1]"},
		"Host.local":  {"Host.local"},
		"[::1":        {"[::1"},
		"[a:b]":       {"[a:b]"},
	} {
		for _, s := range spellings {
			if got := Canonical(s); got != want || !Equal(s, want) {
				t.Errorf("Canonical(%q) = %q, want %q", s, got, want)
			}
		}
	}
	if Equal("::1", "::2") || Equal("::1", "127.0.0.1") {
		t.Error("different addresses are equal")
	}
	if n := testing.AllocsPerRun(10, func() { Equal("127.0.0.1", "127.0.0.2") }); n != 0 {
		t.Errorf("comparing IPv4 addresses allocates %v times", n)
	}
}

func TestSplitAndJoin(t *testing.T) {
	for address, want := range map[string]string{
		"127.0.0.1:80": "127.0.0.1:80", "db:0": "db:0", "[::1]:80": "[::1]:80", "::1:80": "[::1]:80",
		"0:0:0:0:0:0:0:1:80": "[0:0:0:0:0:0:0:1]:80", "[fe80::1%eth0]:80": "[fe80::1%eth0]:80",
		"db": "", ":80": "", "db:": "", "db:65536": "", "db:-1": "", "::1": "", "[::1]": "", "[::1:80": "",
	} {
		got := ""
		if host, port, err := SplitHostPort(address); err == nil {
			got = JoinHostPort(host, port)
		}
		if got != want {
			t.Errorf("%q became %q, want %q", address, got, want)
		}
	}
	if got := JoinHostPort("[::1]", 80); got != "[::1]:80" {
		t.Errorf("a host with brackets became %q", got)
	}
}

func TestHostMatches(t *testing.T) {
	for query, want := range map[string]bool{"": true, "db8:0:0": true, "DB8::": true, "2001:0db8::a%eth0": true, "2001:db8::b": false} {
		if got := HostMatches("[2001:db8:0:0:0:0:0:a]", query); got != want {
			t.Errorf("HostMatches(%q) = %v", query, got)
		}
	}
}

func TestSameHostPort(t *testing.T) {
	for other, want := range map[string]bool{
		"[2001:DB8:0:0:0:0:0:A]:80": true, "2001:db8::a:80": true, "[2001:db8::a]:81": false, "[2001:db8::b]:80": false, "node": false,
	} {
		if got := SameHostPort("[2001:db8::a]:80", other); got != want {
			t.Errorf("SameHostPort(%q) = %v", other, got)
		}
	}
}

func TestNames(t *testing.T) {
	for address, want := range map[string]bool{
		"::1": true, "[::1]:80": true, "0:0:0:0:0:0:0:1:80": true, "[::1%lo]:80": true,
		"[::1]:8080": false, "[::1:80]": false, "::2": false, ":80": false, "": false,
	} {
		if got := Names(address, "[::1]", 80); got != want {
			t.Errorf("Names(%q) = %v", address, got)
		}
	}
}

func TestCompare(t *testing.T) {
	sorted := []string{"9.0.0.1", "10.0.0.2", "10.0.0.10", "[::a]", "::10", "1.example", "db"}
	for i, a := range sorted {
		for _, b := range sorted[i+1:] {
			if Compare(a, b) >= 0 || Compare(b, a) <= 0 {
				t.Errorf("%s does not sort before %s", a, b)
			}
		}
	}
}
