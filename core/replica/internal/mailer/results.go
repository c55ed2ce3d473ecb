package mailer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
)

// This file decides what the result of an attempt means for its email, and what it reveals about the relay.

// deliveryState is this leader's record of its attempts to deliver one queued email.
type deliveryState struct {
	finalOutcome Outcome // 0 if the email still has to be sent
	isInvitation bool

	// failures counts the failed attempts, and lastFailure is the outcome of the latest.
	failures                    int
	lastFailure                 Outcome
	reason                      string
	firstFailedAt, lastFailedAt time.Duration
	reportedFailure             Outcome // the last failure that was proposed for the log
	// soleFailures counts how often this was the only email to fail between two accepted ones.
	soleFailures int
	unconfirmed  int // how many attempts were Unconfirmed

	backoff time.Duration // the time from the last failure until the next attempt
}

const (
	firstBackoff    = time.Second / 2
	maxEmailBackoff = 10 * time.Minute
	// The relay may have delivered an Unconfirmed email, so its backoff quadruples from this value, without the usual
	// limit. That allows nine copies in a week.
	firstUnconfirmedBackoff = 10 * time.Second

	// maxSoleFailures is how often an email may fail while others succeed, before its failures stop slowing the queue.
	maxSoleFailures = 3
	// maxEagerResets is how many deferrals of a password reset are assumed to be caused by a rate limit.
	maxEagerResets = 10

	// A permanent rejection is retried for retryRejectedFor if the relay accepts other emails. Otherwise the cause may be
	// a daily quota, so it is retried for retryUnexplainedFor.
	retryRejectedFor    = 2 * time.Hour
	retryUnexplainedFor = 24 * time.Hour
)

// Done handles the result of a Mail.
func (m *Mailer) Done(now time.Duration, in MailDone) {
	if in.ID == 0 {
		m.recordTestEmail(now, in.Outcome)
		return
	}
	i := slices.IndexFunc(m.inFlight, func(r request) bool { return r.id == in.ID })
	if i < 0 {
		panic(fmt.Sprintf("replica: email %d is not open", in.ID))
	}
	r := m.inFlight[i]
	m.inFlight = slices.Delete(m.inFlight, i, i+1)
	m.countOutcome(in.Outcome)
	if m.attempts == nil { // this replica lost leadership during the attempt
		return
	}
	m.sendAt = now
	a := m.attempts[r.emailID]
	a.isInvitation = r.kind == chat.InviteMail
	switch {
	case in.Outcome == Accepted:
		a.finalOutcome = Accepted
		m.recordAccepted(now, &r, &a)
	case in.Outcome == Dropped:
		a.finalOutcome = Dropped
		a.reason = in.Why
	case r.isOutdated:
	default:
		a.addFailure(now, in)
		m.recordFailure(now, &r, &a)
	}
	m.attempts[r.emailID] = a
}

func (m *Mailer) countOutcome(outcome Outcome) {
	switch outcome {
	case Accepted:
		m.accepted++
	case Bounced:
		m.bounced++
	case Dropped:
	default:
		m.failed++
	}
}

// recordTestEmail treats an accepted test email as evidence that the relay works. Operators send one after a repair, so
// it also casts doubt on the latest bounces.
func (m *Mailer) recordTestEmail(now time.Duration, outcome Outcome) {
	if outcome != Accepted || m.attempts == nil {
		return
	}
	m.pace.refusals = 0
	m.retractBounces()
	m.recordRelayWorks(now, now)
	m.retryAll(now)
}

func (m *Mailer) recordAccepted(now time.Duration, r *request, a *deliveryState) {
	if a.lastFailure == Deferred && !m.pace.throttlesByDeferring {
		m.pace.throttlesByDeferring = true
		m.retryAll(now)
	}
	if m.refusals.areSuspect() {
		m.retryAll(now)
	}
	if failed, isQueued := m.attempts[m.onlyFailure]; isQueued && m.pace.refusals > 0 {
		failed.soleFailures++
		m.attempts[m.onlyFailure] = failed
	}
	m.pace.speedUp(now, r.startedAt)
	m.recordRelayWorks(now, r.startedAt)
	m.domainSuccessStart[domainOf(r.to)] = r.startedAt
	delete(m.onProbation, r.emailID.Account)
}

func (m *Mailer) recordRelayWorks(now, startedAt time.Duration) {
	m.streak = failureStreak{}
	m.refusals = m.refusals.since(startedAt + 1)
	m.lastSuccessStart = max(m.lastSuccessStart, startedAt)
	m.lastAcceptedAt = now
}

// retryAll ends the backoff of the emails that have failed so far.
func (m *Mailer) retryAll(now time.Duration) {
	m.retryAllAt = now
	m.Wake(now)
}

func (a *deliveryState) addFailure(now time.Duration, in MailDone) {
	if a.failures == 0 {
		a.firstFailedAt = now
	}
	a.failures++
	a.lastFailure = in.Outcome
	a.lastFailedAt = now
	a.reason = cmp.Or(in.Why, "unknown error")
}

func (m *Mailer) recordFailure(now time.Duration, r *request, a *deliveryState) {
	var affectsAll bool
	backoff := min(max(2*a.backoff, firstBackoff), maxEmailBackoff)
	switch a.lastFailure {
	case Deferred, Rejected, Bounced, Unrecognized:
		affectsAll = m.recordRefusal(now, r, a)
		// A password reset can't wait for evidence, because the rest of the queue would use up the relay's limit meanwhile.
		assumesLimit := m.pace.throttlesByDeferring || (r.kind == chat.ResetMail && a.failures <= maxEagerResets)
		isThrottled := a.lastFailure == Deferred && assumesLimit && a.soleFailures < maxSoleFailures
		if affectsAll || isThrottled {
			m.slowDown(now, r, false)
		} else if m.pace.isDown {
			m.pace.refusals = 0 // the relay is responding again
		}
		if isThrottled {
			backoff = 0
		} else if affectsAll {
			backoff = min(backoff, maxPause) // so that a repair is noticed soon
		}
	default:
		affectsAll = a.soleFailures < maxSoleFailures
		if affectsAll {
			m.slowDown(now, r, a.lastFailure != Throttled)
			backoff = 0 // the pace decides
		}
	}
	if a.lastFailure == Unconfirmed {
		backoff = firstUnconfirmedBackoff << (2 * min(a.unconfirmed, 10))
		a.unconfirmed++
	}
	a.backoff = backoff
	if backoff == 0 {
		m.Wake(now)
	}
	if a.finalOutcome != Bounced {
		m.streak.add(now, r.startedAt, a.reason, affectsAll)
	}
	isRejected := a.lastFailure == Rejected || a.lastFailure == Unrecognized
	if isRejected && now-a.firstFailedAt >= retryRejectedFor {
		m.streak.isOverdue = true
	}
}

func (m *Mailer) slowDown(now time.Duration, r *request, isDown bool) {
	if m.pace.refusals == 0 {
		m.onlyFailure = r.emailID
	} else if m.onlyFailure != r.emailID {
		m.onlyFailure = chat.LetterID{}
	}
	m.pace.slowDown(now, r, isDown)
}

// recordRefusal handles a response that objects to one email or its recipient, and decides whether the response is
// final. It reports whether the relay seems to refuse everyone.
func (m *Mailer) recordRefusal(now time.Duration, r *request, a *deliveryState) (affectsAll bool) {
	// An email is singled out if the relay has accepted another one between two refusals of it.
	isSingledOut := r.lastSuccessStart > a.firstFailedAt
	if !isSingledOut {
		wasSuspect := m.refusals.areSuspect()
		if !m.onProbation[r.emailID.Account] {
			m.refusals.add(now, r, a.lastFailure)
		}
		if m.refusals.areSuspect() {
			if !wasSuspect {
				m.retractBounces()
			}
			return m.refusals.since(m.lastAcceptedAt).areSuspect()
		}
	}
	failingFor := now - a.firstFailedAt
	switch {
	case a.lastFailure == Deferred:
	case a.lastFailure == Bounced, a.lastFailure == Unrecognized && r.domainSuccessStart > a.firstFailedAt:
		a.finalOutcome = Bounced
	case failingFor >= retryUnexplainedFor, isSingledOut && failingFor >= retryRejectedFor:
		a.finalOutcome = Dropped
	}
	return false
}

// domainOf returns the domain of an address in lower case. Addresses are ASCII.
func domainOf(address string) string {
	_, domain, _ := strings.Cut(address, "@")
	lower := []byte(domain)
	for i, c := range lower {
		if 'A' <= c && c <= 'Z' {
			lower[i] += 'a' - 'A'
		}
	}
	return string(lower)
}

// failureStreak describes the delivery failures since the last success.
type failureStreak struct {
	reason      string // reason for the last failure; empty if there was none
	first, last time.Duration
	affectsAll  bool // the failures can't be explained by their recipients
	// isOverdue is true if the SMTP relay has kept rejecting one email for retryRejectedFor.
	isOverdue bool
}

func (s *failureStreak) add(now, startedAt time.Duration, reason string, affectsAll bool) {
	if !s.isRecent(startedAt) {
		*s = failureStreak{first: startedAt}
	}
	if affectsAll && !s.blamesRelay() {
		s.affectsAll = true
		s.first = startedAt
	}
	s.last = now
	s.reason = reason
}

// isRecent reports whether the last failure is recent enough that the failed emails may still be retried.
func (s *failureStreak) isRecent(now time.Duration) bool {
	return s.reason != "" && now-s.last < 2*maxEmailBackoff
}

func (s *failureStreak) blamesRelay() bool { return s.affectsAll || s.isOverdue }

func (s *failureStreak) failingFor() time.Duration {
	if !s.blamesRelay() {
		return 0
	}
	return s.last - s.first
}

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
	if a.needsFailureReport(h.Chat().Mail().HasFailed(id)) {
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

// needsFailureReport reports whether administrators have yet to be told about the email's failure. An email that was
// merely throttled once or twice is not worth a log entry.
func (a *deliveryState) needsFailureReport(isRecorded bool) bool {
	switch a.finalOutcome {
	case Accepted:
		return false
	case Bounced, Dropped:
		return isRecorded || a.reason != ""
	}
	return a.reportedFailure != a.lastFailure && (a.backoff > 0 || a.failures >= 3)
}

func (m *Mailer) propose(h Host, p *scanResults) {
	if len(p.failures)+len(m.accountsToResume) > 0 {
		for _, item := range p.failures {
			a := m.attempts[item.Letter]
			a.reportedFailure = a.lastFailure
			m.attempts[item.Letter] = a
		}
		m.proposedIndex = uint64(h.Propose(chat.NoteMailFailures{Failures: p.failures, Resume: m.accountsToResume}).First)
	}
	m.accountsToResume = nil
	if len(p.mailed.Done)+len(p.mailed.Due) > 0 {
		m.proposedIndex = uint64(h.Propose(p.mailed).First)
	}
}
