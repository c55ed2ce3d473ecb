package mailer

import (
	"time"

	"parley/core/chat"
)

// If a relay's mistake affects only one user, it looks exactly like a mailbox that doesn't exist, so the bounce is
// believed. The leader therefore resumes a bounced address a few times, after increasing delays. The schedule is derived
// from the replicated records of failed emails, so it survives a failover.

// resumeDelays holds the time from an address's first, second and third recent bounce until it is resumed. The fourth
// bounce is final.
var resumeDelays = [...]time.Duration{time.Hour, 6 * time.Hour, 24 * time.Hour}

const (
	reviewBouncesEvery = 10 * time.Minute
	// maxResumedAge keeps a final bounce final when the records of the earlier bounces expire.
	maxResumedAge = 48 * time.Hour
)

// reviewBounces periodically resumes the bounced addresses whose delay has passed. It needs no deadline, because
// a bounce matters only once clients send messages, and any input runs it.
func (m *Mailer) reviewBounces(h Host) {
	if h.Now() < m.nextReviewAt || !maySend(h) {
		return
	}
	m.nextReviewAt = h.Now() + reviewBouncesEvery
	failures := h.Chat().Mail().Failures(h.ClusterNow())
	earlier := map[string]int{} // by account name
	for _, f := range failures {
		if f.Kind == chat.MissedMail && f.State == chat.MailUndelivered && f.Address != "" {
			earlier[f.Name]++
		}
	}
	for _, f := range failures {
		if f.State != chat.MailStopped || earlier[f.Name] >= len(resumeDelays) {
			continue
		}
		// The age is zero if the bounce has no record, for example because it predates feature level 12.
		if age := time.Duration(f.AgeNs); age >= resumeDelays[earlier[f.Name]] && age < maxResumedAge {
			uid, _ := h.Chat().Lookup(f.Name)
			m.resume = append(m.resume, uid)
			if m.onProbation == nil {
				m.onProbation = map[chat.UID]bool{}
			}
			m.onProbation[uid] = true
		}
	}
}

// retractBounces undoes the bounces that were believed since the relay last accepted an email.
func (m *Mailer) retractBounces() {
	for _, r := range m.refusals {
		if r.outcome != Bounced {
			continue
		}
		if a := m.attempts[r.letter]; a.finalOutcome == Bounced {
			a.finalOutcome = 0
			m.attempts[r.letter] = a
		}
		if r.letter.Account != 0 { // the bounce may already be in the log
			m.resume = append(m.resume, r.letter.Account)
		}
	}
}
