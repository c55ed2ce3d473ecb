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

// leaderState is the state that only a leader needs.
type leaderState struct {
	// attempts holds the retry state of queued emails. It is never iterated, so map order can't affect determinism.
	attempts map[chat.LetterID]deliveryState
	// readyEmails lists the emails to attempt, as of the last scan of the queue. Its elements are never modified, so
	// clones can share it.
	readyEmails []chat.LetterID
	nextScanAt  time.Duration
	sendAt      time.Duration // when to continue sending readyEmails
	// proposedIndex is the log index of the last entry that this leader proposed to record delivery progress
	// (chat.Mailed).
	proposedIndex uint64

	// relay is the SMTP configuration at the last scan. The backoffs are reset when it changes.
	relay        chat.MailRelay
	relayBackoff backoff

	streak failureStreak
}

type request struct {
	id     uint64
	letter chat.LetterID
	kind   chat.MailKind
}

// deliveryState is this leader's record of its attempts to deliver one queued email.
type deliveryState struct {
	finalOutcome Outcome // 0 if the email still has to be sent
	// giveUpAt is when the email is dropped if the SMTP relay keeps rejecting it. It is 0 if the email was never
	// rejected.
	giveUpAt time.Duration
	backoff
}

type backoff struct {
	failures int // number of consecutive failures
	retryAt  time.Duration
}

func (b *backoff) recordFailure(now, longest time.Duration) {
	b.retryAt = now + min(time.Second<<min(b.failures, 16), longest)
	b.failures++
}

const (
	// MaxOpen limits the email delivery attempts that are in progress at once.
	MaxOpen = 8

	scanEvery = time.Second
	// wakeDelay is the time from a call to Wake until the email queue is scanned, which lets a burst of log entries
	// share one scan.
	wakeDelay = 20 * time.Millisecond

	maxOutageBackoff = time.Minute
	maxEmailBackoff  = 10 * time.Minute
	retryRejectedFor = 2 * time.Hour

	// maxCheckedPerStep limits the emails that one step examines, because a long step delays chat messages.
	maxCheckedPerStep = 256
)

// Deadline returns the time at which Tend next has work.
func (m *Mailer) Deadline(h Host) time.Duration {
	mail := h.Chat().Mail()
	if mail.IsIdle() || !h.Decides() || !mail.Relay().IsOn() || mail.IsUnconfirmed(h.Epoch()) {
		return part.Never
	}
	return max(min(m.nextScanAt, m.sendAt), h.Now())
}

// Wake schedules a scan, because an email was queued or something that emails were waiting for has arrived.
func (m *Mailer) Wake(now time.Duration) { m.nextScanAt = min(m.nextScanAt, now+wakeDelay) }

// Tend scans the queue and starts attempts, if either is due.
func (m *Mailer) Tend(h Host) {
	if h.Now() < m.Deadline(h) {
		return
	}
	var progress chat.Mailed
	if h.Now() >= m.nextScanAt {
		progress = m.scanQueue(h)
	}
	m.sendReadyEmails(h)
	h.EndLocalTimes()
	if len(progress.Done)+len(progress.Due) > 0 && h.Applied() >= m.proposedIndex {
		m.proposedIndex = uint64(h.Propose(progress).First)
	}
}

// scanQueue lists the queued emails that should be attempted now, and returns the delivery progress that has not been
// committed yet.
func (m *Mailer) scanQueue(h Host) (progress chat.Mailed) {
	mail := h.Chat().Mail()
	reconfigured := m.relay != mail.Relay()
	if reconfigured {
		m.relay = mail.Relay()
		m.relayBackoff = backoff{}
	}
	previous := m.attempts
	m.attempts = map[chat.LetterID]deliveryState{}
	m.nextScanAt = h.Now() + scanEvery
	m.readyEmails = nil
	// Retries go last, so that an email that always fails cannot block the others.
	var retries []chat.LetterID
	for _, id := range mail.Queued() {
		a, attempted := previous[id]
		if !attempted || (reconfigured && a.finalOutcome == 0) {
			m.readyEmails = append(m.readyEmails, id)
			continue
		}
		m.attempts[id] = a
		if a.finalOutcome != 0 {
			progress.Done = append(progress.Done, chat.MailedItem{Letter: id, Bounced: a.finalOutcome == Bounced})
		} else if h.Now() >= a.retryAt {
			retries = append(retries, id)
		}
	}
	if len(m.readyEmails) == 0 && len(progress.Done) == len(m.attempts) && !m.streak.gaveUp {
		m.streak = failureStreak{} // no email is waiting, so the failures are over
	}
	slices.SortStableFunc(retries, func(a, b chat.LetterID) int {
		return cmp.Compare(previous[a].retryAt, previous[b].retryAt)
	})
	m.readyEmails = append(m.readyEmails, retries...)
	due := slices.DeleteFunc(mail.Due(h.ClusterNow()), h.IsSilent)
	progress.Due = due[:min(len(due), chat.MaxItems)]
	progress.Done = progress.Done[:min(len(progress.Done), chat.MaxItems)]
	return progress
}

// sendReadyEmails starts delivery attempts for the emails in readyEmails, up to the concurrency limit.
func (m *Mailer) sendReadyEmails(h Host) {
	m.sendAt = part.Never
	limit := MaxOpen
	if m.relayBackoff.failures > 0 {
		limit = 1
	}
	for checked := 0; len(m.readyEmails) > 0 && len(m.inFlight) < limit && h.Now() >= m.relayBackoff.retryAt; checked++ {
		if checked == maxCheckedPerStep {
			m.sendAt = h.Now() + time.Millisecond
			return
		}
		id := m.readyEmails[0]
		m.readyEmails = m.readyEmails[1:]
		if m.needsAttempt(id, h.Now()) {
			m.startAttempt(h, id)
		}
	}
}

func (m *Mailer) needsAttempt(id chat.LetterID, now time.Duration) bool {
	a := m.attempts[id]
	isOpen := slices.ContainsFunc(m.inFlight, func(r request) bool { return r.letter == id })
	return a.finalOutcome == 0 && now >= a.retryAt && !isOpen
}

func (m *Mailer) startAttempt(h Host, id chat.LetterID) {
	switch letter, isCurrent := h.Chat().Mail().Letter(id, h.ClusterNow()); {
	case !isCurrent:
		m.attempts[id] = deliveryState{finalOutcome: Dropped}
	case letter.Kind == chat.MissedMail && h.IsSilent(id.Account):
	case !h.HoldsLease():
		m.readyEmails = nil
	default:
		m.lastID++
		m.inFlight = append(m.inFlight, request{m.lastID, id, letter.Kind})
		h.Send(Mail{ID: m.lastID, Relay: h.Chat().Mail().Relay(), Team: h.Chat().TeamName(), Letter: letter})
	}
}

// Done handles the result of a Mail.
func (m *Mailer) Done(now time.Duration, in MailDone) {
	i := slices.IndexFunc(m.inFlight, func(r request) bool { return r.id == in.ID })
	if i < 0 {
		panic(fmt.Sprintf("replica: email %d is not open", in.ID))
	}
	id := m.inFlight[i].letter
	kind := m.inFlight[i].kind
	m.inFlight = slices.Delete(m.inFlight, i, i+1)
	m.recordOutcome(now, id, in)
	if m.attempts == nil { // this replica lost leadership during the attempt
		return
	}
	a := m.attempts[id]
	switch in.Outcome {
	case Accepted, Bounced, Dropped:
		a.finalOutcome = in.Outcome
		m.relayBackoff = backoff{}
	case Rejected:
		a.giveUpAt = cmp.Or(a.giveUpAt, now+retryRejectedFor)
		if now >= a.giveUpAt {
			a.finalOutcome = Dropped
			m.streak.gaveUp = true
		}
		fallthrough
	case Deferred:
		a.recordFailure(now, maxEmailBackoff)
		m.relayBackoff = backoff{}
	default:
		a.recordFailure(now, maxOutageBackoff)
		if now >= m.relayBackoff.retryAt { // concurrent requests fail together, and count once
			m.relayBackoff.recordFailure(now, maxOutageBackoff)
		}
	}
	if a.finalOutcome == Dropped && kind == chat.InviteMail {
		a.finalOutcome = Bounced // lets the next import invite the account again
	}
	m.attempts[id] = a
	m.sendAt = now
}

func (m *Mailer) recordOutcome(now time.Duration, id chat.LetterID, in MailDone) {
	switch in.Outcome {
	case Accepted:
		m.accepted++
		m.streak = failureStreak{}
	case Bounced:
		m.bounced++
	case Deferred, Rejected, Failed:
		m.failed++
		m.streak.add(now, id, in)
	}
}

// Status describes the queue and the relay.
func (m *Mailer) Status(h Host) Status {
	mail := h.Chat().Mail()
	status := Status{
		On: mail.Relay().IsOn(), Unconfirmed: mail.IsUnconfirmed(h.Epoch()), Waiting: len(mail.Queued()),
		Accepted: m.accepted, Bounced: m.bounced, Failed: m.failed,
	}
	if m.streak.isRecent(h.Now()) && (status.Waiting > 0 || m.streak.gaveUp) {
		status.FailingFor = m.streak.failingFor()
		status.Failure = m.streak.reason
	}
	return status
}

// Deposed discards the state that only a leader needs. Requests remain open until the shell responds to them.
func (m *Mailer) Deposed() { m.leaderState = leaderState{} }

// Clone returns a copy that shares no mutable state with m.
func (m *Mailer) Clone() Mailer {
	c := *m
	c.inFlight = slices.Clone(m.inFlight)
	c.attempts = maps.Clone(m.attempts)
	return c
}

// Summary describes the state for the replica's hash. It is empty until there has been something to send.
func (m *Mailer) Summary() string {
	if m.lastID == 0 && m.attempts == nil {
		return ""
	}
	return fmt.Sprint(m.lastID, m.inFlight, len(m.attempts), m.readyEmails, m.nextScanAt, m.sendAt,
		m.proposedIndex, m.relayBackoff)
}
