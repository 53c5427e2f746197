package nacosclient

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"nactor/internal/backup"
)

func TestHiddenSwitchesAreReported(t *testing.T) {
	for version, want := range map[string]bool{"2.0.4": false, "2.1.2": true, "2.2.0": false} {
		c := serve(t, func(w http.ResponseWriter, r *http.Request) {
			if strings.HasSuffix(r.URL.Path, "/state") {
				fmt.Fprintf(w, `{"version": %q}`, version)
			} else {
				fmt.Fprint(w, `{}`)
			}
		})
		reported := false
		for _, err := range fromNacos(t.Context(), c, backup.Switches) {
			_, reported = errors.AsType[*backup.OmittedError](err)
		}
		if reported != want {
			t.Errorf("Nacos %s: reported is %t, want %t", version, reported, want)
		}
	}
}
