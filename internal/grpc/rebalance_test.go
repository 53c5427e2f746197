package grpc

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/admission"
)

const (
	javaClient   = "Nacos-Java-Client:v2.0.4"
	goClient     = "Nacos-Go-Client:v2.2.6"
	pythonClient = "Nacos-Python-Client:v2.0.0"
	listenToOne  = `{"listen":true,"configListenContexts":[{"dataId":"d","group":"g","md5":""}]}`
)

// wasReset reports whether the client has been asked to reconnect since the last call.
func (p *peer) wasReset() (reset bool) {
	synctest.Wait()
	for len(p.pushes) > 0 {
		reset = (<-p.pushes).GetMetadata().GetType() == typeReset || reset
	}
	return reset
}

func TestRejectedClientReconnectsOnceThereIsRoom(t *testing.T) {
	for version, want := range map[string]bool{goClient: true, pythonClient: true, "Nacos-Java-Client:v2.0.2": true, javaClient: false} {
		synctest.Test(t, func(t *testing.T) {
			control := admission.New(admission.Options{Memory: 1 << 30})
			r := newMemRig(t, func(cfg *Config) { cfg.Admission = control })
			p, bystander := r.dialAs(version), r.dialAs(version)
			control.SetLimit(1)
			p.call(typeSubscribe, `{"serviceName":"s","subscribe":true}`)
			if time.Sleep(minMoveAge + time.Second); p.wasReset() {
				t.Errorf("%s is reset while there is no room", version)
			}
			control.SetLimit(1 << 30)
			if time.Sleep(time.Second); p.wasReset() != want || bystander.wasReset() {
				t.Errorf("%s: want a reset: %t, and none for the bystander", version, want)
			}
		})
	}
}

func TestShedding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newMemRig(t, nil)
		var peers []*peer
		for _, c := range []struct{ version, kind, body string }{
			{javaClient, typeHealthCheck, `{}`},
			{javaClient, typeConfigListen, listenToOne},
			{goClient, typeInstance, instanceRequest(opRegister, 1)},
			{goClient, typeConfigListen, listenToOne},
			{pythonClient, typeBatch, `{"serviceName":"s","type":"batchRegisterInstance","instances":[{"ip":"127.0.0.1","port":1}]}`},
			{"Nacos-Python-Client:v3.2.0", typeSubscribe, `{"serviceName":"s","subscribe":true}`},
			{"Unknown-Client:v1.0.0", typeSubscribe, `{"serviceName":"s","subscribe":true}`},
		} {
			peers = append(peers, r.dialAs(c.version))
			peers[len(peers)-1].call(c.kind, c.body)
			time.Sleep(time.Millisecond)
		}
		expect := func(what string, surplus int, want ...int) {
			t.Helper()
			r.server.moveClients(r.server.allClients(), surplus, time.Now())
			var got []int
			for i, p := range peers {
				if p.wasReset() {
					got = append(got, i)
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s: the clients %v are reset, want %v", what, got, want)
			}
		}
		time.Sleep(minMoveAge - 6500*time.Microsecond)
		expect("only the oldest has settled", 2)
		time.Sleep(time.Second)
		expect("the newest that would lose nothing", 2, 1, 2)
		expect("those are still on their way", 2)
		peers = append(peers, r.dialAs(javaClient))
		time.Sleep(minMoveAge - time.Second)
		peers[0].call(typeHealthCheck, `{}`)
		time.Sleep(time.Second)
		expect("one has come back", 100, 0)
	})
}
