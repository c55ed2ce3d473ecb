//go:build linux && (slow || nightly)

package storm

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"parley/cmd/parleystorm/internal/virtual"
	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/client"
)

// The check timeoutsFire has two halves. This file has clients that give up, and stalls.go has clients
// that wait for the server to give up.

const (
	timeoutsFire = "timeouts fire"

	roamerName        = "roy"
	maxRoamerThinking = 60 * time.Millisecond
	longestOffline    = 8 * time.Second
)

// drawPatience returns a timeout that is shorter than a round trip, outlasts a failover, or outlasts every timeout of a
// server.
func drawPatience(random *rand.Rand) time.Duration {
	bounds := []time.Duration{time.Millisecond, 100 * time.Millisecond, 10 * time.Second, 2 * time.Minute}
	class := oneOf(random, 0, 1, 1, 2)
	return between(random, bounds[class], bounds[class+1])
}

// roamer uses the Go client with all kinds of timeouts, on a laptop that loses its network in the middle of requests.
// The client must return in time, and must never report a wrong outcome.
type roamer struct {
	*person
	c        *machines
	file     *sharedFile     // for downloads
	outcomes map[string]bool // whether each text was applied. Unknown outcomes are left out
	rounds   atomic.Int64
	left     atomic.Bool
	leaving  atomic.Bool
}

// roamerRequest is one kind of request. do returns an error if the client gave up.
type roamerRequest struct {
	name string
	do   func(*roamer, context.Context) error
}

var roamerRequests = []roamerRequest{
	{"send", (*roamer).sendOnce},
	{"send", (*roamer).sendOnce},
	{"send", (*roamer).sendOnce},
	{"read", func(r *roamer, ctx context.Context) error {
		_, err := r.client.Ask(ctx, oneOf[replica.Query](r.random,
			replica.History{With: r.name, Latest: true, Limit: 5}, replica.Search{Words: r.name + "*"}), false)
		return err
	}},
	{"upload", (*roamer).uploadOnce},
	{"download", (*roamer).downloadOnce},
}

func roamerOperations() (list []string) {
	for _, request := range roamerRequests {
		list = append(list, "roam-"+request.name, "roam-"+request.name+"-timeout")
	}
	return append(list, "roam-not-applied", "roam-retry", "roam-void")
}

func (r *roamer) join(c *machines) (err error) {
	r.c = c
	r.outcomes = map[string]bool{}
	if r.person, err = c.team.newPerson(roamerName, *c.team.keys.Load(), c.team.record); err != nil {
		return err
	}
	r.random = rand.New(rand.NewPCG(c.Seed, 'r'))
	r.done.Go(r.roam)
	return c.await("the roaming user to work", r.progress())
}

// roam makes each request twice. The first shows how long it takes, so that the network can fail during the second.
func (r *roamer) roam() {
	defer r.left.Store(true)
	r.signUp()
	r.send(r.name, r.text())
	if r.file = r.uploadOf(300 << 10); r.file == nil {
		return
	}
	r.rounds.Add(1)
	for r.think(time.Duration(r.random.Int64N(int64(maxRoamerThinking)))) && !r.leaving.Load() {
		request := oneOf(r.random, roamerRequests...)
		began := time.Now()
		if r.try(request) {
			r.rounds.Add(1)
			reconnect := r.loseNetworkWithin(time.Since(began))
			r.try(request)
			reconnect()
		}
	}
	r.checkOutcomes()
}

func (r *roamer) try(request roamerRequest) (succeeded bool) {
	patience := drawPatience(r.random)
	ctx, cancel := context.WithTimeout(r.ctx, patience)
	defer cancel()
	overdue := time.AfterFunc(patience+2*time.Second, func() {
		r.complain("a %s with a timeout of %v has not returned", request.name, patience)
	})
	err := request.do(r, ctx)
	overdue.Stop()
	unknown, isUnknown := errors.AsType[*client.UnknownError](err)
	switch {
	case err == nil:
		r.count(r.succeeded, "roam-"+request.name)
	case isUnknown, errors.As(err, new(*client.NotAppliedError)), ctx.Err() != nil, r.isTransient(err):
		r.count(r.succeeded, "roam-"+request.name+"-timeout")
	default:
		r.failf("a %s fails: %w", request.name, err)
	}
	if isUnknown && unknown.DSeq != 0 {
		r.settle(unknown.DSeq)
	}
	return err == nil
}

func (r *roamer) complain(format string, args ...any) {
	if r.ctx.Err() == nil {
		r.fail(checkError{timeoutsFire, fmt.Errorf(r.name+": "+format, args...)})
	}
}

// loseNetworkWithin resets the laptop's connections at a random moment and keeps it offline for a while. wait returns
// when it is back.
func (r *roamer) loseNetworkWithin(d time.Duration) (wait func()) {
	laptop := r.c.device(r.name)
	after := time.Duration(r.random.Int64N(int64(min(d, time.Second)) + 1))
	offline := between(r.random, 20*time.Millisecond, longestOffline)
	back := make(chan struct{})
	go func() {
		defer close(back)
		r.sleep(after)
		laptop.SetDisconnected(true)
		for _, conn := range r.c.net.Established() {
			if conn.Dialer() == laptop.Process {
				conn.Reset(virtual.DialerEnd)
			}
		}
		r.sleep(offline)
		laptop.SetDisconnected(false)
	}()
	return func() { <-back }
}

func (r *roamer) sendOnce(ctx context.Context) error {
	text := r.text()
	reply, err := r.client.Do(ctx, chat.Send{To: r.name, Body: text})
	switch {
	case err == nil && reply.Code != "":
		r.complain("a send after a timeout is rejected with %s", reply.Code)
	case err == nil:
		r.outcomes[text] = true
	case errors.As(err, new(*client.NotAppliedError)):
		r.outcomes[text] = false
		r.count(r.succeeded, "roam-not-applied")
	}
	return err
}

// settle retries or voids a command with an unknown outcome, or leaves it in the outbox. The history has the result.
func (r *roamer) settle(dseq uint64) {
	ctx, cancel := context.WithTimeout(r.ctx, drawPatience(r.random))
	defer cancel()
	switch r.random.IntN(3) {
	case 0:
		_, _ = r.client.Retry(ctx, dseq)
		r.count(r.succeeded, "roam-retry")
	case 1:
		_, _ = r.client.Void(ctx, dseq)
		r.count(r.succeeded, "roam-void")
	}
}

func (r *roamer) uploadOnce(ctx context.Context) error {
	content := contentOf(r.random.Uint64(), 100<<10)
	f, err := r.client.Upload(ctx,
		client.Upload{Name: r.text() + ".bin", Size: int64(len(content)), Content: bytes.NewReader(content)})
	if err == nil {
		r.client.Submit(chat.DropFile{File: f.ID})
	}
	return err
}

func (r *roamer) downloadOnce(ctx context.Context) error {
	var got bytes.Buffer
	_, err := r.client.Download(ctx, client.Download{File: r.file.Key(), To: &got, Size: r.file.Size})
	want := contentOf(r.file.seed, r.file.Size)
	if !bytes.HasPrefix(want, got.Bytes()) || (err == nil && got.Len() != len(want)) {
		r.complain("a download has other bytes than were uploaded")
	}
	return err
}

// checkOutcomes compares what the client has reported with the conversation.
func (r *roamer) checkOutcomes() {
	r.send(r.name, r.text()) // commands apply in order, so all earlier ones are decided now
	stored := map[string]int{}
	for page := (replica.History{With: r.name, Limit: 500}); ; {
		t := r.request(client.Request{Query: page}).Thread
		if t == nil || len(t.Messages) == 0 {
			break
		}
		for _, m := range t.Messages {
			stored[m.Body]++
			page.After = m.Seq
		}
	}
	for text, applied := range r.outcomes {
		if stored[text] > 1 || applied != (stored[text] == 1) {
			r.complain("the client has reported that %q was applied: %t, but it is stored %d times",
				text, applied, stored[text])
		}
	}
}

// progress only checks the start. Later the roamer's own outages would delay every round.
func (r *roamer) progress() func() error {
	return func() error {
		if r.rounds.Load() == 0 {
			return errNoResponse
		}
		return nil
	}
}

func (r *roamer) finish() error {
	r.leaving.Store(true)
	return r.c.await("the roaming user to finish", func() error {
		if !r.left.Load() {
			return errNoResponse
		}
		return nil
	})
}

func (r *roamer) close() {
	if r.person != nil {
		_ = r.client.Close() // it has no outbox file to fail on
	}
}

// cancelTransfer has a browser abandon an upload or a download, as when its tab is closed.
func (p *person) cancelTransfer() bool {
	ctx, cancel := context.WithTimeout(p.ctx, between(p.random, 200*time.Microsecond, 200*time.Millisecond))
	defer cancel()
	content := contentOf(p.random.Uint64(), 600<<10) // more than fits the TCP window
	f, err := p.page.Upload(ctx, client.Upload{Name: p.text() + ".bin", Size: int64(len(content)),
		Content: bytes.NewReader(content), Key: p.random.Uint64() | 1})
	if err == nil {
		_, _ = p.page.Download(ctx, client.Download{File: f.Key(), To: &bytes.Buffer{}, Size: f.Size})
		p.do(chat.DropFile{File: f.ID})
	}
	return err == nil
}
