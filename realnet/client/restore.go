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

// With Config.FollowRestore, a client continues with a cluster that was restored from a backup. core/session/epoch.go
// makes the decisions. This file applies them to waiting requests and idempotency keys.

// ErrOlderEpoch means that a server was skipped because this client has seen a restored cluster that replaces it.
var ErrOlderEpoch = errors.New("it belongs to the cluster as it was before a restore")

// Kept returns the last log index that the cluster's history shares with an earlier epoch, or 0 if that is unknown.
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

// isUnsafeAfterRestore reports whether a command is unsafe to send after a restore. Such a command identifies its
// target by an ID that the new history may assign to something else, and its effect is irreversible: it destroys data
// or grants access.
func isUnsafeAfterRestore(cmd chat.Command) bool {
	switch c := cmd.(type) {
	case chat.SetRoomOption:
		return c.Room.ID != 0
	case chat.ChangeUserGroup:
		return c.ID != 0
	case chat.ConfigureRoom:
		return c.Room.ID != 0
	case chat.Edit, chat.Unsend, chat.RemoveMessage, chat.ReportMessage, chat.DismissReport,
		chat.DeleteRoom, chat.ManageRoom, chat.SetRetention, chat.DeleteUser, chat.EraseUser, chat.RevokeHook,
		chat.TakeHook, chat.Offboard, chat.ResumeProgram,
		chat.SetHookOption, chat.ChangeSidebar, chat.Interact, chat.HandleInteraction, chat.MarkPrivate,
		chat.RemoveFactor, chat.ChangeScheduled, chat.ManageScheduled, chat.ManageReminder:
		return true
	}
	return false
}

func replicaPos(p session.Pos) replica.Pos {
	return replica.Pos{Epoch: p.Epoch, Index: raft.Index(p.Index)}
}

// followOutbox is called when this process or another has advanced the outbox to pos. It reports whether pos belongs to
// a new history, meaning that the cluster was restored or rolled back. In that case it renumbers the waiting requests
// and notifies the caller with a Note of kind Restored.
func (c *Client) followOutbox(pos session.Pos) (crossed bool) {
	if !c.stepFeeds(watch.Saved{Pos: pos, Crossings: c.machine.History().Crossings}).SwitchedHistory {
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

// passOver drops the link to a server that still belongs to the cluster as it was before a restore.
func (c *Client) passOver(l *clientLink) {
	if l != nil && !l.closed {
		c.dropLink(l, fmt.Errorf("%s: %w", l.trunk.key.Address, ErrOlderEpoch))
	}
}

// carryKeys moves idempotency keys to the new sequence numbers of commands that a Save renumbers. It relies on
// renumbering preserving the order of commands.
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
				s.assignKey(rest[i].DSeq, key)
			}
		}
		rest = rest[i+1:]
	}
}
