// Package webpush sends notifications to Web Push services. It builds the payload, encrypts it for one browser (RFC
// 8291), signs the request with the cluster's key (RFC 8292) and posts it (RFC 8030). The replica decides what to send
// and when to retry.
package webpush

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"syscall"
	"time"

	"parley/core/replica"
)

const (
	connectTimeout = 10 * time.Second

	// These are how long a push service stores a notification while the device is offline.
	messageTTL = 3 * 24 * time.Hour
	testTTL    = time.Minute

	// maxConnections is the connection limit per host, which equals the replica's limit on notifications in flight.
	// HTTP/2 needs only one or two connections.
	maxConnections = 128
)

// Sender posts notifications to push services, reusing connections and VAPID tokens. It is safe for concurrent use.
type Sender struct {
	// There are two connection pools, so that a request that needs the address check never reuses an unchecked
	// connection.
	publicOnly   *http.Transport // dials only public addresses
	unrestricted *http.Transport // for hosts that the operator has allowed, and for the proxy
	tokens       tokenCache
}

// NewSender returns a Sender that uses the proxy configured by HTTPS_PROXY and NO_PROXY, if any. It doesn't connect
// until Send is called.
func NewSender() *Sender {
	s := &Sender{publicOnly: newTransport(rejectPrivateAddress), unrestricted: newTransport(nil)}
	s.unrestricted.Proxy = http.ProxyFromEnvironment
	return s
}

func newTransport(control func(network, address string, c syscall.RawConn) error) *http.Transport {
	return &http.Transport{
		// A dial outlives the request that began it, so it needs its own time limits.
		DialContext:         (&net.Dialer{Timeout: connectTimeout, Control: control}).DialContext,
		TLSHandshakeTimeout: connectTimeout,

		MaxConnsPerHost:        maxConnections,
		MaxIdleConnsPerHost:    maxConnections,
		MaxIdleConns:           2 * maxConnections,
		IdleConnTimeout:        90 * time.Second,
		MaxResponseHeaderBytes: maxResponseHeader,
		DisableCompression:     true,

		ForceAttemptHTTP2: true,
		// Without pings, all requests would keep waiting on a connection that a firewall has dropped.
		HTTP2: &http.HTTP2Config{SendPingTimeout: connectTimeout, PingTimeout: connectTimeout / 2,
			MaxReceiveBufferPerStream: 64 << 10},
	}
}

// Close closes the Sender's connections. Call it after every Send has returned.
func (s *Sender) Close() {
	s.publicOnly.CloseIdleConnections()
	s.unrestricted.CloseIdleConnections()
}

// Send posts n to its push service, and returns the outcome within n.Timeout().
func (s *Sender) Send(ctx context.Context, n replica.Notification) replica.NotificationDone {
	ctx, cancel := context.WithTimeout(ctx, n.Timeout())
	defer cancel()
	done := s.send(ctx, n)
	done.ID = n.ID
	return done
}

func (s *Sender) send(ctx context.Context, n replica.Notification) replica.NotificationDone {
	req, err := s.buildRequest(ctx, n)
	if errors.Is(err, errBadKeys) || errors.Is(err, errBadEndpoint) { // retrying wouldn't help
		return replica.NotificationDone{Outcome: replica.Gone, Why: err.Error()}
	} else if err != nil {
		return failedOutcome("%v", err)
	}
	transport, err := s.chooseTransport(req, n.Trusted)
	if err != nil {
		return failedOutcome("%v", err)
	}
	resp, err := transport.RoundTrip(req) // unlike http.Client, this doesn't follow redirects
	if err != nil {
		return failedOutcome("%s %s", req.URL.Host, describeRequestError(err))
	}
	defer resp.Body.Close()
	return classifyResponse(req.URL.Host, resp, time.Now())
}

func failedOutcome(format string, args ...any) replica.NotificationDone {
	return replica.NotificationDone{Outcome: replica.Failed, Why: fmt.Sprintf(format, args...)}
}

// chooseTransport selects the connection pool for a request. A proxy resolves the name itself, so its address can't be
// checked. Two protections remain in that case: the replica allows only the names of known services, and the service
// must have a certificate for its name.
func (s *Sender) chooseTransport(req *http.Request, trusted bool) (*http.Transport, error) {
	if trusted {
		return s.unrestricted, nil
	}
	if req.URL.Scheme != "https" {
		return nil, errors.New("the endpoint does not use HTTPS")
	}
	proxy, err := s.unrestricted.Proxy(req)
	if err != nil {
		return nil, errors.New("HTTPS_PROXY is not a valid address") // err may contain the proxy's password
	}
	if proxy != nil && isPublicName(req.URL.Hostname()) {
		return s.unrestricted, nil
	}
	return s.publicOnly, nil
}

// buildRequest returns the encrypted and signed HTTP request for n. Its errors never include the endpoint, which is a
// secret of the device.
func (s *Sender) buildRequest(ctx context.Context, n replica.Notification) (*http.Request, error) {
	endpoint, err := url.Parse(n.Endpoint)
	isHTTP := err == nil && (endpoint.Scheme == "https" || endpoint.Scheme == "http")
	if !isHTTP || endpoint.Hostname() == "" || endpoint.User != nil {
		return nil, errBadEndpoint
	}
	plain, err := buildPayload(n)
	if err != nil {
		return nil, err
	}
	body, err := encrypt(plain, n.PublicKey, n.Auth)
	if err != nil {
		return nil, err
	}
	authorization, err := s.tokens.authorization(n.Key, audience(endpoint), subject(n.Page), time.Now())
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, n.Endpoint, bytes.NewReader(body))
	if err != nil {
		return nil, errBadEndpoint
	}
	ttl := messageTTL
	if n.Content.Kind == replica.TrialContent {
		ttl = testTTL
	}
	req.Header = http.Header{
		"Authorization":    {authorization},
		"Content-Encoding": {"aes128gcm"},
		"Content-Type":     {"application/octet-stream"},
		"Ttl":              {strconv.Itoa(int(ttl.Seconds()))},
		"Urgency":          {"high"}, // otherwise, a phone in power-saving mode receives it late
		"User-Agent":       {"Parley"},
		// A nil header isn't sent, but it lets net/http retry the request if the service has just closed the idle
		// connection.
		"Idempotency-Key": nil,
	}
	if !isGoogle(endpoint.Hostname()) {
		req.Header.Set("Topic", topicHeader(replacementTag(n.Content), n.Auth))
	}
	return req, nil
}

// isGoogle reports whether host is Google's push service, which treats a topic as a collapse key. It keeps only four
// collapse keys for an offline device, and throttles such messages. The check uses the host, because the service has a
// different name if an operator lists it in push-hosts.
func isGoogle(host string) bool {
	host = strings.ToLower(host)
	return strings.HasSuffix(host, ".googleapis.com") || strings.HasSuffix(host, ".google.com")
}

var errBadEndpoint = errors.New("the endpoint is not a valid URL")

// topicHeader returns the Topic header, which lets a notification replace an older one that is still queued at the
// service (RFC 8030, section 5.4). It is an HMAC keyed with the subscription's secret, so the service can't tell which
// devices share a conversation. It must be valid base64url, because Apple decodes it.
func topicHeader(tag, auth string) string {
	mac := hmac.New(sha256.New, []byte(auth))
	mac.Write([]byte("Parley topic\x00" + tag))
	return base64url.EncodeToString(mac.Sum(nil)[:24])
}
