package cutover

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

// As an ephemeral copy, a persistent instance would be gone after 30 s.
func TestPersistentInstanceThatJavaListsAsEphemeral(t *testing.T) {
	java := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, map[string]string{
			"/nacos/v1/ns/catalog/service":     `{"clusters":[{"name":"c","healthChecker":{"type":"TCP"}}]}`,
			"/nacos/v1/ns/catalog/instances":   `{"count":1,"list":[{"ip":"127.0.0.1","port":80,"ephemeral":true}]}`,
			"/nacos/v2/ns/client/list":         `{"data":["127.0.0.1:80#false"]}`,
			"/nacos/v2/ns/client/publish/list": `{"data":[{"namespace":"n","group":"g","serviceName":"persistent"}]}`,
		}[r.URL.Path])
	}))
	defer java.Close()
	client := nacosclient.New(java.URL, nacosclient.Options{})
	defer client.Close()
	for name, ephemeral := range map[string]bool{"persistent": false, "other": true} {
		listed := nacosclient.Lists{naming.Key{Namespace: "n", Group: "g", Name: name}: {}}
		changed, err := readChanges(t.Context(), client.SyncAPI("2.5.1"), listed, nacosclient.Lists{})
		if err != nil {
			t.Fatal(err)
		}
		if got := changed[0].Instances[0].Ephemeral; got != ephemeral {
			t.Errorf("%s: ephemeral is %v", name, got)
		}
	}
}

func TestSourceMustNotLackInstancesForLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		listsAfter := func(delay time.Duration) lister {
			at := time.Now().Add(delay)
			return func(context.Context) (nacosclient.Lists, error) {
				if time.Now().Before(at) {
					return nil, nil
				}
				return nacosclient.Lists{{Name: "orders"}: {Instances: []*naming.Instance{{IP: "127.0.0.1"}}}}, nil
			}
		}
		if err := awaitSubset(t.Context(), listsAfter(0), listsAfter(3*time.Second), nil); err != nil {
			t.Errorf("an instance in transit: %v", err)
		}
		if awaitSubset(t.Context(), listsAfter(0), listsAfter(time.Hour), nil) == nil {
			t.Error("a missing instance was accepted")
		}
	})
}
