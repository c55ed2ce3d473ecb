package chat

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// A bot or webhook is paused when the access of someone who knows its token ends (see revocation_plan.go). The token
// then neither reads nor writes, but it stays valid, so that one command restores a team's alerts if the token is known
// to be safe. pauseReasons records why, and revocation_stops.go tells those who can act.

// Paused means that the bot or webhook is paused, because the access of someone who knew its token has ended.
// Rejected: replace the token with `parley bot token NAME` or `parley hook take ROOM NAME --new-url`. If it is safe, keep it with
// `parley bot resume NAME` or `parley hook resume ROOM NAME`.
const Paused Code = "E_PAUSED"

// PauseReason is the reason why a bot or webhook is paused, or 0 if it is not.
type PauseReason uint8

const (
	// PausedByRevocation follows a change of the holder's password or token, or a forced sign-out.
	PausedByRevocation PauseReason = iota + 1
	// PausedBySuspension lasts while the holder is suspended, or is rejected by the identity provider without a clear
	// reason. It is the only pause that ends automatically.
	PausedBySuspension
	// PausedByDeparture follows the holder's departure from the team, from the webhook's room or from a role.
	PausedByDeparture
)

// Apply stores the reasons in notices, so they can change only at a new feature level.
var pauseTexts = [...]struct{ name, reason, reasonAtLevel13 string }{
	PausedByRevocation: {"revoked", "a device or token that knew its secret was signed out or replaced",
		"someone else may have had access to the account that holds its token"},
	PausedBySuspension: {"suspended", "someone who knows its secret is suspended or was signed out by the identity provider",
		"the holder of its token was suspended or signed out by the identity provider"},
	PausedByDeparture: {"departed", "someone who knows its secret has left, or has lost a room or a role",
		"the holder of its token has left or lost access"},
}

// IsValid reports whether p is 0 or a valid reason.
func (p PauseReason) IsValid() bool { return int(p) < len(pauseTexts) }

// String returns one word for the reason, or "" if there is none. An unknown reason counts as a departure.
func (p PauseReason) String() string { return pauseTexts[min(p, PausedByDeparture)].name }

// Explanation completes the phrase "is paused, because".
func (p PauseReason) Explanation() string { return pauseTexts[min(p, PausedByDeparture)].reason }

// MarshalText encodes the reason as its String.
func (p PauseReason) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// UnmarshalText is the inverse of MarshalText.
func (p *PauseReason) UnmarshalText(text []byte) error {
	for known := PauseReason(0); known.IsValid(); known++ {
		if known.String() == string(text) {
			*p = known
			return nil
		}
	}
	return fmt.Errorf("unknown reason for a pause: %.40q", text)
}

// pausedProgram records that a bot or webhook is paused. Invariant: it has a token.
type pausedProgram struct {
	account UID
	cause   PauseReason
}

func (rv *Revocations) pauseOf(uid UID) PauseReason {
	paused, _ := findRow(rv.pauses, rowKey{uint64(uid)})
	return paused.cause
}

func (rv *Revocations) isPaused(a *account) bool { return a.program && rv.pauseOf(a.uid) != 0 }

// hookArguments returns the room and name of a webhook as the parley command accepts them.
func (rv *Revocations) hookArguments(hook *program) string {
	return strings.TrimPrefix(rv.s.rooms.byID(hook.room).name, "#") + " " + hook.account.name
}

// postHookNotice posts a notice in a webhook's room, unless the room is archived.
func (rv *Revocations) postHookNotice(x execution, hook *program, text string) {
	if r := rv.s.rooms.byID(hook.room); !r.archived {
		rv.s.postToRoom(x.at, r, hook.account, Message{Notice: true, Body: text}, x.out)
	}
}

// ResumeProgram ends the pause of a bot or webhook, and keeps its token and holder. A bot can be resumed by an
// administrator, and a webhook by whoever may take it over. The command is idempotent.
type ResumeProgram struct {
	ID UID // the bot's UID, or the webhook's ID
}

func (ResumeProgram) info() Info {
	return Info{Kind: 147, Name: "resumeprogram", Level: Level13, From: FromAccounts | FromOperators,
		Rate: Unlimited, WhenDiskIsShort: true}
}

func (c ResumeProgram) fields(v *codec.Visitor) Command {
	v.Number(&c.ID)
	return c
}

func (c ResumeProgram) apply(s *State, x execution) {
	p := s.bots.find(c.ID)
	x.out.Result.Code = s.revocations.refuseResume(x, p)
	if x.out.Result.Code != OK {
		return
	}
	x.out.Result.UID = c.ID
	if s.revocations.pauseOf(c.ID) == 0 {
		return
	}
	s.revocations.resume(x, p)
	x.out.Name = "the bot " + p.account.name
	if p.isHook() {
		x.out.Name = "the webhook " + p.account.name + " of " + s.rooms.byID(p.room).name
	}
}

func (rv *Revocations) refuseResume(x execution, p *program) Code {
	switch {
	case x.device != nil && x.caller().program: // the decision that a token is safe belongs to a person
		return NotAllowed
	case p == nil || !p.hasToken():
		return NoSuchHook
	case x.device == nil:
		return OK
	case !p.isHook() && !x.caller().admin:
		return NotAdmin
	case p.isHook() && rv.s.bots.managedHook(x.caller(), p.account.uid) == nil:
		return NoSuchHook
	case x.caller().isGuest():
		return NotAllowed
	}
	return OK
}

func (ResumeProgram) audit(out *Outcome) string {
	if out.Name == "" {
		return ""
	}
	return "resumed " + out.Name
}

func (v *pausedProgram) columns(c *columnVisitor) {
	c.number("account", &v.account)
	c.number("cause", &v.cause)
}

func (v pausedProgram) key() rowKey  { return rowKey{uint64(v.account)} }
func (v pausedProgram) row() row.Row { return rowOf(pausedProgramTable, &v) }

var pausedProgramTable = &row.Table{
	Name: "paused_program", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(pausedProgram)),
}

// Deleting a bot needs no work here, because setToken deletes the row.
var pausedProgramState = unownedRowSetTable(pausedProgramTable, Level13,
	func(s *State) *rowSet[pausedProgram] { return &s.revocations.pauses },
	validatingDecoder(func(s *State, v pausedProgram) bool {
		return s.bots.HasToken(v.account) && v.cause != 0 && v.cause.IsValid()
	})).onRestore(restoresTokens)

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
	if v, found := findRow(rv.pauseReasons, rowKey{uint64(p.account.uid)}); found {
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
	for range s.bots.each { // bots can hold each other's tokens, so bound the walk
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
		removeRow(s, &rv.pauseReasons, rowKey{uint64(uid)})
		return
	}
	shown := max(0, slices.IndexFunc(list, func(why pause) bool { return revocationTable[why.event].reason != PausedBySuspension }))
	putRow(s, &rv.pauses, pausedProgram{uid, revocationTable[list[shown].event].reason})
	putRow(s, &rv.pauseReasons, pauseReasons{uid, encodePauses(list)})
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
	if b := s.bots.record(a.uid); b.lastError.Error == PausedRefusal { // that was during an earlier pause
		b.lastError = BotRefusal{}
		s.bots.putRecord(b)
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
	for other := range rv.s.bots.each {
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
	if x.callerUID() == p.responsible { // an intruder could otherwise resume what another stolen device knew
		rv.addCallerAsKnower(x, p.credential())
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
		rv.passKnowledgeToApprovers(old, c)
	} else {
		rv.deleteKnowers(c)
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
	func(s *State) *rowSet[pauseReasons] { return &s.revocations.pauseReasons },
	validatingDecoder(func(s *State, v pauseReasons) bool {
		return s.revocations.pauseOf(v.program) != 0 && v.isWellFormed()
	})).onRestore(restoresTokens)

// takeOver makes the caller the holder of a webhook and ends its pause. Unless hash is new, everyone who knew the URL
// still knows it.
func (rv *Revocations) takeOver(x execution, p *program, hash InviteHash) {
	knowers := rv.knowersOf(p.credential())
	if knowers == nil {
		knowers = rv.pastAndCurrentDevices(rv.s.byUID(p.responsible))
	}
	rv.s.bots.setResponsibleUser(p, x.callerUID())
	rv.resume(x, p)
	if hash != (InviteHash{}) && hash != p.hash {
		rv.s.bots.setToken(p, hash)
		knowers = nil
	}
	rv.setKnowers(p.credential(), append(knowers, rv.callerAsKnower(x, x.callerUID())...)...)
}

// Only administrators receive bot tokens, and they may read whatever a bot reads. Someone who loses that role still
// knows the tokens, but must never read more through a bot than they could themselves. A bot that reads nothing more
// keeps working, and is watched: the entry that gives it more to read pauses it. Resuming it ends the watch.

// watchedBot is a bot whose token is known to an account that is not an administrator.
type watchedBot struct{ bot, knower UID }

// readsMore reports whether a bot can read or do something that an account can't.
func readsMore(bot, a *account) bool {
	isHidden := func(m *membership) bool {
		return !m.room.readableBy(a) || (m.room.private && m.first() < m.room.member(a).first())
	}
	isWithOthers := func(c *conversation) bool { return c.partner(bot) != a && c.partner(bot) != bot }
	hasHigherRole := bot.admin || (a.isGuest() && !bot.isGuest())
	return hasHigherRole || slices.ContainsFunc(bot.rooms, isHidden) || slices.ContainsFunc(bot.conversations, isWithOthers)
}

func (rv *Revocations) checkWatchedBots(x execution) {
	s := rv.s
	for _, w := range slices.Clone(rv.watchedBots) {
		bot := s.bots.find(w.bot)
		a := s.byUID(w.knower)
		if a.isLiving() && !a.admin && !readsMore(bot.account, a) {
			continue
		}
		removeRow(s, &rv.watchedBots, w.key())
		if a.isLiving() && !a.admin {
			p := planner{Revocations: rv, revocation: &revocation{event: OnDemotion, account: a},
				rule: &revocationTable[OnDemotion], shared: rv.transferableCredentials()}
			p.decide(bot.credential(), 0)
			rv.carryOut(x, *p.revocation)
		}
	}
}

func (rv *Revocations) unwatch(p *program) { removeRowsOf(rv.s, &rv.watchedBots, p.account) }

func (rv *Revocations) watch(w watchedBot) { putRow(rv.s, &rv.watchedBots, w) }

// watchEarlier runs when feature level 14 is enabled. That must stop nothing, so the administrators are only told about
// a working bot that already reads more than its holder. A paused one must not start again when its holder is resumed.
func (rv *Revocations) watchEarlier(p *program) {
	holder := rv.s.byUID(p.responsible)
	isBot := p.hasToken() && !p.isHook()
	switch {
	case !isBot || !holder.isLiving() || holder.admin || holder.program:
	case !readsMore(p.account, holder):
		putRow(rv.s, &rv.watchedBots, watchedBot{p.account.uid, holder.uid})
	case rv.isPaused(p.account):
		rv.pause(execution{}, p, pause{OnDemotion, holder.uid, p.account.uid})
	default:
		rv.noteProgram(p, StopContinues, false)
	}
}

func (v *watchedBot) columns(c *columnVisitor) {
	c.number("bot", &v.bot)
	c.number("knower", &v.knower)
}

func (v watchedBot) key() rowKey  { return rowKey{uint64(v.bot), uint64(v.knower)} }
func (v watchedBot) row() row.Row { return rowOf(watchedBotTable, &v) }

var watchedBotTable = &row.Table{Name: "watched_bot", Key: 2, Hot: true, Later: true, Columns: columnsOf(new(watchedBot))}

// The entry that deletes a knower deletes its rows, in checkWatchedBots.
var watchedBotState = rowSetTableSince(watchedBotTable, Level14,
	func(s *State) *rowSet[watchedBot] { return &s.revocations.watchedBots },
	validatingDecoder(func(s *State, v watchedBot) bool { return s.bots.HasToken(v.bot) && s.byUID(v.knower) != nil }),
).onRestore(restoresWatches)
