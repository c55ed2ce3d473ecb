package replica

import (
	"time"

	"parley/core/chat"
	"parley/core/session"
)

// ListHooks asks for the hooks of a room, or with the zero Where for all: see chat.State.Hooks.
type ListHooks struct{ Room chat.Where }

// HookList answers ListHooks.
type HookList struct{ Hooks []chat.Hook }

func (ListHooks) level() uint8                         { return chat.Teams }
func (ListHooks) price(*Machine) (messages, bytes int) { return 0, maxListing * perLine }

func (q ListHooks) answer(m *Machine, a asking) {
	list, code := m.chat.Hooks(a.uid, q.Room)
	if code != chat.OK {
		m.rejectQuery(a.call, code, a.out)
		return
	}
	m.answerList(a, Reply{Hooks: &HookList{list[:min(len(list), maxListedHooks)]}})
}

// maxListedHooks keeps the list of all hooks within one answer.
const maxListedHooks = 10 * maxListing

// Post sends a message as the program whose token has this hash: see chat.Post. Only the shell asks it, and it needs no device.
// A body that is too long is cut. A refusal by the log is not remembered, so a copy that was under way may still be stored.
type Post struct {
	Hash chat.InviteHash
	Key  chat.PostKey
	To   string
	Body string
}

func (Post) fromShell()                           {}
func (Post) level() uint8                         { return chat.FirstLevel }
func (Post) price(*Machine) (messages, bytes int) { return 0, 0 }

// maxPostedTo is longer than every name of a conversation.
const maxPostedTo = 1 << 10

func (q Post) answer(m *Machine, a asking) {
	known, set := m.chat.Posted(q.Hash, q.Key), m.chat.Settings()
	if !a.call.Stale && (known.Code != chat.OK || known.Seq != 0) {
		r := Reply{Pos: m.pos(m.applied), Replayed: known.Seq != 0}
		r.setResult(known)
		m.reply(a.call, r, a.out)
		return
	}
	if !m.takesRelay(a) {
		return
	}
	if set.SendPerSec != 0 {
		if after := m.door.spend(m.now, usage{known.UID, writing}, time.Second/time.Duration(set.SendPerSec), set.SendBurst); after > 0 {
			m.refuseFor(a.call, Rate, after, a.out)
			return
		}
	}
	m.relay(a.call, Relay{Post: &chat.Post{
		Hash: q.Hash, Key: q.Key, To: chat.CutText(q.To, maxPostedTo), Body: chat.CutText(q.Body, set.MaxBody), Date: a.call.Date, Since: uint64(m.applied),
	}})
}

// postApplied answers those who wait for the post that was just applied. A refusal counts only for the same post: another with its key
// may have another text.
func (m *Machine) postApplied(c *chat.Post, out *Output) {
	result := m.outcome.Result
	m.answerRelays(out, func(w *relayWaiter) (r Reply, decided bool) {
		switch {
		case w.Post == nil || w.Post.Hash != c.Hash || w.Post.Key != c.Key || result.Code != chat.OK && *w.Post != *c:
			return r, false
		case result.Code == chat.Retry:
			return Reply{Class: session.Unknown, Code: string(Unavailable)}, true
		}
		r.setResult(result)
		r.Replayed = result.Code == chat.OK && m.outcome.Message == nil
		return r, true
	})
}
