package refresh

import (
	"cmp"
	"slices"
	"time"

	"parley/core/chat"
)

// An outage check decides whether a rejected refresh token means that the user was removed or that the provider has an
// outage. It renews the tokens of other accounts, called canaries, and compares the results. The package comment
// describes the protocol.

// minCanaries is the minimum number of other accounts whose tokens are renewed to check that the identity provider
// works, if that many exist. If at least this many accounts are rejected and they outnumber the successful ones, an
// outage is assumed, because the provider may have served the successful ones from a cache.
const minCanaries = 3

// maxFailedCanaries is the number of failed renewals after which the leader stops testing the identity provider with
// other accounts' tokens, if most of them fail. Otherwise one rejection would make it query a struggling provider for
// the whole team, and mark every account as unconfirmed.
const maxFailedCanaries = 16

// outageCheck decides whether rejected SSO refresh tokens mean removed users or a provider outage, by renewing the
// tokens of other accounts (canaries). It is not replicated, so a new leader starts its own outage check.
type outageCheck struct {
	isNeeded bool // a token has been rejected since the last outage check began
	// nextAt is the earliest time at which a repeated rejection may start another outage check.
	nextAt time.Duration
	// afterID is the ID of the last renewal request before the outage check began. Only later requests count as
	// evidence. It is 0 if no outage check is open.
	afterID uint64
	// renewedAccounts lists the accounts whose tokens were renewed successfully during the outage check, sorted.
	renewedAccounts []chat.UID
	lastOutageAt    int64 // cluster time at which an outage check last found an outage
	lastAdvancedAt  time.Duration

	failedTokens int // number of tokens that have started to fail since the outage check began
	// unansweredTokens is how many of the failing tokens got no response from the provider.
	unansweredTokens int
	wasInconclusive  bool // the last outage check did not show that the provider works
}

// recordFirstFailure counts the failure of a token that had worked until now.
func (q *outageCheck) recordFirstFailure(f chat.TokenFailure) {
	q.failedTokens++
	if !f.IsRejection() {
		q.unansweredTokens++
	}
}

// isFutile reports whether so many renewals have failed that trying more accounts' tokens would only add to the
// identity provider's load.
func (q *outageCheck) isFutile() bool {
	return q.failedTokens > len(q.renewedAccounts) && (q.failedTokens >= maxFailedCanaries || q.unansweredTokens >= minCanaries)
}

// tokenFailures is a job's record of the failed renewals of its token.
type tokenFailures struct {
	// since and refusedSince are the cluster times of the first failure and the first rejection. They mirror the fields
	// of chat.RefreshToken.
	since, refusedSince int64

	failure chat.TokenFailure // the last failure that this server has seen
	// refusedID is the ID of the latest renewal request, for any token, at the time when this token was first rejected.
	refusedID uint64
	// If finalAfterID is not 0, the session ends when a renewal request with a higher ID is rejected.
	finalAfterID uint64
	retryAt      time.Duration
}

// recordFailure records a failed renewal, and reports whether the failure is final, which ends the token's session.
func (r *Refresher) recordFailure(h Host, j *refreshJob, in RefreshDone) bool {
	d := &j.failures
	was := j.failures
	clock := h.ClusterNow()
	d.since = cmp.Or(d.since, clock)
	d.failure = in.failure()
	d.finalAfterID = 0
	d.retryAt = j.nextActionAt
	if was.since == 0 && !j.token.IsSuperseded {
		r.outageCheck.recordFirstFailure(d.failure)
	}
	if !d.failure.IsRejection() {
		return false
	}
	// If the provider has announced the end of the session, there is no need to check other accounts, unless an outage
	// may have caused the expiry.
	t := j.token
	announced := d.failure == chat.TokenExpired || (t.Expires != 0 && clock >= t.Expires)
	if t.LoggedOut || (announced && was.since == 0) {
		return true
	}
	d.refusedSince = cmp.Or(d.refusedSince, clock)
	d.refusedID = cmp.Or(d.refusedID, r.lastID)
	if was.finalAfterID != 0 && d.failure >= was.failure {
		if in.ID > was.finalAfterID {
			return true
		}
		r.scheduleFinalAttempt(j) // this request predates the proof that the provider works
		return false
	}
	switch q := &r.outageCheck; {
	case t.IsSuperseded:
	case was.refusedID == 0 && !q.wasInconclusive:
		q.isNeeded = true
		q.nextAt = 0
	case q.wasInconclusive || r.mayFinalise(h, j):
		// Start an outage check only in these cases. Otherwise, renewing other accounts' tokens could not decide
		// anything about this one.
		q.isNeeded = true
	}
	return false
}

// recordSuccess records a successful renewal. It is evidence that the identity provider works, both for the open outage
// check and for the account's other tokens.
func (r *Refresher) recordSuccess(h Host, j *refreshJob, id uint64) {
	q := &r.outageCheck
	account := j.token.Account
	j.failures = tokenFailures{}
	if i, found := slices.BinarySearch(q.renewedAccounts, account); !found && q.afterID != 0 && id > q.afterID {
		q.renewedAccounts = slices.Insert(q.renewedAccounts, i, account)
	}
	for i := range r.jobs {
		if other := &r.jobs[i]; other.token.Account == account && id > other.failures.refusedID && r.mayFinalise(h, other) {
			r.scheduleFinalAttempt(other)
		}
	}
}

// mayFinalise reports whether a token has been rejected for long enough that the rejection may become final.
// invalid_grant needs no waiting period, except after an outage, because a provider may recover one account at a time.
// Other errors are decided before the token expires, because otherwise a user's removal would be mistaken for an
// expiry.
func (r *Refresher) mayFinalise(h Host, j *refreshJob) bool {
	d := j.failures
	expires := j.token.Expires
	expiresSoon := expires != 0 && time.Duration(expires-h.ClusterNow()) <= 2*retryPause(h.Chat().SSO().Provider())
	needsNoTime := d.failure >= chat.TokenInvalid || (d.failure.IsRejection() && expiresSoon)
	return (needsNoTime && d.refusedSince > r.outageCheck.lastOutageAt) || r.rejectedForInterval(h, d)
}

// rejectedForInterval reports whether a token has been rejected for a whole refresh interval without an outage.
func (r *Refresher) rejectedForInterval(h Host, d tokenFailures) bool {
	from := max(d.refusedSince, r.outageCheck.lastOutageAt)
	return d.failure.IsRejection() && h.ClusterNow()-from >= h.Chat().SSO().Provider().RefreshNs()
}

// scheduleFinalAttempt makes a job due immediately, and makes the rejection of any request that starts from now on
// final.
func (r *Refresher) scheduleFinalAttempt(j *refreshJob) {
	j.failures.finalAfterID = r.lastID
	j.failures.retryAt = 0
	if !j.isOpen() {
		j.nextActionAt = 0
	}
}

// advanceOutageCheck advances the check of whether rejected tokens are due to a provider outage. It starts the check,
// schedules early renewals of other accounts' tokens, or concludes it. The jobs must have been updated by findDue.
func (r *Refresher) advanceOutageCheck(h Host) {
	q := &r.outageCheck
	pause := retryPause(h.Chat().SSO().Provider())
	// Another server has probably been the leader in the meantime, so the evidence is stale.
	if h.Now()-q.lastAdvancedAt > 2*pause {
		q.afterID = 0
		q.renewedAccounts = nil
		for i := range r.jobs {
			r.jobs[i].failures.finalAfterID = 0
		}
	}
	q.lastAdvancedAt = h.Now()
	if q.afterID == 0 && q.isNeeded && h.Now() >= q.nextAt {
		q.isNeeded = false
		q.afterID = r.lastID
		q.nextAt = h.Now() + pause/2
		q.failedTokens = 0
		q.unansweredTokens = 0
	}
	if q.afterID != 0 {
		c := r.countAccounts(h)
		missing := max(c.refused, minCanaries) - len(q.renewedAccounts)
		if q.isFutile() {
			q.nextAt = h.Now() + pause
		} else if c.refused > 0 && missing > 0 && c.renewing+len(c.idle) > 0 {
			r.renewCanaries(c.idle, min(missing, h.Limits().Refreshes)-c.renewing)
			return
		}
		r.concludeOutageCheck(h, c)
	}
	if q.isNeeded {
		r.nextRoundAt = min(r.nextRoundAt, max(q.nextAt, h.Now()+minRoundGap))
	}
}

// accountCounts counts the SSO accounts by the state of their newest refresh tokens, to decide whether the identity
// provider has an outage.
type accountCounts struct {
	all     int
	refused int
	// renewing counts the accounts that could show that the provider works and whose renewal is already scheduled.
	renewing int
	// idle lists the tokens that could be renewed early to show that the provider works.
	idle []chat.RefreshToken
}

func (r *Refresher) countAccounts(h Host) (c accountCounts) {
	for t := range h.Chat().SSO().RefreshTokens {
		if t.IsSuperseded {
			continue
		}
		c.all++
		i, hasJob := slices.BinarySearchFunc(r.jobs, refreshJob{token: t}, compareJobs)
		switch _, renewed := slices.BinarySearch(r.outageCheck.renewedAccounts, t.Account); {
		case hasJob && r.jobs[i].failures.refusedSince != 0:
			c.refused++
		case renewed:
		case !hasJob:
			c.idle = append(c.idle, t)
		case r.jobs[i].failures.failure == 0:
			c.renewing++
		}
	}
	return c
}

// renewCanaries schedules early renewals for up to n tokens, to test whether the identity provider works. It chooses
// the tokens that are due soonest.
func (r *Refresher) renewCanaries(idle []chat.RefreshToken, n int) {
	slices.SortStableFunc(idle, func(a, b chat.RefreshToken) int { return cmp.Compare(a.Due, b.Due) })
	for _, t := range idle[:max(0, min(n, len(idle)))] {
		r.jobs = append(r.jobs, refreshJob{token: t})
	}
	slices.SortFunc(r.jobs, compareJobs)
}

// concludeOutageCheck ends an outage check. If the provider works, it schedules a final attempt for the tokens that
// were rejected before the outage check began.
func (r *Refresher) concludeOutageCheck(h Host, c accountCounts) {
	q := &r.outageCheck
	outnumbered := c.refused >= minCanaries && c.refused > len(q.renewedAccounts)
	works := len(q.renewedAccounts) > 0 && !outnumbered
	if !works && c.refused > 1 {
		q.lastOutageAt = h.ClusterNow()
	}
	q.wasInconclusive = !works && c.refused > 0
	for i := range r.jobs {
		j := &r.jobs[i]
		// If only one account uses SSO, no other account can show that the provider works, so only the duration of the
		// rejection counts.
		alone := c.all == 1 && j.failures.failure >= chat.TokenInvalid && r.rejectedForInterval(h, j.failures)
		if alone || (works && j.failures.refusedID <= q.afterID && r.mayFinalise(h, j)) {
			r.scheduleFinalAttempt(j)
		}
	}
	q.afterID = 0
	q.renewedAccounts = nil
}
