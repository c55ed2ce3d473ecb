package replica

import (
	"cmp"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/session"
)

// ListHooks asks for the webhooks of a room, or of all rooms if Room is zero (see chat.Bots.Hooks).
type ListHooks struct{ Room chat.Where }

// HookList is the response to ListHooks.
type HookList struct{ Hooks []chat.Hook }

func (ListHooks) price(*Machine) (messages, bytes int) { return 0, maxListItems * listItemBytes }

func (q ListHooks) answer(m *Machine, a asking) {
	list, code := m.chat.Bots().Hooks(a.uid, q.Room)
	if code != chat.OK {
		m.rejectQuery(a.call, code, a.out)
		return
	}
	m.respondWithList(a, Reply{Hooks: &HookList{list[:min(len(list), m.chat.Sizes().ListedHooks)]}})
}

// Post sends a message as the bot or webhook whose token has this hash (see chat.Post). Only the shell sends this
// query, and it needs no device. An overlong body is truncated. Apply doesn't remember rejected posts, so a copy that
// was still in flight may be stored after a rejection.
type Post struct {
	Hash chat.InviteHash
	Key  chat.PostKey
	To   string
	Body string

	CheckOnly bool // only check that the token is valid, and send nothing

	// Command is a bot's command, which replaces To and Body (see chat.Post.InnerCommand). It is never truncated.
	Command chat.Command

	// AttachmentsLine is the 1-based line of the text at which Slack-style attachments start, or 0 if that is unknown.
	AttachmentsLine uint64

	// Files lists uploads to attach to Body, which must name them.
	Files chat.FileIDs
}

// attachmentsLine returns q.AttachmentsLine, or 0 for a webhook, which cannot edit its messages.
func (q Post) attachmentsLine(m *Machine) uint64 {
	if _, code := m.chat.Bots().ByToken(q.Hash); code != chat.OK {
		return 0
	}
	return q.AttachmentsLine
}

func (Post) fromShell()                           {}
func (Post) price(*Machine) (messages, bytes int) { return 0, 0 }

// maxPostRecipientBytes is the length at which Post.To is truncated. It exceeds the longest conversation name.
const maxPostRecipientBytes = 1 << 10

func (q Post) answer(m *Machine, a asking) {
	known, stored := m.chat.Bots().FindPost(q.Hash, q.Key)
	if !a.call.Stale && (known.Code != chat.OK || stored != 0 || q.CheckOnly) {
		m.reply(a.call, responseToPost(m, known, stored, true), a.out)
		return
	}
	if !m.relays.canAccept(m, a) {
		return
	}
	if q.Command != nil {
		m.relays.relayBotCommand(m, a, q, known.UID)
		return
	}
	set := m.chat.Settings()
	post := &chat.Post{
		Hash: q.Hash, Key: q.Key, To: chat.TruncateText(q.To, maxPostRecipientBytes), Body: chat.TruncateText(q.Body, set.MaxBody),
		Date: a.call.Date, Since: uint64(m.applied),
		AttachmentsLine: q.attachmentsLine(m), Files: q.Files,
	}
	if after := m.postDelay(post, func() time.Duration { return postRateDelay(m, known.UID) }); after > 0 {
		m.refuseFor(a.call, Rate, after, a.out)
		return
	}
	m.relays.add(m, a.call, Relay{Post: post})
}

// postRateDelay charges a post from a bot or webhook to this replica's send-rate bucket. It returns how long the sender
// must wait, or 0 if the post may proceed.
func postRateDelay(m *Machine, sender chat.UID) time.Duration {
	set := m.chat.Settings()
	if set.SendPerSec == 0 {
		return 0
	}
	return m.door.spend(m.now, usage{sender, writing}, time.Second/time.Duration(set.SendPerSec), set.SendBurst)
}

// postApplied responds to the callers that are waiting for the post that was just applied. A rejection applies only to
// an identical post, because another post with the same key may have a different text.
func (rs *relays) postApplied(m *Machine, c *chat.Post, out *Output) {
	rs.pauseAfterRemotePost(m, c)
	if bot, _ := m.chat.Bots().ByToken(c.Hash); c.Command != "" && !isExemptFromRate(c.InnerCommand()) {
		chargeAdmittedCommand(m, time.Duration(m.clusterNow(m.now)), usage{bot, clusterBotCommands})
		if action := chat.Audit(c.InnerCommand(), &m.outcome); action != "" {
			m.noteAdministered(m.chat.ShownName(bot), action, out)
		}
	}
	// Clear the data that the leader added to the post (its evidence), so that it can be compared with the waiting
	// posts, which have none.
	c.Evidence = ""
	result := m.outcome.Result
	_, stored := m.chat.Bots().FindPost(c.Hash, c.Key)
	rs.respondToWaiters(m, out, func(w *relayWaiter) (r Reply, decided bool) {
		switch {
		case w.Post != nil && m.chat.Bots().IsDuplicatePost(w.Post, c):
			// The waiting post duplicates the applied one under another idempotency key, so the leader drops it once
			// the applied one is stored.
			known, at := m.chat.Bots().FindPost(w.Post.Hash, w.Post.Key)
			return responseToPost(m, known, at, true), at == uint64(m.applied)
		case w.Post == nil || w.Post.Hash != c.Hash || w.Post.Key != c.Key:
			return r, false
		case result.Code != chat.OK && *w.Post != *c:
			// A different post with the same idempotency key was rejected. Resend the waiting post now, because the
			// leader accepts only one post per key at a time and may have dropped it.
			w.sendAt = m.now
			return r, false
		case result.Code == chat.Retry:
			return Reply{Class: session.Unknown, Code: string(Unavailable), Pos: m.pos(m.applied)}, true
		case c.Command != "":
			return responseToPost(m, result, stored, stored != uint64(m.applied) || *w.Post != *c), true
		}
		// A post with the same key but a different text may have been applied first.
		overtaken := w.Post.Body != c.Body
		return responseToPost(m, result, stored, m.outcome.Message == nil || overtaken), true
	})
}

// becameDuplicate reports whether a post is due to be resent but now counts as stored, because its bot's deduplication
// window grew while it waited. The leader would drop it. The correct response needs a read index, which the caller's
// retry obtains.
func (w *relayWaiter) becameDuplicate(m *Machine) bool {
	if w.Post == nil || w.sendAt > m.now {
		return false
	}
	_, stored := m.chat.Bots().FindPost(w.Post.Hash, w.Post.Key)
	return stored != 0
}

// pauseAfterRemotePost starts the sender's pause after a post to a large room, if another replica received that post. A
// sender therefore can't avoid the pause by using several servers.
func (rs *relays) pauseAfterRemotePost(m *Machine, post *chat.Post) {
	own := func(w relayWaiter) bool { return w.Post != nil && w.Post.Hash == post.Hash && w.Post.Key == post.Key }
	if payer, pause := m.broadcastPauseForPost(post); pause > 0 && !slices.ContainsFunc(rs.waiting, own) {
		m.door.beginBroadcastPause(m.now, payer, pause)
	}
}

// responseToPost builds the response to a post. If the post is stored, the response carries the message's log position.
func responseToPost(m *Machine, result chat.Result, stored uint64, repeated bool) Reply {
	r := Reply{Pos: m.pos(cmp.Or(raft.Index(stored), m.applied)), Replayed: repeated && stored != 0}
	r.setResult(result)
	return r
}
