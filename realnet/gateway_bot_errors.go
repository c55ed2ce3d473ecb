package realnet

import (
	"context"
	"slices"
	"sync"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// This file replicates each bot's and webhook's most recent error ("refusal") through the log, so that every server can display
// it. Rejected calls don't count against any rate limit, so these log entries have their own token bucket: refusalBurst
// at once, then one per refusalEvery.
const (
	refusalBurst = 20
	refusalEvery = time.Second
)

// refusalQueue holds the errors that are waiting to be replicated, at most one per bot. A newer error replaces the
// queued one.
type refusalQueue struct {
	mu      sync.Mutex
	waiting []chat.NoteRefusal
	wake    chan struct{}
}

// NoteRefusal records an error as the most recent one of the bot or webhook with this token. It ignores unknown tokens
// and doesn't wait for replication.
func (g *Gateway) NoteRefusal(hash chat.InviteHash, word, method, channel string) {
	isKnown := func(state *chat.State) bool {
		if state.IsPausedToken(hash) { // clients see an ordinary authentication error
			word = chat.PausedRefusal
			return true
		}
		r, _ := state.FindPost(hash, chat.PostKey{})
		return r.Code == chat.OK
	}
	line := func(text string) string {
		return chat.SanitizeLine(chat.TruncateText(text, 1<<10), chat.MaxRefusalText)
	}
	// Check the token, or unauthenticated clients could fill the queue.
	if g.server.testLocalState(isKnown) {
		refusal := chat.BotRefusal{Error: line(word), Method: line(method), Channel: line(channel),
			Date: g.server.cfg.WallDate()}
		g.refusals.add(chat.NoteRefusal{Hash: hash, Refusal: refusal})
	}
}

func (q *refusalQueue) add(c chat.NoteRefusal) {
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

func (q *refusalQueue) take() (c chat.NoteRefusal, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if ok = len(q.waiting) > 0; ok {
		c = q.waiting[0]
		q.waiting = q.waiting[1:]
	}
	return c, ok
}

// writeRefusals replicates queued errors at a limited rate until ctx is done.
func (g *Gateway) writeRefusals(ctx context.Context) {
	s := g.server
	var spentUntil time.Duration
	for ctx.Err() == nil {
		switch c, ok := g.refusals.take(); {
		case !ok:
			select {
			case <-g.refusals.wake:
			case <-ctx.Done():
			}
		case s.testLocalState(func(state *chat.State) bool { return state.ShouldRecordRefusal(c) }):
			_, _ = s.askUntilDecided(ctx, replica.Operate{Command: c}) // best effort: the bot's next error tries again
			spentUntil = max(spentUntil, s.now()) + refusalEvery
			rest(ctx, spentUntil-s.now()-refusalBurst*refusalEvery)
		}
	}
}
