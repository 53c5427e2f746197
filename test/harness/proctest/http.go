package proctest

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

// Response is an HTTP response with its body read.
type Response struct {
	Code        int
	ContentType string
	Body        string
}

func (a Response) String() string { return fmt.Sprintf("%d %s", a.Code, a.Body) }

// OK takes the results of [Send] and returns an error unless the status is 200.
func OK(a Response, err error) error {
	if err == nil && a.Code != http.StatusOK {
		err = errors.New(a.String())
	}
	return err
}

var httpClient = http.Client{
	Timeout:   30 * time.Second,
	Transport: &http.Transport{MaxIdleConnsPerHost: 64, DisableCompression: true},
}

// Send sends a request verbatim: neither path nor parameters are escaped. target starts with a
// slash and may have a query. body is sent as JSON if it starts with { or [, and as a form
// otherwise. agent is the User-Agent, by which servers recognize official clients.
func Send(addr, agent, method, target, body string) (Response, error) {
	req, err := http.NewRequest(method, "http://"+addr+target, strings.NewReader(body))
	if err != nil {
		return Response{}, err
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
	resp, err := httpClient.Do(req)
	if err != nil {
		return Response{}, err
	}
	b, err := io.ReadAll(resp.Body)
	return Response{resp.StatusCode, resp.Header.Get("Content-Type"), string(b)}, errors.Join(err, resp.Body.Close())
}
