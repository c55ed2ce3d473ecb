package replica

import (
	"time"

	"parley/core/chat"
	"parley/core/row"
	"parley/core/session"
	"parley/core/store"
)

// This file handles posts that carry a bot's command, such as an edit or a reaction.
//
// Such a post is relayed to the leader like any other (relay.go). The leader then adds it to the same queue as the
// commands of devices, so that its evidence is read in the same way (evidence.go).
//
// Only the replica that receives the call applies the rate limit, because only that replica can be sure that no copy of
// the command is in flight. To enforce the limit across the cluster, every replica counts the bot's commands in the
// log. Several replicas may each admit a burst at the same moment, in which case the bot waits correspondingly longer
// afterwards.

// needsNoRead reports whether the post can skip the read index. That is safe if the post's log entry determines the
// result, because Apply checks the token and the idempotency key again, however stale this replica's state is.
func (q Post) needsNoRead(m *Machine) bool {
	if q.Command == nil || q.CheckOnly {
		return false
	}
	// The cluster may have raised the feature level without this replica knowing yet.
	if m.chat.Level() < chat.LevelOf(q.Command) {
		return false
	}
	known, stored := m.chat.Bots().FindPost(q.Hash, q.Key)
	return known.Code == chat.OK && stored == 0
}

// relayBotCommand checks the feature level, size and rate limits for a bot's command, and starts forwarding it to the
// leader.
func (rs *relays) relayBotCommand(m *Machine, a asking, q Post, bot chat.UID) {
	post := &chat.Post{Hash: q.Hash, Key: q.Key, Date: a.call.Date, Since: uint64(m.applied),
		Command: string(chat.EncodeCommand(q.Command))}
	post.AttachmentsLine = q.attachmentsLine(m)
	caller := m.turns.userOf(a.call)
	switch {
	case m.chat.Level() < chat.LevelOf(q.Command):
		m.levels.rejectBelowLevel(m, chat.LevelOf(q.Command), a.call, a.out)
	case len(post.Command) > maxBotCommandBytes:
		m.refuse(a.call, string(chat.TooLarge), a.out)
	case m.shares.isOverQuota(m, caller, writing):
		m.refuseFor(a.call, Busy, busyAfter, a.out)
	case isExemptFromRate(q.Command):
		rs.add(m, a.call, Relay{Post: post})
	default:
		if after := m.postDelay(post, func() time.Duration { return rs.commandRateDelay(m, bot, q.Hash) }); after > 0 {
			m.refuseFor(a.call, Rate, after, a.out)
			return
		}
		bytes := len(post.Command) + m.fanOut(bot, new(chat.InfoOf(q.Command)))
		m.shares.charge(m, caller, writing, costOfRequest+time.Duration(bytes)*costOfWriting)
		rs.add(m, a.call, Relay{Post: post})
	}
}

// commandRateDelay returns how long a bot must wait to stay within the send-rate setting, or 0 if its command may
// proceed.
func (rs *relays) commandRateDelay(m *Machine, bot chat.UID, hash chat.InviteHash) time.Duration {
	set := m.chat.Settings()
	if set.SendPerSec == 0 {
		return 0
	}
	now := time.Duration(m.clusterNow(m.now))
	cell := time.Second / time.Duration(set.SendPerSec)
	full := max(m.door.rates[usage{bot, clusterBotCommands}], now)
	for i := range rs.waiting {
		if post := rs.waiting[i].Post; post != nil && post.Hash == hash {
			full += cell
		}
	}
	if _, after := spend(now, full, cell, set.SendBurst); after > 0 {
		return after
	}
	return postRateDelay(m, bot)
}

// chargeAdmittedCommand counts a command that some server has already admitted against send-rate, even if the token
// bucket is empty. The debt is capped at one burst per server of a large cluster.
func chargeAdmittedCommand(m *Machine, now time.Duration, u usage) {
	const servers = 9
	if set := m.chat.Settings(); set.SendPerSec != 0 {
		m.door.spend(now, u, time.Second/time.Duration(set.SendPerSec), servers*max(set.SendBurst, 1))
	}
}

// maxBotCommandBytes limits a bot's encoded command, so that its evidence still fits within chat.MaxCommand.
const maxBotCommandBytes = chat.MaxCommand / 4

// admitCommand queues a relayed command on the leader. It drops a command that it can't accept now, because the sender
// will resend it.
func (rs *relays) admitCommand(m *Machine, post *chat.Post) {
	w := waiting{post: post, finger: chat.Fingerprint(post.Hash[:]),
		call: Call{Device: session.DeviceID(post.Key), Token: session.Token(post.Hash), Bot: true,
			Command: post.InnerCommand()}}
	known, stored := m.chat.Bots().FindPost(post.Hash, post.Key)
	_, isInProgress := m.door.waiting[w.ask()]
	if isInProgress || stored != 0 || m.chat.Level() < chat.LevelOf(*post) || m.isStoreBehind() {
		return
	}
	queued := 0
	for i := range m.door.batch {
		queued += int(flag(m.door.batch[i].post != nil))
	}
	if queued >= m.cfg.Limits.Relays {
		return
	}
	if !rs.wasReceivedHere(post) && !isExemptFromRate(w.call.Command) {
		// Charge the bot's rate limit. The bot's devices share this token bucket, so the command delays them too.
		chargeAdmittedCommand(m, m.now, usage{known.UID, writing})
	}
	if m.door.waiting == nil {
		m.door.waiting = map[ask]callers{}
	}
	// Record the command as in progress, but with no waiting callers, because postApplied sends the response.
	m.door.waiting[w.ask()] = callers{}
	if _, code := m.chat.Bots().ByToken(post.Hash); code == chat.OK {
		w.lookup = m.lookupFor(&w.call)
	}
	m.door.batch = append(m.door.batch, w)
}

// wasReceivedHere reports whether this replica received the post from its caller, and so has already counted it.
func (rs *relays) wasReceivedHere(post *chat.Post) bool {
	for i := range rs.waiting {
		if rs.waiting[i].Post == post {
			return true
		}
	}
	return false
}

// entryOf encodes the log entry for a bot's command, including the stored data that the leader has read for Apply (the
// evidence).
func (*relays) entryOf(m *Machine, w *waiting) []byte {
	post := *w.post
	post.Evidence = ""
	if w.evidence != (chat.Evidence{}) {
		post.Evidence = string(chat.AppendEvidence(nil, w.evidence))
	}
	e := store.Entry{Level: m.chat.Level(), Date: m.date, Command: chat.EncodeCommand(post)}
	// No replica could decode an oversized command. Omit the evidence, so that Apply rejects the command.
	if len(e.Command) > chat.MaxCommand {
		e.Command = chat.EncodeCommand(*w.post)
	}
	return e.Encode()
}

// FindAttachments asks at which line the attachments start in a message that a bot has posted
// (chat.Post.AttachmentsLine). Only the I/O layer sends this query, on behalf of that bot. Result.Seq contains the line
// number, or 0 if it is unknown. The query fails with E_RETRY if a later post has replaced the text.
type FindAttachments struct {
	Conversation chat.ConversationID
	Seq          uint64
	Written      uint64 // the log index of the text that the caller has read
}

func (FindAttachments) fromShell() {}

func (FindAttachments) price(*Machine) (messages, bytes int) { return 1, 0 }

func (q FindAttachments) answer(m *Machine, a asking) {
	f := a.fetch
	f.call = new(*a.call)
	f.step = readsLayout
	m.fetch(f, chat.WithKeyCopies(chat.LayoutRange(q.Conversation, q.Seq, q.Seq)), a.out)
}

// layoutFetched responds to FindAttachments. It checks the caller's permissions again, because the response carries the
// current log position.
func (*relays) layoutFetched(m *Machine, f fetch, rows []row.Row, out *Output) {
	m.done(&f)
	m.shares.chargeRead(m, f.place, costOfMessage)
	uid, code := m.access(f.call)
	if code != chat.OK {
		m.rejectQuery(f.call, code, out)
		return
	}
	q := f.call.Query.(FindAttachments)
	layout := chat.Layout{}
	in, code := m.chat.Find(uid, chat.Where{ID: q.Conversation})
	if code == chat.OK && q.Seq >= in.First && len(rows) > 0 {
		if err := chat.CheckKeyCopy(rows); err != nil {
			m.stop("read message %d of conversation %d: %v; verify the store", q.Seq, q.Conversation, err)
			return
		}
		layout = chat.LayoutOf(rows[0])
	}
	r := Reply{Class: session.Applied, Pos: m.pos(m.applied)}
	switch {
	case layout.Author != uid:
	case layout.Written > q.Written:
		r.setResult(chat.Result{Code: chat.Retry})
	case layout.Written == q.Written:
		r.Result.Seq = layout.AttachmentsLine
	}
	m.reply(f.call, r, out)
}
