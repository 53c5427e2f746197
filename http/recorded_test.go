package http

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"hash"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/auth/authtest"
)

// recorded is a request to a real Nacos 2.0.3 with authentication on, with its response.
type recorded struct {
	Case, Who, Method, Path, Form, Body, Note string
	Headers                                   map[string]string
	Status                                    int
}

// authDifferences has the status of the responses that deliberately differ, by line of the file.
var authDifferences = map[int]int{
	// A method that a path does not take is 405.
	10: 405,
	// A name and a password win over a token that is sent besides.
	12: 403,
	// A token must expire.
	25: 403,
	// No empty names, no empty passwords.
	38: 400, 39: 400, 50: 400,
	// So there are fewer users.
	41: 200, 42: 200, 43: 200, 48: 200, 148: 200,
	// Dead in Nacos.
	52: 404,
	// _ is no wildcard.
	63: 200,
	// An action is r, w or rw.
	71: 400,
	// Needs a login.
	106: 403, 108: 403, 111: 403, 112: 403, 114: 403, 115: 403, 117: 403,
	// There is no SQL endpoint.
	113: 404,
	// Of the server under test.
	119: 200,
	// Another console.
	121: 200, 122: 200, 123: 404,
	// No header makes an administrator.
	127: 403, 130: 403,
	// HEAD is GET.
	132: 403, 149: 403,
	// Paths must match exactly.
	133: 404, 134: 404,
	// Late1 was made outside of the recording.
	136: 403, 138: 403,
	// A denied request has no effect.
	141: 200, 142: 403,
	// A deleted user has no permissions.
	145: 403,
	// The last administrator stays one.
	150: 400, 151: 200, 152: 200,
	// A permission is no regular expression.
	153: 403,
	// The permission is checked on the service that is changed.
	155: 403, 156: 200,
}

// The recording is played to this server, in order.
func TestRecordedAnswers(t *testing.T) {
	file, err := os.ReadFile("testdata/recorded/auth-2.0.3.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	secret := make(auth.Secret, 51) // as long as that of the recorded server: HS384 is taken, HS512 is not
	control := access.New(access.Config{
		Required: true, Store: authtest.New(t, auth.FirstAdmin{User: authtest.User(t, "nacos", "nacos")}),
		Secret: func() (auth.Secret, error) { return secret, nil }, BcryptCost: bcrypt.MinCost,
	})
	r := handlerRig(t, func(c *Config) { c.Access, c.Loader = control, newFakeLoader() })
	replayed := 0
	for i, line := range bytes.Split(bytes.TrimSpace(file), []byte("\n")) {
		var q recorded
		if err := json.Unmarshal(line, &q); err != nil {
			t.Fatal(err)
		}
		if q.Method == "" { // the head of the file, and gRPC
			continue
		}
		fill := func(s string) string {
			return tokenMark.ReplaceAllStringFunc(s, func(m string) string { return recordedToken(secret, tokenMark.FindStringSubmatch(m)[1]) })
		}
		var headers []string
		for k, v := range q.Headers {
			headers = append(headers, k+": "+fill(v))
		}
		a := r.send(q.Method, strings.TrimPrefix(fill(q.Path), contextPath), fill(q.Form), headers...)
		got, want := fmt.Sprintf("%d %s", a.code, recordedBody(a.body)), fmt.Sprintf("%d %s", q.Status, recordedBody(q.Body))
		if status := authDifferences[i+1]; status != 0 {
			if got == want {
				t.Errorf("line %d does not differ any more", i+1)
			}
			got, want = strconv.Itoa(a.code), strconv.Itoa(status)
		}
		if got != want {
			t.Errorf("line %d: %s, by %s: %s %s %s\ngot  %s\nwant %s", i+1, q.Case, q.Who, q.Method, q.Path, q.Form, got, want)
		}
		replayed++
	}
	if replayed < 90 {
		t.Errorf("only %d requests", replayed)
	}
}

var (
	tokenMark = regexp.MustCompile(`\{jwt ([^}]*)\}`)
	varying   = regexp.MustCompile(`("password":"|created'>|"accessToken":")[^"<]*`)
)

// recordedBody is a body without what differs from call to call.
func recordedBody(s string) string { return varying.ReplaceAllString(normalize(s), "$1") }

// recordedToken makes the token that a mark in the file stands for: a user and what is odd.
func recordedToken(secret auth.Secret, mark string) string {
	user, odd, _ := strings.Cut(mark, " ")
	key, algorithm, exp := []byte(secret), sha256.New, fmt.Sprintf(`,"exp":%d`, time.Now().Add(5*time.Hour).Unix())
	name := "HS256"
	switch odd {
	case "expired":
		exp = `,"exp":1000000000`
	case "without exp":
		exp = ""
	case "HS384":
		name, algorithm = odd, sha512.New384
	case "HS512":
		name, algorithm = odd, sha512.New
	case "none":
		name = odd
	case "other key":
		key = bytes.Repeat([]byte("x"), 51)
	}
	return jwt(key, algorithm, `{"alg":"`+name+`"}`, `{"sub":"`+user+`"`+exp+`}`)
}

func jwt(key []byte, algorithm func() hash.Hash, head, claims string) string {
	e := base64.RawURLEncoding
	body := e.EncodeToString([]byte(head)) + "." + e.EncodeToString([]byte(claims))
	m := hmac.New(algorithm, key)
	m.Write([]byte(body))
	return body + "." + e.EncodeToString(m.Sum(nil))
}
