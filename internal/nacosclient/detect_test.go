package nacosclient

import (
	"fmt"
	"net/http"
	"testing"
)

// Nactor responds under /v3 too, but must not be taken for Nacos 3.
func TestDetectAPI(t *testing.T) {
	for version, want := range map[string]bool{"2.0.3": false, "3.0.3": true} {
		c := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"code":0,"data":{"version":%q}}`, version)
		})
		api, err := c.detectAPI(t.Context())
		if _, is3 := api.(nacos3); err != nil || is3 != want {
			t.Errorf("version %s: %T, %v", version, api, err)
		}
	}
}
