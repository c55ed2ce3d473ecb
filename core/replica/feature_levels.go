package replica

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica/internal/autoraise"
	"parley/core/session"
	"parley/core/store"
)

// This file raises the cluster's feature level, which determines what the log may contain (see core/chat/level.go).
//
// During a rolling upgrade, servers run different versions. An entry that only some of them understand would stop the
// others or make their state diverge. New commands are therefore rejected until their level is in effect.
//
// The shell tells the replica the highest level that each member supports, and a member that has not reported its level
// counts as outdated. The leader proposes a chat.Raise only when the level is wanted and all members, including
// learners, support it. The level is part of the replicated state, so it changes at the same entry on every replica and
// survives restarts and snapshots.
//
// A report can be out of date, because a server may be downgraded just after sending it. This is safe because each
// entry names the level that it needs. An older version stops at such an entry instead of misinterpreting it, and
// refuses to open a store that contains one (see mayOpen).
//
// Raising the level rules out a downgrade, so only the level that the cluster was created with (Config.Level) takes
// effect immediately. The newest level follows once all members have supported it for a day (see internal/autoraise),
// or sooner if an operator requests it with Require.
//
// The exception is chat.FloorLevel. A new cluster, or one with old data, starts below it. Its replicas vote, replicate
// and apply the log under the rules of each entry's level, but serve nothing: calls and feeds wait as they do during an
// election. Once the leader has applied the log, it raises the level. It needs no reports for that, because the shell
// refuses peers that don't support that level. No code outside Apply has to handle a lower level.

// levels tracks the feature levels that the members support, and any pending request to raise the level.
type levels struct {
	// reported holds the highest feature level that each member has most recently reported supporting. It is never
	// modified in place, so clones can share it.
	reported []Knows
	// requestedLevel is the feature level that the cluster has been asked to move to, or 0 if there is no request.
	requestedLevel uint8
	// nextAttemptAt is when the leader next proposes raising the feature level, or when a follower next repeats its
	// request to the leader.
	nextAttemptAt time.Duration
}

// supportedBy returns the highest feature level that a member supports, or 0 if it has not reported one.
func (l *levels) supportedBy(id raft.ID) uint8 {
	for _, k := range l.reported {
		if k.Member == id {
			return k.Level
		}
	}
	return 0
}

// reporters returns the servers that have reported a feature level.
func (l *levels) reporters() (ids []raft.ID) {
	for _, k := range l.reported {
		ids = append(ids, k.Member)
	}
	return ids
}

// elected lets a new leader propose a raise immediately.
func (l *levels) elected() { l.nextAttemptAt = 0 }

// request returns the requested level and the time of the next attempt, for Machine.Hash.
func (l *levels) request() (level uint8, at time.Duration) { return l.requestedLevel, l.nextAttemptAt }

const raiseRetryInterval = time.Second

// OlderProgram is the error for a Parley version that is too old for a cluster or its data.
type OlderProgram struct {
	Level    uint8  // the feature level that is required
	MaxLevel uint8  // the highest level that the version supports
	Where    string // the server that runs it, or empty for this one
}

func (o *OlderProgram) Error() string {
	who := "this program"
	if o.Where != "" {
		who = "the program on " + o.Where
	}
	return fmt.Sprintf("feature level %d is required, but %s knows only level %d: upgrade it", o.Level, who, o.MaxLevel)
}

// knows returns the highest feature level that this replica supports.
func (m *Machine) knows() uint8 { return chat.NewestLevel - m.cfg.Older }

// isBelowFloor reports whether this replica has yet to apply the raise to chat.FloorLevel. A quarantined replica has no
// state, and so no level.
func (m *Machine) isBelowFloor() bool { return !m.unfit() && m.chat.Level() < chat.FloorLevel }

// mayOpen returns an error if the recovered data needs a newer version. It must be called before the data is used.
func (m *Machine) mayOpen(rec *store.Recovered) error {
	level := chat.StoredLevel(rec.Hot)
	for i := range rec.Raft.Entries {
		if e := &rec.Raft.Entries[i]; e.Kind != raft.Noop && len(e.Data) > 0 {
			level = max(level, e.Data[0])
		}
	}
	if level > m.knows() {
		return &OlderProgram{Level: level, MaxLevel: m.knows()}
	}
	return nil
}

// levelInLog returns the highest feature level among the unapplied entries, or 0 if there are none.
func (m *Machine) levelInLog() (level uint8) {
	for i := m.applied + 1; ; i++ {
		list, _ := m.raft.Entries(i, 0)
		if len(list) == 0 {
			return level
		}
		if e := &list[0]; e.Kind != raft.Noop && len(e.Data) > 0 {
			level = max(level, e.Data[0])
		}
	}
}

// learn records the feature level that a member supports. The latest report wins even if it is lower, because the
// server may have been downgraded.
func (l *levels) learn(in Knows) {
	l.reported = append(slices.DeleteFunc(slices.Clone(l.reported), func(k Knows) bool { return k.Member == in.Member }), in)
	if in.Level < l.requestedLevel {
		l.requestedLevel = 0
	}
}

// demand records a request to raise the feature level. It ignores the request if some member doesn't support the level,
// and the caller has to ask again later. Otherwise the irreversible raise could happen unexpectedly, long after the
// caller received an error.
func (l *levels) demand(m *Machine, level uint8) {
	if level > l.levelIfSupported(m, l.requestedLevel) && len(l.behind(m, level)) == 0 {
		l.requestedLevel = level
	}
}

// attainableLevel returns the highest level that is both wanted and supported by all members, or 0 if there is none. A
// level that is waiting for a member's upgrade doesn't block a lower one.
func (l *levels) attainableLevel(m *Machine) uint8 {
	if m.raiser.ShouldRaise(m.raiseHost()) {
		return m.knows()
	}
	return max(chat.FloorLevel, l.levelIfSupported(m, l.requestedLevel), l.levelIfSupported(m, m.cfg.Level))
}

// levelIfSupported returns level if all members support it, and 0 otherwise.
func (l *levels) levelIfSupported(m *Machine, level uint8) uint8 {
	if len(l.behind(m, level)) > 0 {
		return 0
	}
	return level
}

// behind returns the members that are not known to support a feature level.
func (l *levels) behind(m *Machine, level uint8) (list []raft.ID) {
	for _, s := range m.raft.Members().Servers {
		if l.supportedBy(s.ID) < level {
			list = append(list, s.ID)
		}
	}
	return list
}

// Require requests a feature level, and succeeds once that level is in effect. Any replica accepts it, and it needs no
// device.
type Require struct{ Level uint8 }

func (Require) fromShell()                           {}
func (Require) price(*Machine) (messages, bytes int) { return 0, 0 }
func (Require) answer(m *Machine, a asking)          { m.respondNow(a, Reply{}) }

// lacks handles a command that needs a feature level that is not in effect, and reports whether it did. Only a leader
// that has applied its log and has not been deposed can be sure of that, so the response waits for a read index.
func (m *Machine) lacks(c *Call, out *Output) bool {
	if !m.ready || m.unfit() || chat.LevelOf(c.Command) <= m.chat.Level() {
		return false
	}
	if !chat.InfoOf(c.Command).FirstContact && m.sessions.Authenticate(c.Device, c.Token) != session.Known {
		return false // identify rejects it
	}
	m.confirm(m.now, waiting{call: *c, until: m.now + m.cfg.HoldCalls}, string(OlderServer))
	return true
}

// requestsRaise handles a Require for a feature level that is not in effect, and reports whether it did. The caller is
// told to retry until it is, unless a member doesn't support the level.
func (l *levels) requestsRaise(m *Machine, c *Call, out *Output) bool {
	q, _ := c.Query.(Require)
	if m.unfit() || q.Level <= max(m.chat.Level(), chat.FloorLevel) {
		return false
	}
	if why := l.upgradeBlockers(m, q.Level); why != "" {
		m.reply(c, Reply{Class: session.NotApplied, Code: string(OlderServer), Pos: m.pos(m.applied), Why: why}, out)
		return true
	}
	l.demand(m, q.Level)
	m.refuseFor(c, Busy, busyAfter, out)
	return true
}

// recheckLevel continues with a command that needed a higher feature level than the one in effect, once a read index
// has confirmed that the state is current.
func (m *Machine) recheckLevel(now time.Duration, w *waiting, out *Output) {
	if level := chat.LevelOf(w.call.Command); m.leads() && level > m.chat.Level() {
		m.levels.rejectBelowLevel(m, level, &w.call, out)
		return
	}
	m.admit(now, held{call: w.call, until: w.until}, out)
}

// rejectBelowLevel responds to a call that needs a higher feature level. A call never triggers the irreversible raise.
func (l *levels) rejectBelowLevel(m *Machine, level uint8, c *Call, out *Output) {
	if l.attainableLevel(m) >= level {
		if m.leads() {
			m.refuseFor(c, Busy, busyAfter, out)
		} else {
			// Redirect to the leader. If some members haven't reported their feature level to it, it won't raise the
			// level and can name them in its error.
			m.redirect(c, out)
		}
		return
	}
	why := fmt.Sprintf("this requires feature level %d. To enable it, run parleyd upgrade on one of the servers", level)
	if blockers := l.upgradeBlockers(m, level); blockers != "" {
		why = fmt.Sprintf("this requires feature level %d, but parleyd upgrade cannot enable it yet: %s", level, blockers)
	}
	m.reply(c, Reply{Class: session.NotApplied, Code: string(OlderServer), Pos: m.pos(m.applied), Why: why}, out)
}

// upgradeBlockers explains which members prevent a level from taking effect, or returns "" if none does.
func (l *levels) upgradeBlockers(m *Machine, level uint8) string {
	var older, silent []string
	for _, id := range l.behind(m, level) {
		if l.supportedBy(id) != 0 {
			older = append(older, id.String())
		} else {
			silent = append(silent, id.String())
		}
	}
	switch {
	case len(older) == 1:
		return older[0] + " runs an older version: upgrade it first"
	case len(older) > 1:
		return strings.Join(older, ", ") + " run an older version: upgrade them first"
	case len(silent) > 0:
		return strings.Join(silent, ", ") + " must be started first, because no version has been reported from there"
	}
	return ""
}

// raiseLevel proposes a wanted level once all members support it. A follower forwards its request to the leader
// instead.
func (l *levels) raiseLevel(m *Machine, now time.Duration, out *Output) {
	level, due := l.levelToRaise(m)
	if !due || now < l.nextAttemptAt {
		return
	}
	l.nextAttemptAt = now + raiseRetryInterval
	if m.leads() {
		m.askForBallast(chat.Raise{}, out)
		m.proposeOwn(now, chat.Raise{Level: level}, out)
		return
	}
	out.Sends = append(out.Sends,
		PeerMessage{From: m.cfg.Raft.ID, To: m.role.Leader, Presence: &Presence{Level: level}})
}

// levelToRaise returns the wanted feature level, and whether this replica should propose or request it now.
func (l *levels) levelToRaise(m *Machine) (level uint8, due bool) {
	level = l.requestedLevel
	switch {
	case m.unfit() || m.role.Leader == 0:
		return level, false
	case m.raiser.ShouldRaise(m.raiseHost()):
		return m.knows(), true
	case m.leads() && m.isBelowFloor():
		applied, _ := m.raft.Mark(m.applied)
		return l.attainableLevel(m), applied.Term == m.role.Term && !m.resigning
	case m.leads():
		if !m.ready || m.resigning || max(level, m.cfg.Level) <= m.chat.Level() {
			return level, false
		}
		return l.attainableLevel(m), l.attainableLevel(m) > m.chat.Level()
	}
	return level, level > m.chat.Level()
}

func (l *levels) deadline(m *Machine) time.Duration {
	if _, due := l.levelToRaise(m); due {
		return l.nextAttemptAt
	}
	return never
}

// The following code connects internal/autoraise, which decides when the feature level rises without an operator, to the
// replica. raiseLevel proposes the raise.

// DefaultRaiseAfter is the default for Config.RaiseAfter. It leaves a day to roll back.
const DefaultRaiseAfter = 24 * time.Hour

// RaisePoll asks a member whether it agrees to raising the feature level, or is its response.
type RaisePoll = autoraise.Poll

// RaiseStage is a member's response in a RaisePoll.
type RaiseStage = autoraise.Stage

// Tenure records since when a server has supported its newest feature level. The shell stores it, and derives
// Config.SupportedFor from it.
type Tenure = autoraise.Tenure

// BackedUp responds to the note BackupWanted. Failed is false if the server has taken a backup or its backups are off.
type BackedUp struct{ Failed bool }

func (BackedUp) isInput() {}

// RaiseWait returns how much longer this server delays an automatic raise of the feature level.
func (m *Machine) RaiseWait(now time.Duration) time.Duration { return m.raiser.RemainingWait(now) }

// raiseHost implements autoraise.Host.
type raiseHost struct{ host }

func (m *Machine) raiseHost() autoraise.Host { return raiseHost{host{m}} }

func (h raiseHost) Self() raft.ID      { return h.m.cfg.Raft.ID }
func (h raiseHost) Members() []raft.ID { return h.m.raft.Members().IDs() }

func (h raiseHost) MayRaise() (raft.Term, bool) {
	m := h.m
	if !m.leads() || !m.ready || m.resigning || m.unfit() {
		return 0, false
	}
	return m.role.Term, m.chat.Level() < m.knows() && len(m.levels.behind(m, m.knows())) == 0
}

func (h raiseHost) Send(to raft.ID, p *RaisePoll) { h.send(PeerMessage{To: to, Raise: p}) }

func (h raiseHost) BackUp() { h.m.out.Notes = append(h.m.out.Notes, Note{Kind: BackupWanted}) }
