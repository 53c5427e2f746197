package grpc

import (
	"bytes"
	"encoding/json"
	"os"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/configs"
)

// otherwise are the recorded answers that differ on purpose.
var otherwise = map[string]string{
	"grpc-03": "the key of an encrypted text is kept",
	"grpc-04": "public is the public namespace, whatever it is called",
	"grpc-07": "an empty namespace is left out, which is the same to clients",
	"grpc-08": "a text that was changed meanwhile is not overwritten; Derby drops the change and says that it was made",
	"grpc-09": "the key of an encrypted text is kept",
	"grpc-13": "there is no such namespace",
	"grpc-18": "contentType of a release that is not there",
	"grpc-25": "a failure has a code",
	"grpc-26": "a failure has a code",
	"grpc-27": "traffic between Nacos's servers",
}

// What a client of a real Nacos 2.0.3 was answered is answered here.
func TestRecordedConfigs(t *testing.T) {
	file, err := os.ReadFile("testdata/config-2.0.3.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	r := newRig(t, nil)
	yaml := "json"
	if err := r.server.cfg.Configs.Publish(t.Context(), &configs.Publish{Name: configs.Name{Key: configs.Key{Group: "TYPES", DataID: "t.json"}}, Content: "<x/>", Type: &yaml}); err != nil {
		t.Fatal(err)
	}
	p := r.dial()
	p.open()
	p.send(typeSetup, `{"clientVersion":"Test:v1","labels":{"source":"sdk","module":"config","Vipserver-Tag":"blue"}}`)
	for line := range bytes.Lines(file) {
		var q struct{ Name, GRPC, RequestBody, ResponseType, Body string }
		if err := json.Unmarshal(line, &q); err != nil {
			t.Fatal(err)
		}
		kind, body := p.ask(q.GRPC, q.RequestBody)
		same := kind == q.ResponseType && reflect.DeepEqual(steady(t, body), steady(t, q.Body))
		if why := otherwise[q.Name]; same == (why != "") {
			t.Errorf("%s %s %s: %s\ngot  %s %s\nwant %s %s", q.Name, q.GRPC, q.RequestBody, why, kind, body, q.ResponseType, q.Body)
		}
	}
}

// A client that encrypts is given the key with the text.
func TestEncryptedConfig(t *testing.T) {
	r := newRig(t, nil)
	p := r.dial()
	p.open()
	p.send(typeSetup, `{"clientVersion":"Test:v1","labels":{"source":"sdk","module":"config"}}`)
	const name = `"dataId":"cipher-aes-a","group":"G","tenant":""`
	if _, body := p.ask("ConfigPublishRequest", `{`+name+`,"content":"x","additionMap":{"encryptedDataKey":"7Yq+/w=="}}`); !strings.Contains(body, `"success":true`) {
		t.Fatal(body)
	}
	if _, body := p.ask("ConfigQueryRequest", `{`+name+`}`); steady(t, body)["encryptedDataKey"] != "7Yq+/w==" {
		t.Error(body)
	}
}

func steady(t *testing.T, body string) map[string]any {
	t.Helper()
	out := map[string]any{}
	if err := json.Unmarshal([]byte(body), &out); err != nil {
		t.Fatalf("%s: %v", body, err)
	}
	if out["lastModified"] != 0.0 && out["lastModified"] != nil {
		out["lastModified"] = "some time"
	}
	return out
}

// A client is told to look at what it listens to, under the name that it gave it; switching off the
// pushes of services has nothing to do with it.
func TestConfigPush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newMemRig(t, nil)
		off := *r.switches.Load()
		off.PushEnabled = false
		r.switches.Store(&off)
		p := r.dial()
		p.setup()
		const name = `"dataId":"a","group":"G","tenant":"public"`
		if _, body := p.ask(typeConfigListen, `{"listen":true,"configListenContexts":[{`+name+`,"md5":""}]}`); !bytes.Contains([]byte(body), []byte(`"changedConfigs":[]`)) {
			t.Fatal(body)
		}
		for _, text := range []string{"one", "two"} { // the second although the client has not said that it has the first
			if err := r.server.cfg.Configs.Publish(t.Context(), &configs.Publish{Name: configs.Name{Key: configs.Key{Group: "G", DataID: "a"}}, Content: text}); err != nil {
				t.Fatal(err)
			}
			kind, body := p.pushed()
			if kind != typeConfigNotify || body["dataId"] != "a" || body["group"] != "G" || body["tenant"] != "public" || body["module"] != "config" {
				t.Errorf("%s %v", kind, body)
			}
			p.send("ConfigChangeNotifyResponse", `{"requestId":"`+body["requestId"].(string)+`","resultCode":200}`)
		}
		p.ask(typeConfigListen, `{"listen":false,"configListenContexts":[{`+name+`}]}`)
		if n := r.server.cfg.Configs.Listened(); n != 0 {
			t.Errorf("%d are listened to", n)
		}
	})
}

// The end of a connection is the end of its listening.
func TestConfigListenerLeaves(t *testing.T) {
	r := newRig(t, nil)
	p := r.dial()
	p.setup()
	p.ask(typeConfigListen, `{"listen":true,"configListenContexts":[{"dataId":"a","group":"G","md5":""}]}`)
	p.conn.Close()
	eventually(t, "nobody listens", func() bool { return r.server.cfg.Configs.Listened() == 0 })
}

// A client that answers a push, and does not say that it has the text, is told again: SDKs lose changes
// that come while they read.
func TestConfigReminder(t *testing.T) {
	r := newRig(t, nil)
	c := newClient(r.server, &transport{id: "x"}, identity{})
	t.Cleanup(c.end)
	key := configs.Key{Group: "G", DataID: "a"}
	says := func(md5 string) {
		t.Helper()
		if _, err := c.listen(key, configName{Group: "G", DataID: "a"}, md5); err != nil {
			t.Fatal(err)
		}
	}
	told := func(at time.Time, want bool) {
		t.Helper()
		push, _ := c.due(at)
		if (push != nil) != want {
			t.Fatalf("told: %t, want %t", push != nil, want)
		}
		c.mu.Lock()
		id := c.configs[key].pushed
		c.mu.Unlock()
		c.acked(id, at)
	}
	says("")
	if err := r.server.cfg.Configs.Publish(t.Context(), &configs.Publish{Name: configs.Name{Key: key}, Content: "one"}); err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	told(now, true)
	told(now.Add(leastPatience/2), false)
	now = now.Add(leastPatience)
	told(now, true)
	told(now.Add(leastPatience), false) // twice as long
	now = now.Add(2 * leastPatience)
	told(now, true)
	says(configs.MD5("one"))
	told(now.Add(time.Hour), false)
}

// A server that is for one thing only does not know the other.
func TestFunctions(t *testing.T) {
	for functions, unknown := range map[string]string{"naming": typeConfigQuery, "config": typeQuery} {
		p := newRig(t, func(c *Config) { c.Functions = functions }).dial()
		p.setup()
		for _, kind := range []string{typeHealthCheck, typeConfigQuery, typeQuery} {
			_, body := p.ask(kind, `{"dataId":"a","group":"G","serviceName":"s"}`)
			if got := strings.Contains(body, `"errorCode":302`); got != (kind == unknown) {
				t.Errorf("%s: %s is answered with %s", functions, kind, body)
			}
		}
	}
}
