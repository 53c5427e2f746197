package doctor

import (
	"fmt"
	"strings"
	"testing"
)

func TestManagement(t *testing.T) {
	open := serverState{AuthEnabled: "false", LoginPage: "false"}
	protected := serverState{AuthEnabled: "false", LoginPage: "true"}
	for _, tt := range []struct {
		a, b serverState
		want string
	}{
		{open, open, "[]"},
		{protected, protected, "[]"},
		{open, serverState{AuthEnabled: "true", LoginPage: "true"}, "[]"}, // another check names that
		{protected, open, "b:8848"},
	} {
		all := []member{{address: "a:8848", listed: true, serverState: tt.a}, {address: "b:8848", listed: true, serverState: tt.b}}
		if got := fmt.Sprint(checkManagement(all)); !strings.Contains(got, tt.want) {
			t.Errorf("%+v and %+v: got %s, want %s", tt.a, tt.b, got, tt.want)
		}
	}
}

func TestOpenNodeSaysNothingOfTokenKeys(t *testing.T) {
	got := checkSettings([]member{
		{address: "a:8848", listed: true, serverState: serverState{AuthEnabled: "false", LoginPage: "false"}},
		{address: "b:8848", listed: true, serverState: serverState{AuthEnabled: "false", LoginPage: "true"}, denied: true},
	})
	if len(got) != 1 {
		t.Errorf("got %v, want only the differing setting", got)
	}
}
