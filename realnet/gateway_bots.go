package realnet

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/wire"
)

// This file has the gateway methods for the Web API and webhooks, whose callers authenticate with a token instead of a
// device.

// ReadStateAsBot authenticates a bot token and calls look on the event loop's goroutine. On failure it returns an error
// code instead: one from chat.Bots.ByToken, E_OLDER_SERVER or E_UNAVAILABLE. look must be fast, must not modify the
// state, and must check the bot's permissions itself.
//
// If current is set, the read is linearizable. A token is only ever rejected after a linearizable read, because it may
// have just been created.
func (g *Gateway) ReadStateAsBot(
	ctx context.Context, conn *GatewayConn, hash chat.InviteHash, current bool, look func(*replica.Machine, chat.UID),
) string {
	s := g.server
	try := func(state *chat.State) string {
		bot, code := state.Bots().ByToken(hash)
		if code != chat.OK {
			return string(code)
		}
		look(s.machine, bot)
		return ""
	}
	conn.limited.keepPace(ctx, 1)
	if current || !s.checkLocalState(func(state *chat.State) bool { return try(state) == "" }) {
		if code, err := readLinearizable(ctx, s, try); err != nil {
			return string(replica.Unavailable)
		} else if code != "" {
			return code
		}
	}
	s.guests.markConnSignedIn(conn.limited)
	return ""
}

// QueryAsBot runs a query as a bot and returns the last reply. It retries transient failures until ctx is done. The
// reply is E_RATE only if no attempt can still take effect. Every query except Post is served from this server's
// possibly stale state, so call ReadStateAsBot first.
func (g *Gateway) QueryAsBot(ctx context.Context, hash chat.InviteHash, q replica.Query) replica.Reply {
	// An attempt is never cancelled. A cancelled post would have an unknown outcome, and a long reply holds memory
	// until the replica is told that it was consumed.
	s := g.server
	attempt := context.WithoutCancel(ctx)
	_, posts := q.(replica.Post)
	unknown := replica.Reply{Class: session.Unknown, Code: string(replica.Unavailable)}
	for underWay := false; ; {
		asked := s.now()
		r, ok := s.callForClient(attempt, replica.Call{Token: session.Token(hash), Bot: true, Stale: !posts, Query: q})
		if !ok {
			return unknown
		}
		if r.Long {
			s.taken.add(replica.Taken{Conn: r.Conn, ID: r.ID})
		}
		underWay = underWay || r.Class == session.Unknown
		if s.awaitRetry(ctx, &r, asked) {
			continue
		}
		if underWay && r.Class == session.NotApplied {
			return unknown
		}
		return r
	}
}

// DeriveClusterKey is like DeriveServerKey, but derives a key that is the same on all servers of the cluster.
func (g *Gateway) DeriveClusterKey(purpose string) []byte {
	mac := hmac.New(sha256.New, g.server.home.Secret)
	mac.Write([]byte("gateway " + purpose))
	return mac.Sum(nil)
}

// Post stores a message from a webhook or bot at the given address. If q.Key, the idempotency key, is zero, a random
// one is used.
//
// A nil error means that the outcome is final: the reply's code is empty, or is the reason for the rejection. Post
// retries transient failures, and returns an error when ctx is done or retrying can't help. The reply then has the
// reason and a retry delay. The message may still be stored after an error, but at most once per key.
func (g *Gateway) Post(ctx context.Context, conn *GatewayConn, from netip.Addr, q replica.Post) (replica.Reply, error) {
	if q.Key == [len(q.Key)]byte{} {
		rand.Read(q.Key[:]) // never fails
	}
	s := g.server
	conn.limited.keepPace(ctx, 1)
	r := s.callUntilFinal(ctx,
		replica.Call{Origin: networkOf(net.TCPAddrFromAddrPort(netip.AddrPortFrom(from, 0))), Query: q})
	switch {
	case r.Class == session.Applied && q.CheckOnly:
	case r.Class == session.Applied && r.Replayed:
		s.posts.duplicates.Add(1)
	case r.Class == session.Applied:
		s.posts.stored.Add(1)
	case r.Class == session.Rejected:
		s.posts.rejected.Add(1)
		return r, nil
	default:
		s.posts.failed.Add(1)
		return r, fmt.Errorf("post a message: %s", cmp.Or(r.Why, r.Code))
	}
	s.guests.markConnSignedIn(conn.limited)
	return r, nil
}

// ExplainMissedMentions explains why the user groups mentioned in a bot's new post don't reach all their members, or
// returns "". It reads this server's possibly stale state, and also returns "" on failure, because the post must still
// be reported as stored.
func (g *Gateway) ExplainMissedMentions(ctx context.Context, token chat.InviteHash, in chat.ConversationID, body string) string {
	if !strings.Contains(body, "@") {
		return ""
	}
	missed := make(chan string, 1)
	g.server.post(happening{reached: func() {
		s := g.server.machine.Chat()
		sender, _ := s.Bots().FindPost(token, chat.PostKey{})
		missed <- s.Schedules().ExplainMissedMentions(sender.UID, in, body)
	}})
	select {
	case text := <-missed:
		return text
	case <-ctx.Done():
	case <-g.server.over:
	}
	return ""
}

// postCounts counts the calls of Gateway.Post by outcome.
type postCounts struct{ stored, duplicates, rejected, failed atomic.Uint64 }

func (c *postCounts) describe() *wire.PostCounts {
	return &wire.PostCounts{Stored: c.stored.Load(), Repeated: c.duplicates.Load(), Refused: c.rejected.Load(),
		Failed: c.failed.Load()}
}

// RecordUnacknowledged replicates which Socket Mode envelopes a bot hasn't acknowledged, so that they are redelivered
// on its next socket. It waits for the commit until ctx is done. The command may still take effect after an error.
func (g *Gateway) RecordUnacknowledged(ctx context.Context, c chat.NoteDelivery) error {
	r, err := g.server.queryUntilFinal(ctx, replica.Operate{Command: c})
	if err == nil && r.Code != "" {
		return fmt.Errorf("note a bot's open envelopes: %s", r.Code)
	}
	return err
}

// RecordSkippedEvents counts the events that a bot's socket has skipped because of their age. It waits for the commit
// until ctx is done, and is safe to retry.
func (g *Gateway) RecordSkippedEvents(ctx context.Context, c chat.NoteSkipped) error {
	r, err := g.server.queryUntilFinal(ctx, replica.Operate{Command: c})
	if err == nil && r.Code != "" {
		return fmt.Errorf("count a bot's skipped events: %s", r.Code)
	}
	return err
}

// Each bot's and webhook's most recent error is replicated through the log, so that every server can display
// it. Rejected calls don't count against any rate limit, so these log entries have their own token bucket: botErrorBurst
// at once, then one per botErrorInterval.
const (
	botErrorBurst    = 20
	botErrorInterval = time.Second
)

// botErrorQueue holds the errors that are waiting to be replicated, at most one per bot. A newer error replaces the
// queued one.
type botErrorQueue struct {
	mu      sync.Mutex
	waiting []chat.NoteRefusal
	wake    chan struct{}
}

// RecordBotError records an error as the most recent one of the bot or webhook with this token. It ignores unknown
// tokens and doesn't wait for replication.
func (g *Gateway) RecordBotError(hash chat.InviteHash, word, method, channel string) {
	isKnown := func(state *chat.State) bool {
		if state.Revocations().IsPausedToken(hash) { // clients see an ordinary authentication error
			word = chat.PausedRefusal
			return true
		}
		r, _ := state.Bots().FindPost(hash, chat.PostKey{})
		return r.Code == chat.OK
	}
	line := func(text string) string {
		return chat.SanitizeLine(chat.TruncateText(text, 1<<10), chat.MaxRefusalText)
	}
	// Check the token, or unauthenticated clients could fill the queue.
	if g.server.checkLocalState(isKnown) {
		refusal := chat.BotRefusal{Error: line(word), Method: line(method), Channel: line(channel),
			Date: g.server.cfg.WallDate()}
		g.botErrors.add(chat.NoteRefusal{Hash: hash, Refusal: refusal})
	}
}

func (q *botErrorQueue) add(c chat.NoteRefusal) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if i := slices.IndexFunc(q.waiting, func(other chat.NoteRefusal) bool { return other.Hash == c.Hash }); i >= 0 {
		q.waiting[i] = c
		return
	}
	q.waiting = append(q.waiting, c)
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

func (q *botErrorQueue) take() (c chat.NoteRefusal, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if ok = len(q.waiting) > 0; ok {
		c = q.waiting[0]
		q.waiting = q.waiting[1:]
	}
	return c, ok
}

// replicateBotErrors replicates queued errors at a limited rate until ctx is done.
func (g *Gateway) replicateBotErrors(ctx context.Context) {
	s := g.server
	var spentUntil time.Duration
	for ctx.Err() == nil {
		switch c, ok := g.botErrors.take(); {
		case !ok:
			select {
			case <-g.botErrors.wake:
			case <-ctx.Done():
			}
		case s.checkLocalState(func(state *chat.State) bool { return state.Bots().ShouldRecordRefusal(c) }):
			_, _ = s.queryUntilFinal(ctx, replica.Operate{Command: c}) // best effort: the bot's next error tries again
			spentUntil = max(spentUntil, s.now()) + botErrorInterval
			rest(ctx, spentUntil-s.now()-botErrorBurst*botErrorInterval)
		}
	}
}
