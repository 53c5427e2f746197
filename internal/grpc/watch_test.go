package grpc

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/auth"
	"nactor/internal/auth/access/accesstest"
	"nactor/internal/configs"
	"nactor/internal/naming"
)

func TestAbilities(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newMemRig(t, nil)
		old := r.dial()
		if _, body := old.call(typeServerCheck, `{}`); !strings.Contains(body, `"supportAbilityNegotiation":true`) {
			t.Error(body)
		}
		old.setup()
		old.expectPushes()
		for _, in1XMode := range []bool{false, true} {
			r.in1XMode.Store(in1XMode)
			p := r.dial()
			p.open()
			p.send(typeSetup, `{"abilityTable":{}}`)
			kind, body := p.awaitPush()
			want := fmt.Sprintf("map[agent:false fuzzyWatch:true lock:false mcp:true supportPersistentInstanceByGrpc:%t]", !in1XMode)
			if kind != typeSetupAck || fmt.Sprint(body["abilityTable"]) != want {
				t.Errorf("%s %v", kind, body)
			}
		}
	})
}

func TestMatchPart(t *testing.T) {
	for pattern, want := range map[string]bool{
		"abc": true, "*": true, "**": true, "a*": true, "*c": true, "*b*": true, "a*b*": true, "abc*": true,
		"ab": false, "A*": false, "b*": false, "*b": false, "a*c": false, "ab*c": false, "a*c*": false,
	} {
		if matchPart(pattern, "abc") != want {
			t.Errorf("%s: want %t", pattern, want)
		}
	}
}

// drain acknowledges pushes until there are no more, and returns a summary of each.
func (p *peer) drain() (out []string) {
	p.t.Helper()
	for synctest.Wait(); len(p.pushes) > 0; synctest.Wait() {
		in := <-p.pushes
		var push struct {
			RequestID, SyncType, GroupKey, ServiceKey, ChangeType, ChangedType string
			CurrentBatch, TotalBatch                                           int
			Contexts                                                           []struct{ GroupKey, ServiceKey string }
		}
		if err := json.Unmarshal(in.GetBody().GetValue(), &push); err != nil {
			p.t.Fatal(err)
		}
		summary := push.ChangeType + push.ChangedType + " " + push.GroupKey + push.ServiceKey
		if push.SyncType != syncChange {
			summary = fmt.Sprintf("%s %d/%d", push.SyncType, push.CurrentBatch, push.TotalBatch)
		}
		for _, c := range push.Contexts {
			summary += " " + c.GroupKey + c.ServiceKey
		}
		out = append(out, summary)
		p.send("AnyResponse", `{"requestId":"`+push.RequestID+`"}`)
	}
	return out
}

func (p *peer) expectPushes(want ...string) {
	p.t.Helper()
	if got := p.drain(); !slices.Equal(got, want) {
		p.t.Fatalf("pushed %q, want %q", got, want)
	}
}

const finished = syncFinished + " 0/0"

func watchBody(pattern string, initializing bool, received ...string) string {
	keys, _ := json.Marshal(received)
	return fmt.Sprintf(`{"watchType":"WATCH","groupKeyPattern":%q,"initializing":%t,"receivedGroupKeys":%s}`, pattern, initializing, keys)
}

// setConfig publishes a config in the group G, or removes it if content is empty.
func (r *rig) setConfig(namespace, id, content string) {
	r.t.Helper()
	name := configs.Name{Key: configs.NewKey(namespace, "G", id)}
	var err error
	if content == "" {
		err = r.server.cfg.Configs.Remove(r.t.Context(), name, configs.Author{})
	} else {
		err = r.server.cfg.Configs.Publish(r.t.Context(), &configs.Publish{Name: name, Content: content})
	}
	if err != nil {
		r.t.Fatal(err)
	}
}

func TestWatchConfigs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newMemRig(t, nil)
		r.setConfig("", "a1", "x")
		r.setConfig("", "b1", "x")
		r.setConfig("dev", "a2", "x")
		p := r.dial()
		p.setup()
		p.call(typeConfigWatch, watchBody("public>>G>>a*", true))
		p.expectPushes(syncInitial+" 1/1 a1+G+public", finished)

		r.setConfig("", "a1", "changed")
		r.setConfig("", "b2", "x")
		r.setConfig("dev", "a3", "x")
		p.expectPushes()
		r.setConfig("", "a4", "x")
		r.setConfig("", "a1", "")
		p.expectPushes("CONFIG_CHANGED a4+G+public", "DELETE_CONFIG a1+G+public")

		p.call(typeConfigWatch, watchBody("public>>G>>a*", false, "a4+G+public", "a", "b9+G+public", "a9+G+dev", "a?+G+public"))
		p.expectPushes()
		p.call(typeConfigWatch, watchBody("public>>G>>a*", false, "a1+G+public"))
		p.expectPushes("DELETE_CONFIG a1+G+public", syncDiff+" 1/1 a4+G+public")

		p.call(typeConfigWatch, `{"watchType":"CANCEL_WATCH","groupKeyPattern":"public>>G>>a*"}`)
		r.setConfig("", "a5", "x")
		p.expectPushes()

		p.call(typeConfigWatch, watchBody("public>>G>>none", true))
		p.expectPushes(finished)
		p.conn.Close()
		synctest.Wait()
		if n := len(r.server.watches.byScope); n != 0 {
			t.Errorf("%d namespaces are watched after the disconnect", n)
		}
	})
}

func TestWatchServices(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newMemRig(t, nil)
		p := r.dial()
		p.setup()
		change := func(op, name string) {
			p.call(typeInstance, `{"groupName":"G","serviceName":"`+name+`","type":"`+op+`","instance":{"ip":"127.0.0.1","port":80}}`)
			r.server.ServicePresenceChanged(naming.Key{Namespace: "public", Group: "G", Name: name})
		}
		change(opRegister, "s1")
		change(opRegister, "empty")
		change(opDeregister, "empty")
		p.call(typeServiceWatch, watchBody("public>>*>>*", true))
		p.expectPushes(syncInitial+" 1/1 public@@G@@s1", finished)
		change(opRegister, "s2")
		change(opDeregister, "s1")
		p.expectPushes("ADD_SERVICE public@@G@@s2", "DELETE_SERVICE public@@G@@s1")
		p.call(typeServiceWatch, watchBody("public>>*>>*", false, "public@@G@@s1", "public@@G@@s2", "public@@G", "dev@@G@@s1"))
		p.expectPushes("DELETE_SERVICE public@@G@@s1")
	})
}

func TestWatchOfEmptyStoreRemovesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newMemRig(t, nil)
		p := r.dial()
		p.setup()
		for range 2 { // the client renews its watch
			p.call(typeConfigWatch, watchBody("public>>G>>*", false, "a+G+public"))
			p.expectPushes()
		}
		r.setConfig("", "a", "restored")
		p.expectPushes("CONFIG_CHANGED a+G+public")
		r.setConfig("", "a", "")
		p.expectPushes("DELETE_CONFIG a+G+public")
	})
}

func TestWatchBoundsStaleKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newMemRig(t, nil)
		p := r.dial()
		p.setup()
		const size = 250
		for group := range 4 {
			var keys []string
			for i := range 500 {
				k := configs.NewKey("", fmt.Sprint(group), fmt.Sprintf("%0*d", size-len("+0+public"), i))
				keys = append(keys, k.DataID+"+"+k.Group+"+public")
				deletion := &configs.HistoryEntry{Key: k, Op: configs.Deleted, Modified: time.Now().UnixMilli()}
				if err := r.server.cfg.Configs.AddHistory(t.Context(), k, []*configs.HistoryEntry{deletion}); err != nil {
					t.Fatal(err)
				}
			}
			p.call(typeConfigWatch, watchBody(fmt.Sprintf("public>>%d>>*", group), false, keys...))
		}
		if got, want := len(p.drain()), maxStaleBytes/(size+pushOverhead); got != want {
			t.Errorf("%d pushes, want %d", got, want)
		}
	})
}

// A push is repeated until it is acknowledged. Changes meanwhile are not lost, however many.
func TestWatchSlowClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newMemRig(t, nil)
		p := r.dial()
		p.setup()
		p.call(typeConfigWatch, watchBody("public>>G>>*", true))
		p.awaitPush()
		for i := range maxChanged + 1 {
			r.setConfig("", fmt.Sprint("c", i), "x")
		}
		p.expectPushes()
		time.Sleep(ackTimeout + retryDelay)
		got := p.drain()
		if n := strings.Count(strings.Join(got, " "), "+G+public"); n != maxChanged+1 || got[0] != finished ||
			!strings.HasPrefix(got[1], syncDiff+" 1/13 ") {
			t.Errorf("%d names in %q", n, got)
		}
	})
}

func TestWatchLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newMemRig(t, func(c *Config) { c.ConfigWatches = WatchLimits{Patterns: 1, Matches: 1} })
		r.setConfig("", "a", "x")
		r.setConfig("", "b", "x")
		for range 2 { // each connection has its own limits
			p := r.dial()
			p.setup()
			for _, c := range []struct {
				body string
				code int
			}{
				{watchBody("public>>G", true), codeInvalid},
				{watchBody(">>G>>*", true), codeInvalid},
				{`{"groupKeyPattern":"public>>G>>*"}`, codeInvalid},
				{watchBody("public>>G>>*", true), codeTooManyMatches},
				{watchBody("public>>G>>a", true), codeTooManyPatterns},
			} {
				if _, resp := p.callWithHeaders(nil, typeConfigWatch, c.body); resp.ErrorCode != c.code {
					t.Errorf("%s: %+v", c.body, resp)
				}
			}
			r.setConfig("", "c", "x")
			p.expectPushes(syncInitial+" 1/1 a+G+public", finished)
		}
	})
}

func TestWatchFiltersByPermission(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		control, token := accesstest.Control(t, nil)
		change := func(c auth.Change) {
			if err := control.Change(t.Context(), c); err != nil {
				t.Fatal(err)
			}
		}
		change(auth.AddRole{Role: auth.Role{Name: "M", User: accesstest.Plain}})
		change(auth.AddPermission{Permission: auth.Permission{Role: "M", Resource: "dev:G:config/mine*", Action: "r"}})
		r := newMemRig(t, func(c *Config) { c.Access = control })
		r.setConfig("dev", "mine1", "x")
		r.setConfig("dev", "secret1", "x")
		p := r.dial()
		p.setup()
		user := map[string]string{"accessToken": token(accesstest.Plain)}
		if _, resp := p.callWithHeaders(user, typeConfigWatch, watchBody("public>>*>>*", true)); resp.ErrorCode != codeForbidden {
			t.Errorf("another namespace: %+v", resp)
		}
		// Claiming to have a name does not reveal whether it exists.
		p.callWithHeaders(user, typeConfigWatch, watchBody("dev>>*>>*", true, "secret0+G+dev", "secret1+G+dev"))
		p.expectPushes("DELETE_CONFIG secret0+G+dev", "DELETE_CONFIG secret1+G+dev", syncInitial+" 1/1 mine1+G+dev", finished)
		r.setConfig("dev", "secret1", "")
		r.setConfig("dev", "secret2", "x")
		r.setConfig("dev", "mine2", "x")
		p.expectPushes("CONFIG_CHANGED mine2+G+dev")
		change(auth.RemoveUser{Name: accesstest.Plain})
		r.setConfig("dev", "mine3", "x")
		p.expectPushes()
		change(auth.CreateUser{User: auth.User{Name: accesstest.Plain}, Permissions: []auth.Permission{{Resource: "dev:*:*", Action: "r"}}})
		r.setConfig("dev", "mine4", "x")
		p.expectPushes() // the watch is not that of a later user with the same name
	})
}
