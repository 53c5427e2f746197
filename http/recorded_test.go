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
	// An unsupported method gets 405.
	10: 405,
	// Username and password take precedence over a token in the same request.
	12: 403,
	// As in later versions, accessToken may be a header, and namespaces have a description.
	17: 200, 88: 200, 102: 200,
	// A token must expire.
	25: 403,
	// Empty usernames and passwords are rejected.
	38: 400, 39: 400, 50: 400,
	// As a result, the user lists are shorter.
	41: 200, 42: 200, 43: 200, 48: 200, 148: 200,
	// The endpoint does not work in Nacos.
	52: 404,
	// _ is not a wildcard.
	63: 200,
	// An action is r, w or rw.
	71: 400,
	// Needs a login.
	106: 403, 108: 403, 111: 403, 112: 403, 114: 403, 115: 403, 117: 403,
	// There is no SQL endpoint.
	113: 404,
	// The response describes the server under test.
	119: 200,
	// Nactor has its own console.
	121: 200, 122: 200, 123: 404,
	// No header grants administrator access.
	127: 403, 130: 403,
	// The message says so, whatever the value of the header.
	128: 403,
	// HEAD is authorized like GET.
	132: 403, 149: 403,
	// Paths must match exactly.
	133: 404, 134: 404,
	// The user Late1 was created outside the recording.
	136: 403, 138: 403,
	// A denied request has no effect.
	141: 200, 142: 403,
	// A deleted user has no permissions.
	145: 403,
	// The last administrator cannot lose the role.
	150: 400, 151: 200, 152: 200,
	// A permission is not a regular expression.
	153: 403,
	// The permission is checked on the service that is changed.
	155: 403, 156: 200,
}

// The recorded requests are replayed in order and must get the same responses.
func TestRecordedAuth(t *testing.T) {
	file, err := os.ReadFile("testdata/recorded/auth-2.0.3.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	secret := make(auth.Secret, 51) // same length as the recorded server's: enough for HS384, not HS512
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
		if q.Method == "" { // the file's header, or a gRPC request
			continue
		}
		fill := func(s string) string {
			return tokenPlaceholder.ReplaceAllStringFunc(s, func(m string) string { return recordedToken(secret, tokenPlaceholder.FindStringSubmatch(m)[1]) })
		}
		var headers []string
		for k, v := range q.Headers {
			headers = append(headers, k+": "+fill(v))
		}
		a := r.send(q.Method, strings.TrimPrefix(fill(q.Path), contextPath), fill(q.Form), headers...)
		got, want := fmt.Sprintf("%d %s", a.code, recordedBody(a.body)), fmt.Sprintf("%d %s", q.Status, recordedBody(q.Body))
		if status := authDifferences[i+1]; status != 0 {
			if got == want {
				t.Errorf("line %d no longer differs", i+1)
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
	tokenPlaceholder = regexp.MustCompile(`\{jwt ([^}]*)\}`)
	varying          = regexp.MustCompile(`("password":"|created'>|"accessToken":")[^"<]*`)
)

// recordedBody strips the values that vary between calls from a body.
func recordedBody(s string) string { return varying.ReplaceAllString(normalize(s), "$1") }

// recordedToken builds the token for a placeholder, which has a username and optionally a variant,
// such as "expired".
func recordedToken(secret auth.Secret, placeholder string) string {
	user, variant, _ := strings.Cut(placeholder, " ")
	key, algorithm, exp := []byte(secret), sha256.New, fmt.Sprintf(`,"exp":%d`, time.Now().Add(5*time.Hour).Unix())
	name := "HS256"
	switch variant {
	case "expired":
		exp = `,"exp":1000000000`
	case "without exp":
		exp = ""
	case "HS384":
		name, algorithm = variant, sha512.New384
	case "HS512":
		name, algorithm = variant, sha512.New
	case "none":
		name = variant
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
