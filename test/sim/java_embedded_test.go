//go:build !windows

package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/internal/sys/wake"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/loadtest"
	"nactor/test/harness/simnet"
	"nactor/test/harness/tier"
)

// embeddedObject is a config or a namespace. Its state is a word, or "" if it does not exist.
type embeddedObject struct {
	name      string
	namespace bool
}

func (o embeddedObject) write(e *loadtest.Endpoint, old, state string) error {
	method, target := "POST", "/v1/cs/configs?group=G&dataId=%s&content=%s"
	if o.namespace {
		target = "/v1/console/namespaces?customNamespaceId=%s&namespaceName=%s"
	}
	if o.namespace && old != "" {
		method, target = "PUT", "/v1/console/namespaces?namespace=%s&namespaceShowName=%s&namespaceId=%[1]s"
	}
	if state == "" {
		method = "DELETE"
	}
	return e.Do(method, fmt.Sprintf(target, o.name, state), nil, loadtest.WriteTimeout, func(body []byte) error {
		if strings.TrimSpace(string(body)) != "true" {
			return fmt.Errorf("%s is rejected", o.name)
		}
		return nil
	})
}

func (o embeddedObject) read(e *loadtest.Endpoint) (state string, err error) {
	if !o.namespace {
		err = e.Do("GET", "/v1/cs/configs?show=all&group=G&dataId="+o.name, nil, loadtest.ReadTimeout, func(body []byte) error {
			var config struct{ Content string }
			if len(body) == 0 {
				return nil
			}
			err := json.Unmarshal(body, &config)
			state = config.Content
			return err
		})
		return state, err
	}
	var list struct {
		Data []struct{ Namespace, NamespaceShowName string }
	}
	err = e.Get("/v1/console/namespaces", &list)
	for _, ns := range list.Data {
		if ns.Namespace == o.name {
			state = ns.NamespaceShowName
		}
	}
	return state, err
}

// mergeTime is how long a write may take to reach the other side of a rollback.
const mergeTime = 3 * time.Second

// checkEmbedded creates, changes and deletes configs and namespaces through all nodes, until stop is called. Each
// acknowledged write must be read at every node before the next one of its object, and at the end.
func (c *javaCluster) checkEmbedded() (stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	expect := func(o embeddedObject, want string) {
		for i, e := range c.endpoints {
			wait, cancel := context.WithTimeout(c.t.Context(), mergeTime) // a Java node starts empty
			if err := wake.Retry(wait, mergeTime/4, func() error {
				if got, err := o.read(e); err == nil && got != want {
					return fmt.Errorf("at %.3f, node %d has %+v as %q, want %q", c.seconds(time.Now()), i, o, got, want)
				}
				return nil // a node may be down
			}); err != nil {
				c.t.Error(err)
			}
			cancel()
		}
	}
	live := func(n int) {
		o, old := embeddedObject{fmt.Sprint("o", n), n%5 == 0}, ""
		for turn, state := range []string{"created", "changed", ""}[:1+n/3%3] {
			e := c.endpoints[(n+turn)%len(c.endpoints)]
			if got, err := o.read(e); err != nil || got != old || o.write(e, old, state) != nil {
				return
			}
			time.Sleep(time.Second)
			expect(o, state)
			old = state
		}
		<-ctx.Done()
		expect(o, old)
	}
	var writers sync.WaitGroup
	writers.Go(func() {
		for n := 0; wake.Sleep(ctx, 100*time.Millisecond) == nil; n++ {
			writers.Go(func() { live(n) })
		}
	})
	return func() {
		cancel()
		writers.Wait()
	}
}

// A rollback undoes no write of a config or a namespace, and adopts no account.
func TestRollbackKeepsEmbeddedWrites(t *testing.T) {
	tier.CI(t)
	for _, way := range []string{byReturn, downgradeByHand} {
		t.Run(way, func(t *testing.T) {
			amongJava(t, *firstSeed, threeNodes, func(c *javaCluster) {
				c.changeAll(upgradeByHand)
				c.awaitSwitch()
				first, java := c.machines[0], c.endpoints[0]
				first.setQuirks(distrotest.Quirks{RequestTime: 10 * time.Millisecond})
				defer c.checkEmbedded()()
				old := first.simulated()
				var client sync.WaitGroup
				client.Go(func() {
					for first.simulated() == old || len(first.simulated().Statements()) == 0 {
						if wake.Sleep(c.t.Context(), 50*time.Millisecond) != nil {
							return
						}
					}
					if err := java.Do("POST", "/v1/auth/users?username=guest&password=secret", nil, loadtest.WriteTimeout, nil); err != nil {
						c.t.Error(err)
					}
				})
				if way == downgradeByHand {
					c.change(first, way)
				} else if cmd := first.launch(way); cmd.wait() != nil || !strings.Contains(cmd.printed(), `user "guest"`) {
					c.t.Errorf("got %v, want success and the name of the discarded user:\n%s", cmd.err, cmd.printed())
				}
				client.Wait()
				var users any
				if err := java.Get("/v1/auth/users", &users); err != nil || strings.Contains(fmt.Sprint(users), "guest") {
					c.t.Errorf("Java has the users %v, want no guest: %v", users, err)
				}
				time.Sleep(time.Second)
			})
		})
	}
}

// The last Java node is replaced although clients never stop publishing, and none of their configs is lost.
func TestLastNodeUnderSteadyWrites(t *testing.T) {
	tier.CI(t)
	amongJava(t, *firstSeed, threeNodes, func(c *javaCluster) {
		c.change(c.machines[0], upgradeByHand)
		c.change(c.machines[1], upgradeByHand)
		c.machines[2].simulated().SetQuirks(distrotest.Quirks{RequestTime: 20 * time.Millisecond})
		ctx, stop := context.WithCancel(c.t.Context())
		var acknowledged []embeddedObject
		var writer sync.WaitGroup
		writer.Go(func() {
			for n := 0; wake.Sleep(ctx, 100*time.Millisecond) == nil; n++ {
				o := embeddedObject{name: fmt.Sprint("o", n)}
				if o.write(c.endpoints[n%len(c.endpoints)], "", "written") == nil {
					acknowledged = append(acknowledged, o)
				}
			}
		})
		cmd := c.machines[2].launch(byReplace)
		err := cmd.wait()
		stop()
		writer.Wait()
		if err != nil || !strings.Contains(cmd.printed(), "Java rejects") {
			c.t.Fatalf("got %v, want success after Java was made to reject configs:\n%s", err, cmd.printed())
		}
		for _, o := range acknowledged {
			if got, err := o.read(c.endpoints[0]); got != "written" {
				c.t.Errorf("%s is %q, want what was written: %v", o.name, got, err)
			}
		}
	})
}

// Nactor gets what was written to a Java node whose rollback is given up.
func TestAbandonedRollbackKeepsConfigs(t *testing.T) {
	tier.CI(t)
	amongJava(t, *firstSeed, threeNodes, func(c *javaCluster) {
		c.changeAll(upgradeByHand)
		c.awaitSwitch()
		c.returnWithFault(c.machines[0], 5, commandInterrupted, nil)
		o := embeddedObject{name: "late"}
		if err := o.write(c.endpoints[0], "", "written"); err != nil {
			c.t.Fatal(err)
		}
		c.machines[0].must(byReplace)
		if got, err := o.read(c.endpoints[1]); got != "written" {
			c.t.Errorf("got %q, want what was written: %v", got, err)
		}
	})
}

// A node that is given up while it joins passes on the writes that it has accepted.
func TestAbandonedJoinKeepsWrites(t *testing.T) {
	tier.CI(t)
	besideJava(t, func(c *javaCluster, java, second, _ *machine) {
		service := "serviceName=" + movingService(c.machines[:2], second, nil).Name
		c.mustSend(java, "POST instance?ip=127.0.0.1&port=1&"+service+noExpiry)
		cmd := second.launch(byReturn)
		cmd.awaitOutput("[5/7]")
		time.Sleep(2 * time.Second)
		c.net.Block(second.name, java.name, simnet.HTTPPort, simnet.Refuse) // its pushes are late
		c.mustSend(second, "POST instance?ip=127.0.0.1&port=2&"+service+noExpiry)
		cmd.interrupt()
		if cmd.wait() == nil || !c.shows(java, "instance/list?"+service, `"port":2`) {
			c.t.Errorf("got %v, want a failure that keeps the instance:\n%s", cmd.err, cmd.printed())
		}
	})
}

// A joining node that creates two services a second only takes longer.
func TestReturnToSlowJava(t *testing.T) {
	tier.CI(t)
	besideJava(t, func(c *javaCluster, java, second, _ *machine) {
		for i := range 150 {
			c.mustSend(java, fmt.Sprint("POST instance?ephemeral=false&ip=127.0.0.1&port=8080&serviceName=s", i))
		}
		second.setQuirks(distrotest.Quirks{CreateTime: 500 * time.Millisecond})
		second.must(byReturn)
	})
}
