package realnet

import (
	"context"
	"slices"
	"sync"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// A server writes the refusals of bots into the log, so that all servers can show the last. Refused calls count
// against no rate, so these entries have their own: a burst, and then one for each refusalEvery.
const (
	refusalBurst = 20
	refusalEvery = time.Second
)

// refusalQueue has the refusals that wait for their turn. A bot's next one takes the place of its last.
type refusalQueue struct {
	mu      sync.Mutex
	waiting []chat.NoteRefusal
	more    chan struct{}
}

// NoteRefusal has a refusal shown as the last of the bot with this token, if there is one. It does not wait for that.
func (g *Gateway) NoteRefusal(hash chat.InviteHash, word, method, channel string) {
	isBot := func(state *chat.State) bool {
		_, code := state.BotOf(hash)
		return code != chat.NoSuchHook
	}
	line := func(text string) string { return chat.CleanLine(chat.CutText(text, 1<<10), chat.MaxRefusalText) }
	if g.server.holdsNow(isBot) { // or strangers could fill the queue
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
	case q.more <- struct{}{}:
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

// writeRefusals empties the queue until ctx ends.
func (g *Gateway) writeRefusals(ctx context.Context) {
	s := g.server
	var spentUntil time.Duration
	for ctx.Err() == nil {
		switch c, ok := g.refusals.take(); {
		case !ok:
			select {
			case <-g.refusals.more:
			case <-ctx.Done():
			}
		case s.holdsNow(func(state *chat.State) bool { return state.IsWorthNoting(c) }):
			_, _ = s.askUntilDecided(ctx, replica.Operate{Command: c}) // if that fails, the next refusal tries again
			spentUntil = max(spentUntil, s.now()) + refusalEvery
			rest(ctx, spentUntil-s.now()-refusalBurst*refusalEvery)
		}
	}
}
