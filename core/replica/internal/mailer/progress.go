package mailer

import "parley/core/chat"

// scanResults holds the results that a scan of the queue has found and that are not committed yet.
type scanResults struct {
	mailed   chat.Mailed
	failures []chat.FailedItem
}

// add includes an email's result, or the reason why it is being retried.
func (p *scanResults) add(h Host, id chat.LetterID, a *deliveryState) {
	isFinal := a.finalOutcome != 0
	isRetractable := a.finalOutcome == Bounced && h.Now() < a.lastFailedAt+bounceDelay
	if isRetractable || len(p.mailed.Done) == chat.MaxItems {
		return
	}
	if a.needsNote(h.Chat().Mail().HasFailed(id)) {
		if len(p.failures) == h.Limits().EmailFailuresPerEntry {
			return
		}
		p.failures = append(p.failures, chat.FailedItem{Letter: id, Reason: a.reason, IsFinal: isFinal})
	}
	if isFinal {
		// Reporting a dropped invitation as bounced lets the next import invite the account again.
		isBounced := a.finalOutcome == Bounced || (a.finalOutcome == Dropped && a.isInvitation)
		p.mailed.Done = append(p.mailed.Done, chat.MailedItem{Letter: id, Bounced: isBounced})
	}
}

// needsNote reports whether administrators have yet to be told about the email's failure. An email that was merely
// throttled once or twice is not worth a log entry.
func (a *deliveryState) needsNote(isRecorded bool) bool {
	switch a.finalOutcome {
	case Accepted:
		return false
	case Bounced, Dropped:
		return isRecorded || a.reason != ""
	}
	return a.notedFailure != a.lastFailure && (a.backoff > 0 || a.failures >= 3)
}

func (m *Mailer) propose(h Host, p *scanResults) {
	if len(p.failures)+len(m.resume) > 0 {
		for _, item := range p.failures {
			a := m.attempts[item.Letter]
			a.notedFailure = a.lastFailure
			m.attempts[item.Letter] = a
		}
		m.proposedIndex = uint64(h.Propose(chat.NoteMailFailures{Failures: p.failures, Resume: m.resume}).First)
	}
	m.resume = nil
	if len(p.mailed.Done)+len(p.mailed.Due) > 0 {
		m.proposedIndex = uint64(h.Propose(p.mailed).First)
	}
}
