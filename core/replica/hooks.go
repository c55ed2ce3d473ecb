package replica

import (
	"cmp"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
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
	for i := range list {
		list[i].LegacyMentions = m.BotOptions(list[i].ID).LegacyMentions
	}
	m.answerList(a, Reply{Hooks: &HookList{list[:min(len(list), maxListedHooks)]}})
}

// maxListedHooks keeps the list of all hooks within one answer.
const maxListedHooks = 10 * maxListing

// Post sends a message as the program whose token has this hash: see chat.Post. Only the shell asks it, and it needs no
// device. A body that is too long is cut. A refusal by the log is not remembered, so a copy that was under way may
// still be stored.
type Post struct {
	Hash chat.InviteHash
	Key  chat.PostKey
	To   string
	Body string

	CheckOnly bool // nothing is sent: the answer only says whether the token is known

	Command chat.Command // of a bot, in the place of To and Body: see chat.Post.Carried. It is never cut

	AttachmentsLine uint64 // see chat.Post
}

// attachmentsLine is 0 where no row is kept: below its level, and for a webhook, which cannot edit.
func (q Post) attachmentsLine(m *Machine) uint64 {
	if _, code := m.chat.BotOf(q.Hash); code != chat.OK || m.chat.Level() < chat.Continuity {
		return 0
	}
	return q.AttachmentsLine
}

func (Post) fromShell()                           {}
func (Post) level() uint8                         { return chat.FirstLevel }
func (Post) price(*Machine) (messages, bytes int) { return 0, 0 }

// maxPostedTo is longer than every name of a conversation.
const maxPostedTo = 1 << 10

func (q Post) answer(m *Machine, a asking) {
	known, stored := m.chat.Posted(q.Hash, q.Key)
	if !a.call.Stale && (known.Code != chat.OK || stored != 0 || q.CheckOnly) {
		m.reply(a.call, postReply(m, known, stored, true), a.out)
		return
	}
	if !m.relays.takesRelay(m, a) {
		return
	}
	if q.Command != nil {
		m.relays.addCommand(m, a, q, known.UID)
		return
	}
	set := m.chat.Settings()
	post := &chat.Post{
		Hash: q.Hash, Key: q.Key, To: chat.CutText(q.To, maxPostedTo), Body: chat.CutText(q.Body, set.MaxBody),
		Date: a.call.Date, Since: uint64(m.applied),
		AttachmentsLine: q.attachmentsLine(m),
	}
	if after := m.pacePost(post, func() time.Duration { return ratePost(m, known.UID) }); after > 0 {
		m.refuseFor(a.call, Rate, after, a.out)
		return
	}
	m.relays.add(m, a.call, Relay{Post: post})
}

// ratePost says how long a program must wait for send-rate at this replica; 0 lets it pass.
func ratePost(m *Machine, program chat.UID) time.Duration {
	set := m.chat.Settings()
	if set.SendPerSec == 0 {
		return 0
	}
	return m.door.spend(m.now, usage{program, writing}, time.Second/time.Duration(set.SendPerSec), set.SendBurst)
}

// postApplied answers those who wait for the post that was just applied. A refusal counts only for the same post:
// another with its key may have another text.
func (rs *relays) postApplied(m *Machine, c *chat.Post, out *Output) {
	rs.countPost(m, c)
	if bot, _ := m.chat.BotOf(c.Hash); c.Command != "" {
		overdraw(m, time.Duration(m.clusterNow(m.now)), usage{bot, postingAnywhere})
		if did := chat.Audit(c.Carried(), &m.outcome); did != "" {
			m.noteAdministered(m.chat.ShownName(bot), did, out)
		}
	}
	c.Evidence = "" // as those who wait have it
	result := m.outcome.Result
	_, stored := m.chat.Posted(c.Hash, c.Key)
	rs.answer(m, out, func(w *relayWaiter) (r Reply, decided bool) {
		switch {
		case w.Post != nil && m.chat.Repeats(w.Post, c): // the leader drops it once c is stored
			known, at := m.chat.Posted(w.Post.Hash, w.Post.Key)
			return postReply(m, known, at, true), at == uint64(m.applied)
		case w.Post == nil || w.Post.Hash != c.Hash || w.Post.Key != c.Key:
			return r, false
		case result.Code != chat.OK && *w.Post != *c:
			if m.knowsUpkeep() { // the leader takes one post with a key at a time, so it may have dropped this one
				w.sendAt = m.now
			}
			return r, false
		case result.Code == chat.Retry:
			return Reply{Class: session.Unknown, Code: string(Unavailable), Pos: m.pos(m.applied)}, true
		case c.Command != "":
			return postReply(m, result, stored, stored != uint64(m.applied) || *w.Post != *c), true
		}
		overtaken := w.Post.Body != c.Body && m.knowsUpkeep() // by another text with its key
		return postReply(m, result, stored, m.outcome.Message == nil || overtaken), true
	})
}

// becameRepeat says that a post is due and counts as stored, because its bot's repeat window has grown while it waited.
// The leader would drop it. Its answer needs a read, which the caller's next try gets.
func (w *relayWaiter) becameRepeat(m *Machine) bool {
	if w.Post == nil || w.sendAt > m.now {
		return false
	}
	_, stored := m.chat.Posted(w.Post.Hash, w.Post.Key)
	return stored != 0
}

// countPost begins the pause after a post in the log that another replica has taken. So asking several
// servers gains nothing.
func (rs *relays) countPost(m *Machine, post *chat.Post) {
	own := func(w relayWaiter) bool { return w.Post != nil && w.Post.Hash == post.Hash && w.Post.Key == post.Key }
	if payer, pause := m.pauseAfterPost(post); pause > 0 && !slices.ContainsFunc(rs.waiting, own) {
		m.door.beginPause(m.now, payer, pause)
	}
}

// postReply has the position of the message, if the post is stored.
func postReply(m *Machine, result chat.Result, stored uint64, repeated bool) Reply {
	r := Reply{Pos: m.pos(cmp.Or(raft.Index(stored), m.applied)), Replayed: repeated && stored != 0}
	r.setResult(result)
	return r
}
