package configs

import (
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"nactor/test/harness/randtest"
)

func TestKey(t *testing.T) {
	for _, tt := range []struct {
		namespace, group, dataID string
		want                     string // an error
	}{
		{"", "G", "a.b-c_d:1", ""},
		{"", "G", "配置é٣", ""},
		{"dev", "G", "a", ""},
		{"", "G", "a b", "invalid dataId : a b"},
		{"", "G", "a\x00b", "invalid dataId : a\x00b"},
		{"", "G", "\xff", "invalid dataId : \xff"},
		{"", "G", "", "invalid dataId : "},
		{"", "g/h", "a", "invalid group : g/h"},
		{"x y", "G", "a", "invalid tenant"},
		{strings.Repeat("x", 129), "G", "a", "too long tag, over 128"},
		{"", "G", strings.Repeat("ä", 256), "too long dataId, over 255"},
		{"", strings.Repeat("x", 129), "a", "too long group, over 128"},
	} {
		got := ""
		if err := NewKey(tt.namespace, tt.group, tt.dataID).Check(); err != nil {
			got = err.Error()
		}
		if got != tt.want {
			t.Errorf("%.20q %.20q %.20q: %q, want %q", tt.namespace, tt.group, tt.dataID, got, tt.want)
		}
	}
	for _, name := range []string{"", " ", "public", "Public", "null", " public "} {
		if got := Namespace(name); got != "" {
			t.Errorf("%q becomes %q", name, got)
		}
	}
}

// The order of precedence is the beta release for the caller's address, the requested tag, the
// client's own tag, and the main config.
func TestChoose(t *testing.T) {
	main, beta, blue := &Summary{MD5: "main"}, &Summary{MD5: "beta", IPs: []string{"1.1.1.1"}}, &Summary{MD5: "blue"}
	var none *Entry
	all := none.Set(Main, main).Set(Beta, beta).Set(TagVariant("blue"), blue)
	for _, tt := range []struct {
		about  string
		entry  *Entry
		caller Caller
		want   string
	}{
		{"an ordinary client", all, Caller{IP: "2.2.2.2"}, "main"},
		{"a listed address", all, Caller{IP: "1.1.1.1"}, "beta"},
		{"a listed address that requests a tag", all, Caller{IP: "1.1.1.1", Tag: "blue"}, "beta"},
		{"a tag", all, Caller{Tag: "blue"}, "blue"},
		{"a tag without a gray release", all, Caller{Tag: "red"}, ""},
		{"a client tag", all, Caller{ClientTag: "blue"}, "blue"},
		{"a client tag without a gray release", all, Caller{ClientTag: "red"}, "main"},
		{"no entry", nil, Caller{}, ""},
		{"only a beta release", none.Set(Beta, beta), Caller{IP: "2.2.2.2"}, ""},
		{"the beta release has ended", all.Set(Beta, nil), Caller{IP: "1.1.1.1"}, "main"},
	} {
		if got := tt.entry.MD5(tt.caller); got != tt.want {
			t.Errorf("%s: %q, want %q", tt.about, got, tt.want)
		}
	}
	if e := all.Set(Main, nil).Set(Beta, nil).Set(TagVariant("blue"), nil); e != nil {
		t.Errorf("an entry without variants is %+v, want nil", e)
	}
}

// Attributes that a request omits are kept, and a request that changes nothing writes nothing.
func TestPublishKeepsUnsetAttributes(t *testing.T) {
	name := Name{Key: Key{Group: "G", DataID: "a"}}
	yaml, about, tags := "yaml", "about", []string{"t"}
	first := Publish{Name: name, Content: "1", Type: &yaml, Desc: &about, AppName: &about, Tags: &tags}
	c, err := first.Apply(nil, 1)
	if err != nil || len(c.Write) != 1 || len(c.History) != 1 || c.History[0].Op != Inserted || c.History[0].Content != "1" {
		t.Fatalf("%+v, %v", c, err)
	}
	current := c.Write[0]
	c, err = (&Publish{Name: name, Content: "2", By: Author{User: "u"}}).Apply(current, 2)
	if err != nil || len(c.Write) != 1 || len(c.History) != 1 {
		t.Fatalf("%+v, %v", c, err)
	}
	if got := c.Write[0]; got.Type != yaml || got.Desc != about || !reflect.DeepEqual(got.Tags, tags) || got.Created != 1 || got.Modified != 2 || got.MD5 != MD5("2") {
		t.Errorf("%+v", got)
	}
	if p := c.History[0]; p.Op != Updated || p.Content != "1" || p.By.User != "u" || p.Modified != 2 {
		t.Errorf("%+v", p)
	}
	if c, err = (&Publish{Name: name, Content: "1", Type: &yaml}).Apply(current, 3); err != nil || !c.Empty() {
		t.Errorf("unchanged content: %+v, %v", c, err)
	}
	encrypted := *current
	encrypted.EncryptedDataKey = "key"
	if c, err = (&Publish{Name: name, Content: "1", Desc: &yaml}).Apply(&encrypted, 3); err != nil || c.Write[0].EncryptedDataKey != "key" || c.History[0].EncryptedDataKey != "key" {
		t.Errorf("unchanged content lost its key: %+v, %v", c, err)
	}
	if c, err = (&Publish{Name: name, Content: "plain"}).Apply(&encrypted, 3); err != nil || c.Write[0].EncryptedDataKey != "" || c.History[0].EncryptedDataKey != "key" {
		t.Errorf("new content kept the old key: %+v, %v", c, err)
	}
	if _, err = (&Publish{Name: name, Content: "3", CAS: "other"}).Apply(current, 3); err == nil {
		t.Error("compare-and-set succeeded with the wrong MD5")
	}
	if _, err = (&Publish{Name: name, Content: "3", CAS: current.MD5, MustExist: true}).Apply(nil, 3); err == nil {
		t.Error("MustExist created a config")
	}
	if _, err = (&Publish{Name: name, Content: "3", CAS: current.MD5}).Apply(current, 3); err != nil {
		t.Error(err)
	}
}

// The addresses of a beta release can change while its content stays the same.
func TestChangeBetaIPs(t *testing.T) {
	name := Name{Key: Key{Group: "G", DataID: "a"}, Variant: Beta}
	c, err := (&Publish{Name: name, Content: "1", IPs: []string{"1.1.1.1"}}).Apply(nil, 1)
	if err != nil || len(c.History) != 1 || c.History[0].Variant != Beta {
		t.Fatalf("%+v, %v", c, err)
	}
	if c, err = (&Publish{Name: name, Content: "1", IPs: []string{"2.2.2.2"}}).Apply(c.Write[0], 1); err != nil || len(c.Write) != 1 || c.Write[0].IPs[0] != "2.2.2.2" {
		t.Errorf("%+v, %v", c, err)
	}
}

func TestPublishCheck(t *testing.T) {
	text := func(n int) *string { s := strings.Repeat("ä", n); return &s }
	tags := func(list ...string) *[]string { return &list }
	for _, tt := range []struct {
		change func(*Publish)
		want   string
	}{
		{func(*Publish) {}, ""},
		{func(p *Publish) { p.Content = " \n" }, "content is blank :  \n"},
		{func(p *Publish) { p.Content = "a\xff" }, "invalid content, it is not UTF-8"},
		{func(p *Publish) { p.Desc = text(128) }, ""},
		{func(p *Publish) { p.Desc = text(129) }, "too long desc, over 128"},
		{func(p *Publish) { p.Use = text(33) }, "too long use, over 32"},
		{func(p *Publish) { p.Effect = text(33) }, "too long effect, over 32"},
		{func(p *Publish) { p.Schema = text(32769) }, "too long schema, over 32768"},
		{func(p *Publish) { p.Tags = tags("1", "2", "3", "4", "5", "6") }, "too much config_tags, over 5"},
		{func(p *Publish) { p.Tags = tags(*text(65)) }, "too long tag, over 64"},
		{func(p *Publish) { p.Variant = TagVariant(strings.Repeat("x", 17)) }, "too long tag, over 16"},
		{func(p *Publish) { p.Variant = TagVariant("x y") }, "invalid tag : x y"},
		{func(p *Publish) { p.Variant = Beta }, "a beta release needs at least one IP address: betaIps is empty"},
	} {
		p := &Publish{Name: Name{Key: Key{Group: "G", DataID: "a"}}, Content: "x", FromClient: true}
		tt.change(p)
		got := ""
		if err := p.Check(); err != nil {
			got = err.Error()
		}
		if got != tt.want {
			t.Errorf("%.80q, want %q", got, tt.want)
		}
	}
}

func TestParseProbes(t *testing.T) {
	for _, tt := range []struct {
		list string
		want []Probe // nil if rejected
	}{
		{"a\x02G\x02m\x01", []Probe{{"G", "a", "", "m"}}},
		{"a\x02G\x02m\x02dev\x01b\x02G\x02\x02\x01", []Probe{{"G", "a", "dev", "m"}, {"G", "b", "", ""}}},
		{"a\x02G\x02m", []Probe{}},
		{"", nil},
		{"abc\x01", nil},
		{"a b\x02G\x02m\x01", nil},
		{strings.Repeat("a\x02G\x02\x01", maxProbes+1), nil},
	} {
		got, err := ParseProbes(tt.list)
		if (err != nil) != (tt.want == nil) || err == nil && !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%.40q: %+v, %v", tt.list, got, err)
		}
	}
}

// A long poll response names the configs as the client did.
func TestProbesRoundTrip(t *testing.T) {
	name := rapid.StringMatching(`[a-z0-9_.:-]{1,9}`)
	randtest.Check(t, func(t *rapid.T) {
		var list []byte
		var want []Probe
		for range rapid.IntRange(1, 5).Draw(t, "n") {
			p := Probe{Group: name.Draw(t, "group"), DataID: name.Draw(t, "id"), Namespace: rapid.SampledFrom([]string{"", "dev", "public"}).Draw(t, "namespace")}
			want = append(want, p)
			response := AppendProbe(nil, p)
			// A response has no MD5. Inserting an empty one turns it into a request.
			fields := strings.SplitN(strings.TrimSuffix(string(response), endRecord), endField, 3)
			record := fields[0] + endField + fields[1] + endField
			if len(fields) == 3 {
				record += endField + fields[2]
			}
			list = append(list, record+endRecord...)
		}
		if got, err := ParseProbes(string(list)); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%+v, %v, want %+v", got, err, want)
		}
	})
}

// A list takes eight times the memory of its text, so one that is too long is not split to its end.
func TestLongListsAreRejectedEarly(t *testing.T) {
	list := strings.Repeat("a,", 2*textColumn)
	for _, param := range []string{"config_tags", "betaIps"} {
		p := NewPublish(Key{Group: "G", DataID: "a"}, "x", func(name string) *string { return map[string]*string{param: &list}[name] })
		p.FromClient = false
		if err := p.Check(); err == nil || p.Size()+len(p.IPs) > textColumn+1 {
			t.Errorf("%s: error %v, size %d and %d addresses", param, err, p.Size(), len(p.IPs))
		}
	}
}
