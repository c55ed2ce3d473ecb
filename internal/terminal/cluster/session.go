// Package cluster communicates with the servers on behalf of one terminal profile. A Session signs in, submits commands
// and runs queries, and a Reader copies the feed into the inbox. Both are shared by the one-shot commands and line
// mode.
package cluster

import (
	"cmp"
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
	"parley/internal/sys/onpanic"
	"parley/internal/terminal/app"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/profile"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/realnet/client"
	"parley/realnet/trust"
)

// Session combines a terminal profile with its connection to the cluster.
type Session struct {
	*app.App
	Profile *profile.Profile
	Link    app.Link           // nil until Connect
	outbox  *client.OutboxFile // the outbox that Link uses
	// Timeout limits the wait for a command's outcome. 0 means no limit.
	Timeout       time.Duration
	authenticated atomic.Bool // the cluster has accepted a request from this device
	HoldOutbox    bool        // don't send pending outbox entries automatically

	// ComparesReceipts is set if the running command itself checks for sent messages that were lost, so RestoreNews can
	// skip that check.
	ComparesReceipts atomic.Bool
	// auditMu serialises the checks for lost messages in RestoreNews.
	auditMu sync.Mutex
	// lastRollbackWarning is the Unix time at which a cluster rollback was last detected. It suppresses duplicate
	// warnings.
	lastRollbackWarning atomic.Int64

	// erasuresHandled is set if Close need not query for erased messages and remove their local copies.
	erasuresHandled atomic.Bool
	// warnedOfStaleData is set once a terminal has been told that a --stale read may be out of date.
	warnedOfStaleData atomic.Bool

	displayNames displayNameCache

	// LastInteraction is the result of the last click, slash command or submission that Interact has sent.
	LastInteraction atomic.Pointer[chat.Result]

	initialOutbox []client.PendingLine // outbox entries left by earlier processes
	stopNotes     chan struct{}        // closed to stop handleNotes; nil if it is not running
	notesDone     chan struct{}        // closed when handleNotes has returned
}

// Open opens the profile. It does not connect yet.
func Open(a *app.App) (*Session, error) {
	p, err := profile.Open(a.Dirs, a.Settings.Profile)
	if err != nil {
		return nil, err
	}
	return &Session{App: a, Profile: p, Timeout: a.Settings.Timeout}, nil
}

// LookupTimeout is the timeout for optional lookups.
const LookupTimeout = 5 * time.Second

// Briefly returns a context for an optional lookup. It has a deadline even in line mode, where commands have no
// timeout.
func (s *Session) Briefly(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, min(s.Settings.Timeout, s.Settings.Scaled(LookupTimeout)))
}

// OpenLoggedIn opens a signed-in profile and connects. Commands left in the outbox by earlier processes are sent first,
// so OpenLoggedIn fails if one of them needs a password. If news is not nil, it receives the client's notifications
// about the connection.
func OpenLoggedIn(a *app.App, news func(client.Note)) (*Session, error) {
	s, err := Open(a)
	if err != nil {
		return nil, err
	}
	if !s.Profile.Device.Known() {
		return nil, &problem.Error{Exit: exit.Refused, Code: problem.NotSignedIn, Text: "you are not signed in",
			Hint: "run parley login NAME to sign in, or parley signup NAME to create an account"}
	}
	if err := s.Connect(); err != nil {
		return nil, err
	}
	for _, line := range s.Link.Pending() {
		if line.Secret && !line.Void && !line.Withdrawn {
			s.Close()
			return nil, &problem.Error{Exit: exit.Unknown, Class: "unknown",
				Text: fmt.Sprintf("an earlier command (%s) is unconfirmed and needs your password",
					render.Describe(line.Command)),
				Hint: "run parley outbox retry to enter it, or parley outbox void to cancel the command"}
		}
	}
	s.initialOutbox = s.Link.Pending()
	s.stopNotes = make(chan struct{})
	s.notesDone = make(chan struct{})
	go s.handleNotes(s.Link.Events(), news)
	return s, nil
}

// Painter returns the formatter for standard output, configured for this account.
func (s *Session) Painter() render.Painter {
	p := s.App.Painter()
	if d := s.Profile.Device; d != nil {
		p.Me = d.Account
	}
	return p
}

// reportLateReply reports a response that arrived after its caller had stopped waiting.
func (s *Session) reportLateReply(cmd chat.Command, r *replica.Reply) {
	send, isSend := cmd.(chat.Send)
	// Match by content, because a restore renumbers the outbox.
	i := slices.IndexFunc(s.initialOutbox, func(line client.PendingLine) bool { return reflect.DeepEqual(line.Command, cmd) })
	switch {
	case i >= 0 && IsReadMark(s.initialOutbox[i]):
	case r.Code == "" && isSend:
		s.Note("An earlier message has now been sent (message %d in %s).",
			r.Result.Seq, safe.Text(format.Address(render.NameIn(send.To, r))))
		s.WarnNotNotified(render.NameIn(send.To, r), r.Result)
		s.Warn("the message was sent, but its receipt could not be saved", s.Profile.KeepReceipt(send, *r))
	case r.Code != "" && i >= 0 && !s.initialOutbox[i].Void && !s.initialOutbox[i].Withdrawn:
		what := "an earlier command failed:"
		p := problem.OfOutcome(client.Outcome{Reply: *r}, render.DetailsOf(s.initialOutbox[i].Command))
		if r.Code == string(session.Window) || r.Code == string(session.SeqReused) {
			what = "an earlier command:"
			p = problem.Refusal(session.Unknown, string(session.SeqReused), problem.Details{})
		}
		s.Warn(what+strings.TrimPrefix(render.PendingLine(s.initialOutbox[i]), fmt.Sprintf("%4d ", s.initialOutbox[i].DSeq)), p)
	}
}

// handleNotes processes the client's notifications until stopNotes is closed. It reports the outcomes of commands from
// earlier processes and stores their receipts.
func (s *Session) handleNotes(events <-chan client.Note, news func(client.Note)) {
	defer close(s.notesDone)
	defer onpanic.CleanUp()
	for {
		var n client.Note
		select {
		case n = <-events:
		case <-s.stopNotes:
			select {
			case n = <-events: // drain the remaining notifications before returning
			default:
				return
			}
		}
		if n.Kind == client.Settled && n.Reply != nil && !s.ReportScheduled(n) && !s.WarnOutdated(n) {
			s.reportLateReply(n.Command, n.Reply)
		}
		if n.Kind == client.WentBack {
			s.HandleRollback()
		}
		if n.Kind == client.Restored {
			s.reportRestore()
		}
		if errors.As(n.Cause, new(*trust.TLSError)) {
			s.UntrustedKey.Store(problem.Obstacle(n.Cause))
		} else if n.Kind == client.ServerBack {
			s.UntrustedKey.Store(nil)
		}
		switch {
		case n.Kind == client.FeedRefused:
			s.FeedRefused(n)
		case news != nil:
			news(n)
		case len(n.Unreachable) > 0:
			s.Note("cannot reach any server%s; retrying for up to %v",
				safe.Text(problem.PersistentReasons(n.Unreachable)), s.Settings.Timeout)
		case errors.As(n.Cause, new(*trust.TLSError)):
			s.Note("%s; retrying for up to %v", safe.Text(problem.Obstacle(n.Cause).Text), s.Settings.Timeout)
		}
	}
}

// Connect opens the outbox and creates the client for the profile's device.
func (s *Session) Connect() error {
	box, aside, err := s.Profile.OpenOutbox()
	if err != nil {
		return err
	}
	if aside != "" {
		s.Note("the outbox was corrupt; its readable commands were recovered, and the original file is kept as %s", aside)
	}
	if err := s.Profile.MigrateWithdrawals(box); err != nil {
		box.Close()
		return err
	}
	cfg := s.ClientConfig()
	cfg.Device = s.Profile.Device.ID
	cfg.Secret = s.Profile.Device.Secret
	cfg.Store = box
	cfg.Hold = s.HoldOutbox
	cfg.FollowRestore = true
	// The error is ignored here, because Session.Close stores the addresses again and warns if that fails.
	cfg.MembersChanged = func(members []string) { _ = s.SaveServers(false, members) }
	link, err := s.Dial(cfg)
	if err != nil {
		box.Close()
		return err
	}
	s.Link = link
	s.outbox = box
	if !s.HoldOutbox {
		s.reportLateWithdrawals()
	}
	return nil
}

// Close closes the connection, if there is one. Connect can open a new one.
func (s *Session) Close() {
	if s.Link != nil {
		if s.authenticated.Load() {
			s.reportRestore()
		}
		if s.authenticated.Load() && !s.HoldOutbox && !s.erasuresHandled.Load() {
			s.DropErased(context.Background())
		}
		s.Link.Close()
		if s.authenticated.Load() {
			s.Warn("could not save the server addresses", s.SaveServers(false, s.Link.Members()))
		}
		if s.stopNotes != nil {
			close(s.stopNotes)
			<-s.notesDone
			s.stopNotes = nil
		}
		for notes := s.Link.Events(); len(notes) > 0; { // some commands don't run handleNotes
			select {
			case n := <-notes:
				s.WarnOutdated(n)
			default:
			}
		}
		s.outbox.Close()
		s.Link = nil
		s.outbox = nil
	}
}

// Policy fetches the server settings that a client needs before it prompts the user.
func (s *Session) Policy(ctx context.Context) (client.ServerPolicy, error) {
	if s.Link == nil {
		server, err := s.AnyServer(ctx)
		return server.Policy, err
	}
	server, err := s.AnyServerOf(ctx, s.Link)
	return server.Policy, err
}

// SubmitAndWait submits a command and waits for its outcome. A rejection is returned as a *problem.Error, whose message uses
// the details in d.
func (s *Session) SubmitAndWait(
	ctx context.Context, cmd chat.Command, d problem.Details, passwords ...string,
) (replica.Reply, error) {
	reply, err := s.Await(ctx, client.Request{Command: cmd}, d, passwords)
	if withConversationID(cmd, 0) == nil {
		if cmd != nil && chat.InfoOf(cmd).In.Name == d.Name {
			s.SuggestRoom(ctx, d.Name, err)
		}
		return reply, err
	}
	id, err := s.findDeletedPartnerDM(ctx, d.Name, err)
	if id == 0 {
		return reply, err
	}
	return s.Await(ctx, client.Request{Command: withConversationID(cmd, id)}, d, passwords)
}

// Await is like SubmitAndWait, but accepts any request, such as a retry or a command with an idempotency key.
func (s *Session) Await(
	ctx context.Context, r client.Request, d problem.Details, passwords []string,
) (replica.Reply, error) {
	done := make(chan client.Outcome, 1)
	r.Timeout = cmp.Or(r.Timeout, s.Timeout)
	r.Done = func(o client.Outcome) { done <- o }
	if len(passwords) > 0 {
		r.Password = passwords[0]
	}
	if len(passwords) > 1 {
		r.NewPassword = passwords[1]
	}
	s.Link.Start(r)
	select {
	case o := <-done:
		if o.Err == nil {
			s.Committed.Store(true)
		}
		if o.Err == nil && o.Reply.Code == "" {
			s.authenticated.Store(true)
		}
		return o.Reply, s.explainUnconfirmed(ctx, r.Command, s.ExplainClosed(ctx, d.Name, problem.OfOutcome(o, d)))
	case <-ctx.Done():
		err := s.Stopped(ctx)
		select {
		case o := <-done: // the outcome arrived during cancellation
			return o.Reply, problem.OfOutcome(o, d)
		default:
			return replica.Reply{}, err
		}
	}
}

// Ask runs a query. A rejection is returned as a *problem.Error.
func (s *Session) Ask(ctx context.Context, q replica.Query) (replica.Reply, error) {
	reply, err := s.Link.Ask(ctx, q, s.Settings.Stale)
	var d problem.Details
	if h, ok := q.(replica.History); ok {
		d.Name = h.With
	}
	if unknown, ok := errors.AsType[*client.UnknownError](err); ok { // a query has no side effects, so report a plain timeout
		err = problem.Refusal(session.NotApplied, string(session.Timeout),
			problem.Details{Name: d.Name, Why: unknown.Cause})
	}
	err = problem.OfOutcome(client.Outcome{Reply: reply, Err: err}, d)
	if err != nil {
		return reply, err
	}
	s.authenticated.Store(true)
	if s.Settings.Stale && !s.warnedOfStaleData.Swap(true) {
		s.Note("This may be out of date: it was read without a quorum.")
	}
	return reply, nil
}
