package client

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/core/watch"
)

// With Config.FollowRestore a client goes on with a restored cluster. core/session/epoch.go decides how. This file has
// what follows for those who wait, and for keys.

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

// boundToHistory tells whether a command names its target by a number that another history gives to something else, and
// does what cannot be undone: it destroys, or lets others read.
func boundToHistory(cmd chat.Command) bool {
	switch c := cmd.(type) {
	case chat.SetRoomOption:
		return c.Room.ID != 0
	case chat.ChangeUserGroup:
		return c.ID != 0
	case chat.ConfigureRoom:
		return c.Room.ID != 0
	case chat.Edit, chat.Unsend, chat.RemoveMessage, chat.ReportMessage, chat.DismissReport,
		chat.DeleteRoom, chat.ManageRoom, chat.SetRetention, chat.DeleteUser, chat.EraseUser, chat.RevokeHook,
		chat.TakeHook, chat.Offboard,
		chat.SetHookOption, chat.ChangeSidebar,
		chat.RemoveFactor, chat.ChangeScheduled, chat.ManageScheduled, chat.ManageReminder:
		return true
	}
	return false
}

func replicaPos(p session.Pos) replica.Pos {
	return replica.Pos{Epoch: p.Epoch, Index: raft.Index(p.Index)}
}

// followOutbox is called when the outbox stands at pos, through this process or another. It says whether that is
// another history.
func (c *Client) followOutbox(pos session.Pos) (crossed bool) {
	if !c.stepFeeds(watch.Saved{Pos: pos, Crossings: c.machine.History().Crossings}).Crossed {
		return false
	}
	for _, o := range c.ops {
		for _, n := range []*uint64{&o.dseq, &o.kept, &o.request.Retry, &o.request.Void} {
			if to, ok := c.renumbered[*n]; ok {
				*n = to
			}
		}
	}
	clear(c.renumbered)
	clear(c.answers)
	c.tell(Note{Kind: Restored})
	return true
}

// passOver leaves a server of an older epoch.
func (c *Client) passOver(l *clientLink) {
	if l != nil && !l.closed {
		c.dropLink(l, fmt.Errorf("%s: %w", l.trunk.key.Address, ErrOlderEpoch))
	}
}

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
