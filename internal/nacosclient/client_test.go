package nacosclient

import (
	"strings"
	"testing"
)

func TestReason(t *testing.T) {
	for in, want := range map[string]string{
		"caused: service not found;\n": "service not found",
		`{"timestamp":"x","status":501,"error":"Not Implemented","message":"no such api:GET:/x","path":"/x"}`: "no such api:GET:/x",
		`{"code":30000,"message":"server error","data":"service g@@s is not found!"}`:                         "server error: service g@@s is not found!",
		`{"code":10000,"message":"parameter missing","data":null}`:                                            "parameter missing",
		"plain": "plain", "": "",
	} {
		if got := reason([]byte(in)); got != want {
			t.Errorf("%q: %q, want %q", in, got, want)
		}
	}
}

func TestPortHint(t *testing.T) {
	for server, want := range map[string]string{"nacos": "nacos:8848", "[::1]/ctx": "[::1]:8848", "nacos:80": "", "[::1]:8848/ctx": ""} {
		_, got, _ := strings.Cut(portHint(server), "try ")
		if got != want {
			t.Errorf("%s: got %q, want %q", server, got, want)
		}
	}
}
