package sim

import (
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
)

// Clients that claim to have what they have not: events, messages, answers, a position, a device. The checker "claims"
// demands that no server believes them.

// overclaim makes one false claim.
func (c *client) overclaim(r *roll) {
	c.w.mark(Overclaimed, c.name)
	switch place := r.upTo(len(c.w.servers)); r.upTo(5) {
	case 0, 1:
		c.overacknowledge(uint64(r.logUpTo(1000)))
	case 2:
		in := replica.Attach{Sub: falseSub, Device: c.dev.id, Token: c.dev.token}
		switch r.upTo(3) {
		case 0:
			in.After = farAhead
		case 1:
			in.Pos = replica.Pos{Epoch: c.w.epoch, Index: farAhead}
		default:
			in.Token[0]++
		}
		t := c.stream(place)
		in.Conn = t.id
		t.toServer(func() replica.Input { return in })
	case 3:
		c.overconfirms = true
	default:
		in := replica.Call{Device: c.dev.id, Token: c.dev.token, Query: replica.Whoami{}}
		if n := len(c.settled); n > 0 && r.upTo(2) == 0 {
			last := &c.settled[n-1]
			in = replica.Call{Device: last.dev.id, Token: last.dev.token, DSeq: last.dseq, Command: last.cmd}
		}
		in.Token[0]++
		c.aside(place, in)
	}
}

const (
	farAhead = 1 << 40        // no feed, log or device gets so far
	falseSub = secondFrom - 1 // the subscription that must never be granted
)

// overacknowledge confirms events and messages that do not exist yet. Of those that are on their way to the client a server
// cannot know better; so if there are such, the client tells the truth.
func (c *client) overacknowledge(by uint64) {
	if c.feed.sub == 0 {
		return
	}
	t, dev := c.feed.stream, chat.DeviceID(c.dev.id)
	in := replica.Ack{Conn: t.id, Sub: c.feed.asked, N: c.cursor, Marks: slices.Clone(c.feed.marks), Now: true}
	t.toServer(func() replica.Input {
		if a, code := c.w.checks.ledger.chat.Attach(dev); code == chat.OK && a.Length == in.N && !t.server.paused {
			in.N += by
			for i := range in.Marks {
				in.Marks[i].Seq += by
			}
		}
		return in
	})
}

// reported demands that the log counts nothing as received that no device of the account was shown.
func (k *checks) reported(e *raft.Entry, cmd chat.Command) {
	heard, _ := cmd.(chat.Heard)
	for _, item := range heard.Items {
		d := k.ledger.devices[session.DeviceID(item.Device)]
		if d == nil {
			continue
		}
		k.looked(ofClaims)
		if shown := k.feed.shown[d.uid]; item.Cursor > shown {
			k.fail(ofClaims, "entry %d says that device %s has its feed up to event %d; its account was shown %d", e.Index, device(d.id), item.Cursor, shown)
		}
		for _, m := range item.Marks {
			if has, are := k.ledger.chat.Delivered(d.uid, m.Conversation), len(k.ledger.threads[m.Conversation]); has > uint64(are) {
				k.fail(ofClaims, "with entry %d, %d messages count as delivered to device %s, of a conversation of %d", e.Index, has, device(d.id), are)
			}
		}
	}
}

// entitled demands that nobody is served who shows the wrong token, or a position from before a restore.
func (k *checks) entitled(s *server, c *openCall, r *replica.Reply, d *deviceRecord) {
	served := r.Class != session.NotApplied
	if d != nil && d.token != c.Token && served {
		k.fail(ofClaims, "n%d serves device %s to somebody who does not have its token", s.id, device(d.id))
	}
	if k.outdated(c.Pos) && (served || r.Code == string(session.NoSession) || r.Code == string(session.SeqGap)) {
		k.fail(ofRestore, "n%d takes a call of device %s, which has seen entry %d of the cluster before the restore", s.id, device(c.Device), c.Pos.Index)
	}
}
