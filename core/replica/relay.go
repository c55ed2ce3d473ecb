package replica

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/session"
	"parley/core/store"
)

// Relays carry commands that have no device to the leader: posts from webhooks and bots, and imported messages.
//
// A device follows redirects and retries under its own command numbers. These callers cannot do that, and they may
// contact any replica. The replica that receives the call therefore sends the command to the current leader repeatedly,
// until it applies the entry itself and can respond with the result. The leader sends no response and stores nothing
// that its successor would need. It limits the relays in its log, and simply drops those that it cannot accept yet.
//
// Resending is safe because Apply gives effect only to the first successful copy. It recognises posts by their
// idempotency keys (core/chat/bot_post.go) and imported messages by their numbers (core/chat/import.go). The leader also
// skips copies that are already in its log, but that is only an optimisation.
//
// If the entry does not arrive in time, or may be covered by a snapshot, the replica responds with Unknown, because a
// copy may still be applied or already have been. The caller can then retry at any replica.

// Relay is a request for the leader to propose either a post or a batch of imported messages.
type Relay struct {
	Post     *chat.Post
	Messages []chat.ImportMessage
}

// relays holds the bot posts, webhook posts and imported messages that this replica is forwarding to the leader or, as
// the leader, has proposed.
type relays struct {
	waiting  []relayWaiter
	proposed []proposedRelay // relays that this leader has proposed; some may already be applied
}

type relayWaiter struct {
	// Relay is the request to forward. Imported messages are removed from it as they are applied.
	Relay
	call             *Call
	sendAt           time.Duration
	timeoutAt        time.Duration
	timeoutExtension timeoutExtension
	resends          resendBackoff
}

// resendBackoff spaces out the copies of a Relay that are sent to one leader, so that they don't saturate a slow link.
type resendBackoff struct {
	term raft.Term // the term of the leader that received the copies
	sent int
}

// nextDelay counts a sent copy and returns the delay before the next. The delay between
// copies to a remote leader doubles with every second copy, up to two seconds.
func (r *resendBackoff) nextDelay(m *Machine) time.Duration {
	if m.role.Leader == 0 || m.leads() {
		*r = resendBackoff{}
		return resendInterval
	}
	if r.term != m.role.Term {
		*r = resendBackoff{term: m.role.Term}
	}
	r.sent++
	return resendInterval << min((r.sent-1)/2, 3)
}

// isForFormerLeader reports whether a new leader has taken over since the last copy was sent, so that the next copy
// should be sent immediately.
func (r *resendBackoff) isForFormerLeader(m *Machine) bool {
	return r.sent > 0 && r.term != m.role.Term && m.role.Leader != 0
}

type proposedRelay struct {
	id    relayID
	index raft.Index // the index of the relay's last log entry
	// updatedConversations lists the conversations that the batch changes as part of updating an earlier import.
	updatedConversations []chat.ConversationID
}

// relayID identifies a Relay, and is the same for all of its copies.
type relayID struct {
	hash         chat.InviteHash
	key          chat.PostKey
	conversation chat.ConversationID // for an import, the conversation of the last message
	seq          uint64
	update, step uint64
}

func (r *Relay) id() relayID {
	if r.Post != nil {
		return relayID{hash: r.Post.Hash, key: r.Post.Key}
	}
	return importedRelayID(&r.Messages[len(r.Messages)-1])
}

func importedRelayID(c *chat.ImportMessage) relayID {
	return relayID{conversation: c.Conversation, seq: c.Seq, update: c.Late.Update, step: c.Late.Step}
}

func (r *Relay) updatedConversations() (list []chat.ConversationID) {
	for i := range r.Messages {
		if c := &r.Messages[i]; c.Late.Update != 0 && !slices.Contains(list, c.Conversation) {
			list = append(list, c.Conversation)
		}
	}
	return list
}

// isUpdatingImport reports whether unapplied import entries may change the reactions, pin or thread of any
// message in a conversation.
func (rs *relays) isUpdatingImport(m *Machine, id chat.ConversationID) bool {
	return slices.ContainsFunc(rs.proposed, func(p proposedRelay) bool {
		return p.index > m.applied && slices.Contains(p.updatedConversations, id)
	})
}

// canAccept reports whether another post or import batch can be accepted for forwarding to the leader. If not, it
// responds to the query with an error.
func (rs *relays) canAccept(m *Machine, a asking) bool {
	switch {
	case a.call.Stale:
		m.rejectQuery(a.call, chat.Code(session.Misuse), a.out)
	case m.comparing.split:
		m.refuseFor(a.call, Differ, time.Second, a.out)
	case m.room.short:
		m.refuseFor(a.call, NoSpace, spaceAfter, a.out)
	case len(rs.waiting) >= m.cfg.Limits.Relays:
		m.refuseFor(a.call, Busy, busyAfter, a.out)
	default:
		return true
	}
	return false
}

func (rs *relays) add(m *Machine, c *Call, r Relay) {
	rs.waiting = append(rs.waiting,
		relayWaiter{r, new(*c), m.now, m.now + m.forwardTimeout(), timeoutExtension{}, resendBackoff{}})
}

// runDue fails the forwarded posts and imports whose outcome this replica can no longer report, and sends those that
// are due to the leader.
func (rs *relays) runDue(m *Machine, out *Output) {
	if len(rs.waiting) == 0 {
		return
	}
	for i := range rs.waiting {
		w := &rs.waiting[i]
		w.timeoutAt = w.timeoutExtension.deadline(m, w.timeoutAt)
		if w.resends.isForFormerLeader(m) {
			w.sendAt = m.now
		}
	}
	rs.waiting = slices.DeleteFunc(rs.waiting, func(w relayWaiter) bool {
		over := m.now >= w.timeoutAt || m.isOutOfService() || w.becameDuplicate(m)
		if over {
			m.turns.deliver(m, Reply{Conn: w.call.Conn, ID: w.call.ID, Class: session.Unknown, Code: string(Unavailable),
				Pos: m.pos(m.applied)}, out)
		}
		return over
	})
	var due []Relay
	for i := range rs.waiting {
		if w := &rs.waiting[i]; w.sendAt <= m.now {
			due = append(due, w.Relay)
			w.sendAt = m.now + w.resends.nextDelay(m)
		}
	}
	queuedBefore := len(m.door.batch)
	// This is a separate loop, because proposing may apply entries and so modify rs.waiting.
	for i := range due {
		if m.leads() {
			rs.propose(m, &due[i], out)
		} else if m.role.Leader != 0 {
			out.Sends = append(out.Sends, PeerMessage{From: m.cfg.Raft.ID, To: m.role.Leader, Relay: &due[i]})
		}
	}
	// The loop above queued bot commands after this Step had already proposed its batch, so propose again.
	if len(m.door.batch) > queuedBefore {
		m.propose(m.now, out)
	}
}

// propose proposes a forwarded post or import batch on the leader. It drops a request that it can't accept now, because
// the sender will resend it.
func (rs *relays) propose(m *Machine, r *Relay, out *Output) {
	rs.proposed = slices.DeleteFunc(rs.proposed, func(p proposedRelay) bool { return p.index <= m.applied })
	isEmpty := r.Post == nil && len(r.Messages) == 0
	hasCapacity := !m.room.short && len(rs.proposed) < m.cfg.Limits.Relays
	hasSameID := func(p proposedRelay) bool { return p.id == r.id() }
	if isEmpty || !m.decides() || !hasCapacity || slices.ContainsFunc(rs.proposed, hasSameID) {
		return
	}
	if r.Post != nil && r.Post.Command != "" {
		rs.admitCommand(m, r.Post)
		return
	}
	var data [][]byte
	for _, cmd := range rs.toPropose(m, r) {
		e := store.Entry{Level: m.chat.Level(), Date: m.date, Command: chat.EncodeCommand(cmd)}
		if len(e.Command) > chat.MaxCommand {
			return
		}
		data = append(data, e.Encode())
	}
	if len(data) == 0 {
		return
	}
	m.stepRaft(m.now, raft.Propose{Data: data}, out)
	if m.rout.Proposed.Refused == raft.NotRefused {
		rs.proposed = append(rs.proposed, proposedRelay{r.id(), m.raft.Status().Last.Index, r.updatedConversations()})
	}
}

// toPropose returns the commands of a Relay that have not been applied, or nil if they have to wait, for example
// because the store is too far behind. An import may use only half of the allowed backlog, which leaves the rest for
// interactive messages.
func (rs *relays) toPropose(m *Machine, r *Relay) (list []chat.Command) {
	if r.Post != nil {
		if _, stored := m.chat.Bots().FindPost(r.Post.Hash, r.Post.Key); stored != 0 || m.isStoreBehind() {
			return nil
		}
		return []chat.Command{*r.Post}
	}
	batches := rs.proposedBatches()
	if batches >= m.cfg.Limits.ImportBatches || m.unsavedEntries() > m.cfg.Limits.UnsavedEntries/2 ||
		m.chat.Erasure().IsImportPaused() {
		return nil
	}
	for _, msg := range notImported(m, r.Messages) {
		list = append(list, m.chat.Imports().WithoutErasedContent(msg))
	}
	return list
}

// respondToWaiters calls decided for each waiting post or import. If decided returns true, it sends the returned
// response and removes the waiter. Otherwise it keeps the waiter, including any changes that decided made.
func (rs *relays) respondToWaiters(m *Machine, out *Output, decided func(*relayWaiter) (Reply, bool)) {
	left := rs.waiting[:0]
	for _, w := range rs.waiting {
		if r, ok := decided(&w); ok {
			m.reply(w.call, r, out)
		} else {
			left = append(left, w)
		}
	}
	clear(rs.waiting[len(left):])
	rs.waiting = left
}

// deposed discards the leader-only state.
func (rs *relays) deposed() { rs.proposed = nil }

// installed times out all waiting relays, because the installed snapshot may cover their entries, which this replica
// would then never apply. The callers will retry.
func (rs *relays) installed(now time.Duration) {
	for i := range rs.waiting {
		rs.waiting[i].timeoutAt = now
	}
}

func (rs *relays) deadline() time.Duration {
	d := never
	for i := range rs.waiting {
		d = min(d, rs.waiting[i].sendAt, rs.waiting[i].timeoutAt)
	}
	return d
}

func (rs *relays) clone() relays { return relays{slices.Clone(rs.waiting), slices.Clone(rs.proposed)} }

// summary describes the state for Machine.Hash. It is empty while no relay is in progress.
func (rs *relays) summary(m *Machine) (s string) {
	for _, w := range rs.waiting {
		s += fmt.Sprint(w.id(), w.sendAt, w.timeoutAt)
	}
	for _, p := range rs.proposed {
		if p.index > m.applied {
			s += fmt.Sprint(p)
		}
	}
	return s
}

func (rs *relays) addUsage(u *Usages, l *Limits) {
	u.Add("forwarded posts", len(rs.waiting), l.Relays)
}

func (rs *relays) addProposalUsage(u *Usages, l *Limits) {
	u.Add("proposed posts", len(rs.proposed), l.Relays)
	u.Add("proposed import batches", rs.proposedBatches(), l.ImportBatches)
}

func (rs *relays) proposedBatches() (n int) {
	for _, p := range rs.proposed {
		n += int(flag(p.id.conversation != 0))
	}
	return n
}

// ImportMessages applies a batch of imported messages in order. Only the shell sends this query, on behalf of an
// operator. It is idempotent. If a message is rejected, the result identifies it, and the messages before it have been
// applied. E_RETRY then means that the message is not the next one in its conversation.
type ImportMessages struct{ List []chat.ImportMessage }

// These are the maximum number of messages and the recommended number of bytes in one ImportMessages. Interactive
// messages have to wait while a batch is written.
const (
	MaxImportMessages = 512
	MaxImportBytes    = 256 << 10
)

func (ImportMessages) fromShell()                           {}
func (ImportMessages) price(*Machine) (messages, bytes int) { return 0, 0 }

func (q ImportMessages) answer(m *Machine, a asking) {
	if !m.relays.canAccept(m, a) {
		return
	}
	size := 0
	level := chat.FloorLevel
	for i := range q.List {
		size += q.List[i].Size()
		level = max(level, chat.LevelOf(q.List[i]))
	}
	switch list := notImported(m, q.List); {
	case level > m.chat.Level():
		m.levels.rejectBelowLevel(m, level, a.call, a.out)
	case len(q.List) > MaxImportMessages || size > chat.MaxCommand:
		m.rejectQuery(a.call, chat.TooLarge, a.out)
	case len(list) == 0:
		m.respondNow(a, Reply{})
	case m.chat.Erasure().IsImportPaused():
		m.reply(a.call, Reply{Class: session.NotApplied, Code: string(Busy), Pos: m.pos(m.applied),
			AfterMs: time.Second.Milliseconds(),
			Why:     "the import will continue once the messages of an erased account have been deleted"}, a.out)
	default:
		m.relays.add(m, a.call, Relay{Messages: list})
	}
}

// notImported returns the suffix of list that starts with the first message that has not been applied.
func notImported(m *Machine, list []chat.ImportMessage) []chat.ImportMessage {
	for len(list) > 0 && m.chat.Imports().HasAppliedMessage(&list[0]) {
		list = list[1:]
	}
	return list
}

// importApplied responds to the callers whose last message was just applied, or whose next message was rejected.
func (rs *relays) importApplied(m *Machine, applied *chat.ImportMessage, out *Output) {
	result := m.outcome.Result
	rs.respondToWaiters(m, out, func(w *relayWaiter) (r Reply, decided bool) {
		if w.Post != nil {
			return r, false
		}
		if w.Messages = notImported(m, w.Messages); len(w.Messages) == 0 {
			return Reply{Class: session.Applied, Pos: m.pos(m.applied)}, true
		}
		r.Pos = m.pos(m.applied)
		r.setResult(result)
		return r, importedRelayID(&w.Messages[0]) == importedRelayID(applied) && result.Code != chat.OK &&
			!m.chat.Erasure().IsImportPaused()
	})
}
