package webclient

// This file mirrors the web app's servers.js: HTTP requests, sign-in, and a cookie for each server's host name.

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/sys/bounded"
	"parley/internal/testing/webfailover"
	"parley/realnet/client"
	"parley/realnet/wire"
)

const (
	requestTimeout = 45 * time.Second
	cookieTimeout  = 8 * time.Second
	loadTimeout    = 8 * time.Second
	// minBytesPerSecond is the transfer rate used to extend the timeout of a large request or response.
	minBytesPerSecond = 16 << 10
)

// Request is an HTTP request from the page.
type Request struct {
	Method, Path string
	Header       http.Header
	Body         []byte
	Expected     int64 // expected response size in bytes, if it is large
}

// Answer is an HTTP response, with its whole body.
type Answer struct {
	Status int
	Header http.Header
	Body   []byte
}

func (a Answer) String() string { return fmt.Sprintf("%d %.200q", a.Status, a.Body) }

// doRequest sends one request as a browser would. An error means that no complete response arrived.
func (p *Page) doRequest(ctx context.Context, address string, r Request, within time.Duration) (Answer, error) {
	ctx, cancel := context.WithTimeout(ctx, within+time.Duration(int64(len(r.Body))+r.Expected)*time.Second/minBytesPerSecond)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, r.Method, address+r.Path, bytes.NewReader(r.Body))
	if err != nil {
		return Answer{}, err
	}
	maps.Copy(request.Header, r.Header)
	crossOrigin := address != p.cfg.URL
	if crossOrigin || r.Method != http.MethodGet {
		request.Header.Set("Origin", p.cfg.URL)
	}
	response, err := p.browser.Do(request)
	if err != nil {
		return Answer{}, err
	}
	defer response.Body.Close()
	body, err := bounded.ReadAll(response.Body, bounded.Journal)
	a := Answer{response.StatusCode, response.Header, body}
	allowed := a.Header.Get("Access-Control-Allow-Origin") == p.cfg.URL &&
		a.Header.Get("Access-Control-Allow-Credentials") == "true"
	// A server that is shutting down omits the headers.
	if crossOrigin && !allowed && a.Status != http.StatusServiceUnavailable {
		p.failf("a browser would hide the answer to %s %s%s from the page, for lack of CORS headers: %v",
			r.Method, address, r.Path, a)
	}
	return a, err
}

// Header returns the origin and cookies that the page would send to a server, or nil if it has no cookie for it yet.
func (p *Page) Header(address string) http.Header {
	host, err := url.Parse(address)
	if err != nil || len(p.browser.Jar.Cookies(host)) == 0 {
		return nil
	}
	request := http.Request{Header: http.Header{"Origin": {p.cfg.URL}}}
	for _, cookie := range p.browser.Jar.Cookies(host) {
		request.AddCookie(cookie)
	}
	return request.Header
}

// SocketPath returns the path and query of the page's WebSocket.
func (p *Page) SocketPath() string { return "/api/socket?device=" + p.device }

// errOffline is the cause when a request is not sent because the page has no connection.
var errOffline = errors.New("the page is offline")

// Fetch sends one request to the server that the page's socket is connected to, and cancels it if the page leaves that
// server. If a retry may help, the error is a *client.NotAppliedError.
func (p *Page) Fetch(ctx context.Context, r Request) (Answer, error) {
	online := make(chan *socket, 1)
	p.post(p.ctx, func() {
		if p.failover.Online() {
			online <- p.socket
		}
		close(online)
	})
	var s *socket
	select {
	case s = <-online:
	case <-p.ctx.Done():
	}
	if s == nil {
		return markRetryable(Answer{}, errOffline)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()
	return markRetryable(p.doRequest(ctx, s.address, r, requestTimeout))
}

// Load is like Fetch, but uses the shared URL, which is the only one that serves the web app's static files.
func (p *Page) Load(ctx context.Context, path string, header http.Header) (Answer, error) {
	return markRetryable(p.doRequest(ctx, p.cfg.URL, Request{Method: http.MethodGet, Path: path, Header: header},
		loadTimeout))
}

// temporaryStatuses lists the HTTP statuses that the real web app retries.
var temporaryStatuses = []int{http.StatusServiceUnavailable, http.StatusRequestTimeout, http.StatusInsufficientStorage}

// markRetryable converts a missing response, or one with a temporary status, into a *client.NotAppliedError.
func markRetryable(a Answer, err error) (Answer, error) {
	if err == nil && slices.Contains(temporaryStatuses, a.Status) {
		err = fmt.Errorf("the server answers %v", a)
	}
	if a.Status == http.StatusInsufficientStorage {
		return a, &client.NotAppliedError{Code: string(replica.NoSpace), Cause: err}
	}
	if err != nil {
		return a, &client.NotAppliedError{Code: string(replica.Unavailable), Cause: err}
	}
	return a, nil
}

// SignIn registers a device with a chat.Signup or chat.Login. It makes only one attempt, so the cluster must be
// healthy.
func (p *Page) SignIn(command chat.Command) error {
	defer p.cfg.Transport.CloseIdleConnections()
	call, err := encodeCall(&replica.Call{Command: command})
	if err != nil {
		return err
	}
	const first = 1
	op := newRecordID()
	p.record(client.Observation{Kind: client.Called, Op: op, DSeq: first, Command: command})
	a, err := p.doRequest(p.ctx, p.cfg.URL, Request{Method: http.MethodPost, Path: "/api/session", Body: encode(call)},
		requestTimeout)
	if err != nil {
		return fmt.Errorf("sign in: %w", err)
	}
	var w wire.Reply
	var opened struct{ Device string }
	if decode(a.Body, &w) != nil || json.Unmarshal(a.Body, &opened) != nil || opened.Device == "" {
		return fmt.Errorf("a %T is answered with %v", command, a)
	}
	reply, _, err := wire.DecodeReply(&w)
	if err != nil {
		return fmt.Errorf("sign in: %w", err)
	}
	p.record(client.Observation{Kind: client.Answered, Op: op, DSeq: first, Reply: reply})
	p.device = opened.Device
	p.epoch = reply.Pos.Epoch
	return nil
}

// probeSession sends one request of a server search. The state machine assumes that every server has a cookie, so a
// server without one counts as unresponsive.
func (p *Page) probeSession(ctx context.Context, address string) webfailover.Readiness {
	host, _ := url.Parse(address) // an invalid URL also fails the request
	hasCookie := host != nil && len(p.browser.Jar.Cookies(host)) > 0
	a, err := p.doRequest(ctx, address, Request{Method: http.MethodGet, Path: "/api/session"}, requestTimeout)
	var told struct {
		Hello        json.RawMessage
		Code, Device string
		Ready        bool
	}
	if err != nil || json.Unmarshal(a.Body, &told) != nil || told.Hello == nil {
		return webfailover.NoResponse
	}
	signedOut := told.Code == string(session.NoSession) || told.Code == string(chat.Fenced)
	switch {
	case told.Device != p.device && hasCookie:
		p.failf("%s does not accept the cookie that it has set", address)
	case told.Device != p.device:
	case signedOut:
		p.failf("%s signs the page out with %s", address, told.Code)
	case told.Ready && told.Code == "":
		return webfailover.Ready
	default:
		return webfailover.NotReady
	}
	return webfailover.NoResponse
}

// updateCookies sets the device's cookie for every other host name, using tickets issued by the current server. It
// retries until all have the cookie.
func (p *Page) updateCookies() {
	if p.cancelCookieUpdate != nil {
		p.cancelCookieUpdate()
	}
	var ctx context.Context
	ctx, p.cancelCookieUpdate = context.WithCancel(p.ctx)
	isCurrent := func(address string) bool { return address == p.socket.address }
	p.spreadCookies(ctx, slices.DeleteFunc(append(slices.Clone(p.servers), p.cfg.URL), isCurrent), time.Second)
}

func (p *Page) spreadCookies(ctx context.Context, left []string, pause time.Duration) {
	issuer := p.servers[p.failover.Server()]
	if p.socket != nil {
		issuer = p.socket.address
	}
	p.workers.Go(func() {
		left := p.setCookies(ctx, issuer, left)
		if len(left) > 0 {
			p.after(ctx, pause, func() { p.spreadCookies(ctx, left, min(2*pause, 15*time.Second)) })
		}
	})
}

type tickets struct {
	Tickets []ticket `json:"tickets"`
}

type ticket struct {
	Address string `json:"address"`
	Ticket  string `json:"ticket"`
}

// setCookies makes one attempt to set the cookies, and returns the addresses for which it failed.
func (p *Page) setCookies(ctx context.Context, issuer string, addresses []string) (left []string) {
	var issued tickets
	p.postJSON(ctx, issuer, "/api/tickets?device="+p.device, nil, &issued)
	left = make([]string, len(addresses))
	var attempts sync.WaitGroup
	for i, address := range addresses {
		isForOther := func(t ticket) bool { return address != p.cfg.URL && address != t.Address }
		fitting := slices.DeleteFunc(slices.Clone(issued.Tickets), isForOther)
		attempts.Go(func() {
			var redeemed struct{ Device string }
			if len(fitting) > 0 {
				p.postJSON(ctx, address, "/api/cookie", tickets{fitting}, &redeemed)
			}
			if redeemed.Device != p.device {
				left[i] = address
			}
		})
	}
	attempts.Wait()
	return slices.DeleteFunc(left, func(address string) bool { return address == "" })
}

// postJSON posts body and decodes the response into answer. On failure, answer is unchanged.
func (p *Page) postJSON(ctx context.Context, address, path string, body, answer any) {
	text, _ := json.Marshal(body) // cannot fail for these types
	if a, err := p.doRequest(
		ctx, address, Request{Method: http.MethodPost, Path: path, Body: text}, cookieTimeout,
	); err == nil {
		_ = json.Unmarshal(a.Body, answer)
	}
}
