package mailer

import (
	"slices"
	"time"

	"parley/core/chat"
)

// A misconfigured relay can reject every recipient in the same words that it uses for an unknown one, so no single
// response distinguishes the two. The leader instead weighs the recipients that the relay has refused since it last
// accepted an email. An address that its owner has confirmed weighs most, whereas a new one is often just mistyped.

// rejectedRecipients lists the distinct recipients that were refused since the start of the last accepted attempt, oldest first.
type rejectedRecipients []rejectedRecipient

type rejectedRecipient struct {
	recipient string // an address, or a domain
	emailID   chat.LetterID
	outcome   Outcome
	weight    int
	at        time.Duration
}

const (
	// suspectWeight is the total weight at which the relay is suspected of refusing everyone.
	suspectWeight = 6
	// maxRefusals bounds the list. It is more than enough to reach suspectWeight, even if concurrent attempts are ignored.
	maxRefusals = 4 * MaxInFlight
)

func (l *rejectedRecipients) add(now time.Duration, r *request, outcome Outcome) {
	next := rejectedRecipient{recipient: r.to, emailID: r.emailID, outcome: outcome, weight: 2, at: now}
	switch {
	case r.kind != chat.InviteMail && r.kind != chat.ConfirmMail:
		next.weight = 3
	case outcome == Deferred:
		next.recipient = domainOf(r.to) // a whole list of invitations can share a mistyped domain
		next.weight = 1
	case outcome == Bounced:
		next.weight = 1
	}
	isKnown := slices.ContainsFunc(*l, func(old rejectedRecipient) bool { return old.recipient == next.recipient })
	if !isKnown && len(*l) < maxRefusals {
		*l = append(*l, next)
	}
}

// since returns the refusals that were received at or after a time.
func (l rejectedRecipients) since(t time.Duration) rejectedRecipients {
	for len(l) > 0 && l[0].at < t {
		l = l[1:]
	}
	return l
}

// areSuspect reports whether the refusals are more likely to be caused by the relay than by their recipients.
func (l rejectedRecipients) areSuspect() bool {
	total := 0
	for _, r := range l {
		total += r.weight
	}
	return total >= suspectWeight
}

// permanent returns the refusals that the relay did not mark as temporary.
func (l rejectedRecipients) permanent() rejectedRecipients {
	return slices.DeleteFunc(slices.Clone(l), func(r rejectedRecipient) bool { return r.outcome == Deferred })
}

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
			m.accountsToResume = append(m.accountsToResume, uid)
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
		if a := m.attempts[r.emailID]; a.finalOutcome == Bounced {
			a.finalOutcome = 0
			m.attempts[r.emailID] = a
		}
		if r.emailID.Account != 0 { // the bounce may already be in the log
			m.accountsToResume = append(m.accountsToResume, r.emailID.Account)
		}
	}
}
