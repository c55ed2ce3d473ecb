package mailer

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica/internal/part"
)

// Mailer decides which emails to attempt, and when. Its state is not persisted, and its zero value is ready to use.
type Mailer struct {
	lastID   uint64
	inFlight []request // requests that the shell has not responded to yet

	accepted, bounced, failed uint64

	leaderState
}

// leaderState is the state that only a leader needs. Its maps are never iterated, so map order can't affect
// determinism.
type leaderState struct {
	// attempts holds the retry state of queued emails.
	attempts map[chat.LetterID]deliveryState
	// readyEmails lists the emails to attempt, as of the last scan of the queue. Its elements are never modified, so
	// clones can share it.
	readyEmails           []chat.LetterID
	hasDelayedUrgentEmail bool // readyEmails has an urgent email behind others
	nextScanAt            time.Duration
	sendAt                time.Duration // when to continue sending readyEmails
	// proposedIndex is the log index of the last entry that this leader proposed to record delivery progress.
	proposedIndex    uint64
	accountsToResume []chat.UID // accounts whose bounce is to be retracted

	nextReviewAt time.Duration // see reviewBounces
	// onProbation holds the accounts that reviewBounces has resumed, until the relay accepts an email for them. They are
	// expected to bounce again, so their refusals are no evidence against the relay.
	onProbation map[chat.UID]bool

	// relay is the SMTP configuration at the last scan. When it changes, relayState is reset and backoffs end.
	relay chat.MailRelay
	relayState
	// retryAllAt ends the backoff of the emails that last failed before that time.
	retryAllAt time.Duration

	refusals rejectedRecipients
	streak   failureStreak
}

// relayState is what the leader has learned about the current relay.
type relayState struct {
	pace sendPacer
	// onlyFailure is the email that has slowed the pace since the last accepted one, or zero if there are several.
	onlyFailure chat.LetterID
	// lastSuccessStart is the start of the latest accepted attempt, and lastAcceptedAt is when an attempt was last
	// accepted.
	lastSuccessStart, lastAcceptedAt time.Duration
	// domainSuccessStart is lastSuccessStart for each recipient domain. It is cleared while no email has a result.
	domainSuccessStart map[string]time.Duration
}

type request struct {
	id                 uint64
	emailID            chat.LetterID
	kind               chat.MailKind
	to                 string
	startedAt          time.Duration
	concurrentAttempts int // how many attempts were active when this one started
	// lastSuccessStart and domainSuccessStart are the values in relayState when the attempt started.
	lastSuccessStart, domainSuccessStart time.Duration
	// isOutdated is true if the configuration or the leader has changed, so a failure says nothing about the relay.
	isOutdated bool
}

const (
	// MaxInFlight limits the email delivery attempts that are in progress at a time. An urgent email may exceed it by
	// one.
	MaxInFlight = 8

	scanEvery = time.Second
	// wakeDelay is the time from a call to Wake until the email queue is scanned, which lets a burst of log entries
	// share one scan.
	wakeDelay = 20 * time.Millisecond

	// bounceDelay is how long a bounce stays uncommitted, in case concurrent attempts show that the relay rejects everyone.
	bounceDelay = time.Second
	// rejectionWarningDelay is how long the relay must reject everyone before Status reports it.
	rejectionWarningDelay = 2 * time.Second
)

// Deadline returns the time at which RunDue next has work.
func (m *Mailer) Deadline(h Host) time.Duration {
	isIdle := h.Chat().Mail().IsIdle() && len(m.accountsToResume) == 0
	if isIdle || !maySend(h) {
		return part.Never
	}
	return max(min(m.nextScanAt, m.sendAt), h.Now())
}

func maySend(h Host) bool {
	mail := h.Chat().Mail()
	return mail.Relay().IsOn() && h.MayPropose() && !mail.IsUnconfirmed(h.Epoch())
}

// Wake schedules a scan, because an email was queued or something that emails were waiting for has arrived.
func (m *Mailer) Wake(now time.Duration) { m.nextScanAt = min(m.nextScanAt, now+wakeDelay) }

// RunDue reviews bounces, scans the queue and starts attempts, whichever is due.
func (m *Mailer) RunDue(h Host) {
	m.reviewBounces(h)
	if h.Now() < m.Deadline(h) {
		return
	}
	var p scanResults
	if h.Now() >= m.nextScanAt {
		p = m.scanQueue(h)
	}
	m.sendReadyEmails(h)
	h.EndLocalTimes()
	if h.Applied() >= m.proposedIndex {
		m.propose(h, &p)
	}
}

// scanQueue lists the queued emails that should be attempted now, and returns the delivery progress that has not been
// committed yet.
func (m *Mailer) scanQueue(h Host) (p scanResults) {
	mail := h.Chat().Mail()
	if m.relay != mail.Relay() {
		m.relay = mail.Relay()
		m.relayState = relayState{}
		m.retryAllAt = h.Now()
		m.markRequestsOutdated()
	}
	previous := m.attempts
	m.attempts = map[chat.LetterID]deliveryState{}
	m.nextScanAt = h.Now() + scanEvery
	m.readyEmails = nil
	// Retries go last, so that an email that always fails cannot block the others. Urgent emails keep their place,
	// except that another email follows every third refusal immediately, in case the relay only objects to them.
	var retries []chat.LetterID
	isUrgentFirst := m.pace.refusals%3 != 2
	isWaiting := false
	m.hasDelayedUrgentEmail = false
	for _, id := range mail.Queued() {
		a, attempted := previous[id]
		if attempted {
			m.attempts[id] = a
			p.add(h, id, &a)
		}
		isWaiting = isWaiting || a.finalOutcome == 0
		switch {
		case !m.isDue(&a, h.Now()):
		case a.failures == 0 || (isUrgentFirst && mail.IsUrgent(id)):
			m.readyEmails = append(m.readyEmails, id)
		default:
			m.hasDelayedUrgentEmail = m.hasDelayedUrgentEmail || mail.IsUrgent(id)
			retries = append(retries, id)
		}
	}
	if len(m.attempts) == 0 || m.domainSuccessStart == nil {
		m.domainSuccessStart = map[string]time.Duration{}
	}
	if !isWaiting && !m.streak.isOverdue {
		m.streak = failureStreak{} // no email is waiting, so the failures are over
	}
	slices.SortStableFunc(retries, func(a, b chat.LetterID) int {
		return cmp.Compare(previous[a].lastFailedAt, previous[b].lastFailedAt)
	})
	m.readyEmails = append(m.readyEmails, retries...)
	due := slices.DeleteFunc(mail.AccountsDueForDigest(h.ClusterNow()), h.IsSilent)
	p.mailed.Due = due[:min(len(due), chat.MaxItems)]
	return p
}

func (m *Mailer) isDue(a *deliveryState, now time.Duration) bool {
	isForgiven := a.lastFailedAt < m.retryAllAt && a.lastFailure != Unconfirmed
	return a.finalOutcome == 0 && (isForgiven || now >= a.lastFailedAt+a.backoff)
}

// sendReadyEmails starts delivery attempts for the emails in readyEmails, as fast as the pace allows.
func (m *Mailer) sendReadyEmails(h Host) {
	m.sendAt = part.Never
	for checked := 0; len(m.readyEmails) > 0; checked++ {
		if checked == h.Limits().EmailsPerStep {
			m.sendAt = h.Now() + time.Millisecond
			return
		}
		id := m.readyEmails[0]
		a := m.attempts[id]
		if m.isInFlight(id) || !m.isDue(&a, h.Now()) {
			m.readyEmails = m.readyEmails[1:]
			continue
		}
		isUrgent := h.Chat().Mail().IsUrgent(id)
		if !m.hasConnection(h.Now(), isUrgent && a.failures == 0) {
			return
		}
		if at := m.pace.nextStart(m.activeAttempts(h.Now()) > 0, m.longestPause(&a, isUrgent)); h.Now() < at {
			m.sendAt = at
			return
		}
		m.readyEmails = m.readyEmails[1:]
		if !m.startAttempt(h, id) {
			m.attempts[id] = deliveryState{finalOutcome: Dropped, reason: a.reason}
		}
	}
}

func (m *Mailer) isInFlight(id chat.LetterID) bool {
	return slices.ContainsFunc(m.inFlight, func(r request) bool { return r.emailID == id })
}

// longestPause limits how long an email waits after the relay has refused another one.
func (m *Mailer) longestPause(a *deliveryState, isUrgent bool) time.Duration {
	switch {
	case m.hasDelayedUrgentEmail && !isUrgent:
		return minPause
	case a.failures == 0 && (isUrgent || !m.pace.isDown):
		return maxUntriedPause
	}
	return maxPause
}

// hasConnection reports whether another attempt may be open. An urgent email may use one extra connection, so that it
// doesn't wait for a slow relay to finish other emails.
func (m *Mailer) hasConnection(now time.Duration, isUrgent bool) bool {
	extra := 0
	if isUrgent {
		extra = 1
	}
	return len(m.inFlight) < MaxInFlight+extra && m.activeAttempts(now) < m.pace.connections()+extra
}

// activeAttempts counts the open attempts that have not stalled.
func (m *Mailer) activeAttempts(now time.Duration) (active int) {
	for i := range m.inFlight {
		if now-m.inFlight[i].startedAt < m.pace.stalledAfter() {
			active++
		}
	}
	return active
}

// startAttempt sends an email, unless it has to wait. It returns false if the email is obsolete.
func (m *Mailer) startAttempt(h Host, id chat.LetterID) bool {
	switch letter, isCurrent := h.Chat().Mail().EmailToSend(id, h.ClusterNow()); {
	case !isCurrent:
		return false
	case letter.Kind == chat.MissedMail && h.IsSilent(id.Account):
	case !h.HoldsLease():
		m.readyEmails = nil
	default:
		m.lastID++
		m.hasDelayedUrgentEmail = false
		m.pace.start(h.Now())
		m.inFlight = append(m.inFlight, request{id: m.lastID, emailID: id, kind: letter.Kind, to: letter.To,
			startedAt: h.Now(), concurrentAttempts: m.activeAttempts(h.Now()),
			lastSuccessStart: m.lastSuccessStart, domainSuccessStart: m.domainSuccessStart[domainOf(letter.To)]})
		h.Send(Mail{ID: m.lastID, Relay: h.Chat().Mail().Relay(), Team: h.Chat().TeamName(), Letter: letter})
	}
	return true
}

func (m *Mailer) markRequestsOutdated() {
	for i := range m.inFlight {
		m.inFlight[i].isOutdated = true
	}
}

// Status describes the queue and the relay.
func (m *Mailer) Status(h Host) Status {
	mail := h.Chat().Mail()
	status := Status{
		On: mail.Relay().IsOn(), Unconfirmed: mail.IsUnconfirmed(h.Epoch()), Waiting: len(mail.Queued()),
		Accepted: m.accepted, Bounced: m.bounced, Failed: m.failed,
	}
	if m.streak.isRecent(h.Now()) && (status.Waiting > 0 || m.streak.isOverdue) {
		status.FailingFor = m.streak.failingFor()
		status.Failure = m.streak.reason
		status.RejectsEveryone = m.streak.affectsAll && h.Now()-m.streak.first >= rejectionWarningDelay &&
			m.refusals.since(m.lastAcceptedAt).permanent().areSuspect()
	}
	return status
}

// Deposed discards the state that only a leader needs. Requests remain open until the shell responds to them.
func (m *Mailer) Deposed() {
	m.leaderState = leaderState{}
	m.markRequestsOutdated()
}

// Clone returns a copy that shares no mutable state with m.
func (m *Mailer) Clone() Mailer {
	c := *m
	c.inFlight = slices.Clone(m.inFlight)
	c.attempts = maps.Clone(m.attempts)
	c.domainSuccessStart = maps.Clone(m.domainSuccessStart)
	c.refusals = slices.Clone(m.refusals)
	c.accountsToResume = slices.Clone(m.accountsToResume)
	c.onProbation = maps.Clone(m.onProbation)
	return c
}

// Summary describes the state for the replica's hash. It is empty until there has been something to send.
func (m *Mailer) Summary() string {
	if m.lastID == 0 && m.attempts == nil {
		return ""
	}
	return fmt.Sprint(m.lastID, m.inFlight, len(m.attempts), m.readyEmails, m.nextScanAt, m.sendAt,
		m.proposedIndex, m.pace, m.refusals, m.accountsToResume)
}

// AddUsage adds the attempts and refusals, which have a limit.
func (m *Mailer) AddUsage(u *part.Usages) {
	u.Add("email attempts", len(m.inFlight), MaxInFlight+1)
	u.Add("refused recipients", len(m.refusals), maxRefusals)
}
