package client

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/feed"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
)

// With Config.FollowRestore a client goes on with a restored cluster. core/session/epoch.go decides how. This file has what
// follows for those who wait, for keys and for feeds.

// ErrOlderEpoch is why a server is passed over: this client knows a cluster that has taken its place.
var ErrOlderEpoch = errors.New("it belongs to the cluster as it was before a restore")

// Kept tells up to which entry the cluster has the history of an earlier epoch; 0: that is not known.
func (c *Client) Kept(epoch uint64) uint64 {
	return inspect(c, func(c *Client) uint64 {
		for _, a := range c.hello.GetAncestors() {
			if a.GetEpoch() == epoch {
				return a.GetIndex()
			}
		}
		return 0
	})
}

// boundToHistory tells whether a command names its target by a number that another history gives to something else, and does what
// cannot be undone: it destroys, or lets others read.
func boundToHistory(cmd chat.Command) bool {
	switch c := cmd.(type) {
	case chat.ConfigureRoom:
		return c.Room.ID != 0
	case chat.Edit, chat.Unsend, chat.RemoveMessage, chat.ReportMessage, chat.DismissReport,
		chat.DeleteRoom, chat.ManageRoom, chat.SetRetention, chat.DeleteUser, chat.EraseUser, chat.RevokeHook:
		return true
	}
	return false
}

func replicaPos(p session.Pos) replica.Pos {
	return replica.Pos{Epoch: p.Epoch, Index: raft.Index(p.Index)}
}

// crossed is called when the outbox has reached the history of pos, through this process or another.
func (c *Client) crossed(pos session.Pos) {
	switch {
	case pos.Epoch != c.pos.Epoch:
		c.lastFed = session.Anchor{}
	case c.lastFed.Check == 0:
		c.lastFed = lostAnchor
	}
	c.pos, c.crossings = replicaPos(pos), c.machine.History().Crossings
	for _, o := range c.ops {
		for _, n := range []*uint64{&o.dseq, &o.kept, &o.request.Retry, &o.request.Void} {
			if to, ok := c.renumbered[*n]; ok {
				*n = to
			}
		}
	}
	clear(c.renumbered)
	clear(c.answers)
	for _, f := range c.feeds {
		if f.pos.Epoch != 0 && c.supersedes(pos.Epoch, f.pos.Epoch) {
			f.cross(c.pos)
		}
	}
	c.tell(Note{Kind: Restored})
}

// crosses tells whether the machine, at pos, is in a history that this client has yet to follow.
func (c *Client) crosses(pos session.Pos) bool {
	return c.machine.History().Crossings > c.crossings || c.cfg.FollowRestore && c.pos.Epoch != 0 && pos.Epoch > c.pos.Epoch
}

func (c *Client) supersedes(a, b uint64) bool { return c.machine.Supersedes(a, b) }

// outdated tells whether an epoch is one that the client's own has superseded.
func (c *Client) outdated(epoch uint64) bool {
	return epoch != 0 && c.pos.Epoch != 0 && epoch != c.pos.Epoch && !c.supersedes(epoch, c.pos.Epoch)
}

// passOver leaves a server of an older epoch.
func (c *Client) passOver(l *clientLink) {
	if l != nil && !l.closed {
		c.dropLink(l, fmt.Errorf("%s: %w", l.trunk.key.Address, ErrOlderEpoch))
	}
}

// otherEpoch goes on after a server has refused the feed because of its epoch. It reports whether that is what happened.
func (f *Feed) otherEpoch(cl replica.Closing) bool {
	c := f.client
	switch {
	case !c.cfg.FollowRestore || cl.Why != replica.OtherHistory || f.pos.Epoch == 0 || cl.Pos.Epoch == f.pos.Epoch:
		return false
	case !c.supersedes(cl.Pos.Epoch, f.pos.Epoch):
		c.passOver(c.servers[f.server].link)
		f.elsewhere("older epoch")
	default:
		f.cross(cl.Pos)
		c.Start(Request{Query: replica.Whoami{}}) // so the outbox follows, too
	}
	return true
}

// cross attaches anew, where the restored cluster believes that the device stands. Events have other numbers there.
func (f *Feed) cross(pos replica.Pos) {
	f.pos, f.crossed, f.everAt, f.from.Cursor, f.acked = pos, true, false, true, replica.Ack{}
	f.reader.Cursor, f.skips = 0, feed.Skips{}
	f.setAnchor(session.Anchor{})
	f.elsewhere("restored")
}

// ofOlderEpoch tells that an acknowledgement is for events from before the feed crossed.
func (f *Feed) ofOlderEpoch(n uint64) bool { return f.crossed && n > f.reader.Cursor }

// carryKeys gives the keys of lines that a Save numbers anew to their new lines. The order of lines stays.
func (s *OutboxFile) carryKeys(save *session.Save, answers map[uint64][]byte) {
	rest := save.Add
	for _, n := range save.Settle {
		old, open := s.box.lines[n]
		i := slices.IndexFunc(rest, func(l session.Line) bool { return bytes.Equal(l.Command, old.Command) })
		if !open || answers[n] != nil || i < 0 {
			continue
		}
		for key, k := range s.box.keys {
			if k.dseq == n && k.answer == nil {
				s.name(rest[i].DSeq, key)
			}
		}
		rest = rest[i+1:]
	}
}
