package chat

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// A bot or webhook is paused when someone who knows its token loses access (see revocation_plan.go). The token can then
// neither read nor write, but it stays valid, so that one command restores a team's alerts if the token is known to be
// safe. pauseReasons records the reasons, and revocation_stops.go notifies the users who can end the pause.

// Paused means that the bot or webhook is paused, because the access of someone who knew its token has ended.
// Rejected: replace the token with `parley bot token NAME` or `parley hook take ROOM NAME --new-url`. If it is safe, keep it with
// `parley bot resume NAME` or `parley hook resume ROOM NAME`.
const Paused Code = "E_PAUSED"

// PauseReason is the reason why a bot or webhook is paused, or 0 if it is not.
type PauseReason uint8

const (
	// PausedByRevocation means that the token holder's password or token was changed, or one of the holder's devices
	// was signed out.
	PausedByRevocation PauseReason = iota + 1
	// PausedBySuspension means that the token holder is suspended, or was rejected by the identity provider without a
	// clear reason. It is the only pause that ends automatically.
	PausedBySuspension
	// PausedByDeparture means that the token holder has left the team or the webhook's room, or has lost a role.
	PausedByDeparture
)

// pauseTexts holds the wording of each PauseReason. Apply stores it in notices, so it can change only at a new feature
// level.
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

// Explanation returns the text that follows "is paused, because" in a notice.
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

// pausedIntegration records that a bot or webhook is paused. Invariant: it has a token.
type pausedIntegration struct {
	account UID
	cause   PauseReason
}

func (rv *Revocations) pauseOf(uid UID) PauseReason {
	paused, _ := findRow(rv.pauses, rowKey{uint64(uid)})
	return paused.cause
}

func (rv *Revocations) isPaused(a *account) bool { return a.program && rv.pauseOf(a.uid) != 0 }

// hookCLIArguments returns the room and name of a webhook, formatted as arguments for the `parley hook` commands.
func (rv *Revocations) hookCLIArguments(hook *integration) string {
	return strings.TrimPrefix(rv.s.rooms.byID(hook.room).name, "#") + " " + hook.account.name
}

// postHookNotice posts a notice in a webhook's room, unless the room is archived.
func (rv *Revocations) postHookNotice(x execution, hook *integration, text string) {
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

func (rv *Revocations) refuseResume(x execution, p *integration) Code {
	switch {
	case x.device != nil && x.caller().program: // only a person may decide that a token is safe, so reject bots
		return NotAllowed
	case p == nil || !p.hasToken():
		return NoSuchHook
	case x.device == nil:
		return OK
	case !p.isHook() && !x.caller().admin:
		return NotAdmin
	case p.isHook() && rv.s.bots.findManagedHook(x.caller(), p.account.uid) == nil:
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

func (v *pausedIntegration) columns(c *columnVisitor) {
	c.number("account", &v.account)
	c.number("cause", &v.cause)
}

func (v pausedIntegration) key() rowKey  { return rowKey{uint64(v.account)} }
func (v pausedIntegration) row() row.Row { return rowOf(pausedIntegrationTable, &v) }

var pausedIntegrationTable = &row.Table{
	Name: "paused_program", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(pausedIntegration)),
}

// Deleting a bot needs no work here, because setToken deletes the row.
var pausedProgramState = unownedRowSetTable(pausedIntegrationTable, Level13,
	func(s *State) *rowSet[pausedIntegration] { return &s.revocations.pauses },
	validatingDecoder(func(s *State, v pausedIntegration) bool {
		return s.bots.HasToken(v.account) && v.cause != 0 && v.cause.IsValid()
	})).onRestore(restoresTokens)

// A bot or webhook can be paused for several reasons at once, and ending one of them must not end the others. From
// feature level 14 on, each paused bot or webhook therefore has a list of reasons, and works again when the list is
// empty. A pause changes nothing else: a bot's devices stay signed in, but their calls are rejected until it ends.

// pauseRecord is one reason why a bot or webhook is paused.
type pauseRecord struct {
	event   RevocationEvent
	account UID // the account whose access has ended
	// rootIntegration is the bot or webhook that the event paused directly. It is either this one, or the bot whose
	// token was used to create this one.
	rootIntegration UID
}

// pauseReasons is the stored list of reasons why a bot or webhook is paused. Invariant: the bot or webhook is paused.
type pauseReasons struct {
	integrationUID UID
	encodedReasons string
}

func (v pauseReasons) list() []pauseRecord {
	return codec.DecodeAll(v.encodedReasons, (*pauseRecord).fields)
}

func (v pauseReasons) isWellFormed() bool {
	list := v.list()
	isInvalid := func(why pauseRecord) bool { return why.event >= onBotStop }
	return list != nil && encodePauses(list) == v.encodedReasons && !slices.ContainsFunc(list, isInvalid)
}

func encodePauses(list []pauseRecord) string { return codec.EncodeAll(list, (*pauseRecord).fields) }

func (p *pauseRecord) fields(v *codec.Visitor) {
	v.Byte(&p.event)
	v.Number(&p.account, &p.rootIntegration)
}

func (rv *Revocations) pauseReasonsOf(p *integration) []pauseRecord {
	if v, found := findRow(rv.pauseReasons, rowKey{uint64(p.account.uid)}); found {
		return v.list()
	}
	if cause := rv.pauseOf(p.account.uid); cause != 0 {
		return []pauseRecord{rv.inferPauseReason(p, cause)}
	}
	return nil
}

// inferPauseReason reconstructs the details of a pause for which only the PauseReason is stored, because it comes from
// feature level 13, a restore or a salvage.
func (rv *Revocations) inferPauseReason(p *integration, cause PauseReason) pauseRecord {
	s := rv.s
	switch cause {
	case PausedByRevocation:
		return pauseRecord{event: OnNewPassword, rootIntegration: p.account.uid}
	case PausedByDeparture:
		return pauseRecord{event: OnDeparture, rootIntegration: p.account.uid}
	}
	root := p
	for range s.bots.each { // bots can hold each other's tokens, so bound the walk
		if holder := s.bots.find(root.responsible); holder != nil && rv.isPaused(holder.account) {
			root = holder
		}
	}
	if holder := s.byUID(root.responsible); holder != nil && !holder.suspended && s.sso.isLinked(holder) {
		return pauseRecord{OnSSODoubt, holder.uid, root.account.uid}
	}
	return pauseRecord{OnSuspension, root.responsible, root.account.uid}
}

// setPauseReasons stores the reasons why a bot or webhook is paused, and resumes it if there are none. It also stores
// the reason that clients display, which is the first one that doesn't end automatically.
func (rv *Revocations) setPauseReasons(p *integration, list []pauseRecord) {
	s := rv.s
	uid := p.account.uid
	if len(list) == 0 {
		removeRow(s, &rv.pauses, rowKey{uint64(uid)})
		removeRow(s, &rv.pauseReasons, rowKey{uint64(uid)})
		return
	}
	shown := max(0, slices.IndexFunc(list, func(why pauseRecord) bool { return revocationTable[why.event].reason != PausedBySuspension }))
	putRow(s, &rv.pauses, pausedIntegration{uid, revocationTable[list[shown].event].reason})
	putRow(s, &rv.pauseReasons, pauseReasons{uid, encodePauses(list)})
}

// pause pauses a bot or webhook, or adds another reason if it is already paused.
func (rv *Revocations) pause(x execution, p *integration, why pauseRecord) {
	s := rv.s
	earlier := rv.pauseReasonsOf(p)
	if !slices.Contains(earlier, why) {
		rv.setPauseReasons(p, append(earlier, why))
	}
	rv.recordIntegrationChange(p, StopPaused, earlier != nil)
	if earlier != nil {
		return
	}
	a := p.account
	if b := s.bots.record(a.uid); b.lastError.Error == PausedRefusal { // the recorded rejection belongs to an earlier pause
		b.lastError = BotRefusal{}
		s.bots.putRecord(b)
	}
	for _, d := range a.devices {
		if !s.fenced(d) {
			x.out.Endings = append(x.out.Endings, Ending{Device: d.id, Reason: BotPaused})
		}
	}
	// Record the rejection now if the bot is connected, because its rejected feed request will never reach the log.
	if a.holder() != nil {
		rv.noteRefused(x.at, a, "feed")
	}
}

// pauseAfterRestore pauses a bot or webhook during a restore from a backup or the recovery of a corrupt store.
func (rv *Revocations) pauseAfterRestore(x execution, p *integration, cause PauseReason) {
	if cause != PausedBySuspension || rv.pauseReasonsOf(p) == nil {
		rv.pause(x, p, rv.inferPauseReason(p, cause))
	}
}

// dropPauseReasons removes the matching pause reasons from a bot or webhook, and from the bots and webhooks that were
// paused along with it.
func (rv *Revocations) dropPauseReasons(p *integration, matches func(pauseRecord) bool) {
	all := rv.pauseReasonsOf(p)
	left := slices.DeleteFunc(slices.Clone(all), matches)
	if len(left) == len(all) {
		return
	}
	rv.setPauseReasons(p, left)
	if len(left) == 0 {
		rv.recordIntegrationChange(p, StopResumed, false)
	} else {
		rv.recordIntegrationChange(p, StopPaused, true)
	}
	for other := range rv.s.bots.each {
		if !p.isHook() && other.hasToken() && rv.wasCreatedWith(p, other.credential()) {
			rv.dropPauseReasons(other, func(why pauseRecord) bool { return matches(why) && slices.Contains(all, why) })
		}
	}
}

// resume ends the pause of a bot or webhook because the caller has decided that its token is safe.
func (rv *Revocations) resume(x execution, p *integration) {
	if rv.s.level < levelPauseReasons {
		rv.endPause(p)
		return
	}
	rv.dropPauseReasons(p, func(pauseRecord) bool { return true })
	rv.unwatch(p)
	// Record that this device knows the token. Otherwise an intruder could resume it permanently from a second stolen
	// device.
	if x.callerUID() == p.responsible {
		rv.addCallerAsKnower(x, p.credential())
	}
}

// endPausesCausedBy ends the pauses of bots and webhooks that the given events caused, because the account has regained
// access.
func (rv *Revocations) endPausesCausedBy(a *account, events ...RevocationEvent) {
	if rv.s.level < levelPauseReasons {
		rv.endSuspensionPauses(a)
		return
	}
	for _, stopped := range slices.Clone(rv.pauses) {
		rv.dropPauseReasons(rv.s.bots.find(stopped.account), func(why pauseRecord) bool {
			return why.account == a.uid && slices.Contains(events, why.event)
		})
	}
}

// keepRunningAfterOffboarding keeps a bot or webhook working although a user who knows its token is being offboarded.
// Deleting that user later doesn't pause the webhook.
func (rv *Revocations) keepRunningAfterOffboarding(p *integration, leaver *account) {
	rv.dropPauseReasons(p, func(why pauseRecord) bool {
		return why.account == leaver.uid && revocationTable[why.event].reason == PausedBySuspension
	})
	rv.unwatch(p)
	if c := p.credential(); c.kind == HookCredential {
		rv.setKnowers(c, slices.DeleteFunc(rv.knowersOf(c), func(k knower) bool { return k.account == leaver.uid })...)
	}
}

// onTokenEnded clears the pause and updates the records of who knows the token, after the token of a bot or webhook was
// replaced or revoked.
func (rv *Revocations) onTokenEnded(p *integration, old knower) {
	rv.setPauseReasons(p, nil)
	rv.unwatch(p)
	if c := p.credential(); c.kind == BotCredential {
		rv.passKnowledgeToApprovers(old, c)
	} else {
		rv.deleteKnowers(c)
	}
}

func (v *pauseReasons) columns(c *columnVisitor) {
	c.number("account", &v.integrationUID)
	c.blob("reasons", &v.encodedReasons)
}

func (v pauseReasons) key() rowKey  { return rowKey{uint64(v.integrationUID)} }
func (v pauseReasons) row() row.Row { return rowOf(pauseReasonsTable, &v) }

var pauseReasonsTable = &row.Table{
	Name: "pause_reason", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(pauseReasons)),
}

// Deleting a bot needs no work here, because setToken deletes the row.
var pauseReasonsState = unownedRowSetTable(pauseReasonsTable, Level14,
	func(s *State) *rowSet[pauseReasons] { return &s.revocations.pauseReasons },
	validatingDecoder(func(s *State, v pauseReasons) bool {
		return s.revocations.pauseOf(v.integrationUID) != 0 && v.isWellFormed()
	})).onRestore(restoresTokens)

// takeOver makes the caller responsible for a webhook and ends its pause. Unless hash is a new token, the record of who
// knows the URL is kept.
func (rv *Revocations) takeOver(x execution, p *integration, hash InviteHash) {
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

// Only administrators receive bot tokens, and they may read whatever a bot reads. A former administrator still knows
// the tokens, but must never be able to read more through a bot than directly. A bot that has no additional access
// keeps working, but is watched: any log entry that gives it more access pauses it. Resuming the bot stops the watch.

// watchedBot is a bot whose token is known to an account that is not an administrator.
type watchedBot struct{ bot, tokenHolder UID }

// botHasMoreAccess reports whether a bot can read or do something that an account can't.
func botHasMoreAccess(bot, a *account) bool {
	isHidden := func(m *membership) bool {
		return !m.room.readableBy(a) || (m.room.private && m.firstReadableSeq() < m.room.member(a).firstReadableSeq())
	}
	isWithOthers := func(c *conversation) bool { return c.partner(bot) != a && c.partner(bot) != bot }
	hasHigherRole := bot.admin || (a.isGuest() && !bot.isGuest())
	return hasHigherRole || slices.ContainsFunc(bot.rooms, isHidden) || slices.ContainsFunc(bot.conversations, isWithOthers)
}

func (rv *Revocations) checkWatchedBots(x execution) {
	s := rv.s
	for _, w := range slices.Clone(rv.watchedBots) {
		bot := s.bots.find(w.bot)
		a := s.byUID(w.tokenHolder)
		if a.isLiving() && !a.admin && !botHasMoreAccess(bot.account, a) {
			continue
		}
		removeRow(s, &rv.watchedBots, w.key())
		if a.isLiving() && !a.admin {
			p := revocationPlanner{Revocations: rv, revocation: &revocation{event: OnDemotion, account: a},
				rule: &revocationTable[OnDemotion], shared: rv.transferableCredentials()}
			p.addStepsFor(bot.credential(), 0)
			rv.executeRevocation(x, *p.revocation)
		}
	}
}

func (rv *Revocations) unwatch(p *integration) { removeRowsOf(rv.s, &rv.watchedBots, p.account) }

func (rv *Revocations) watch(w watchedBot) { putRow(rv.s, &rv.watchedBots, w) }

// watchExistingBot starts watching an existing bot whose token holder is not an administrator. It runs when feature
// level 14 is enabled, which must not pause anything, so the administrators are only warned about a working bot that
// already has more access than its holder. If such a bot is already paused, it stays paused when its holder is resumed.
func (rv *Revocations) watchExistingBot(p *integration) {
	holder := rv.s.byUID(p.responsible)
	isBot := p.hasToken() && !p.isHook()
	switch {
	case !isBot || !holder.isLiving() || holder.admin || holder.program:
	case !botHasMoreAccess(p.account, holder):
		putRow(rv.s, &rv.watchedBots, watchedBot{p.account.uid, holder.uid})
	case rv.isPaused(p.account):
		rv.pause(execution{}, p, pauseRecord{OnDemotion, holder.uid, p.account.uid})
	default:
		rv.recordIntegrationChange(p, StopContinues, false)
	}
}

func (v *watchedBot) columns(c *columnVisitor) {
	c.number("bot", &v.bot)
	c.number("knower", &v.tokenHolder)
}

func (v watchedBot) key() rowKey  { return rowKey{uint64(v.bot), uint64(v.tokenHolder)} }
func (v watchedBot) row() row.Row { return rowOf(watchedBotTable, &v) }

var watchedBotTable = &row.Table{Name: "watched_bot", Key: 2, Hot: true, Later: true, Columns: columnsOf(new(watchedBot))}

// Deleting a token holder's account needs no work here, because checkWatchedBots deletes its rows in the same log
// entry.
var watchedBotState = rowSetTableSince(watchedBotTable, Level14,
	func(s *State) *rowSet[watchedBot] { return &s.revocations.watchedBots },
	validatingDecoder(func(s *State, v watchedBot) bool { return s.bots.HasToken(v.bot) && s.byUID(v.tokenHolder) != nil }),
).onRestore(restoresWatches)
