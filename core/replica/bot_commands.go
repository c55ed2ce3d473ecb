package replica

import (
	"time"

	"parley/core/chat"
	"parley/core/session"
)

// A post that carries a bot's command is relayed like any other. The leader then puts it in line with the commands of
// devices. So it gets its evidence as they do.
//
// Only the replica that takes a call refuses it for its rate, because only there is it certain that no copy is under
// way. Every replica counts the bot's commands in the log for that. Several may let a burst pass at the same moment,
// and the bot then waits so much longer.

// needsNoRead says that the post's own entry will decide it. That entry checks the token and the key again, however old
// this state is.
func (q Post) needsNoRead(m *Machine) bool {
	if q.Command == nil || q.CheckOnly || m.chat.Level() < chat.Upkeep {
		return false
	}
	if m.knowsSafeguards() && m.chat.Level() < chat.LevelOf(q.Command) { // the level may have been raised elsewhere
		return false
	}
	known, stored := m.chat.Posted(q.Hash, q.Key)
	return known.Code == chat.OK && stored == 0
}

// addCommand relays the command of a post.
func (rs *relays) addCommand(m *Machine, a asking, q Post, bot chat.UID) {
	post := &chat.Post{Hash: q.Hash, Key: q.Key, Date: a.call.Date, Since: uint64(m.applied),
		Command: string(chat.EncodeCommand(q.Command))}
	post.AttachmentsLine = q.attachmentsLine(m)
	caller := &m.turns.people[m.turns.tickets[key{a.call.Conn, a.call.ID}].place]
	switch {
	case m.chat.Level() < chat.Upkeep:
		m.refuseBelow(chat.Upkeep, a.call, a.out)
	case chat.LevelOf(q.Command) >= chat.Everyday && m.chat.Level() < chat.LevelOf(q.Command):
		// the log refuses older ones
		m.refuseBelow(chat.LevelOf(q.Command), a.call, a.out)
	case len(post.Command) > maxCarried:
		m.refuse(a.call, string(chat.TooLarge), a.out)
	case m.overShare(caller, writing):
		m.refuseFor(a.call, Busy, busyAfter, a.out)
	default:
		if after := m.pacePost(post, func() time.Duration { return rs.rateCommand(m, bot, q.Hash) }); after > 0 {
			m.refuseFor(a.call, Rate, after, a.out)
			return
		}
		bytes := len(post.Command) + m.fanOut(bot, new(chat.InfoOf(q.Command)))
		m.charge(caller, writing, costOfRequest+time.Duration(bytes)*costOfWriting)
		rs.add(m, a.call, Relay{Post: post})
	}
}

// rateCommand says how long a bot must wait for send-rate; 0 lets it pass.
func (rs *relays) rateCommand(m *Machine, bot chat.UID, hash chat.InviteHash) time.Duration {
	set := m.chat.Settings()
	if set.SendPerSec == 0 {
		return 0
	}
	now := time.Duration(m.clusterNow(m.now))
	cell := time.Second / time.Duration(set.SendPerSec)
	full := max(m.door.rates[usage{bot, postingAnywhere}], now)
	for i := range rs.waiting {
		if post := rs.waiting[i].Post; post != nil && post.Hash == hash {
			full += cell
		}
	}
	if _, after := spend(now, full, cell, set.SendBurst); after > 0 {
		return after
	}
	return ratePost(m, bot)
}

// overdraw counts a command that some server has admitted against send-rate, even if the burst is used up. The debt is
// limited to one burst for each server of a large cluster.
func overdraw(m *Machine, now time.Duration, u usage) {
	const servers = 9
	if set := m.chat.Settings(); set.SendPerSec != 0 {
		m.door.spend(now, u, time.Second/time.Duration(set.SendPerSec), servers*max(set.SendBurst, 1))
	}
}

// maxCarried leaves room for the evidence within a command's bytes.
const maxCarried = chat.MaxCommand / 4

// admitCommand is the leader's part. What it cannot take now is sent again.
func (rs *relays) admitCommand(m *Machine, post *chat.Post) {
	w := waiting{post: post, finger: chat.Fingerprint(post.Hash[:]),
		call: Call{Device: session.DeviceID(post.Key), Token: session.Token(post.Hash), Bot: true,
			Command: post.Carried()}}
	known, stored := m.chat.Posted(post.Hash, post.Key)
	_, underWay := m.door.waiting[w.ask()]
	if underWay || stored != 0 || m.chat.Level() < chat.LevelOf(*post) || m.applied > m.store.durable+maxBehind {
		return
	}
	inLine := 0
	for i := range m.door.batch {
		inLine += int(flag(m.door.batch[i].post != nil))
	}
	if inLine >= maxRelays {
		return
	}
	if !rs.isOwn(post) {
		overdraw(m, m.now, usage{known.UID, writing}) // the bot's devices wait for it too
	}
	if m.door.waiting == nil {
		m.door.waiting = map[ask]callers{}
	}
	m.door.waiting[w.ask()] = callers{} // nobody: postApplied answers
	if _, code := m.chat.BotOf(post.Hash); code == chat.OK {
		w.lookup = m.lookupFor(&w.call)
	}
	m.door.batch = append(m.door.batch, w)
}

// isOwn says that this replica has taken the post from its caller, and so has counted it.
func (rs *relays) isOwn(post *chat.Post) bool {
	for i := range rs.waiting {
		if rs.waiting[i].Post == post {
			return true
		}
	}
	return false
}

// entryOf returns the entry for a post that has its evidence.
func (*relays) entryOf(m *Machine, w *waiting) []byte {
	post := *w.post
	post.Evidence = ""
	if w.evidence != (chat.Evidence{}) {
		post.Evidence = string(chat.AppendEvidence(nil, w.evidence))
	}
	e := entry{level: m.chat.Level(), date: m.date, command: chat.EncodeCommand(post)}
	if len(e.command) > chat.MaxCommand { // no replica could read it. Without evidence, Apply refuses the command
		e.command = chat.EncodeCommand(*w.post)
	}
	return e.encode()
}
