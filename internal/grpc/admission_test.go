package grpc

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/admission"
)

func instanceRequest(op string, service int) string {
	return fmt.Sprintf(`{"serviceName":"s%d","type":%q,"instance":{"ip":"127.0.0.1","port":1}}`, service, op)
}

func TestFullNodeKeepsItsClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		control := admission.New(admission.Options{Memory: 1 << 20})
		r := newMemRig(t, func(cfg *Config) { cfg.Admission = control })
		java, golang := r.dial(), r.dial()
		java.setup()
		golang.open()
		golang.send(typeSetup, `{"clientVersion":"Nacos-Go-Client:v2.3.2"}`)
		java.call(typeInstance, instanceRequest(opRegister, 1))
		if err := control.Register(netip.Addr{}, 620<<10); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		if java.call(typeSubscribe, `{"serviceName":"s","subscribe":true}`); time.Since(began) > 0 {
			t.Error("a rejection delays what a new connection has yet to repeat")
		}
		const ok, rejected = `"resultCode":200`, `"errorCode":503`
		for _, tt := range []struct {
			from               *peer
			kind, body         string
			wantKind, wantBody string
		}{
			{java, typeInstance, instanceRequest(opRegister, 1), typeInstanceResponse, ok},
			{java, typeInstance, instanceRequest(opRegister, 2), typeInstanceResponse, rejected},
			{golang, typeInstance, instanceRequest(opRegister, 2), typeError, rejected},
			{golang, typeInstance, instanceRequest(opRegister, 2), typeError, rejected},
			{golang, typeInstance, instanceRequest(opRegister, 2), typeError, rejected},
			{golang, typeInstance, instanceRequest(opRegister, 2), typeInstanceResponse, rejected}, // the SDK repeats all that it has
			{java, typePersistent, instanceRequest(opRegister, 2), typeInstanceResponse, rejected},
			{golang, typeInstance, instanceRequest(opRegister, 1), typeInstanceResponse, ok},
			{java, typeSubscribe, `{"serviceName":"s","subscribe":true}`, typeSubscribeResponse, rejected},
			{golang, typeConfigListen, listenToOne, typeConfigListenResponse, rejected},
			{java, typeQuery, `{"serviceName":"s"}`, typeQueryResponse, ok},
			{java, typeInstance, instanceRequest(opDeregister, 1), typeInstanceResponse, ok},
		} {
			if kind, body := tt.from.call(tt.kind, tt.body); kind != tt.wantKind || !strings.Contains(body, tt.wantBody) {
				t.Errorf("%s %s: got %s %s, want %s with %s", tt.kind, tt.body, kind, body, tt.wantKind, tt.wantBody)
			}
		}
		conn, err := r.connect(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if b, _ := io.ReadAll(conn); len(b) > 0 {
			t.Errorf("a new connection got a handshake: %q", b)
		}
	})
}

func TestRejectedListenerHidesNoChange(t *testing.T) {
	listen := func(configs ...string) string {
		return `{"listen":true,"configListenContexts":[{"group":"g","md5":"","dataId":"` + strings.Join(configs, `"},{"group":"g","md5":"","dataId":"`) + `"}]}`
	}
	for version, want := range map[string][]string{
		"Nacos-Java-Client:v2.5.1":   {"first", "second", "in valid"},
		"Nacos-Python-Client:v3.2.0": {"first"},
	} {
		synctest.Test(t, func(t *testing.T) {
			control := admission.New(admission.Options{Memory: 1 << 20})
			p := newMemRig(t, func(cfg *Config) { cfg.Admission = control }).dialAs(version)
			p.call(typeConfigListen, listen("first"))
			control.SetLimit(1)
			batch := listen("second", "in valid", "first")
			if _, body := p.call(typeConfigListen, batch); !strings.Contains(body, `"errorCode":503`) {
				t.Errorf("%s, without a change: %s", version, body)
			}
			p.call(typeConfigPublish, `{"dataId":"first","group":"g","content":"c"}`)
			_, body := p.call(typeConfigListen, batch)
			if got := changedConfigs(t, body); !slices.Equal(got, want) {
				t.Errorf("%s, after a change: %s, want %q", version, body, want)
			}
		})
	}
}

func changedConfigs(t testing.TB, body string) (ids []string) {
	t.Helper()
	var r struct{ ChangedConfigs []configName }
	if err := json.Unmarshal([]byte(body), &r); err != nil {
		t.Fatal(err)
	}
	for _, c := range r.ChangedConfigs {
		ids = append(ids, c.DataID)
	}
	return ids
}

func TestRejectedBatchKeepsWhatIsListed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		control := admission.New(admission.Options{Memory: 1 << 20})
		r := newMemRig(t, func(cfg *Config) { cfg.Admission = control })
		old, reconnected := r.dialAs(javaClient), r.dialAs(javaClient)
		old.call(typeInstance, instanceRequest(opRegister, 1))
		if err := control.Register(netip.Addr{}, 620<<10); err != nil {
			t.Fatal(err)
		}
		_, body := reconnected.call(typeBatch,
			`{"serviceName":"s1","type":"batchRegisterInstance","instances":[{"ip":"127.0.0.1","port":2},{"ip":"127.0.0.1","port":1}]}`)
		var ports []int
		for _, c := range r.conns {
			for _, list := range c.pubs {
				for _, in := range list {
					ports = append(ports, in.Port)
				}
			}
		}
		if !strings.Contains(body, `"errorCode":503`) || !slices.Equal(ports, []int{1, 1}) {
			t.Errorf("the two connections publish the ports %v after %s", ports, body)
		}
	})
}

// whenOverloaded runs a test with a client of a server that releases no waiting request.
func whenOverloaded(t *testing.T, test func(*testing.T, *peer)) {
	synctest.Test(t, func(t *testing.T) {
		control := admission.New(admission.Options{Yield: func() { time.Sleep(time.Hour) }})
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		running.Go(func() { _ = control.Run(ctx) })
		time.Sleep(time.Hour + time.Second) // in its second yield
		p := newMemRig(t, func(cfg *Config) { cfg.Admission = control }).dial()
		p.setup()
		synctest.Wait() // until the server knows the client
		test(t, p)
	})
}

func TestLargeContentIsEncodedOnce(t *testing.T) {
	var cache contentCache
	content := strings.Repeat("a\n", 1<<16)
	first, second, prefix := cache.encode(content), cache.encode(content), cache.encode(content[:2])
	if &first[0] != &second[0] || len(second) != 3<<16+2 || string(prefix) != `"a\n"` {
		t.Errorf("shared: %t, %d bytes; a prefix is %.20s", &first[0] == &second[0], len(second), prefix)
	}
}

func TestOverloadRejectsOnlyWhatIsRetried(t *testing.T) {
	whenOverloaded(t, func(t *testing.T, p *peer) {
		for _, tt := range []struct {
			kind, body string
			rejected   bool
		}{
			{typeInstance, instanceRequest(opRegister, 1), false},
			{typeInstance, instanceRequest(opRegister, 2), true},
			{typeQuery, `{"serviceName":"s"}`, true},
			{typeConfigPublish, `{"dataId":"d","group":"g","content":"c"}`, true},
			{typeInstance, instanceRequest(opDeregister, 1), false},
			{typeConfigQuery, `{"dataId":"d","group":"g"}`, false},
			{typeHealthCheck, `{}`, false},
			{typeServerCheck, `{}`, false},
		} {
			if kind, body := p.call(tt.kind, tt.body); kind == typeError || strings.Contains(body, `"errorCode":503`) != tt.rejected {
				t.Errorf("%s %s: got %s %s; want a rejection: %t", tt.kind, tt.body, kind, body, tt.rejected)
			}
		}
	})
}
