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

func (rv *Revocations) reasonsOf(p *program) []pause {
	if v, found := findRow(rv.reasons, rowKey{uint64(p.account.uid)}); found {
		return v.list()
	}
	if cause := rv.pauseOf(p.account.uid); cause != 0 {
		return []pause{rv.inferReason(p, cause)}
	}
	return nil
}

// inferReason returns the reason for a pause of which only the cause is known, because it dates from level 13, a
// restore or a salvage.
func (rv *Revocations) inferReason(p *program, cause PauseReason) pause {
	s := rv.s
	switch cause {
	case PausedByRevocation:
		return pause{event: OnNewPassword, root: p.account.uid}
	case PausedByDeparture:
		return pause{event: OnDeparture, root: p.account.uid}
	}
	root := p
	for range s.bots.all { // bots can hold each other's tokens, so bound the walk
		if holder := s.bots.find(root.responsible); holder != nil && rv.isPaused(holder.account) {
			root = holder
		}
	}
	if holder := s.byUID(root.responsible); holder != nil && !holder.suspended && s.sso.isLinked(holder) {
		return pause{OnSSODoubt, holder.uid, root.account.uid}
	}
	return pause{OnSuspension, root.responsible, root.account.uid}
}

// setReasons stores the reasons, and the one that lists show: the first that doesn't end automatically.
func (rv *Revocations) setReasons(p *program, list []pause) {
	s := rv.s
	uid := p.account.uid
	if len(list) == 0 {
		removeRow(s, &rv.pauses, rowKey{uint64(uid)})
		removeRow(s, &rv.reasons, rowKey{uint64(uid)})
		return
	}
	shown := max(0, slices.IndexFunc(list, func(why pause) bool { return revocationTable[why.event].reason != PausedBySuspension }))
	putRow(s, &rv.pauses, pausedProgram{uid, revocationTable[list[shown].event].reason})
	putRow(s, &rv.reasons, pauseReasons{uid, encodePauses(list)})
}

// pause adds a reason to a bot or webhook.
func (rv *Revocations) pause(x execution, p *program, why pause) {
	s := rv.s
	earlier := rv.reasonsOf(p)
	if !slices.Contains(earlier, why) {
		rv.setReasons(p, append(earlier, why))
	}
	rv.noteProgram(p, StopPaused, earlier != nil)
	if earlier != nil {
		return
	}
	a := p.account
	if b := s.bots.record(a.uid); b.refusal.Error == PausedRefusal { // that was during an earlier pause
		b.refusal = BotRefusal{}
		putRow(s, &s.bots.records, b)
	}
	for _, d := range a.devices {
		if !s.fenced(d) {
			x.out.Endings = append(x.out.Endings, Ending{Device: d.id, Reason: BotPaused})
		}
	}
	if a.holder() != nil { // it is running, and a refused feed never reaches the log
		rv.noteRefused(x.at, a, "feed")
	}
}

// restorePause pauses a bot or webhook for a restore or a salvage.
func (rv *Revocations) restorePause(x execution, p *program, cause PauseReason) {
	if cause != PausedBySuspension || rv.reasonsOf(p) == nil {
		rv.pause(x, p, rv.inferReason(p, cause))
	}
}

// dropReasons removes the matching reasons from a bot or webhook, and the same ones from whatever stopped with it.
func (rv *Revocations) dropReasons(p *program, matches func(pause) bool) {
	all := rv.reasonsOf(p)
	left := slices.DeleteFunc(slices.Clone(all), matches)
	if len(left) == len(all) {
		return
	}
	rv.setReasons(p, left)
	if len(left) == 0 {
		rv.noteProgram(p, StopResumed, false)
	} else {
		rv.noteProgram(p, StopPaused, true)
	}
	for _, other := range rv.s.bots.all {
		if !p.isHook() && other.hasToken() && rv.wasCreatedWith(p, other.credential()) {
			rv.dropReasons(other, func(why pause) bool { return matches(why) && slices.Contains(all, why) })
		}
	}
}

// resume ends the pause of a bot or webhook because the caller has decided that its token is safe.
func (rv *Revocations) resume(x execution, p *program) {
	if rv.s.level < levelPauseReasons {
		rv.endPause(p)
		return
	}
	rv.dropReasons(p, func(pause) bool { return true })
	rv.unwatch(p)
	if x.by() == p.responsible { // an intruder could otherwise resume what another stolen device knew
		rv.addCaller(x, p.credential())
	}
}

// lift ends the pauses that these events of an account have caused, because the account has access again.
func (rv *Revocations) lift(a *account, events ...RevocationEvent) {
	if rv.s.level < levelPauseReasons {
		rv.endSuspensionPauses(a)
		return
	}
	for _, stopped := range slices.Clone(rv.pauses) {
		rv.dropReasons(rv.s.bots.find(stopped.account), func(why pause) bool {
			return why.account == a.uid && slices.Contains(events, why.event)
		})
	}
}

// entrust lets a departing user keep a bot or webhook working. Deleting that user later doesn't stop the webhook.
func (rv *Revocations) entrust(p *program, leaver *account) {
	rv.dropReasons(p, func(why pause) bool {
		return why.account == leaver.uid && revocationTable[why.event].reason == PausedBySuspension
	})
	rv.unwatch(p)
	if c := p.credential(); c.kind == HookCredential {
		rv.setKnowers(c, slices.DeleteFunc(rv.knowersOf(c), func(k knower) bool { return k.account == leaver.uid })...)
	}
}

// tokenEnded is called when the token of a bot or webhook has been replaced or revoked.
func (rv *Revocations) tokenEnded(p *program, old knower) {
	rv.setReasons(p, nil)
	rv.unwatch(p)
	if c := p.credential(); c.kind == BotCredential {
		rv.bequeath(old, c)
	} else {
		rv.forget(c)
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
	func(s *State) *rowSet[pauseReasons] { return &s.revocations.reasons },
	validatingDecoder(func(s *State, v pauseReasons) bool {
		return s.revocations.pauseOf(v.program) != 0 && v.isWellFormed()
	})).onRestore(restoresTokens)
