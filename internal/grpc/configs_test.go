package grpc

import (
	"bytes"
	"encoding/json"
	"net/netip"
	"os"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/configs/configstest"
)

// knownDifferences lists the recorded responses from which Nactor differs on purpose.
var knownDifferences = map[string]string{
	"grpc-03": "encryptedDataKey is stored",
	"grpc-04": "public is the public namespace, whatever it is called",
	"grpc-07": "a null namespace is returned as an empty one",
	"grpc-08": "a failed CAS is reported; Nacos on Derby drops the change and reports success",
	"grpc-09": "encryptedDataKey is stored",
	"grpc-13": "there is no such namespace",
	"grpc-18": "contentType of a missing gray release",
	"grpc-25": "a failure has a code",
	"grpc-26": "a failure has a code",
	"grpc-27": "traffic between Nacos's servers",
}

// Responses match those recorded from a real Nacos 2.0.3.
func TestRecordedConfigs(t *testing.T) {
	file, err := os.ReadFile("testdata/config-2.0.3.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	r := newRig(t, nil)
	yaml := "json"
	if err := r.server.cfg.Configs.Publish(t.Context(),
		&configs.Publish{Name: configs.Name{Key: configs.Key{Group: "TYPES", DataID: "t.json"}}, Content: "<x/>", Type: &yaml}); err != nil {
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
		kind, body := p.call(q.GRPC, q.RequestBody)
		same := kind == q.ResponseType && reflect.DeepEqual(normalize(t, body), normalize(t, q.Body))
		if why := knownDifferences[q.Name]; same == (why != "") {
			t.Errorf("%s %s %s: %s\ngot  %s %s\nwant %s %s", q.Name, q.GRPC, q.RequestBody, why, kind, body, q.ResponseType, q.Body)
		}
	}
}

// A client that encrypts gets its data key back with the content.
func TestEncryptedConfig(t *testing.T) {
	r := newRig(t, nil)
	p := r.dial()
	p.open()
	p.send(typeSetup, `{"clientVersion":"Test:v1","labels":{"source":"sdk","module":"config"}}`)
	const name = `"dataId":"cipher-aes-a","group":"G","tenant":""`
	if _, body := p.call("ConfigPublishRequest", `{`+name+`,"content":"x",`+
		`"additionMap":{"encryptedDataKey":"7Yq+/w=="}}`); !strings.Contains(body, `"success":true`) {
		t.Fatal(body)
	}
	if _, body := p.call("ConfigQueryRequest", `{`+name+`}`); normalize(t, body)["encryptedDataKey"] != "7Yq+/w==" {
		t.Error(body)
	}
	p.call("ConfigPublishRequest", `{"dataId":"plain","group":"G","content":"x"}`)
	if _, body := p.call("ConfigQueryRequest", `{"dataId":"plain","group":"G"}`); !strings.Contains(body, `"encryptedDataKey":""`) {
		t.Error(body)
	}
}

// As in Nacos, the server encrypts for a client without the plugin, but does not decrypt a query.
func TestQueryIsNotDecrypted(t *testing.T) {
	service, err := center.New(center.Config{Store: &configstest.Memory{}, EncryptAES: true})
	if err != nil {
		t.Fatal(err)
	}
	p := newRig(t, func(c *Config) { c.Configs = service }).dial()
	p.setup()
	const name = `"dataId":"cipher-aes-a","group":"G"`
	p.call("ConfigPublishRequest", `{`+name+`,"content":"x","additionMap":{"encryptedDataKey":""}}`)
	_, body := p.call("ConfigQueryRequest", `{`+name+`}`)
	var got struct{ Content, EncryptedDataKey string }
	if err := json.Unmarshal([]byte(body), &got); err != nil {
		t.Fatal(err)
	}
	if text, _ := configs.Plaintext("cipher-aes-a", got.EncryptedDataKey, got.Content); text != "x" || got.Content == "x" {
		t.Error(body)
	}
}

func normalize(t *testing.T, body string) map[string]any {
	t.Helper()
	out := map[string]any{}
	if err := json.Unmarshal([]byte(body), &out); err != nil {
		t.Fatalf("%s: %v", body, err)
	}
	if out["encryptedDataKey"] == "" { // since Nacos 2.1
		delete(out, "encryptedDataKey")
	}
	if out["lastModified"] != 0.0 && out["lastModified"] != nil {
		out["lastModified"] = "some time"
	}
	return out
}

// A listener is notified under the config name it used, even if service pushes are disabled.
func TestConfigPush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newMemRig(t, nil)
		off := *r.switches.Load()
		off.PushEnabled = false
		r.switches.Store(&off)
		p := r.dial()
		p.setup()
		const name = `"dataId":"a","group":"G","tenant":"public"`
		if _, body := p.call(typeConfigListen, `{"listen":true,"configListenContexts":[{`+name+`,"md5":""}]}`); !bytes.Contains([]byte(body),
			[]byte(`"changedConfigs":[]`)) {
			t.Fatal(body)
		}
		for _, content := range []string{"one", "two"} { // the second is pushed although the client never reported the first MD5
			if err := r.server.cfg.Configs.Publish(t.Context(),
				&configs.Publish{Name: configs.Name{Key: configs.Key{Group: "G", DataID: "a"}}, Content: content}); err != nil {
				t.Fatal(err)
			}
			kind, body := p.awaitPush()
			if kind != typeConfigNotify || body["dataId"] != "a" || body["group"] != "G" || body["tenant"] != "public" ||
				body["module"] != "config" {
				t.Errorf("%s %v", kind, body)
			}
			p.send("ConfigChangeNotifyResponse", `{"requestId":"`+body["requestId"].(string)+`","resultCode":200}`)
		}
		p.call(typeConfigListen, `{"listen":false,"configListenContexts":[{`+name+`}]}`)
		if n := r.server.cfg.Configs.ListenCount(); n != 0 {
			t.Errorf("%d listeners remain", n)
		}
	})
}

// Behind a proxy, beta releases, lists and the history go by the address that the client declares.
func TestClientBehindProxy(t *testing.T) {
	r := newRig(t, nil)
	key := configs.Key{Group: "G", DataID: "a"}
	for variant, content := range map[configs.Variant]string{configs.Main: "main", configs.Beta: "beta"} {
		if err := r.server.cfg.Configs.Publish(t.Context(),
			&configs.Publish{Name: configs.Name{Key: key, Variant: variant}, Content: content, IPs: []string{"127.0.0.77"}}); err != nil {
			t.Fatal(err)
		}
	}
	p := r.dial()
	p.open()
	setup := newPayload(typeSetup, []byte(`{}`))
	setup.Metadata.ClientIp = "127.0.0.77"
	if err := p.stream.SendMsg(setup); err != nil {
		t.Fatal(err)
	}
	if _, body := p.call(typeConfigQuery, `{"dataId":"a","group":"G"}`); !strings.Contains(body, `"content":"beta"`) {
		t.Error(body)
	}
	p.call(typeConfigListen, `{"listen":true,"configListenContexts":[{"dataId":"a","group":"G","md5":"`+configs.MD5("beta")+`"}]}`)
	if got := r.server.cfg.Configs.Listeners(key); got["127.0.0.77"] != configs.MD5("beta") {
		t.Errorf("listeners: %v", got)
	}
	c := r.server.Clients()[0]
	if c.Addr.Addr().String() != "127.0.0.1" || c.ClientIP != "127.0.0.77" {
		t.Errorf("the client is %+v", c)
	}
	r.mu.Lock()
	info := r.conns[c.ID].info
	r.mu.Unlock()
	if info.Addr != c.Addr || info.Declared.String() != "127.0.0.77" {
		t.Errorf("limits count against %s, and the subscriber is %s", info.Addr, info.Declared)
	}
	p.call(typeConfigPublish, `{"dataId":"b","group":"G","content":"x"}`)
	if got, err := r.server.cfg.Configs.Get(configs.Key{Group: "G", DataID: "b"}, configs.Caller{}); err != nil || got.IP != "127.0.0.77" {
		t.Errorf("published %+v, %v", got, err)
	}
}

func TestDeclaredAddress(t *testing.T) {
	for text, want := range map[string]netip.Addr{"[0:0:0:0:0:0:0:1%lo]": netip.IPv6Loopback(), "": {}, "host": {}, "0.0.0.0": {}} {
		if got := (identity{ip: text}).declared(); got != want {
			t.Errorf("%q is read as %s", text, got)
		}
	}
}

func TestDisconnectRemovesConfigListeners(t *testing.T) {
	r := newRig(t, nil)
	p := r.dial()
	p.setup()
	p.call(typeConfigListen, `{"listen":true,"configListenContexts":[{"dataId":"a","group":"G","md5":""}]}`)
	if n := r.server.cfg.Configs.ListenCount(); n != 1 {
		t.Fatalf("%d listeners before the disconnect, want 1", n)
	}
	p.conn.Close()
	eventually(t, "no listeners are left", func() bool { return r.server.cfg.Configs.ListenCount() == 0 })
}

// A client that acks a notification but does not report the new MD5 is notified again, because SDKs
// lose changes that arrive while they fetch.
func TestConfigRenotify(t *testing.T) {
	r := newRig(t, nil)
	c := newClient(r.server, &transport{id: "x"}, identity{})
	t.Cleanup(c.close)
	key := configs.Key{Group: "G", DataID: "a"}
	reportMD5 := func(md5 string) {
		t.Helper()
		if _, err := c.listen(configs.Caller{}, configName{Group: "G", DataID: "a"}, md5); err != nil {
			t.Fatal(err)
		}
	}
	expectPush := func(at time.Time, want bool) {
		t.Helper()
		push, _ := c.nextPush(at)
		if (push != nil) != want {
			t.Fatalf("pushed: %t, want %t", push != nil, want)
		}
		c.mu.Lock()
		id := c.configs[key].pendingID
		c.mu.Unlock()
		c.handleAck(id, at)
	}
	reportMD5("")
	if err := r.server.cfg.Configs.Publish(t.Context(), &configs.Publish{Name: configs.Name{Key: key}, Content: "one"}); err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	expectPush(now, true)
	expectPush(now.Add(minRenotifyBackoff/2), false)
	now = now.Add(minRenotifyBackoff)
	expectPush(now, true)
	expectPush(now.Add(minRenotifyBackoff), false) // twice as long
	now = now.Add(2 * minRenotifyBackoff)
	expectPush(now, true)
	reportMD5(configs.MD5("one"))
	expectPush(now.Add(time.Hour), false)
}

// A client that fetches the new content but never reports its MD5, like the nginx module, is
// notified once of each change, even of one back to the content that it reported.
func TestConfigFetchEndsRenotify(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newMemRig(t, nil)
		p := r.dial()
		p.setup()
		const name = `"dataId":"a","group":"G"`
		p.call(typeConfigPublish, `{`+name+`,"content":"one"}`)
		p.call(typeConfigListen, `{"configListenContexts":[{`+name+`,"md5":"`+configs.MD5("one")+`"}]}`) // listen defaults to true
		for _, content := range []string{"two", "one"} {
			p.call(typeConfigPublish, `{`+name+`,"content":"`+content+`"}`)
			kind, body := p.awaitPush()
			if kind != typeConfigNotify {
				t.Fatalf("after %q: %s", content, kind)
			}
			p.send("ConfigChangeNotifyResponse", `{"requestId":"`+body["requestId"].(string)+`"}`)
			p.call(typeConfigQuery, `{`+name+`}`)
			time.Sleep(4 * minRenotifyBackoff)
			if len(p.pushes) > 0 {
				t.Fatalf("notified of %q again", content)
			}
		}
	})
}

// The Java client 2.3.1 never acks a notification. Its next request about the config counts instead.
func TestConfigPushWithoutAcks(t *testing.T) {
	const name = `"dataId":"a","group":"G"`
	for kind, request := range map[string]func(content string) string{
		typeConfigQuery: func(string) string { return `{` + name + `}` },
		typeConfigListen: func(content string) string {
			return `{"configListenContexts":[{` + name + `,"md5":"` + configs.MD5(content) + `"}]}`
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newMemRig(t, nil).dial()
			p.setup()
			p.call(typeConfigListen, `{"configListenContexts":[{`+name+`,"md5":""}]}`)
			began := time.Now()
			for _, content := range []string{"one", "two", "three"} {
				p.call(typeConfigPublish, `{`+name+`,"content":"`+content+`"}`)
				p.awaitPush()
				p.call(kind, request(content))
			}
			if took := time.Since(began); took >= ackTimeout {
				t.Errorf("%s: three changes took %s", kind, took)
			}
			time.Sleep(2 * ackTimeout)
			if len(p.pushes) > 0 {
				t.Errorf("%s: notified again", kind)
			}
		})
	}
}

// SDKs recognize a lost race by Nacos's code and words.
func TestStalePublication(t *testing.T) {
	p := newRig(t, nil).dial()
	p.setup()
	p.call(typeConfigPublish, `{"dataId":"a","group":"G","content":"one"}`)
	_, body := p.call(typeConfigPublish, `{"dataId":"a","group":"G","content":"two","casMd5":"other"}`)
	if !strings.Contains(body, `"errorCode":500,"message":"Cas publish fail, server md5 may have changed."`) {
		t.Error(body)
	}
}

// A naming-only server has no config handlers, and vice versa.
func TestFunctions(t *testing.T) {
	for functions, unknown := range map[string]string{"naming": typeConfigQuery, "config": typeQuery} {
		p := newRig(t, func(c *Config) { c.Functions = functions }).dial()
		p.setup()
		for _, kind := range []string{typeHealthCheck, typeConfigQuery, typeQuery} {
			_, body := p.call(kind, `{"dataId":"a","group":"G","serviceName":"s"}`)
			if got := strings.Contains(body, `"errorCode":302`); got != (kind == unknown) {
				t.Errorf("%s: %s returned %s", functions, kind, body)
			}
		}
	}
}

// A client's tag counts for reads, listening and notifications, wherever the client names it.
func TestGrayTag(t *testing.T) {
	for name, tt := range map[string]struct{ labels, headers string }{
		"application label": {labels: `"Vipserver-Tag":"","app_Vipserver-Tag":"blue"`},
		"plain label":       {labels: `"Vipserver-Tag":"blue","app_Vipserver-Tag":" "`},
		"header":            {labels: `"app_Vipserver-Tag":"red"`, headers: `"Vipserver-Tag":"blue"`},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, nil)
			publish := func(tag, content string) {
				p := &configs.Publish{Name: configs.Key{Group: "G", DataID: "a"}.Tagged(tag), Content: content}
				if err := r.server.cfg.Configs.Publish(t.Context(), p); err != nil {
					t.Fatal(err)
				}
			}
			publish("", "for all")
			publish("blue", "for blue")
			p := r.dial()
			p.open()
			p.send(typeSetup, `{"clientVersion":"Test:v1","labels":{"source":"sdk",`+tt.labels+`}}`)
			eventually(t, "the connection is set up", func() bool { return r.open() == 1 })
			const config = `"dataId":"a","group":"G"`
			headers := `"headers":{` + tt.headers + `},`
			if _, body := p.call("ConfigQueryRequest", `{`+headers+config+`}`); normalize(t, body)["content"] != "for blue" {
				t.Errorf("read: %s", body)
			}
			listen := `{` + headers + `"listen":true,"configListenContexts":[{` + config + `,"md5":"` + configs.MD5("for blue") + `"}]}`
			if _, body := p.call(typeConfigListen, listen); !strings.Contains(body, `"changedConfigs":[]`) {
				t.Errorf("listen: %s", body)
			}
			publish("blue", "changed")
			if kind, body := p.awaitPush(); kind != typeConfigNotify {
				t.Errorf("%s %v", kind, body)
			}
		})
	}
}

// A rollout counts it against a config if a client leaves, but not if the server has sent it away.
func TestExitOfListener(t *testing.T) {
	for reset, want := range map[bool]int{false: 1, true: 0} {
		r := newRig(t, nil)
		service, key := r.server.cfg.Configs, configs.Key{Group: "G", DataID: "a"}
		if err := service.Publish(t.Context(), &configs.Publish{Name: configs.Name{Key: key}, Content: "one"}); err != nil {
			t.Fatal(err)
		}
		p := r.dial()
		p.setup()
		p.call("ConfigBatchListenRequest", `{"listen":true,"configListenContexts":[{"dataId":"a","group":"G","md5":"`+configs.MD5("one")+`"}]}`)
		if reset {
			r.server.Reset(r.server.Clients()[0].ID, "")
		}
		p.conn.Close()
		eventually(t, "it no longer listens", func() bool { return service.ListenCount() == 0 })
		if _, exits := service.Processes(key); len(exits) != want {
			t.Errorf("reset %v: exits %v", reset, exits)
		}
	}
}
