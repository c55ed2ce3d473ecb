package chat

import (
	"fmt"
	"slices"

	"parley/core/chat/internal/codec"
)

// ReviewLabel is the Scheduled.Label of a scheduled message that is withheld for review because someone's access to the
// account was revoked. Such a message has no Due, and its LastDue is the time for which it was scheduled.
const ReviewLabel = "review"

// HoldScheduled holds an account's scheduled messages and reminders until their author sends, reschedules or cancels
// them. Result.Discarded counts the newly held items.
//
// It covers the whole account, because an intruder may have used devices or tokens that no longer exist. From feature
// level 13 on, revoking a password, device or token includes it. Below that level, send it afterwards.
type HoldScheduled struct {
	// Name is the account, or empty for the caller's own. Only administrators and operators may name another account.
	Name string
}

func (HoldScheduled) info() Info {
	return Info{
		Kind: 229, Name: "holdscheduled", Level: Level11, From: FromAccounts | FromOperators, Rate: Unlimited,
		WhenDiskIsShort: true,
	}
}

func (c HoldScheduled) fields(v *codec.Visitor) Command {
	v.Text(&c.Name)
	return c
}

func (c HoldScheduled) apply(s *State, x execution) {
	a, code := s.findDeviceOwner(x.device, c.Name)
	if code != OK {
		x.out.Result.Code = code
		return
	}
	held := s.schedules.holdAndAnnounce(x, a)
	x.out.Result = Result{UID: a.uid, Discarded: held}
	if held > 0 && a.uid != x.callerUID() {
		x.out.Name = a.name
	}
}

// holdAndAnnounce withholds an account's scheduled messages for review. For a bot, it also notifies the holder of the
// bot's token, unless that is the caller.
func (l *Schedules) holdAndAnnounce(x execution, a *account) (held uint64) {
	held = l.holdForReview(a, x.out)
	if held > 0 {
		l.notifyBotOwnerOfHold(x, a)
	}
	return held
}

func (l *Schedules) notifyBotOwnerOfHold(x execution, a *account) {
	if a.program {
		others := slices.DeleteFunc(l.s.responsibleUsers(a), func(holder *account) bool { return holder.uid == x.callerUID() })
		l.announceHold(x.at, others, a, "someone else may have had access to the bot")
	}
}

func (HoldScheduled) audit(out *Outcome) string {
	if out.Name == "" {
		return ""
	}
	return "held the scheduled messages of " + out.Name + " for review"
}

// holdForReview withholds an account's scheduled messages and reminders by clearing their due times, which also
// invalidates any Fire in flight. It skips a status expiry, because that sends nothing.
func (l *Schedules) holdForReview(a *account, out *Outcome) (held uint64) {
	for _, waiting := range slices.Clone(l.scheduleOf(a.uid).due) {
		if waiting.sendsMessage() {
			l.holdItemForReview(a, waiting, out)
			held++
		}
	}
	return held
}

// holdItemForReview withholds one item for review, unless it is already held.
func (l *Schedules) holdItemForReview(a *account, it *scheduledItem, out *Outcome) {
	l.s.revocations.recordStop(describeScheduledItem(a, it, StopPaused))
	if it.Due != 0 {
		l.hold(*it, ReviewLabel, out)
	}
}

func (l *Schedules) hold(it scheduledItem, label string, out *Outcome) {
	it.setState(Held)
	it.Label = label
	it.LastDue = it.Due
	it.Due = 0
	it.markUnreported(l.s.byUID(it.account), Held)
	l.put(it, out)
}

// holdDepartedUsersBotItems withholds the scheduled messages of the bots whose latest token was issued to a departing
// user, even if that token is already revoked. Otherwise they would be sent once the bot has a new token.
func (l *Schedules) holdDepartedUsersBotItems(x execution, leaver, successor *account) (held uint64) {
	for p := range l.s.bots.each {
		if !p.wasIssuedTo(leaver) {
			continue
		}
		if n := l.holdForReview(p.account, x.out); n > 0 {
			held += n
			l.announceHold(x.at, l.s.successorOrAdmins(successor), p.account, "the holder of its token was offboarded")
		}
	}
	return held
}

// wasIssuedTo reports whether the given account, other than the bot itself, received this bot's latest token. Unlike
// isHeldBy, it ignores whether that token has been revoked since.
func (p *integration) wasIssuedTo(a *account) bool { return p.responsible == a.uid && p.account != a }

// successorOrAdmins returns the users who are responsible for a departing user's bots until those have new tokens.
// successor may be nil.
func (s *State) successorOrAdmins(successor *account) (list []*account) {
	if successor != nil {
		return []*account{successor}
	}
	for _, a := range s.accounts {
		if s.admin.isActive(a) && len(list) < maxNotifiedManagers {
			list = append(list, a)
		}
	}
	return list
}

// announceHold tells the given users if a bot has scheduled messages that are withheld for review, because the bot
// itself receives no notices.
func (l *Schedules) announceHold(at Stamp, to []*account, bot *account, why string) {
	if at.Level < levelHoldNotices {
		return
	}
	if held := count(l.scheduleOf(bot.uid).items, (*scheduledItem).isInReview); held > 0 {
		l.queueNotice(to, fmt.Sprintf("Scheduled messages of the bot %s are held for review (%d in total), because %s. "+
			"To resume or cancel them, sign in with the bot's token and run `parley later`.", bot.name, held, why))
	}
}

func (it *scheduledItem) sendsMessage() bool { return it.Kind != StatusExpiry }

func (it *scheduledItem) isInReview() bool { return it.State == Held && it.Label == ReviewLabel }

// BotItems counts a bot's scheduled messages and reminders that have a due time.
type BotItems struct {
	Bot   string
	Items uint64
}

// botItemsOf counts, for each bot whose token a departing user received, the scheduled messages that offboarding would
// withhold for review.
func (l *Schedules) botItemsOf(leaver *account) (list []BotItems) {
	for p := range l.s.bots.each {
		if !p.wasIssuedTo(leaver) {
			continue
		}
		if n := count(l.scheduleOf(p.account.uid).due, (*scheduledItem).sendsMessage); n > 0 {
			list = append(list, BotItems{p.account.name, uint64(n)})
		}
	}
	return list
}
