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

// The check timeoutsFire has two parts. This file tests the client's timeouts, and server_timeouts.go tests the
// server's.

const (
	timeoutsFire = "timeouts fire"

	roamerName        = "roy"
	maxRoamerThinking = 60 * time.Millisecond
	longestOffline    = 8 * time.Second
)

// drawTimeout returns a random timeout from one of three ranges: shorter than a round trip, about as long as a
// failover, or up to longer than every server timeout.
func drawTimeout(random *rand.Rand) time.Duration {
	bounds := []time.Duration{time.Millisecond, 100 * time.Millisecond, 10 * time.Second, 2 * time.Minute}
	class := oneOf(random, 0, 1, 1, 2)
	return between(random, bounds[class], bounds[class+1])
}

// flakyClient uses the Go client with all kinds of timeouts, on a laptop that loses its network in the middle of
// requests. The client must return in time, and must never report a wrong outcome.
type flakyClient struct {
	*person
	c                 *virtualCluster
	file              *sharedFile     // for downloads
	wasAppliedByText  map[string]bool // whether each text was applied. Unknown outcomes are left out
	completedRequests atomic.Int64
	hasFinished       atomic.Bool
	mustFinish        atomic.Bool
}

// flakyClientRequest is one kind of request. do returns an error if the client gave up.
type flakyClientRequest struct {
	name string
	do   func(*flakyClient, context.Context) error
}

var flakyClientRequests = []flakyClientRequest{
	{"send", (*flakyClient).sendOnce},
	{"send", (*flakyClient).sendOnce},
	{"send", (*flakyClient).sendOnce},
	{"read", func(r *flakyClient, ctx context.Context) error {
		_, err := r.client.Ask(ctx, oneOf[replica.Query](r.random,
			replica.History{With: r.name, Latest: true, Limit: 5}, replica.Search{Words: r.name + "*"}), false)
		return err
	}},
	{"upload", (*flakyClient).uploadOnce},
	{"download", (*flakyClient).downloadOnce},
}

func flakyClientOperations() (list []string) {
	for _, request := range flakyClientRequests {
		list = append(list, "roam-"+request.name, "roam-"+request.name+"-timeout")
	}
	return append(list, "roam-not-applied", "roam-retry", "roam-void")
}

func (r *flakyClient) join(c *virtualCluster) (err error) {
	r.c = c
	r.wasAppliedByText = map[string]bool{}
	if r.person, err = c.team.newPerson(roamerName, *c.team.keys.Load(), c.team.record); err != nil {
		return err
	}
	r.random = rand.New(rand.NewPCG(c.Seed, 'r'))
	r.done.Go(r.runRequests)
	return c.await("the roaming user to work", r.progress())
}

// runRequests sends each request twice. The first attempt measures its duration, so that the network can be made to fail
// during the second.
func (r *flakyClient) runRequests() {
	defer r.hasFinished.Store(true)
	r.signUp()
	r.send(r.name, r.uniqueText())
	if r.file = r.uploadOfSize(300 << 10); r.file == nil {
		return
	}
	r.completedRequests.Add(1)
	for r.think(time.Duration(r.random.Int64N(int64(maxRoamerThinking)))) && !r.mustFinish.Load() {
		request := oneOf(r.random, flakyClientRequests...)
		began := time.Now()
		if r.tryWithTimeout(request) {
			r.completedRequests.Add(1)
			reconnect := r.loseNetworkWithin(time.Since(began))
			r.tryWithTimeout(request)
			reconnect()
		}
	}
	r.checkOutcomes()
}

func (r *flakyClient) tryWithTimeout(request flakyClientRequest) (succeeded bool) {
	patience := drawTimeout(r.random)
	ctx, cancel := context.WithTimeout(r.ctx, patience)
	defer cancel()
	overdue := time.AfterFunc(patience+2*time.Second, func() {
		r.failCheck("a %s with a timeout of %v has not returned", request.name, patience)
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
		r.resolveUnknownOutcome(unknown.DSeq)
	}
	return err == nil
}

func (r *flakyClient) failCheck(format string, args ...any) {
	if r.ctx.Err() == nil {
		r.fail(checkError{timeoutsFire, fmt.Errorf(r.name+": "+format, args...)})
	}
}

// loseNetworkWithin resets the laptop's connections at a random moment and keeps it offline for a while. wait returns
// when it is back.
func (r *flakyClient) loseNetworkWithin(d time.Duration) (wait func()) {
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

func (r *flakyClient) sendOnce(ctx context.Context) error {
	text := r.uniqueText()
	reply, err := r.client.Do(ctx, chat.Send{To: r.name, Body: text})
	switch {
	case err == nil && reply.Code != "":
		r.failCheck("a send after a timeout is rejected with %s", reply.Code)
	case err == nil:
		r.wasAppliedByText[text] = true
	case errors.As(err, new(*client.NotAppliedError)):
		r.wasAppliedByText[text] = false
		r.count(r.succeeded, "roam-not-applied")
	}
	return err
}

// resolveUnknownOutcome retries or voids a command with an unknown outcome, or leaves it in the outbox. The
// linearizability checker verifies the result.
func (r *flakyClient) resolveUnknownOutcome(dseq uint64) {
	ctx, cancel := context.WithTimeout(r.ctx, drawTimeout(r.random))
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

func (r *flakyClient) uploadOnce(ctx context.Context) error {
	content := contentOf(r.random.Uint64(), 100<<10)
	f, err := r.client.Upload(ctx,
		client.Upload{Name: r.uniqueText() + ".bin", Size: int64(len(content)), Content: bytes.NewReader(content)})
	if err == nil {
		r.client.Submit(chat.DropFile{File: f.ID})
	}
	return err
}

func (r *flakyClient) downloadOnce(ctx context.Context) error {
	var got bytes.Buffer
	_, err := r.client.Download(ctx, client.Download{File: r.file.Key(), To: &got, Size: r.file.Size})
	want := contentOf(r.file.seed, r.file.Size)
	if !bytes.HasPrefix(want, got.Bytes()) || (err == nil && got.Len() != len(want)) {
		r.failCheck("a download has other bytes than were uploaded")
	}
	return err
}

// checkOutcomes compares what the client has reported with the conversation.
func (r *flakyClient) checkOutcomes() {
	r.send(r.name, r.uniqueText()) // commands apply in order, so all earlier ones are decided now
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
	for text, applied := range r.wasAppliedByText {
		if stored[text] > 1 || applied != (stored[text] == 1) {
			r.failCheck("the client has reported that %q was applied: %t, but it is stored %d times",
				text, applied, stored[text])
		}
	}
}

// progress checks only that the client has started. Waiting for more would delay every round by the client's own
// outages.
func (r *flakyClient) progress() func() error {
	return func() error {
		if r.completedRequests.Load() == 0 {
			return errNoResponse
		}
		return nil
	}
}

func (r *flakyClient) finish() error {
	r.mustFinish.Store(true)
	return r.c.await("the roaming user to finish", func() error {
		if !r.hasFinished.Load() {
			return errNoResponse
		}
		return nil
	})
}

func (r *flakyClient) close() {
	if r.person != nil {
		_ = r.client.Close() // can't fail without an outbox file
	}
}

// cancelTransfer makes a browser abandon an upload or a download, as when its tab is closed.
func (p *person) cancelTransfer() bool {
	ctx, cancel := context.WithTimeout(p.ctx, between(p.random, 200*time.Microsecond, 200*time.Millisecond))
	defer cancel()
	content := contentOf(p.random.Uint64(), 600<<10) // larger than the TCP window
	f, err := p.page.Upload(ctx, client.Upload{Name: p.uniqueText() + ".bin", Size: int64(len(content)),
		Content: bytes.NewReader(content), Key: p.random.Uint64() | 1})
	if err == nil {
		_, _ = p.page.Download(ctx, client.Download{File: f.Key(), To: &bytes.Buffer{}, Size: f.Size})
		p.do(chat.DropFile{File: f.ID})
	}
	return err == nil
}
