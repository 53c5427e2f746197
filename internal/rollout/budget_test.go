package rollout

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
)

// join starts processes at new addresses.
func (w *world) join(n int) {
	for range n {
		w.Clients = append(slices.Clip(w.Clients), fmt.Sprintf("127.1.%d.%d", len(w.exits), len(w.Clients)))
	}
}

// killCanaries lets the canaries run for 15 s, and ends them, until no others take their place.
func (w *world) killCanaries() {
	for range 6 {
		w.pass(15)
		for _, ip := range w.status().IPs {
			if slices.Contains(w.Clients, ip) {
				w.kill(ip)
			}
		}
		w.pass(15)
	}
}

func TestBadConfigSparesHalf(t *testing.T) {
	for name, harm := range map[string]func(w *world, ip string){
		"crash":   (*world).kill,
		"offline": func(w *world, ip string) { w.unhealthy[ip] = true },
	} {
		for instances := 2; instances <= 5; instances++ {
			t.Run(fmt.Sprint(name, instances), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					w := newWorld(t, instances)
					w.start()
					w.each(30, func(ip string) { harm(w, ip) })
					if s := w.status(); s.State != RolledBack || len(s.IPs) != instances/2 {
						t.Errorf("%+v", s)
					}
				})
			})
		}
	}
}

func TestBudget(t *testing.T) {
	for name, tc := range map[string]struct {
		clients int
		story   func(w *world)
	}{
		"late crashes pause, and a person cannot continue to the last instance": {3, func(w *world) {
			w.start()
			for _, canaries := range []int{1, 2, 2} {
				w.killCanaries()
				w.expect(Paused, NoCanaries)
				w.expectCanaries(canaries)
				w.watches[0] = Watch{}
				w.do(Continue)
			}
		}},
		"a new driver knows what was lost": {5, func(w *world) {
			w.start()
			w.killCanaries()
			w.watches[0] = Watch{}
			w.pass(30)
			w.expectCanaries(2)
		}},
		"unavailable instances do not count": {4, func(w *world) {
			w.unhealthy[w.Clients[0]], w.unhealthy[w.Clients[1]] = true, true
			w.start()
			w.killCanaries()
			w.expectCanaries(1)
		}},
		"no other application pays for a crash": {10, func(w *world) {
			w.services[w.Clients[0]], w.services[w.Clients[1]] = "small", "small"
			canaries := w.start("steps", "2").IPs
			w.pass(15)
			w.kill(slices.Min(canaries))
			w.pass(30)
			w.expect(Paused, Untested)
			w.expectCanaries(2)
			if message := w.status().Reason.Message; !strings.Contains(message, "1 of 1 canaries disconnected") {
				w.t.Error(message)
			}
		}},
		"instances that keep failing do not count": {4, func(w *world) {
			canary := w.start().IPs[0]
			w.pass(15)
			w.kill(canary)
			for _, ip := range slices.Repeat(w.Clients[:2], 2) {
				w.restart(ip)
			}
			w.pass(30)
			w.expectCanaries(1)
		}},
		"continuing does not waive an application that can spare a client": {10, func(w *world) {
			for _, ip := range w.Clients[:3] {
				w.services[ip] = "small"
			}
			canary := slices.Min(w.start("steps", "2", "bake", "20s").IPs)
			w.pass(15)
			w.kill(canary)
			w.pass(30)
			w.expect(Paused, Untested)
			w.do(Continue)
			w.pass(15)
			w.kill(w.status().IPs[2])
			w.pass(60)
			w.expect(Paused, Untested)
		}},
		"a worker's first canary does not take the last instance after a crash": {2, func(w *world) {
			canary := w.start("steps", "1").IPs[0]
			w.pass(15)
			w.kill(canary)
			w.Clients = slices.Repeat(w.Clients, 2)
			w.pass(30)
			w.expectCanaries(1)
		}},
		"instances at one address count one by one": {2, func(w *world) {
			w.services[w.Clients[0]], w.services[w.Clients[1]] = "", ""
			w.Clients = append(w.Clients, "127.0.9.9", "127.0.9.9", "127.0.9.9")
			w.services["127.0.9.9"] = ""
			w.start()
			w.killCanaries()
			w.expectCanaries(2)
		}},
		"a canary stays offline": {2, func(w *world) {
			canary := w.start().IPs[0]
			w.pass(15)
			w.unhealthy[canary] = true
			w.pass(50)
			w.expect(Paused, Untested)
			w.pass(15)
			w.expect(RolledBack, InstancesLost)
		}},
		"only the canary restarts": {2, func(w *world) {
			canary := w.start("bake", "20s").IPs[0]
			w.pass(15)
			w.restart(canary)
			w.pass(90)
			w.expect(Paused, Doubt)
			w.do(Continue)
			w.pass(60)
			w.expect(Finished, "")
			w.expectCanaries(1)
		}},
		"all instances restart": {2, func(w *world) {
			w.start("bake", "20s")
			for _, ip := range w.Clients {
				w.pass(15)
				w.restart(ip)
			}
			w.pass(90)
			w.expect(Finished, "")
			w.expectCanaries(1)
		}},
		"a canary starts slowly, and listens before it registers": {2, func(w *world) {
			up, canary := w.Clients, w.start().IPs[0]
			w.pass(15)
			w.kill(canary)
			w.pass(70)
			w.Clients, w.unhealthy[canary] = up, true
			w.pass(10)
			w.expect(Paused, Untested)
		}},
		"a canary is briefly offline, twice": {2, func(w *world) {
			canary := w.start().IPs[0]
			for range 2 {
				w.pass(70)
				w.unhealthy[canary] = true
				w.pass(5)
				w.unhealthy[canary] = false
			}
			w.expect(Running, "")
		}},
		"a canary is redeployed": {3, func(w *world) {
			canary := w.start("bake", "20s").IPs[0]
			w.pass(15)
			w.kill(canary)
			w.pass(30)
			w.join(1)
			w.pass(90)
			w.expect(Finished, "")
		}},
		"a step spares the last instance unless it covers everyone": {4, func(w *world) {
			w.services[w.Clients[0]], w.services[w.Clients[1]] = "other", "other"
			if got := w.preview(w.request("steps", "75%,100%", "healthPath", "/")); got != "2/2 4/4" {
				w.t.Error(got)
			}
		}},
		"a step grows, and bakes again": {1, func(w *world) {
			w.start("steps", "50%", "bake", "5s")
			w.pass(3)
			w.join(7)
			w.pass(14)
			w.expect(Running, "")
			w.pass(10)
			w.expect(Finished, "")
			if s := w.status(); len(s.IPs) != 4 || s.Listeners != 8 {
				w.t.Errorf("%+v", s)
			}
		}},
		"a step grows until the list is full": {2, func(w *world) {
			w.start("steps", "50%", "bake", "5s")
			w.pass(3)
			w.join(200)
			w.pass(25)
			w.expect(Finished, "")
			if length := len(strings.Join(w.status().IPs, ",")); length > maxStepList || length < maxStepList-16 {
				w.t.Error(length)
			}
		}},
		"late listeners do not make up for their own crashes": {2, func(w *world) {
			w.start("steps", "50%")
			w.pass(3)
			w.join(4)
			w.killCanaries()
			w.expectCanaries(3)
		}},
		"short-lived listeners do not hold a step for long": {4, func(w *world) {
			w.start("steps", "100%", "bake", "5s")
			w.pass(2)
			for range 15 {
				w.join(1)
				w.pass(2)
				w.kill(w.Clients[4])
			}
			w.expect(Finished, "")
		}},
	} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { tc.story(newWorld(t, tc.clients)) }) })
	}
}

// A deployment at shared addresses explains losses only if new instances make up for them.
func TestUnreplacedLossesRaiseDoubt(t *testing.T) {
	for lost, want := range map[int]bool{0: false, 4: true} {
		seen := tally{canaries: group{size: 9, failed: 4, struck: 4}, controls: group{size: 10, failed: 3}, lost: lost}
		if seen.doubtful() != want {
			t.Errorf("with %d lost, want %v", lost, want)
		}
	}
}
