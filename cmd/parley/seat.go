package main

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet"
)

// seat is a profile at the cluster: who asks, and whom.
type seat struct {
	*app
	profile *profile
	link    cluster             // nil until connect
	outbox  *realnet.OutboxFile // of link
	// patience is how long a command may take to be decided; 0: as long as it needs.
	patience time.Duration
	served   atomic.Bool // the cluster knows this device
	hold     bool        // send nothing of the outbox by itself

	audits   atomic.Bool // the command compares the receipts itself
	auditing sync.Mutex  // held by restoreNews

	earlier []realnet.PendingLine // what the outbox had at first
	leaving chan struct{}         // closed when hear is to end; nil: it did not begin
	heard   chan struct{}         // closed when it has
}

// openSeat opens the profile.
func openSeat(a *app) (*seat, error) {
	p, err := openProfile(a.places, a.settings.profile)
	if err != nil {
		return nil, err
	}
	return &seat{app: a, profile: p, patience: a.settings.timeout}, nil
}

// openLoggedIn opens the profile of somebody who is logged in, and connects. Commands of earlier
// lives go before those of this one; one that needs a password stands in the way of all. What is
// heard of the connection goes to news, if that is not nil.
func openLoggedIn(a *app, news func(realnet.Note)) (*seat, error) {
	s, err := openSeat(a)
	if err != nil {
		return nil, err
	}
	if !s.profile.device.known() {
		return nil, &problem{exit: exitRefused, text: "not logged in", hint: "parley login NAME, or parley signup NAME"}
	}
	if err := s.connect(); err != nil {
		return nil, err
	}
	for _, line := range s.link.Pending() {
		if line.Secret && !line.Void {
			s.close()
			return nil, &problem{exit: exitUnknown, class: "unknown",
				text: fmt.Sprintf("an earlier command (%s) is not settled, and waits for its password", describe(line.Command)),
				hint: "parley outbox retry asks for it, parley outbox void gives it up"}
		}
	}
	s.earlier, s.leaving, s.heard = s.link.Pending(), make(chan struct{}), make(chan struct{})
	go s.hear(s.link.Events(), news)
	return s, nil
}

// late tells of an answer for which the command that asked did not wait.
func (s *seat) late(cmd chat.Command, r *replica.Reply) {
	send, isSend := cmd.(chat.Send)
	i := slices.IndexFunc(s.earlier, func(line realnet.PendingLine) bool { return reflect.DeepEqual(line.Command, cmd) }) // a restore changes numbers
	switch {
	case i >= 0 && isReadMark(s.earlier[i]):
	case r.Code == "" && isSend:
		s.note("an earlier message was acknowledged: number %d of its conversation", r.Result.Seq)
		s.warn("the message was sent, but its receipt is not kept", s.profile.keepReceipt(send.To, send.Body, *r))
	case r.Code != "" && i >= 0 && !s.earlier[i].Void:
		what, p := "an earlier command has no effect:", judge(realnet.Outcome{Reply: *r}, detailsOf(s.earlier[i].Command))
		if r.Code == string(session.Window) || r.Code == string(session.SeqReused) {
			what, p = "an earlier command:", refusal(session.Unknown, string(session.SeqReused), details{})
		}
		s.warn(what+strings.TrimPrefix(pendingLine(s.earlier[i]), fmt.Sprintf("%4d ", s.earlier[i].DSeq)), p)
	}
}

// hear tells what becomes of the commands of earlier lives, and keeps their receipts.
func (s *seat) hear(events <-chan realnet.Note, news func(realnet.Note)) {
	defer close(s.heard)
	for {
		var n realnet.Note
		select {
		case n = <-events:
		case <-s.leaving:
			select {
			case n = <-events: // what came before the end is told
			default:
				return
			}
		}
		if n.Kind == realnet.Settled && n.Reply != nil {
			s.late(n.Command, n.Reply)
		}
		if n.Kind == realnet.Restored {
			s.tellOfRestore()
		}
		switch {
		case n.Kind == realnet.FeedRefused:
			s.feedRefused(n)
		case news != nil:
			news(n)
		case len(n.Unreachable) > 0:
			s.note("%s; trying for %v", safe(troubles(n.Unreachable)), s.settings.timeout)
		case errors.As(n.Cause, new(*realnet.TLSError)):
			s.note("%s; trying for %v", safe(obstacle(n.Cause).text), s.settings.timeout)
		}
	}
}

// connect makes the client of the profile's device.
func (s *seat) connect() error {
	box, aside, err := s.profile.openOutbox()
	if err != nil {
		return err
	}
	if aside != "" {
		s.note("the outbox was damaged: what could be read of it goes on, and the damaged file is kept as %s", aside)
	}
	cfg := s.clientConfig()
	cfg.Device, cfg.Secret, cfg.Store = s.profile.device.ID, s.profile.device.Secret, box
	cfg.Hold, cfg.FollowRestore = s.hold, true
	cfg.MembersChanged = func(members []string) { _ = s.keepServers(false, members) } // close tries again, and warns
	link, err := s.dial(cfg)
	if err != nil {
		box.Close()
		return err
	}
	s.link, s.outbox = link, box
	return nil
}

func (s *seat) close() {
	if s.link != nil {
		if s.served.Load() {
			s.tellOfRestore()
		}
		s.link.Close()
		if s.served.Load() {
			s.warn("the servers cannot be remembered", s.keepServers(false, s.link.Members()))
		}
		if s.leaving != nil {
			close(s.leaving)
			<-s.heard
			s.leaving = nil
		}
		s.outbox.Close()
		s.link, s.outbox = nil, nil
	}
}

// policy asks the servers what a client should know before it asks a person.
func (s *seat) policy(ctx context.Context) (realnet.ServerPolicy, error) {
	if s.link == nil {
		server, err := s.anyServer(ctx)
		return server.Policy, err
	}
	server, err := s.firstOf(ctx, s.link)
	return server.Policy, err
}

// decide has the cluster decide a command. A refusal is a problem; d names what it may mention.
func (s *seat) decide(ctx context.Context, cmd chat.Command, d details, passwords ...string) (replica.Reply, error) {
	return s.await(ctx, realnet.Request{Command: cmd}, d, passwords)
}

func (s *seat) await(ctx context.Context, r realnet.Request, d details, passwords []string) (replica.Reply, error) {
	done := make(chan realnet.Outcome, 1)
	r.Timeout = s.patience
	r.Done = func(o realnet.Outcome) { done <- o }
	if len(passwords) > 0 {
		r.Password = passwords[0]
	}
	if len(passwords) > 1 {
		r.NewPassword = passwords[1]
	}
	s.link.Start(r)
	select {
	case o := <-done:
		if o.Err == nil {
			s.decided.Store(true)
		}
		if o.Err == nil && o.Reply.Code == "" {
			s.served.Store(true)
		}
		return o.Reply, judge(o, d)
	case <-ctx.Done():
		err := s.stopped(ctx)
		select {
		case o := <-done: // just in time
			return o.Reply, judge(o, d)
		default:
			return replica.Reply{}, err
		}
	}
}

// ask reads.
func (s *seat) ask(ctx context.Context, q replica.Query) (replica.Reply, error) {
	reply, err := s.link.Ask(ctx, q, s.settings.stale)
	var d details
	if h, ok := q.(replica.History); ok {
		d.name = h.With
	}
	var unknown *realnet.UnknownError
	if errors.As(err, &unknown) { // a read leaves no trace
		err = refusal(session.NotApplied, string(session.Timeout), details{name: d.name, why: unknown.Cause})
	}
	err = judge(realnet.Outcome{Reply: reply, Err: err}, d)
	if err != nil {
		return reply, err
	}
	s.served.Store(true)
	if s.settings.stale {
		s.note("as of position %d, which may be long ago", reply.Pos.Index)
	}
	return reply, nil
}
