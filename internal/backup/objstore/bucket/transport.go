package bucket

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"

	"parley/internal/sys/bounded"
	"parley/internal/sys/host"
)

func (b *Bucket) newTransport() http.RoundTripper {
	byPatience := completionTransport{b.newIdleTransport(&b.idleTimeout), b.newIdleTransport(&b.completionTimeout)}
	return listingCheckTransport{deleteMarkerTransport{&b.versioning, limitedTransport{byPatience}}}
}

// newIdleTransport returns an HTTP/1.1 transport. Each connection then carries one request at a time, so an idle timeout
// on the connection detects a stalled request.
func (b *Bucket) newIdleTransport(timeout *time.Duration) http.RoundTripper {
	return &http.Transport{
		Proxy: proxyFor,
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := b.dial(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return idleTimeoutConn{c, *timeout}, nil
		},
		MaxIdleConnsPerHost: 8,
		IdleConnTimeout:     b.idleTimeout / 2,
		DisableCompression:  true,
	}
}

// completionTransport sends the request that completes a multipart upload over connections with a longer timeout,
// because some services stay silent for minutes while they assemble the object.
type completionTransport struct{ usual, patient http.RoundTripper }

func (t completionTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method == http.MethodPost && r.URL.Query().Has("uploadId") {
		return t.patient.RoundTrip(r)
	}
	return t.usual.RoundTrip(r)
}

// limitedTransport limits every response except an object's contents, because the library decodes listings and errors
// in memory. A page of 1,000 objects takes less than 2 MiB.
type limitedTransport struct{ http.RoundTripper }

func (t limitedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.RoundTripper.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if isObject := r.Method == http.MethodGet && r.URL.RawQuery == "" && response.StatusCode/100 == 2; !isObject {
		response.Body = bounded.NewReadCloser(response.Body, bounded.Record)
	}
	return response, nil
}

// proxyFor returns the proxy from the environment, unless the request's context supplies its own network.
func proxyFor(r *http.Request) (*url.URL, error) {
	if host.From(r.Context()).Network != nil {
		return nil, nil
	}
	return http.ProxyFromEnvironment(r)
}

// dial connects through the network of the host in ctx, or through the operating system's if there is none.
func (b *Bucket) dial(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, b.idleTimeout)
	defer cancel()
	if n := host.From(ctx).Network; n != nil {
		return n.Dial(ctx, network, address, 0)
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}

// idleTimeoutConn fails when no bytes have been transferred in either direction for idleTimeout. It doesn't limit the
// total duration of a transfer.
type idleTimeoutConn struct {
	net.Conn
	idleTimeout time.Duration
}

func (c idleTimeoutConn) Read(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.idleTimeout)) // if this fails, so does Read
	return c.Conn.Read(p)
}

func (c idleTimeoutConn) Write(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.idleTimeout))
	return c.Conn.Write(p)
}

// listingCheckTransport rejects a response to a list request that is not an S3 listing. The library would interpret any
// XML or HTML as an empty bucket.
type listingCheckTransport struct{ http.RoundTripper }

func (t listingCheckTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.RoundTripper.RoundTrip(r)
	if err != nil || response.StatusCode != http.StatusOK || !r.URL.Query().Has("list-type") {
		return response, err
	}
	body := bufio.NewReader(response.Body)
	if start, err := body.Peek(512); !bytes.Contains(start, []byte("<ListBucket")) {
		_ = response.Body.Close()
		if err == nil || err == io.EOF {
			err = errNotS3
		}
		return nil, err
	}
	response.Body = struct {
		io.Reader
		io.Closer
	}{body, response.Body}
	return response, nil
}
