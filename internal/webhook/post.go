package webhook

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"time"
)

const (
	requestTimeout = 10 * time.Second
	maxResponse    = 64 << 10
	maxRetryAfter  = time.Hour
)

// failure says why a message did not arrive. It quotes neither the URL nor the response, which may
// repeat the URL.
type failure struct {
	reason     string
	permanent  bool // a retry is known to fail too
	rejected   bool // a part of the message may succeed
	badLink    bool // a retry without links may succeed
	retryAfter time.Duration
}

func newClient() *http.Client {
	return &http.Client{
		Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, IdleConnTimeout: 30 * time.Second},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// post sends a message once.
func post(ctx context.Context, client *http.Client, t *Target, m *message) *failure {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	f := formats[t.Format]
	r := f.encode(m, t.Secret, time.Now())
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, t.URL, bytes.NewReader(r.body))
	if err != nil {
		return &failure{reason: "the URL is invalid", permanent: true}
	}
	req.Header.Set("Content-Type", "application/json; charset=utf-8")
	req.Header.Set("User-Agent", "Nactor")
	for name, value := range r.header {
		req.Header.Set(name, value)
	}
	addQuery(req.URL, r.query)
	resp, err := client.Do(req)
	if err != nil {
		return &failure{reason: describe(err)}
	}
	defer resp.Body.Close()
	result := statusFailure(resp)
	if f.check != nil {
		body, err := io.ReadAll(io.LimitReader(resp.Body, maxResponse))
		if err != nil && result == nil {
			return &failure{reason: describe(err)}
		}
		result = f.check(body, result)
	}
	if result != nil {
		result.retryAfter = retryAfter(resp.Header.Get("Retry-After"))
	}
	return result
}

func addQuery(u *url.URL, params url.Values) {
	if len(params) == 0 {
		return
	}
	query := u.Query()
	maps.Copy(query, params)
	u.RawQuery = query.Encode()
}

// rejections are the statuses with which a receiver or its firewall may respond to certain content.
var rejections = []int{
	http.StatusBadRequest, http.StatusForbidden, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity,
	http.StatusInternalServerError,
}

// statusFailure returns nil for a success. Few statuses are permanent: a gateway returns 401, 403 or 404
// while a receiver is being deployed, and Feishu 400 for a rate limit.
func statusFailure(resp *http.Response) *failure {
	code := resp.StatusCode
	if code/100 == 2 {
		return nil
	}
	f := &failure{
		reason:    fmt.Sprintf("the target returned %d %s", code, http.StatusText(code)),
		permanent: code == http.StatusGone || code == http.StatusMovedPermanently || code == http.StatusPermanentRedirect,
		rejected:  slices.Contains(rejections, code),
	}
	if code/100 == 3 {
		f.reason += ": redirects are not followed, so set the final URL"
	}
	return f
}

func retryAfter(header string) time.Duration {
	if seconds, err := strconv.ParseUint(header, 10, 32); err == nil {
		return min(time.Duration(seconds)*time.Second, maxRetryAfter)
	}
	if at, err := http.ParseTime(header); err == nil {
		return min(time.Until(at), maxRetryAfter)
	}
	return 0
}

// describe returns the cause of a transport error, without the host and path that its text has.
func describe(err error) string {
	var (
		dns         *net.DNSError
		certificate *tls.CertificateVerificationError
		syscall     *os.SyscallError
	)
	switch {
	case errors.As(err, &dns):
		return "cannot resolve the host name"
	case errors.As(err, &certificate):
		return "the TLS certificate is expired, for another host, or from an unknown CA (see SSL_CERT_FILE)"
	case errors.As(err, &syscall):
		return syscall.Error()
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return "no response in time"
	}
	return "no valid HTTP response: check the URL's scheme and port, and HTTPS_PROXY"
}
