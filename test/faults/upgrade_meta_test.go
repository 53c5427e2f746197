//go:build (ci || full) && linux

package faults

import (
	"fmt"
	"net/http"
	"net/url"

	"github.com/valyala/fastjson"

	"nactor/test/harness/loadtest"
	"nactor/test/harness/proctest"
)

// servicesWithMetadata is how many services get service-level metadata.
const servicesWithMetadata = 20

func threshold(service int) float64 { return float64(service%5) / 4 }

// setServiceMetadata gives services a protect threshold and metadata.
func (u *upgrade) setServiceMetadata() {
	u.t.Helper()
	for s := range servicesWithMetadata {
		meta := url.QueryEscape(fmt.Sprintf(`{"owner":"team-%d"}`, s))
		path := fmt.Sprintf("/v1/ns/service?%s&protectThreshold=%v&metadata=%s", u.variety.Params(s), threshold(s), meta)
		if err := u.nodes[s%len(u.nodes)].api.Do(http.MethodPut, path, nil, loadtest.WriteTimeout, nil); err != nil {
			u.t.Fatal(err)
		}
	}
}

// expectServiceMetadata checks that all nodes still return what setServiceMetadata set.
func (u *upgrade) expectServiceMetadata() {
	u.t.Helper()
	for s := range servicesWithMetadata {
		for _, n := range u.alive() {
			proctest.Eventually(u.t, proctest.Timeout, fmt.Sprintf("%v shows the metadata of %s", n, loadtest.ServiceName(s)), func() error {
				return n.api.Do(http.MethodGet, "/v1/ns/service?"+n.api.Variety.Params(s), nil, loadtest.ReadTimeout, func(body []byte) error {
					v, err := fastjson.ParseBytes(body)
					if err == nil && (v.GetFloat64("protectThreshold") != threshold(s) || string(v.GetStringBytes("metadata", "owner")) != fmt.Sprintf("team-%d", s)) {
						err = fmt.Errorf("%s", body)
					}
					return err
				})
			})
		}
	}
}
