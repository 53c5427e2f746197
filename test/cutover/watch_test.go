//go:build (ci || full) && linux

package cutover

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"nactor/test/harness/javatest"
	"nactor/test/harness/nacostest"
)

// query lists the service orders, as a consumer does.
func (c *cluster) query(ctx context.Context, n *javatest.Node) (list string, byJava bool, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.Addr+"/nacos/v1/ns/instance/list?serviceName=orders&accessToken="+c.token, nil)
	if err != nil {
		return "", false, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", false, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		return "", false, fmt.Errorf("%s responds with %s: %s, %v", n.Addr, resp.Status, body, err)
	}
	list, err = describeList(body)
	return list, resp.Header.Get(nacostest.ClusterHeader) != "", err
}

// watch queries the nodes until Nactor responds on each. Its first list, and all its data right
// after that, must be what Java has now. The returned function waits for that, and returns the time
// from Java's last response to Nactor's first on the slowest node.
func (c *cluster) watch() (pause func() time.Duration) {
	c.t.Helper()
	wantData := c.data(c.nodes[0])
	wantList, _, err := c.query(c.t.Context(), c.nodes[0])
	if err != nil {
		c.t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(c.t.Context(), c.nodes[0].Timeout)
	var watchers errgroup.Group
	pauses := make([]time.Duration, len(c.nodes))
	for i, n := range c.nodes {
		watchers.Go(func() error {
			list, pause, err := c.firstList(ctx, n)
			if err != nil {
				return err
			}
			pauses[i] = pause
			data, err := c.describe(ctx, n)
			if err == nil && list+data != wantList+wantData {
				err = fmt.Errorf("%s first has\n%s\nwant\n%s", n.Addr, list+data, wantList+wantData)
			}
			return err
		})
	}
	return func() time.Duration {
		c.t.Helper()
		defer cancel()
		if err := watchers.Wait(); err != nil {
			c.t.Fatal(err)
		}
		return slices.Max(pauses)
	}
}

func (c *cluster) firstList(ctx context.Context, n *javatest.Node) (string, time.Duration, error) {
	lastJava := time.Now()
	for tick := time.Tick(20 * time.Millisecond); ; <-tick {
		switch list, byJava, err := c.query(ctx, n); {
		case byJava:
			lastJava = time.Now()
		case err == nil, ctx.Err() != nil:
			return list, time.Since(lastJava), err
		}
	}
}
