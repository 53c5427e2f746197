package grpc

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/auth/access/accesstest"
	"nactor/internal/configs"
)

// listenTo sends a batch of configs that the client takes for missing, and returns those reported as changed.
func (p *peer) listenTo(dataIDs ...string) []string {
	p.t.Helper()
	var batch []string
	for _, id := range dataIDs {
		batch = append(batch, `{"group":"g","dataId":"`+id+`","md5":""}`)
	}
	_, body := p.call(typeConfigListen, `{"listen":true,"configListenContexts":[`+strings.Join(batch, ",")+`]}`)
	return changedConfigs(p.t, body)
}

// rigWithChange has the config "changed".
func rigWithChange(t *testing.T, standalone bool) *rig {
	r := newMemRig(t, func(c *Config) { c.Standalone = standalone })
	change := &configs.Publish{Name: configs.Name{Key: configs.Key{Group: "g", DataID: "changed"}}, Content: "new"}
	if err := r.server.cfg.Configs.Publish(t.Context(), change); err != nil {
		t.Fatal(err)
	}
	return r
}

// pushed returns the config of each notification so far, and the type of each other push.
func (p *peer) pushed() (got []string) {
	synctest.Wait()
	for len(p.pushes) > 0 {
		kind, body := p.awaitPush()
		if kind == typeConfigNotify {
			kind = body["dataId"].(string)
		}
		got = append(got, kind)
	}
	return got
}

func (p *peer) expectPushed(when string, want ...string) {
	p.t.Helper()
	if got := p.pushed(); !slices.Equal(got, want) {
		p.t.Errorf("%s: pushed %q, want %q", when, got, want)
	}
}

const listenToSame = `{"listen":true,"configListenContexts":[{"group":"g","dataId":"same","md5":""}]}`

func TestRedirectedJavaClientGetsNoConfirmation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, both := rigWithChange(t, false), []string{"changed", "same"}
		java, other := r.dialAs(javaClient), r.dialAs(goClient)
		expect := func(who string, p *peer, want []string) {
			if got := p.listenTo(both...); !slices.Equal(got, want) {
				t.Errorf("%s: %q are reported as changed, want %q", who, got, want)
			}
		}
		expect("before the redirect", java, both[:1])
		r.server.Shrink(0, "")
		expect("after it", java, both)
		expect("another SDK", other, both[:1])
		java.expectCode(typeConfigListen, listenToSame, typeConfigListenResponse, codeServerError)
	})
}

func TestConfirmationsAreRevokedBeforeAReconnect(t *testing.T) {
	redirect := func(r *rig, _ *peer) { r.server.Shrink(0, "") }
	stop := func(r *rig, _ *peer) {
		stopped := make(chan error)
		go func() { stopped <- r.server.Shutdown(r.t.Context()) }()
		r.t.Cleanup(func() { <-stopped }) // the rig's own Shutdown would return at once
	}
	for name, tt := range map[string]struct {
		standalone bool
		cause      func(*rig, *peer)
		want       []string // the config of each notification, and the type of each other push
	}{
		"a redirect":                 {false, redirect, []string{"same", typeReset}},
		"a stop":                     {false, stop, []string{"same", typeReset}},
		"a standalone server's stop": {true, stop, []string{"same"}},
		"a request to an unready node": {false, func(r *rig, p *peer) {
			r.readiness.Store(uint32(Forwarding))
			p.expectCode(typeConfigQuery, `{"dataId":"changed","group":"g"}`, typeError, codeUnregistered)
		}, []string{"same"}},
		"a redirect after the next batch": {false, func(r *rig, p *peer) {
			p.listenTo("other")
			redirect(r, p)
		}, []string{"other", typeReset}},
		"a redirect long after it": {false, func(r *rig, p *peer) {
			p.call(typeConfigQuery, `{"dataId":"changed","group":"g"}`)
			p.listenTo("other")
			for range 3 { // or it would be ejected
				time.Sleep(markTimeout / 2)
				p.call(typeHealthCheck, `{}`)
			}
			redirect(r, p)
		}, []string{typeReset}},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := rigWithChange(t, tt.standalone)
			p := r.dialAs(javaClient)
			p.listenTo("changed", "same")
			tt.cause(r, p)
			p.expectPushed(name, tt.want...)
		})
	}
}

// A slow client's calls would fail if the notifications took from its time to reconnect.
func TestStopWaitsUntilRevocationsAreRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newMemRig(t, nil)
		p := r.dialAs(javaClient)
		p.listenTo("a")
		const reading = shutdownGrace * 9 / 10
		time.AfterFunc(reading, func() { p.send(typeResetResponse, `{}`) })
		began := time.Now()
		if err := r.server.Shutdown(t.Context()); err != nil {
			t.Fatal(err)
		}
		if left := time.Since(began) - reading; left.Round(shutdownGrace/10) != shutdownGrace {
			t.Errorf("it had %v to reconnect, want %v", left, shutdownGrace)
		}
	})
}

func TestRevocationFollowsTheClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		other := newMemRig(t, nil)
		r := newMemRig(t, func(c *Config) { c.Announce = other.server.ReceiveRevocations })
		first, local, remote, stranger := r.dialAs(javaClient), r.dialAs(javaClient), other.dialAs(javaClient), r.dialAs(javaClient+"0")
		first.listenTo("a", "b")
		local.listenTo("a")
		first.conn.Close()
		time.Sleep(monitorInterval)
		local.expectPushed("on the same node", "b")
		remote.expectPushed("on another node", "a", "b")
		stranger.expectPushed("another client")

		late := other.dialAs(javaClient)
		time.Sleep(announceDelays[1])
		late.expectPushed("a late successor", "a", "b")

		if err := r.server.Shutdown(t.Context()); err != nil {
			t.Fatal(err)
		}
		late.expectPushed("after a stop", "a")
		time.Sleep(maxSuccessorAge)
		for range announceDelays {
			r.server.announceRevocations()
		}
		if q := &r.server.revocations; len(q.pending) != 0 || q.configs != 0 {
			t.Errorf("%d revocations with %d configs are left", len(q.pending), q.configs)
		}
	})
}

// Anybody can declare the address and the application of another client.
func TestRevocationNamesOnlyReadableConfigs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		control, token := accesstest.Control(t, nil)
		r := newMemRig(t, func(c *Config) { c.Access = control })
		reader, silent := r.dialAs(javaClient), r.dialAs(javaClient)
		names := []configName{{"g", "open", ""}, {"g", "secret", "private"}}
		revoke := func(hadChanges bool) {
			r.server.applyRevocations([]revocation{{r.server.allClients()[0].lineage(), names, hadChanges}})
		}
		time.Sleep(firstBatchTimeout)
		revoke(true)
		reader.expectPushed("before its first request")
		reader.callWithHeaders(map[string]string{"accessToken": token(accesstest.Reader)}, typeConfigListen, listenToSame)
		reader.expectPushed("after it", "open")
		revoke(false)
		reader.expectPushed("with an account", "open")
		silent.expectPushed("if no request is to come", typeReset)
	})
}
