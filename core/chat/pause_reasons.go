package chat

import (
	"slices"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// A bot or webhook can be paused for several reasons at once, and resuming must undo exactly what one of them stopped.
// From feature level 14 on, each paused bot or webhook therefore lists its reasons, and works again when the list is
// empty. A pause changes nothing else: a bot's devices stay signed in, and are refused until then.

// pause is one reason why a bot or webhook is paused.
type pause struct {
	event   RevocationEvent
	account UID // whose access has ended
	root    UID // the bot or webhook that the event stopped. This one is the same, or was created with its token
}

// pauseReasons holds the reasons of a bot or webhook. Invariant: it is paused.
type pauseReasons struct {
	program UID
	reasons string
}

func (v pauseReasons) list() []pause { return codec.DecodeAll(v.reasons, (*pause).fields) }

func (v pauseReasons) isWellFormed() bool {
	list := v.list()
	isInvalid := func(why pause) bool { return why.event >= onBotStop }
	return list != nil && encodePauses(list) == v.reasons && !slices.ContainsFunc(list, isInvalid)
}

func encodePauses(list []pause) string { return codec.EncodeAll(list, (*pause).fields) }

func (p *pause) fields(v *codec.Visitor) {
	v.Byte(&p.event)
	v.Number(&p.account, &p.root)
}

func (cs credentials) reasonsOf(p *program) []pause {
	if v, found := findRow(cs.s.access.reasons, rowKey{uint64(p.account.uid)}); found {
		return v.list()
	}
	if cause := cs.s.pauseOf(p.account.uid); cause != 0 {
		return []pause{cs.inferReason(p, cause)}
	}
	return nil
}

// inferReason returns the reason for a pause of which only the cause is known, because it dates from level 13, a
// restore or a salvage.
func (cs credentials) inferReason(p *program, cause PauseReason) pause {
	s := cs.s
	switch cause {
	case PausedByRevocation:
		return pause{event: OnNewPassword, root: p.account.uid}
	case PausedByDeparture:
		return pause{event: OnDeparture, root: p.account.uid}
	}
	root := p
	for range s.programs.all { // bots can hold each other's tokens, so bound the walk
		if holder := s.program(root.responsible); holder != nil && s.isPaused(holder.account) {
			root = holder
		}
	}
	if holder := s.byUID(root.responsible); holder != nil && !holder.suspended && s.sso.isLinked(holder) {
		return pause{OnSSODoubt, holder.uid, root.account.uid}
	}
	return pause{OnSuspension, root.responsible, root.account.uid}
}

// setReasons stores the reasons, and the one that lists show: the first that doesn't end automatically.
func (cs credentials) setReasons(p *program, list []pause) {
	s := cs.s
	uid := p.account.uid
	if len(list) == 0 {
		removeRow(s, &s.pauses, rowKey{uint64(uid)})
		removeRow(s, &s.access.reasons, rowKey{uint64(uid)})
		return
	}
	shown := max(0, slices.IndexFunc(list, func(why pause) bool { return revocationTable[why.event].reason != PausedBySuspension }))
	putRow(s, &s.pauses, pausedProgram{uid, revocationTable[list[shown].event].reason})
	putRow(s, &s.access.reasons, pauseReasons{uid, encodePauses(list)})
}

// pause adds a reason to a bot or webhook.
func (cs credentials) pause(x execution, p *program, why pause) {
	s := cs.s
	earlier := cs.reasonsOf(p)
	if !slices.Contains(earlier, why) {
		cs.setReasons(p, append(earlier, why))
	}
	cs.noteProgram(p, StopPaused, earlier != nil)
	if earlier != nil {
		return
	}
	a := p.account
	if b := s.botRecord(a.uid); b.refusal.Error == PausedRefusal { // that was during an earlier pause
		b.refusal = BotRefusal{}
		putRow(s, &s.bots, b)
	}
	for _, d := range a.devices {
		if !s.fenced(d) {
			x.out.Endings = append(x.out.Endings, Ending{Device: d.id, Reason: BotPaused})
		}
	}
	if a.holder() != nil { // it is running, and a refused feed never reaches the log
		cs.noteRefused(x.at, a, "feed")
	}
}

// restorePause pauses a bot or webhook for a restore or a salvage.
func (cs credentials) restorePause(x execution, p *program, cause PauseReason) {
	if cause != PausedBySuspension || cs.reasonsOf(p) == nil {
		cs.pause(x, p, cs.inferReason(p, cause))
	}
}

// dropReasons removes the matching reasons from a bot or webhook, and the same ones from whatever stopped with it.
func (cs credentials) dropReasons(p *program, matches func(pause) bool) {
	all := cs.reasonsOf(p)
	left := slices.DeleteFunc(slices.Clone(all), matches)
	if len(left) == len(all) {
		return
	}
	cs.setReasons(p, left)
	if len(left) == 0 {
		cs.noteProgram(p, StopResumed, false)
	} else {
		cs.noteProgram(p, StopPaused, true)
	}
	for _, other := range cs.s.programs.all {
		if !p.isHook() && other.hasToken() && cs.wasCreatedWith(p, other.credential()) {
			cs.dropReasons(other, func(why pause) bool { return matches(why) && slices.Contains(all, why) })
		}
	}
}

// resume ends the pause of a bot or webhook because the caller has decided that its token is safe.
func (cs credentials) resume(x execution, p *program) {
	if cs.s.level < levelPauseReasons {
		cs.s.endPause(p)
		return
	}
	cs.dropReasons(p, func(pause) bool { return true })
	cs.unwatch(p)
	if x.by() == p.responsible { // an intruder could otherwise resume what another stolen device knew
		cs.addCaller(x, p.credential())
	}
}

// lift ends the pauses that these events of an account have caused, because the account has access again.
func (cs credentials) lift(a *account, events ...RevocationEvent) {
	if cs.s.level < levelPauseReasons {
		cs.s.endSuspensionPauses(a)
		return
	}
	for _, stopped := range slices.Clone(cs.s.pauses) {
		cs.dropReasons(cs.s.program(stopped.account), func(why pause) bool {
			return why.account == a.uid && slices.Contains(events, why.event)
		})
	}
}

// entrust lets a departing user keep a bot or webhook working. Deleting that user later doesn't stop the webhook.
func (cs credentials) entrust(p *program, leaver *account) {
	cs.dropReasons(p, func(why pause) bool {
		return why.account == leaver.uid && revocationTable[why.event].reason == PausedBySuspension
	})
	cs.unwatch(p)
	if c := p.credential(); c.kind == HookCredential {
		cs.setKnowers(c, slices.DeleteFunc(cs.knowersOf(c), func(k knower) bool { return k.account == leaver.uid })...)
	}
}

// tokenEnded is called when the token of a bot or webhook has been replaced or revoked.
func (cs credentials) tokenEnded(p *program, old knower) {
	cs.setReasons(p, nil)
	cs.unwatch(p)
	if c := p.credential(); c.kind == BotCredential {
		cs.bequeath(old, c)
	} else {
		cs.forget(c)
	}
}

func (v *pauseReasons) columns(c *columnVisitor) {
	c.number("account", &v.program)
	c.blob("reasons", &v.reasons)
}

func (v pauseReasons) key() rowKey  { return rowKey{uint64(v.program)} }
func (v pauseReasons) row() row.Row { return rowOf(pauseReasonsTable, &v) }

var pauseReasonsTable = &row.Table{
	Name: "pause_reason", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(pauseReasons)),
}

// Deleting a bot needs no work here, because setToken deletes the row.
var pauseReasonsState = unownedRowSetTable(pauseReasonsTable, Level14,
	func(s *State) *rowSet[pauseReasons] { return &s.access.reasons },
	validatingDecoder(func(s *State, v pauseReasons) bool {
		return s.pauseOf(v.program) != 0 && v.isWellFormed()
	})).onRestore(restoresTokens)
