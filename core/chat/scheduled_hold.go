package chat

import "slices"

// ReviewLabel is the Scheduled.Label of an item that is Held because somebody's access to the account was revoked. Such
// an item has no Due, and its LastDue is the time for which it was scheduled.
const ReviewLabel = "review"

// HoldScheduled holds an account's scheduled messages and reminders until their writer sends, reschedules or cancels
// them. Result.Discarded counts the newly held items.
//
// Send it after the command that revokes a password, device or token, when an intruder can no longer schedule anything.
// It covers the whole account, because an intruder may have used devices or tokens that no longer exist.
type HoldScheduled struct {
	Name string // empty: the caller's own account. Only administrators and operators may name another
}

func (HoldScheduled) info() Info {
	return Info{
		Kind: 229, Name: "holdscheduled", Level: Safeguards, From: FromAccounts | FromOperators, Rate: Unlimited,
		WhenDiskIsShort: true,
	}
}

func (c HoldScheduled) appendTo(b []byte) []byte { return appendText(b, c.Name) }

func (HoldScheduled) decode(r *reader) Command { return HoldScheduled{Name: r.text()} }

func (c HoldScheduled) apply(s *State, x execution) {
	a, code := s.deviceOwner(x.device, c.Name)
	if code != OK {
		x.out.Result.Code = code
		return
	}
	held := s.Schedules().holdForReview(a, x.out)
	x.out.Result = Result{UID: a.uid, Discarded: held}
	if held > 0 && a.uid != x.by() {
		x.out.Name = a.name
	}
}

func (HoldScheduled) audit(out *Outcome) string {
	if out.Name == "" {
		return ""
	}
	return "held the scheduled messages of " + out.Name + " for review"
}

// holdForReview clears the due time of an account's items, which also invalidates any Fire that is in flight. A status
// still expires, because that sends nothing.
func (l Schedules) holdForReview(a *account, out *Outcome) (held uint64) {
	for _, waiting := range slices.Clone(l.agenda(a.uid).due) {
		if waiting.Kind == StatusEnd {
			continue
		}
		it := *waiting
		it.setState(Held)
		it.Label = ReviewLabel
		it.LastDue = it.Due
		it.Due = 0
		it.noteUntold(a, Held)
		l.put(it, out)
		held++
	}
	return held
}

// holdBotItems holds the items of the bots whose latest token went to a leaver, even if that token is already revoked.
// Otherwise they would be sent once the bot has a new token.
func (l Schedules) holdBotItems(leaver *account, out *Outcome) (held uint64) {
	for _, p := range l.s.programs.all {
		if p.maker == leaver.uid && p.account != leaver {
			held += l.holdForReview(p.account, out)
		}
	}
	return held
}
