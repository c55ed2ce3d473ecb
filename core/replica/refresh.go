package replica

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
)

// The leader asks the identity provider about each linked account once an hour, and commits the answer. Only the provider's own "no"
// ends anything. A provider may take a token only once, so an answer is proposed until it is applied, and never asked for twice.

// Refresh asks the shell to exchange a refresh token.
type Refresh struct {
	ID       uint64
	Provider chat.Provider
	Subject  string
	Token    string
}

// RefreshDone answers a Refresh.
type RefreshDone struct {
	ID      uint64
	Revoked bool        // the provider said invalid_grant
	Trouble string      // why there is no answer, for operators
	Claims  chat.Claims // without a Subject if they are not whole. Without a RefreshToken the old one stays
	Date    int64       // the shell's wall clock, Unix milliseconds
}

func (RefreshDone) isInput() {}

const (
	maxRefreshes   = 4 // that are asked or being committed: a leader's death costs at most so many people a sign-in
	refreshAgain   = time.Minute
	proposeAgain   = time.Second
	refreshLookGap = 50 * time.Millisecond // between rounds that answers cause: a round looks at every linked account
)

// refresher is the state of that duty.
type refresher struct {
	lastID  uint64
	version uint64 // of the provider at the last round
	lookAt  time.Duration
	jobs    []refreshJob // by account
}

// refreshJob is a token that is due. It ends when the state has another one.
type refreshJob struct {
	token   chat.RefreshToken
	id      uint64          // of the Refresh that is out; 0: none is
	version uint64          // of the provider that was asked
	answer  *chat.Refreshed // waits for its entry
	trouble string          // of the last attempt
	at      time.Duration   // when to ask, or to propose the answer
}

func (j *refreshJob) isOpen() bool { return j.id != 0 || j.answer != nil }

func (r *refresher) deadline(m *Machine) time.Duration {
	if !m.leads() || !m.ready || m.resigning || m.unfit() || m.comparing.split {
		return never
	}
	switch p := m.chat.Provider(); {
	case p.Issuer == "" || p.Epoch != m.cfg.Epoch: // a restored cluster may be a drill, which must not spend the live cluster's tokens
		return never
	case p.Version != r.version:
		return m.now
	}
	return max(r.lookAt, m.now)
}

// tend makes a round, if one is due.
func (r *refresher) tend(m *Machine, now time.Duration, out *Output) {
	if now < r.deadline(m) {
		return
	}
	p := m.chat.Provider()
	r.version, r.lookAt = p.Version, now+retryPause(p)
	r.findDue(m)
	open := 0
	var waiting []*refreshJob
	for i := range r.jobs {
		j := &r.jobs[i]
		if j.answer != nil && j.at <= now {
			j.at = now + proposeAgain
			m.proposeOwn(now, *j.answer, out)
		}
		if j.at > now {
			r.lookAt = min(r.lookAt, j.at)
		}
		if j.isOpen() {
			open++
		} else if j.at <= now {
			waiting = append(waiting, j)
		}
	}
	if m.raft.Transferring() != 0 || m.room.full { // the answer could not be committed
		return
	}
	slices.SortStableFunc(waiting, func(a, b *refreshJob) int { return cmp.Compare(a.at, b.at) }) // those that failed must not hold up the others
	for _, j := range waiting[:min(len(waiting), maxRefreshes-open)] {
		r.lastID++
		j.id, j.version = r.lastID, p.Version
		out.Refreshes = append(out.Refreshes, Refresh{j.id, p, j.token.Subject, j.token.Token})
	}
}

func retryPause(p chat.Provider) time.Duration {
	return min(refreshAgain, time.Duration(p.RefreshNs()))
}

// findDue brings the jobs in line with the state. One that the shell still works on stays, so that it counts against maxRefreshes.
func (r *refresher) findDue(m *Machine) {
	was, clock := r.jobs, m.clusterNow(m.now)
	byAccount := func(a, b refreshJob) int { return cmp.Compare(a.token.Account, b.token.Account) }
	r.jobs = slices.DeleteFunc(slices.Clone(was), func(j refreshJob) bool { return j.id == 0 })
	for t := range m.chat.RefreshTokens {
		switch i, found := slices.BinarySearchFunc(was, refreshJob{token: t}, byAccount); {
		case found && was[i].id != 0:
		case found && was[i].token.Version == t.Version:
			r.jobs = append(r.jobs, was[i])
		case t.Due <= clock:
			r.jobs = append(r.jobs, refreshJob{token: t})
		default:
			r.lookAt = min(r.lookAt, m.now+time.Duration(t.Due-clock))
		}
	}
	slices.SortFunc(r.jobs, byAccount)
}

func (r *refresher) done(m *Machine, in RefreshDone, out *Output) {
	i := slices.IndexFunc(r.jobs, func(j refreshJob) bool { return j.id == in.ID })
	if i < 0 || in.ID == 0 {
		return
	}
	j, p := &r.jobs[i], m.chat.Provider()
	r.lookAt = min(r.lookAt, m.now+refreshLookGap)
	j.id, j.trouble = 0, in.Trouble
	if in.Trouble != "" {
		j.at = m.now + retryPause(p)
		return
	}
	c := p.Trim(in.Claims)
	j.answer = &chat.Refreshed{
		Account: j.token.Account, TokenVersion: j.token.Version, Version: j.version, Revoked: in.Revoked, Date: in.Date,
		Claims: chat.Claims{Subject: c.Subject, Domain: c.Domain, Groups: c.Groups, RefreshToken: c.RefreshToken},
	}
	if m.leads() && m.ready && !m.unfit() && !m.comparing.split { // at once, for until then the new token is only in memory
		j.at = m.now + proposeAgain
		m.proposeOwn(m.now, *j.answer, out)
	}
}

// applied follows a chat.Refreshed, which makes room for the next job.
func (r *refresher) applied(m *Machine, c chat.Refreshed, out *Output) {
	r.lookAt = min(r.lookAt, m.now+refreshLookGap)
	if did := chat.Audit(c, &m.outcome); did != "" {
		m.noteAdministered("the identity provider", did, out)
	}
}

func (r *refresher) warning(m *Machine) string {
	if m.chat == nil || !m.leads() || m.chat.Provider().Issuer == "" {
		return ""
	}
	const effect = ", so people who are removed there stay signed in"
	if m.chat.Provider().Epoch != m.cfg.Epoch {
		return "this restored cluster does not ask the identity provider" + effect + ". If it replaces the old one, run parleyd confirm-restore"
	}
	if i := slices.IndexFunc(r.jobs, func(j refreshJob) bool { return j.trouble != "" }); i >= 0 {
		return fmt.Sprintf("cannot check accounts at the identity provider%s: %.200s", effect, r.jobs[i].trouble)
	}
	return ""
}

func (r *refresher) clone() refresher {
	c := *r
	c.jobs = slices.Clone(r.jobs)
	return c
}

// summary is empty in a cluster that has never had a provider.
func (r *refresher) summary() (text string) {
	if r.version != 0 {
		text = fmt.Sprint(r.lastID, r.version, r.lookAt)
	}
	for _, j := range r.jobs {
		text += fmt.Sprint(j.token.Version, j.id, j.answer != nil, j.at)
	}
	return text
}
