package naming

import "testing"

func TestNacosVersion(t *testing.T) {
	for _, tt := range []struct {
		text            string
		want            NacosVersion
		before, atLeast bool // 2.2
	}{
		{"1.4.2", NacosVersion{1, 4, 2, true}, true, false},
		{"2.0.3-SNAPSHOT", NacosVersion{2, 0, 3, true}, true, false},
		{"2.2.0.1", NacosVersion{2, 2, 0, true}, false, true},
		{"2.10", NacosVersion{2, 10, 0, true}, false, true},
		{"3", NacosVersion{3, 0, 0, true}, false, true},
		{"1-4", NacosVersion{1, 4, 0, false}, false, false},
		{"", NacosVersion{}, false, false},
		{"${project.version}", NacosVersion{}, false, false},
	} {
		v := ParseNacosVersion(tt.text)
		if v != tt.want || v.Before(2, 2) != tt.before || v.AtLeast(2, 2) != tt.atLeast {
			t.Errorf("%q: %v, before 2.2: %v, at least 2.2: %v", tt.text, v, v.Before(2, 2), v.AtLeast(2, 2))
		}
	}
	if !ParseNacosVersion("1.4.6").Less(ParseNacosVersion("1.4.10")) {
		t.Error("patch versions are not compared as numbers")
	}
}
