package openid

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"parley/internal/sys/bounded"
)

const (
	maxResponseBytes    = 256 << 10
	requestTimeout      = 30 * time.Second // the caller's context may end a request sooner
	minKeyFetchInterval = time.Second
)

// transport limits the size of the responses that the libraries read, and keeps the bodies of error responses out of
// their errors.
type transport struct {
	next           http.RoundTripper
	closeIdle      func()
	allowsLoopback bool // the issuer itself is on loopback, without TLS
}

func newTransport(issuer string) *transport {
	next := &http.Transport{Proxy: http.ProxyFromEnvironment, MaxIdleConnsPerHost: 32,
		IdleConnTimeout:     30 * time.Second,
		TLSHandshakeTimeout: requestTimeout, MaxResponseHeaderBytes: 64 << 10,
		// Disable HTTP/2, which would keep sending all requests on one connection even after it stopped responding.
		Protocols: new(http.Protocols)}
	next.Protocols.SetHTTP1(true)
	return &transport{next, next.CloseIdleConnections, strings.HasPrefix(issuer, "http://")}
}

func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if !isSecure(r.URL.String(), t.allowsLoopback) {
		return nil, errors.New("the address does not begin with https")
	}
	answer, err := t.next.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	body, err := bounded.Head(answer.Body, maxResponseBytes+1)
	hasSecret := r.Method == http.MethodPost || r.Header.Get("Authorization") != ""
	redirects := answer.StatusCode/100 == 3
	switch {
	case err != nil:
		return nil, err
	case len(body) > maxResponseBytes:
		return nil, fmt.Errorf("the response is longer than %d KiB", maxResponseBytes>>10)
	case redirects && hasSecret:
		return nil, errors.New("the response is a redirect, which is not followed for a request with a secret")
	case r.Method == http.MethodGet && answer.StatusCode != http.StatusOK && !redirects:
		return nil, fmt.Errorf("the answer has status %d", answer.StatusCode)
	}
	answer.Body = io.NopCloser(bytes.NewReader(body))
	return answer, nil
}

// throttledTransport spaces requests at least minKeyFetchInterval apart. go-oidc refetches the signing keys, one fetch at a
// time, for every token that it can't verify, and anyone can send a logout token.
type throttledTransport struct {
	next http.RoundTripper
	mu   sync.Mutex
	last time.Time
}

func (t *throttledTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	t.mu.Lock()
	time.Sleep(time.Until(t.last.Add(minKeyFetchInterval)))
	t.last = time.Now()
	t.mu.Unlock()
	return t.next.RoundTrip(r)
}
