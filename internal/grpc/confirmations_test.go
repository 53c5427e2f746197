package grpc

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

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
	r := newMemRig(t, func(c *Config) { c.Alone = func() bool { return standalone } })
	change := &configs.Publish{Name: configs.Name{Key: configs.Key{Group: "g", DataID: "changed"}}, Content: "new"}
	if err := r.server.cfg.Configs.Publish(t.Context(), change); err != nil {
		t.Fatal(err)
	}
	return r
}

func TestConfirmationsAreWithheldAroundAReconnect(t *testing.T) {
	both := []string{"changed", "same"}
	rejected := func(r *rig) { r.server.allClients()[0].rejected.Store(true) }
	for name, tt := range map[string]struct {
		version     string
		age         time.Duration
		before      func(*rig)
		batch, want []string
	}{
		"a new connection":  {javaClient, 0, nil, []string{"same", "changed"}, both},
		"without a change":  {javaClient, 0, nil, []string{"same"}, nil},
		"another SDK":       {goClient, 0, nil, both, both[:1]},
		"an old connection": {javaClient, reconnectTimeout, nil, both, both[:1]},
		"after a redirect":  {javaClient, reconnectTimeout, func(r *rig) { r.server.Shrink(0, "") }, both, both},
		"after a rejection": {javaClient, reconnectTimeout, rejected, both, both},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := rigWithChange(t, false)
			p := r.dialAs(tt.version)
			time.Sleep(tt.age)
			synctest.Wait() // for the monitor
			if tt.before != nil {
				tt.before(r)
			}
			if got := p.listenTo(tt.batch...); !slices.Equal(got, tt.want) {
				t.Errorf("%s: %q are reported as changed, want %q", name, got, tt.want)
			}
		})
	}
}

func TestConfirmationIsWithheldOnceOnANewConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := rigWithChange(t, false).dialAs(javaClient)
		p.listenTo("changed", "same")
		if got, want := p.listenTo("changed", "same", "added"), []string{"changed", "added"}; !slices.Equal(got, want) {
			t.Errorf("%q are reported as changed, want %q", got, want)
		}
	})
}

// Its SDK may have no snapshot to fall back on.
func TestQueryOfAListenedConfigIsACall(t *testing.T) {
	for notify, want := range map[string]bool{"false": true, "true": false} {
		synctest.Test(t, func(t *testing.T) {
			r := newMemRig(t, nil)
			p := r.dialAs(javaClient)
			p.listenTo("x")
			time.Sleep(reconnectTimeout)
			p.call(typeConfigQuery, `{"group":"g","dataId":"x","headers":{"notify":"`+notify+`"}}`)
			if got := !r.server.allClients()[0].onlyListens(); got != want {
				t.Errorf("with notify=%s it is a call: %t, want %t", notify, got, want)
			}
		})
	}
}

// A redirect at a stop keeps calls from failing, but can make a Java client reconnect twice.
func TestStopRedirectsNoJavaClientThatOnlyListens(t *testing.T) {
	const publish, query = `{"group":"g","dataId":"x","content":"c"}`, `{"group":"g","dataId":"x"}`
	for name, tt := range map[string]struct {
		version, listensTo, kind, body string
		idle                           time.Duration
		want                           bool
	}{
		"it only listens":           {javaClient, "d", typeHealthCheck, `{}`, 0, false},
		"it fetches its config":     {javaClient, "x", typeConfigQuery, query, 0, false},
		"it queries another":        {javaClient, "d", typeConfigQuery, query, 0, true},
		"it publishes":              {javaClient, "d", typeConfigPublish, publish, 0, true},
		"it has published long ago": {javaClient, "d", typeConfigPublish, publish, callWindow, false},
		"it has instances":          {javaClient, "d", typeInstance, instanceRequest(opRegister, 1), callWindow, true},
		"it has no listener":        {javaClient, "", typeHealthCheck, `{}`, 0, true},
		"another SDK":               {goClient, "d", typeHealthCheck, `{}`, 0, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newMemRig(t, nil)
			p := r.dialAs(tt.version)
			p.listenTo(strings.Fields(tt.listensTo)...)
			p.call(tt.kind, tt.body)
			for range 2 { // or it would be ejected
				time.Sleep(tt.idle / 2)
				p.call(typeHealthCheck, `{}`)
			}
			if err := r.server.Shutdown(t.Context()); err != nil {
				t.Fatal(err)
			}
			if got := p.wasReset(); got != tt.want {
				t.Errorf("%s: redirected: %t, want %t", name, got, tt.want)
			}
		})
	}
}

func TestConfirmationsAreRevokedBeforeAReconnect(t *testing.T) {
	redirect := func(r *rig, _ *peer) { r.server.Shrink(0, "") }
	stop := func(r *rig, _ *peer) { go r.server.Shutdown(r.t.Context()) }
	for name, tt := range map[string]struct {
		standalone bool
		cause      func(*rig, *peer)
		want       []string // the config of each notification, and the type of each other push
	}{
		"a redirect":                 {false, redirect, []string{"same", typeReset}},
		"a stop":                     {false, stop, []string{"same"}},
		"a standalone server's stop": {true, stop, []string{"same"}},
		"a request to an unready node": {false, func(r *rig, p *peer) {
			r.readiness.Store(uint32(Forwarding))
			p.expectCode(typeConfigQuery, `{"dataId":"changed","group":"g"}`, typeError, codeUnregistered)
		}, []string{"same"}},
		"a redirect after the next batch": {false, func(r *rig, p *peer) {
			p.listenTo("other")
			redirect(r, p)
		}, []string{typeReset}},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := rigWithChange(t, tt.standalone)
			p := r.dialAs(javaClient)
			time.Sleep(reconnectTimeout)
			p.listenTo("changed", "same")
			tt.cause(r, p)
			synctest.Wait()
			var got []string
			for len(p.pushes) > 0 {
				kind, body := p.awaitPush()
				if kind == typeConfigNotify {
					kind = body["dataId"].(string)
				}
				got = append(got, kind)
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("%s: pushed %q, want %q", name, got, tt.want)
			}
		})
	}
}
