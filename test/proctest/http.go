package proctest

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

// Answer is what a server says to a request.
type Answer struct {
	Code int
	Kind string // the Content-Type
	Body string
}

func (a Answer) String() string { return fmt.Sprintf("%d %s", a.Code, a.Body) }

// OK is an error unless a request was answered with status 200. It takes what [Send] returns.
func OK(a Answer, err error) error {
	if err == nil && a.Code != http.StatusOK {
		err = errors.New(a.String())
	}
	return err
}

var requests = http.Client{
	Timeout:   30 * time.Second,
	Transport: &http.Transport{MaxIdleConnsPerHost: 64, DisableCompression: true},
}

// Send sends a request as it is: neither path nor parameters are escaped. The target begins with
// a slash and may have a query; the body is a form, or JSON if it begins like it. The agent is
// the User-Agent, by which servers tell official clients.
func Send(addr, agent, method, target, body string) (Answer, error) {
	req, err := http.NewRequest(method, "http://"+addr+target, strings.NewReader(body))
	if err != nil {
		return Answer{}, err
	}
	req.Header.Set("User-Agent", agent)
	req.Header.Set("Accept", "*/*")
	switch {
	case body == "":
	case strings.ContainsAny(body[:1], "{["):
		req.Header.Set("Content-Type", "application/json")
	default:
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	resp, err := requests.Do(req)
	if err != nil {
		return Answer{}, err
	}
	b, err := io.ReadAll(resp.Body)
	return Answer{resp.StatusCode, resp.Header.Get("Content-Type"), string(b)}, errors.Join(err, resp.Body.Close())
}
