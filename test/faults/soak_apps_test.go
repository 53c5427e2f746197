//go:build (ci || full) && linux

package faults

import (
	"fmt"
	"net/url"
	"strconv"

	"nactor/internal/rollout"
	"nactor/test/harness/clienttest"
	"nactor/test/harness/proctest"
)

// appName is the service and the config of the applications.
const appName = "app"

// applications are a 1.x and a 2.x client that stay for a whole soak. Each has an instance, and
// listens to a config that rollouts change.
type applications struct {
	*cluster
	clients  []*clienttest.Client
	content  string // outside of a rollout
	rollouts int
}

func startApplications(c *cluster) *applications {
	c.t.Helper()
	a := &applications{cluster: c, content: "initial"}
	for i, sdk := range []clienttest.SDK{sdk1x, sdk2x} {
		client := (&clientRun{cluster: c}).connect(sdk, c.nodes...)
		client.Must(registration(appName, 8000+i))
		client.ListenConfig(appName, client)
		a.clients = append(a.clients, client)
	}
	a.clients[0].PublishConfig(appName, a.content)
	a.awaitContent(a.content)
	return a
}

func registration(service string, port int) clienttest.Args {
	return clienttest.Args{Op: "register", Service: service, IP: "127.0.2.1", Port: port, Cluster: "DEFAULT", Weight: 1, Enabled: true, Ephemeral: true}
}

// awaitContent waits until each listener has received the content.
func (a *applications) awaitContent(content string) {
	a.t.Helper()
	for _, c := range a.clients {
		if !c.Receives(content, proctest.Timeout) {
			a.t.Fatalf("%s has not received %q", c.SDK.Name, content)
		}
	}
}

// awaitListed waits until each node lists the instances as healthy.
func (a *applications) awaitListed() {
	a.t.Helper()
	for _, n := range a.nodes {
		proctest.Eventually(a.t, healLimit, n.String()+" lists the applications", func() error {
			var list struct{ Hosts []clienttest.Host }
			err := n.api.Get("/v1/ns/instance/list?healthyOnly=true&serviceName="+appName, &list)
			if err == nil && len(list.Hosts) != len(a.clients) {
				err = fmt.Errorf("it lists %v", list.Hosts)
			}
			return err
		})
	}
}

// beginRollout gives new content to the applications, which share an address and so are one canary.
// end completes or aborts the rollout.
func (a *applications) beginRollout() (end func(complete bool)) {
	a.t.Helper()
	a.rollouts++
	n, content := a.nodes[a.rollouts%len(a.nodes)], "rollout "+strconv.Itoa(a.rollouts)
	var status struct{ Data rollout.Status }
	config := url.Values{"dataId": {appName}, "group": {clienttest.Group}}
	// It is rejected while a listener reconnects. The tolerance outlasts any fault.
	proctest.Eventually(a.t, proctest.Timeout, content+" starts", func() error {
		return n.api.post("/v1/cs/rollouts?"+config.Encode(), url.Values{"content": {content}, "steps": {"1:manual"}, "tolerance": {"10m"}}, &status)
	})
	config.Set("id", status.Data.ID)
	a.awaitContent(content)
	return func(complete bool) {
		a.t.Helper()
		command, want := "abort", rollout.Aborted
		if complete {
			command, want, a.content = "finish", rollout.Finished, content
		}
		if err := n.api.post("/v1/cs/rollouts/"+command, config, &status); err != nil {
			a.t.Fatalf("%s %s at %v: %v", command, content, n, err)
		}
		for _, n := range a.nodes {
			proctest.Eventually(a.t, proctest.Timeout, fmt.Sprintf("%s is %s at %v", content, want, n), func() error {
				err := n.api.Get("/v1/cs/rollouts/detail?"+config.Encode(), &status)
				if err == nil && status.Data.State != want {
					err = fmt.Errorf("it is %s: %v", status.Data.State, status.Data.Reason)
				}
				return err
			})
		}
		if !complete {
			a.awaitContent(a.content)
		}
		for _, c := range a.clients {
			proctest.Eventually(a.t, proctest.Timeout, fmt.Sprintf("%s reads %q", c.SDK.Name, a.content), func() bool {
				return c.Must(clienttest.Config("getConfig", appName, "")).Content == a.content
			})
		}
	}
}
