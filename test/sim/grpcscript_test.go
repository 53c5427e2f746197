package sim

import (
	"math/rand/v2"
	"time"
)

// actRandomly is the script of a 2.x client in a random run. It ends when quiet is closed.
func (c *grpcClient) actRandomly(quiet <-chan struct{}) {
	r := rand.New(rand.NewPCG(c.w.seed, uint64(3000+c.number)))
	sleep := func(low, high time.Duration) bool {
		select {
		case <-time.After(low + time.Duration(r.Int64N(int64(high-low)))):
			return true
		case <-quiet:
			return false
		}
	}
	for alive := false; sleep(100*time.Millisecond, 40*time.Second); {
		c.locked(func() { alive = alive && !c.dead })
		if !alive {
			c.locked(func() {
				c.log("starts")
				c.dead, c.diesWithNode = false, r.IntN(4) == 0
				c.patience = []time.Duration{3, 8, 15, 60}[r.IntN(4)] * time.Second
				c.connectTime, c.twice = []time.Duration{0, 0, 1, 4}[r.IntN(4)]*time.Second, r.IntN(2) == 0
			})
			c.publish(randEndpoints(r)...)
			alive = true
			continue
		}
		switch action := r.IntN(12); {
		case action < 4:
			c.publish(randEndpoints(r)...)
		case action < 5: // a second request right behind the first
			c.publish(randEndpoints(r)...)
			time.Sleep(clientTick)
			c.publish(randEndpoints(r)...)
		case action < 6:
			c.publish()
		case action < 9:
			c.reconnect([]departure{closing, silently, makeBeforeBreak}[r.IntN(3)])
		case action < 10:
			c.setFrozen(true)
			sleep(time.Second, 40*time.Second)
			c.setFrozen(false)
		default:
			c.die([]departure{closing, silently}[r.IntN(2)])
			sleep(0, time.Minute)
		}
	}
}

// randEndpoints returns a registration or a batch. There are few ports, so that addresses recur.
func randEndpoints(r *rand.Rand) []endpoint {
	if *simPlain {
		return onPorts(8080)
	}
	port := 8080 + r.IntN(3)
	endpoints := onPorts(port)
	switch r.IntN(8) {
	case 0:
		return onPorts(port, port+1, port+2)
	case 1:
		return onPorts(port, port+1)
	case 2:
		return append(endpoints, endpoint{port, endpoints[0].cluster, "tri"})
	case 3:
		return append(endpoints, endpoint{port, "other", endpoints[0].protocol})
	}
	return endpoints
}
