package replica

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/session"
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
// entry names the level that it needs. An older program stops at such an entry instead of misinterpreting it, and
// refuses to open a store that contains one (see mayOpen).
//
// Raising the level rules out a downgrade, so only the level that the cluster was created with (Config.Level) takes
// effect automatically. Higher levels wait until an operator requests them with Require. For backward compatibility, a
// command that needs a level up to lastOnDemand also counts as a request.

// lastOnDemand is the highest level that a command puts in force. Version 0.2 promised that for its own commands.
const lastOnDemand = chat.Rooms

// levels is what a replica has heard of what the members know.
type levels struct {
	known []Knows       // what each said last. Clones share it: it is never written to
	asked uint8         // somebody needs this level; 0: nobody does
	askAt time.Duration // the leader proposes it again then, the others tell the leader again
}

// of is the level that a member knows; 0: it has not said.
func (l *levels) of(id raft.ID) uint8 {
	for _, k := range l.known {
		if k.Member == id {
			return k.Level
		}
	}
	return 0
}

const raiseEvery = time.Second

// OlderProgram is the error of a program that is too old for a cluster or its data.
type OlderProgram struct {
	Level uint8  // needed
	Knows uint8  // the program does
	Where string // it runs; empty: here
}

func (o *OlderProgram) Error() string {
	who := "this program"
	if o.Where != "" {
		who = "the program on " + o.Where
	}
	return fmt.Sprintf("feature level %d is in force, and %s knows only level %d: upgrade it", o.Level, who, o.Knows)
}

// knows is the newest level that this replica knows.
func (m *Machine) knows() uint8 { return chat.NewestLevel - m.cfg.Older }

// modern says that the shell tells which levels are known. Those that did not are met in their input logs only, and an
// old input log must give what it gave then: whatever would differ asks here first.
func (m *Machine) modern() bool { return m.levels.known != nil }

// knowsTeams says that this program knows level Teams, whichever level is in force. It is false in the input logs of
// older programs, which must give what they gave then.
func (m *Machine) knowsTeams() bool { return m.levels.of(m.cfg.Raft.ID) >= chat.Teams }

// knowsUpkeep is the same for level Upkeep.
func (m *Machine) knowsUpkeep() bool { return m.levels.of(m.cfg.Raft.ID) >= chat.Upkeep }

// knowsEveryday is the same for level Everyday.
func (m *Machine) knowsEveryday() bool { return m.levels.of(m.cfg.Raft.ID) >= chat.Everyday }

// knowsSafeguards is the same for level Safeguards.
func (m *Machine) knowsSafeguards() bool { return m.levels.of(m.cfg.Raft.ID) >= chat.Safeguards }

// mayOpen refuses data of a later version, before anything is done with it.
func (m *Machine) mayOpen(rec *Recovered) error {
	level := chat.StoredLevel(rec.Hot)
	for i := range rec.Raft.Entries {
		if e := &rec.Raft.Entries[i]; e.Kind != raft.Noop && len(e.Data) > 0 {
			level = max(level, e.Data[0])
		}
	}
	if level > m.knows() {
		return &OlderProgram{Level: level, Knows: m.knows()}
	}
	return nil
}

// levelInLog is the highest level among the entries that are not applied yet; 0: there are none.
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

// learn takes note of what a member knows. The newest word counts: a server may have gone back to an older version.
func (m *Machine) learn(in Knows) {
	l := &m.levels
	l.known = append(slices.DeleteFunc(slices.Clone(l.known), func(k Knows) bool { return k.Member == in.Member }), in)
	if in.Level < l.asked {
		l.asked = 0
	}
}

// demand takes note that a level is needed, unless somebody is behind: who was told so has to ask again. A level that
// came long after that could not be taken back.
func (m *Machine) demand(level uint8) {
	if level > m.ifAllKnow(m.levels.asked) && len(m.behind(level)) == 0 {
		m.levels.asked = level
	}
}

// coming is the highest level that is wanted and that all members know; 0: there is none. A level that waits for a
// member does not hold up a lower one.
func (m *Machine) coming() uint8 { return max(m.ifAllKnow(m.levels.asked), m.ifAllKnow(m.cfg.Level)) }

// ifAllKnow returns the level, or 0 if a member is behind.
func (m *Machine) ifAllKnow(level uint8) uint8 {
	if len(m.behind(level)) > 0 {
		return 0
	}
	return level
}

// behind gives the members that are not known to know a level.
func (m *Machine) behind(level uint8) (list []raft.ID) {
	for _, s := range m.raft.Members().Servers {
		if m.levels.of(s.ID) < level {
			list = append(list, s.ID)
		}
	}
	return list
}

// Require asks for nothing but a feature level: it is done once that is in force. Any replica takes it.
// It needs no device.
type Require struct{ Level uint8 }

func (Require) fromShell()                           {}
func (q Require) level() uint8                       { return q.Level }
func (Require) price(*Machine) (messages, bytes int) { return 0, 0 }
func (Require) answer(m *Machine, a asking)          { m.answerNow(a, Reply{}) }

// LevelOf is the feature level that must be in force for a call with this command, or this query. A command that names
// a room needs chat.Rooms, whatever its bytes need.
func LevelOf(cmd chat.Command, q Query) uint8 {
	info := chat.InfoOf(cmd)
	level := max(info.Level, chat.FirstLevel)
	if chat.IsRoom(info.In.Name) {
		level = max(level, chat.Rooms)
	}
	if q != nil {
		level = max(level, q.level())
	}
	return level
}

// needs is the level that must be in force before a call can be taken. A device's query is taken at any level: evaluate
// looks at it once the state is known to be the present one.
func needs(c *Call) uint8 {
	if _, own := c.Query.(shellQuery); c.Query != nil && !own {
		return chat.FirstLevel
	}
	if c.Way != chat.ByPassword {
		return max(chat.Upkeep, LevelOf(c.Command, c.Query))
	}
	return LevelOf(c.Command, c.Query)
}

// lacks answers calls that need a level which is not in force: they are refused as long as a member does not know it,
// and else they may come again in a moment.
func (m *Machine) lacks(c *Call, out *Output) bool {
	level := needs(c)
	if m.unfit() || level <= m.chat.Level() {
		return false
	}
	if _, ok := c.Command.(chat.Send); ok && !m.modern() {
		return false // in old input logs "#ops" is an unknown account
	}
	if c.Command != nil && !chat.InfoOf(c.Command).FirstContact &&
		m.sessions.Authenticate(c.Device, c.Token) != session.Known {
		return false // a stranger raises no level: identify turns the call away
	}
	if _, operator := c.Query.(Operate); operator && level > lastOnDemand {
		return false // operate looks again, once the state is known to be the present one
	}
	if (c.Command != nil && level > lastOnDemand) || chat.InfoOf(c.Command).Background {
		// Only a leader that has applied its log, and has not been deposed, knows that the level is missing.
		switch {
		case !m.leads() || !m.ready:
			return false
		case m.knowsSafeguards() && chat.InfoOf(c.Command).From.Any(chat.FromClients):
			m.confirm(m.now, waiting{call: *c, until: m.now + m.cfg.HoldCalls}, string(OlderServer))
		default:
			m.refuseBelow(level, c, out)
		}
		return true
	}
	if c.Command != nil && m.role.Leader == 0 && m.knowsTeams() {
		// This server may be cut off, and the level in force elsewhere. The command waits for a leader like any other,
		// or is sent away.
		return false
	}
	if why := m.whoIsBehind(level); why != "" {
		m.reply(c, Reply{Class: session.NotApplied, Code: string(OlderServer), Pos: m.pos(m.applied), Why: why}, out)
		return true
	}
	m.demand(level)
	if c.Command != nil && m.role.Leader != 0 && !m.leads() { // who may have heard less, and then says who is missing
		m.redirect(c, out)
		return true
	}
	m.refuseFor(c, Busy, busyAfter, out)
	return true
}

// recheckLevel continues with a command whose level was missing, once a read index has confirmed that the state is
// current.
func (m *Machine) recheckLevel(now time.Duration, w *waiting, out *Output) {
	if level := needs(&w.call); m.leads() && level > m.chat.Level() {
		m.refuseBelow(level, &w.call, out)
		return
	}
	m.admit(now, held{call: w.call, until: w.until}, out)
}

// refuseBelow answers a call whose level is not in force, and that must not raise it, because that cannot be undone: a
// query, a command from the background, or a command above lastOnDemand.
func (m *Machine) refuseBelow(level uint8, c *Call, out *Output) {
	why := m.whoIsBehind(level)
	if m.coming() >= level {
		if m.leads() {
			m.refuseFor(c, Busy, busyAfter, out)
		} else { // the leader may have heard less: then the level does not come, and it says who is missing
			m.redirect(c, out)
		}
		return
	}
	switch {
	case level <= lastOnDemand:
		why = cmp.Or(why, "this cluster has no rooms and read marks yet: run parleyd upgrade on one of its servers")
	case why == "":
		why = fmt.Sprintf("this needs feature level %d, which waits for parleyd upgrade on one of the servers", level)
	default:
		why = fmt.Sprintf("this needs feature level %d, which waits for parleyd upgrade; %s", level, why)
	}
	m.reply(c, Reply{Class: session.NotApplied, Code: string(OlderServer), Pos: m.pos(m.applied), Why: why}, out)
}

// whoIsBehind says what keeps a level from getting into force; nothing: "".
func (m *Machine) whoIsBehind(level uint8) string { return m.whoOf(m.behind(level)) }

// whoOf says what to do about members that are behind.
func (m *Machine) whoOf(behind []raft.ID) string {
	var older, silent []string
	for _, id := range behind {
		if m.levels.of(id) != 0 {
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
		return strings.Join(silent, ", ") + " did not say yet which version runs there: start it first"
	}
	return ""
}

// raise has the level that is needed put in force, once all know it.
func (m *Machine) raise(now time.Duration, out *Output) {
	level, due := m.raising()
	if !due || now < m.levels.askAt {
		return
	}
	m.levels.askAt = now + raiseEvery
	if m.leads() {
		m.askForBallast(chat.Raise{}, out)
		m.proposeOwn(now, m.raiseTo(level), out)
		return
	}
	out.Sends = append(out.Sends,
		PeerMessage{From: m.cfg.Raft.ID, To: m.role.Leader, Presence: &Presence{Level: level}})
}

// raising says which level is needed, and whether there is anything to be done about it.
func (m *Machine) raising() (level uint8, due bool) {
	level = m.levels.asked
	switch {
	case m.unfit() || m.role.Leader == 0:
		return level, false
	case m.leads():
		if !m.ready || m.resigning || max(level, m.cfg.Level) <= m.chat.Level() {
			return level, false
		}
		return m.coming(), m.coming() > m.chat.Level()
	}
	return level, level > m.chat.Level()
}

func (m *Machine) raiseDeadline() time.Duration {
	if _, due := m.raising(); due {
		return m.levels.askAt
	}
	return never
}
