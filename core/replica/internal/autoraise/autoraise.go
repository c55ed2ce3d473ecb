package autoraise

import (
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica/internal/part"
)

// Raiser is one server's state in the protocol. Its zero value is disabled.
type Raiser struct {
	enabled bool
	dueAt   time.Duration // when this server's waiting period ends

	backup            backupState
	retryAt           time.Duration // the earliest time for the next backup, after a failure
	retryDelay        time.Duration
	backupRequestedAt time.Duration // when a leader last asked for the backup

	nextPollAt time.Duration
	responses  []response // never modified in place, so copies of a Raiser can share it
}

// Host is what a Raiser needs from the replica.
type Host interface {
	Now() time.Duration
	Self() raft.ID
	// Members lists the voters and learners, including this server.
	Members() []raft.ID
	// MayRaise returns the term and true if this replica leads, its newest feature level is not in effect, and all
	// members have announced support for that level.
	MayRaise() (raft.Term, bool)
	Send(to raft.ID, p *Poll)
	// BackUp asks the shell for a backup. The shell must respond, which leads to a call of Raiser.BackedUp.
	BackUp()
}

// Poll is the leader's request for a member's Stage, or the response. It is immutable.
type Poll struct {
	Term    raft.Term
	AskedAt time.Duration // the leader's monotonic clock
	BackUp  bool          // in a request: all members are due, so take a backup
	Stage   Stage         // 0 in a request
}

// Stage is how far a member is from agreeing to the raise.
type Stage uint8

// The stages, in the order in which a member reaches them.
const (
	Waiting Stage = iota + 1 // its waiting period has not ended
	Due                      // it has no backup for this raise yet
	Ready                    // it has one, or its backups are off
)

// response is a member's latest response to a poll.
type response struct {
	from    raft.ID
	askedAt time.Duration
	stage   Stage
}

type backupState uint8

const (
	noBackup backupState = iota
	backupRunning
	backupTaken
)

const (
	pollInterval     = time.Second
	responseLifetime = 10 * time.Second
	// backupLifetime is how long a backup counts after a leader last asked for it. It spans a change of leader, but if
	// a server that is down delays the raise for longer, the others take a new backup when it returns.
	backupLifetime = 10 * time.Minute
	minRetryDelay  = 2 * time.Second
	maxRetryDelay  = 10 * time.Minute
)

// New returns the state of a server that starts now, and has already supported its newest level for supportedFor. A
// waiting period of 0 disables it.
func New(wait, supportedFor, now time.Duration) Raiser {
	if wait == 0 {
		return Raiser{}
	}
	return Raiser{enabled: true, dueAt: now + max(wait-supportedFor, 0)}
}

// RemainingWait returns the rest of this server's waiting period.
func (r *Raiser) RemainingWait(now time.Duration) time.Duration { return max(r.dueAt-now, 0) }

// ShouldRaise reports whether the leader should raise the feature level now.
func (r *Raiser) ShouldRaise(h Host) bool { return r.mayPoll(h) && r.allReached(h, Ready) }

func (r *Raiser) mayPoll(h Host) bool {
	if !r.enabled {
		return false
	}
	_, may := h.MayRaise()
	return may
}

func (r *Raiser) allReached(h Host, stage Stage) bool {
	for _, id := range h.Members() {
		if last := r.responseOf(id); last.stage < stage || h.Now() >= last.askedAt+responseLifetime {
			return false
		}
	}
	return true
}

// RunDue polls the members, if this replica leads and is due.
func (r *Raiser) RunDue(h Host) {
	now := h.Now()
	if now < r.Deadline(h) {
		return
	}
	r.nextPollAt = now + pollInterval
	term, _ := h.MayRaise()
	poll := &Poll{Term: term, AskedAt: now, BackUp: r.allReached(h, Due)}
	for _, id := range h.Members() {
		if id == h.Self() {
			r.record(response{id, now, r.advanceStage(h, poll)})
		} else {
			h.Send(id, poll)
		}
	}
}

// Deadline returns when RunDue next has work.
func (r *Raiser) Deadline(h Host) time.Duration {
	if !r.mayPoll(h) {
		return part.Never
	}
	return max(r.dueAt, r.nextPollAt)
}

// Hear handles a request or a response from a peer.
func (r *Raiser) Hear(h Host, from raft.ID, p *Poll) {
	switch term, may := h.MayRaise(); {
	case !r.enabled:
	case p.Stage == 0:
		h.Send(from, &Poll{Term: p.Term, AskedAt: p.AskedAt, Stage: r.advanceStage(h, p)})
	case may && p.Term == term && p.AskedAt > r.responseOf(from).askedAt:
		r.record(response{from, p.AskedAt, p.Stage})
	}
}

// Forget discards a member's responses to all polls so far. It must be called when the member connects or is seen to
// stop, because it may be changing its version.
func (r *Raiser) Forget(id raft.ID, now time.Duration) {
	if r.enabled {
		r.record(response{id, now, Waiting})
	}
}

// advanceStage starts a backup if the request calls for one, and returns this server's stage.
func (r *Raiser) advanceStage(h Host, request *Poll) Stage {
	now := h.Now()
	if now < r.dueAt {
		return Waiting
	}
	if r.backup == backupTaken && now >= r.backupRequestedAt+backupLifetime {
		r.backup = noBackup
	}
	if request.BackUp {
		r.backupRequestedAt = now
	}
	if request.BackUp && r.backup == noBackup && now >= r.retryAt {
		r.backup = backupRunning
		h.BackUp()
	}
	if r.backup == backupTaken {
		return Ready
	}
	return Due
}

// BackedUp records the outcome of Host.BackUp.
func (r *Raiser) BackedUp(failed bool, now time.Duration) {
	switch {
	case r.backup != backupRunning:
	case failed:
		r.backup = noBackup
		r.retryDelay = min(max(2*r.retryDelay, minRetryDelay), maxRetryDelay)
		r.retryAt = now + r.retryDelay
	default:
		r.backup = backupTaken
		r.retryDelay = 0
	}
}

func (r *Raiser) responseOf(id raft.ID) response {
	for _, last := range r.responses {
		if last.from == id {
			return last
		}
	}
	return response{from: id, askedAt: -1}
}

func (r *Raiser) record(latest response) {
	others := slices.DeleteFunc(slices.Clone(r.responses), func(old response) bool { return old.from == latest.from })
	r.responses = append(others, latest)
}

// Summary describes the state for replica.Machine.Hash. It is empty if the Raiser is disabled.
func (r *Raiser) Summary() string {
	if !r.enabled {
		return ""
	}
	return fmt.Sprint(*r)
}

// Tenure records since when a server has run a version with the same newest feature level. The shell stores it at each
// start, in a file that older versions ignore. They can't reset it, so a downgrade is recognised by a start that the
// record doesn't name.
type Tenure struct {
	Level   uint8
	SinceMs int64    // the wall clock, in Unix milliseconds
	Life    [16]byte // the incarnation that stored the record
}

// Length returns how long a starting server has supported level. previous is the last incarnation before this one, of
// any version, and dateMs is the wall clock. Time that the server spent stopped counts.
func (t Tenure) Length(level uint8, previous [16]byte, dateMs int64) time.Duration {
	const maxLength = 100 * 365 * 24 * time.Hour // keeps a corrupt date from overflowing
	if t.Level != level || t.Life != previous {
		return 0
	}
	return time.Duration(min(max(dateMs-t.SinceMs, 0), maxLength.Milliseconds())) * time.Millisecond
}
