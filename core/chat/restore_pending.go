package chat

import (
	"fmt"
	"slices"

	"parley/core/chat/internal/codec"
)

// Whatever was pending in a backup may have happened since, and no later state reliably shows whether it has. A restore
// therefore drops that work. Where someone may be waiting for it, a notice says so without claiming an outcome.
// Scheduled messages are held instead (see Schedules.isHeld).

// pendingWork is the work in a state that has effects outside the cluster.
type pendingWork struct{ s *State }

func (w pendingWork) exists(now int64) bool {
	s := w.s
	hasInteractions := slices.ContainsFunc(s.interactions, func(r interactionRecord) bool { return r.mayHaveRun(now) })
	hasEmails := s.mail.unsent > 0 || slices.ContainsFunc(s.mail.queue, queuedLetter.reportsChange)
	return hasInteractions || hasEmails || s.alertCount > 0 || slices.ContainsFunc(s.programs.all, w.hasEnvelopes)
}

func (w pendingWork) drop(at Stamp) {
	s := w.s
	for _, r := range s.interactions {
		if r.mayHaveRun(at.Time) {
			// The record stays, to absorb the second half of a double click.
			s.Interactions().advance(r, interactionAcknowledged)
			s.Schedules().queueNotice([]*account{s.byUID(r.user)}, fmt.Sprintf("The servers were restored from a backup in "+
				"which your %s was still pending. %s won't get it again, but may have acted on it, so check before you try again.",
				r.describe(s), s.ShownName(r.bot)))
		}
	}
	for _, p := range s.programs.all {
		if w.hasEnvelopes(p) {
			w.skipEnvelopes(at, p.account)
		}
	}
	for _, a := range s.subscribers {
		s.dropAlerts(a, everyAlert)
	}
	w.dropEmails()
}

// reportsChange reports whether an email tells a former address that it was replaced or removed. The other queued emails
// contain links, which only the cluster that queued them can create.
func (l queuedLetter) reportsChange() bool { return l.kind == ChangedMail }

func (w pendingWork) dropEmails() {
	s := w.s
	for _, l := range s.mail.queue {
		if l.reportsChange() { // it may be the only sign of a stolen account
			s.Mail().clearFailure(LetterID{l.entry, l.account})
			s.Schedules().queueNotice(s.successorOrAdmins(nil), fmt.Sprintf("The servers were restored from a backup in which "+
				"an email to the former address of %s was still pending. It may have been sent, so it won't be sent again. "+
				"Check that the user knows that the address was changed or removed.", s.ShownName(l.account)))
		}
	}
	s.Mail().dropLetters(func(l *queuedLetter) bool { return l.reportsChange() })
	for _, e := range s.mail.accounts {
		s.Mail().dropMissed(e, everyAlert)
		if e.batch != 0 {
			s.Mail().setBatch(e, 0)
		}
	}
}

// mayHaveRun reports whether an interaction's outcome was still open at a cluster time.
func (r interactionRecord) mayHaveRun(now int64) bool {
	return r.state == interactionClaimed || (r.state == interactionWaiting && now-r.time <= interactionLifeNs)
}

// hasEnvelopes reports whether a bot uses Socket Mode, and may have events that it hasn't acknowledged.
func (w pendingWork) hasEnvelopes(p *program) bool {
	bot := p.account
	i := slices.IndexFunc(bot.devices, func(d *device) bool { return d.label == SocketModeLabel })
	if i < 0 {
		return false
	}
	delivery := w.s.BotDelivery(bot.uid)
	return len(delivery.Open) > 0 || max(delivery.Through.After, w.s.cursor(bot.devices[i])) < bot.length
}

func (w pendingWork) skipEnvelopes(at Stamp, bot *account) {
	s := w.s
	r := s.deliveryRecord(bot.uid)
	skipped := BotDelivery{Through: EnvelopePlace{After: bot.length}}
	r.delivery = codec.Encode(skipped.fields)
	putRow(s, &s.deliveries, r)
	// This also covers the messages for which the feed had no space.
	backlog := backlogOf(s, bot.uid)
	backlog.start = at.Index
	putRow(s, &s.backlogs, backlog)
	to := s.responsibleUsers(bot)
	if to == nil {
		to = s.successorOrAdmins(nil)
	}
	s.Schedules().queueNotice(to, fmt.Sprintf("The servers were restored from a backup in which events were still pending for "+
		"the bot %s. It may have handled them, so its sockets won't get them again. The messages are still in their conversations.",
		bot.name))
}
