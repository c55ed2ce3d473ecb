// Package page emulates the web app without a browser. It signs in over HTTP, maintains a WebSocket according to
// internal/pagerules, and numbers and retries commands like realnet/web/page/net/outbox.js. Callers use it like a
// client.Client.
//
// It also acts as a checker: Run fails wherever the real web app would sign out, reload or report that something was
// lost.
package page

import (
	"context"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"sync"
	"sync/atomic"
	"time"

	"parley/core/chat"
	"parley/core/session"
	"parley/internal/pagerules"
	"parley/realnet/client"
)

// Config is fixed for the life of a Page. All fields but Visible and Seed must be set.
type Config struct {
	URL       string // the name that all servers share, such as https://chat.example.com
	Transport *http.Transport
	Visible   bool
	Seed      uint64

	// Record gets what the page does and sees, as client.Config.Record does. A sign-in must be recorded before the
	// server has drawn the device's id, so the history knows the device as Alias.
	Record func(client.Observation)
	Alias  session.DeviceID

	// Suspend is called before each step, and returns when the page may run. Until then it reads nothing,
	// and its timers wait.
	Suspend func()
}

// Page is one browser with one open tab. Its methods are safe for concurrent use, but SignIn must have
// returned before Run.
type Page struct {
	cfg     Config
	browser *http.Client
	device  string // its id in hexadecimal. Only SignIn sets it

	ctx     context.Context // ends with the page. Its cause is the failure
	end     context.CancelCauseFunc
	steps   chan func() // Run does them, and only they touch the fields below
	workers sync.WaitGroup

	connection
	outbox
	feed
	anchor session.Anchor // the highest position in the log that the page has heard of
}

// New makes a browser without cookies. It ends with ctx.
func New(ctx context.Context, cfg Config) *Page {
	jar, _ := cookiejar.New(nil) // never fails
	noRedirect := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	p := &Page{cfg: cfg, browser: &http.Client{Transport: cfg.Transport, Jar: jar, CheckRedirect: noRedirect},
		steps: make(chan func())}
	p.ctx, p.end = context.WithCancelCause(ctx)
	return p
}

// Run keeps the page open until its context ends or a check fails, and returns the cause. It leaves no
// goroutine and no connection.
func (p *Page) Run() error {
	defer p.cfg.Transport.CloseIdleConnections()
	defer p.workers.Wait()
	p.began = time.Now()
	p.timer = time.NewTimer(pagerules.Never)
	defer p.timer.Stop()
	p.followRules([]string{p.cfg.URL}, 0) // the socket tells the servers' own names
	p.step(pagerules.Connect{})
	for {
		var do func()
		select {
		case do = <-p.steps:
		case <-p.timer.C:
			do = func() { p.step(pagerules.Tick{}) }
		case <-p.ctx.Done():
			p.closeFeed("client")
			return context.Cause(p.ctx)
		}
		p.cfg.Suspend()
		do()
	}
}

// post hands a step to Run. The step is left out if ctx has ended before its turn.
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

// after is setTimeout.
func (p *Page) after(ctx context.Context, d time.Duration, do func()) *time.Timer {
	return time.AfterFunc(d, func() { p.post(ctx, do) })
}

func (p *Page) failf(format string, args ...any) { p.end(fmt.Errorf(format, args...)) }

// recordIDs numbers operations and feeds.
var recordIDs atomic.Uint64

// newRecordID returns a number beyond those that package client gives, and below those of a recorder's posts.
func newRecordID() uint64 { return 1<<45 + recordIDs.Add(1) }

func (p *Page) record(o client.Observation) {
	if o.Kind == client.Answered {
		o.Level = chat.NewestLevel
	}
	o.Device = p.cfg.Alias
	p.cfg.Record(o)
}
