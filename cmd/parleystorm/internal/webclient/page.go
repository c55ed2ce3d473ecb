// Package webclient emulates the web app without a browser. It signs in over HTTP, maintains a WebSocket according to
// internal/testing/webfailover, and numbers and retries commands like realnet/web/page/net/outbox.js. Callers use it like a
// client.Client.
//
// It also acts as a checker: Run fails wherever the real web app would sign out, reload or report that something was
// lost.
package webclient

import (
	"context"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"sync"
	"sync/atomic"
	"time"

	"parley/core/session"
	"parley/internal/testing/webfailover"
	"parley/realnet/client"
)

// Config configures a Page and must not change afterwards. All fields except Visible and Seed are required.
type Config struct {
	URL       string // the URL that all servers share, such as https://chat.example.com
	Transport *http.Transport
	Visible   bool
	Seed      uint64

	// Record receives the page's observations, like client.Config.Record. A sign-in must be recorded before the server
	// has generated the device ID, so the history identifies the device as Alias.
	Record func(client.Observation)
	Alias  session.DeviceID

	// Suspend is called before each step, and blocks for as long as the page should be suspended. Meanwhile the page
	// reads nothing and its timers are delayed.
	Suspend func()
}

// Page emulates a browser with one open tab. Its methods are safe for concurrent use, but SignIn must return before Run
// is called.
type Page struct {
	cfg     Config
	browser *http.Client
	device  string // the device ID in hexadecimal; set only by SignIn

	ctx     context.Context // cancelled when the page stops, with the failure as its cause
	end     context.CancelCauseFunc
	steps   chan func() // executed by Run; only these functions access the fields below
	workers sync.WaitGroup

	connection
	outbox
	feed
	anchor session.Anchor // the highest log position that the page has seen
}

// New returns a Page with an empty cookie jar. It stops when ctx is done.
func New(ctx context.Context, cfg Config) *Page {
	jar, _ := cookiejar.New(nil) // never fails
	noRedirect := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	p := &Page{cfg: cfg, browser: &http.Client{Transport: cfg.Transport, Jar: jar, CheckRedirect: noRedirect},
		steps: make(chan func())}
	p.ctx, p.end = context.WithCancelCause(ctx)
	return p
}

// Run keeps the page open until its context is done or a check fails, and returns the cause. It leaves no goroutines or
// connections behind.
func (p *Page) Run() error {
	defer p.cfg.Transport.CloseIdleConnections()
	defer p.workers.Wait()
	p.began = time.Now()
	p.timer = time.NewTimer(webfailover.Never)
	defer p.timer.Stop()
	p.resetFailover([]string{p.cfg.URL}, 0) // the servers' own addresses arrive on the socket
	p.step(webfailover.Connect{})
	for {
		var do func()
		select {
		case do = <-p.steps:
		case <-p.timer.C:
			do = func() { p.step(webfailover.Tick{}) }
		case <-p.ctx.Done():
			p.closeFeed("client")
			return context.Cause(p.ctx)
		}
		p.cfg.Suspend()
		do()
	}
}

// post runs do on Run's goroutine. It is skipped if ctx is done first.
func (p *Page) post(ctx context.Context, do func()) {
	step := func() {
		if ctx.Err() == nil {
			do()
		}
	}
	select {
	case p.steps <- step:
	case <-ctx.Done():
	}
}

// after runs do on Run's goroutine after d, like setTimeout.
func (p *Page) after(ctx context.Context, d time.Duration, do func()) *time.Timer {
	return time.AfterFunc(d, func() { p.post(ctx, do) })
}

func (p *Page) failf(format string, args ...any) { p.end(fmt.Errorf(format, args...)) }

// recordIDs generates IDs for operations and feeds in the history.
var recordIDs atomic.Uint64

// newRecordID returns an ID above those that package client uses, and below those of recorded webhook posts.
func newRecordID() uint64 { return 1<<45 + recordIDs.Add(1) }

func (p *Page) record(o client.Observation) {
	o.Device = p.cfg.Alias
	p.cfg.Record(o)
}
