package auth

import (
	"strings"
	"testing"
)

func TestGrantedIn(t *testing.T) {
	permissions := []Permission{
		{Resource: "prod:*:*", Action: "rw"}, {Resource: "prod:G:*", Action: "r"}, {Resource: "dev:G:naming/a*", Action: "r"},
		{Resource: "configs:*:config/*", Action: "rw"}, {Resource: "team-*:*:*", Action: "rw"},
	}
	for missing, want := range map[MissingPermission]string{
		{Action: Read, Resource: Resource{Namespace: "public", Group: "*", Name: "*"}}:  "dev prod",
		{Action: Read, Resource: Resource{Namespace: "public", Group: "G", Name: "b"}}:  "prod",
		{Action: Write, Resource: Resource{Namespace: "public", Group: "G", Name: "a"}}: "prod",
	} {
		if got := strings.Join(missing.GrantedIn(permissions), " "); got != want {
			t.Errorf("%s: got %q, want %q", missing.Grant(), got, want)
		}
	}
}
