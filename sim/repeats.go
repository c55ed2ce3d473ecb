package sim

import (
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// What a client says beside its machine, on any server: commands once more that were answered long ago
// or are under way, and reads of whatever a server has. A correct machine does not do all of that; a
// network, a proxy or an old process may.

// settledCall is a command that was answered, for asking once more.
type settledCall struct {
	dev  identity
	dseq uint64
	cmd  chat.Command
}

// Where the ids of calls begin that the machine knows nothing of.
const (
	repeatsFrom = 1 << 63
	keepSettled = 200 // more than a window of numbers
)

// settledNow keeps a command for asking once more; of many, any older one goes.
func (c *client) settledNow(s settledCall) {
	if len(c.settled) == keepSettled {
		c.settled = c.settled[:copy(c.settled, c.settled[1:])]
	}
	c.settled = append(c.settled, s)
}

// repeat asks once more what was answered already, now or much later.
func (c *client) repeat(r *roll) {
	if len(c.settled) == 0 {
		return
	}
	want := c.settled[len(c.settled)-1]
	if r.upTo(2) == 0 {
		want = c.settled[r.upTo(len(c.settled))]
	}
	in := replica.Call{Device: want.dev.id, Token: want.dev.token, DSeq: want.dseq, Command: want.cmd,
		Secret: c.w.plan.Password && needsSecret(want.cmd)}
	place, wait := r.upTo(len(c.w.servers)), time.Duration(0)
	if r.upTo(2) == 0 {
		wait = time.Duration(r.logUpTo(20_000)) * time.Millisecond
	}
	c.w.after(wait, "repeat", uint64(c.n), func() {
		if c.up {
			if wait > time.Second {
				c.w.mark(RepeatedLate, c.name)
			}
			c.w.say(person(c.n), "repeats no. %d to n%d: %s", in.DSeq, place+1, want.words())
			c.aside(place, in)
		}
	})
}

// double sends what lies in the outbox to other servers as well, the last first: numbers overtake each other.
func (c *client) double(r *roll) {
	for i := len(c.box.Lines) - 1; i >= 0; i-- {
		l := c.box.Lines[i]
		cmd, err := chat.DecodeCommand(l.Command)
		if _, send := cmd.(chat.Send); err != nil || !send {
			continue
		}
		in := replica.Call{Device: c.dev.id, Token: c.dev.token, DSeq: l.DSeq, Through: c.box.Through, Pos: replica.Pos{Epoch: c.box.Pos.Epoch}, Command: cmd}
		c.w.mark(Doubled, c.name)
		c.aside(r.upTo(len(c.w.servers)), in)
	}
}

// peek reads whatever a server has, however old.
func (c *client) peek(r *roll) {
	in := replica.Call{Device: c.dev.id, Token: c.dev.token, Stale: true, Query: replica.Whoami{}}
	c.aside(r.upTo(len(c.w.servers)), in)
}

// aside puts a call on a stream that the machine knows nothing of.
func (c *client) aside(place int, in replica.Call) {
	c.repeats++
	t := c.stream(place)
	in.Conn, in.ID, in.Origin = t.id, repeatsFrom+c.repeats, "sim"
	c.w.stats.Repeats++
	t.toServer(func() replica.Input {
		if in.Secret {
			t.server.passwords[call{in.Conn, in.ID}] = c.typed(&in)
		}
		in.Date = t.server.date()
		return replica.Calls{List: []replica.Call{in}}
	})
}

// asideAnswered counts the answer to such a call. The checker "answers" has seen to its truth.
func (c *client) asideAnswered(r *replica.Reply) {
	c.w.stats.Replayed += bit(r.Replayed)
	c.w.markIf(r.Replayed, RepeatAnswered, c.name)
	c.w.markIf(r.Identity != nil, StaleRead, c.name)
}
