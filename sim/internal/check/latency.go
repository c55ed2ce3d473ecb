package check

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/timing"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// The "latency" checker verifies that while there is a healthy leader, it and its healthy followers respond to each
// call within a limit, whatever goes wrong elsewhere. Any response counts. A client that gets none retries at another
// server, which would hide the lost call from all other checkers. The timer runs only while the server has no excuse
// for a delay, and restarts after each excuse.

const ofLatency = "latency"

func latencyChecker() Checker {
	return Checker{
		Name:   ofLatency,
		Demand: "while there is a healthy leader, every request gets a response in time",
		Begin: func(k *Checks) Hooks {
			return Hooks{Replying: func(view.Step) {
				k.checkOpenCallLatency()
			}}
		},
	}
}

const (
	// maxHealthyLag is how many entries a healthy replica may be behind. Some runs send only one entry at a time.
	maxHealthyLag = 8

	// fileCallWait is how long an upload or a download waits for its file before the caller is told to retry, allowing
	// for the slowest clock.
	fileCallWait = 2 * time.Second * (1_000_000 + 2*timing.MaxDriftPpm) / 1_000_000

	// testCallWait is how long a test notification waits for its push service.
	testCallWait = 3 * time.Second

	// forwardWait is how long a server keeps forwarding a call without a device to the leader before the caller is told
	// to retry.
	forwardWait = 3 * time.Second * (1_000_000 + 2*timing.MaxDriftPpm) / 1_000_000

	// latencyCheckInterval is the time between two checks of the open calls. Shorter disturbances are not missed,
	// because they leave a timestamp (see view.World.LinkClear and view.Server.DisturbedUntil).
	latencyCheckInterval = 10 * time.Millisecond
)

// responseLatencyLimit returns how long a server may take to respond to a call, as the sum of the worst-case delays. A
// message that was lost earlier is detected within an election timeout plus heartbeats. That is followed by a probe, a
// read index, two password checks, the follower's backlog, and the entry itself, which may wait for a running save.
// Pages of results are read sequentially.
func (k *Checks) responseLatencyLimit(c *OpenCall) time.Duration {
	w := k.w
	exchange := 4*time.Duration(w.Plan().Network.DelayMax) +
		2*(time.Duration(w.Plan().Knobs.SaveMax)+timing.SaveReplyDelay)
	limit := (timing.ElectionBase+2*timing.Heartbeat)*(1_000_000+timing.MaxDriftPpm)/1_000_000 + (maxHealthyLag+5)*exchange +
		2*(timing.LongestRead+time.Duration(w.Plan().Knobs.Hashing))
	switch knobs := &w.Plan().Knobs; c.Query.(type) {
	case replica.Upload, replica.OpenFile:
		limit += fileCallWait
	case replica.TryNotify:
		limit += testCallWait
	case replica.ImportMessages:
		// A batch of imported messages may have to wait for an erasure sweep or for other batches.
		limit += forwardWait
	case replica.Post:
		if knobs.MaxUncommitted != 0 || knobs.Limits.Relays != 0 { // each forwarding attempt may find the leader full
			limit += forwardWait
		}
	case replica.Operate:
		if knobs.MaxUncommitted != 0 || knobs.Limits.OperatorEntries != 0 {
			limit += forwardWait
		}
	}
	limit += time.Duration(k.extraReadsForLoweredLimit(c)) * timing.LongestRead
	if c.Way == chat.ByProvider {
		limit += timing.ProviderTimeout
	}
	if c.Query != nil {
		limit += time.Duration(2*w.Clients()) * 4 * timing.LongestRead
	}
	return limit
}

// extraReadsForLoweredLimit returns how many more store reads a call may take because the plan lets a server read only
// a few messages at a time.
func (k *Checks) extraReadsForLoweredLimit(c *OpenCall) int {
	limits := &k.w.Plan().Knobs.Limits
	if _, isMark := c.Command.(chat.MarkRead); isMark && limits.LoadingPerUser > 0 {
		return 2 * len(k.Log) / limits.LoadingPerUser // to count the user's own messages
	}
	if _, isPage := c.Query.(replica.History); isPage && limits.Loading > 0 {
		return len(k.Log) / (limits.Loading / 2)
	}
	return 0
}

// checkOpenCallLatency checks how long each open call has been waiting.
func (k *Checks) checkOpenCallLatency() {
	w := k.w
	last := k.latencyCheckedAt
	if w.Now() < last+latencyCheckInterval {
		return
	}
	k.latencyCheckedAt = w.Now()
	lead, healthy := k.healthyServers(last)
	for _, s := range w.Servers() {
		// Reads are queued while unconsumed responses occupy the server's memory budget.
		crowded := w.HasUnreadResponses(s, last)
		for i, c := range k.Calls[s.ID] {
			// A membership change is exempt, because it is forwarded only once and its operator retries it. While
			// replicas differ, the leader drops what a follower forwards for an operator, a bot or a webhook, and the
			// follower may not know why.
			_, operator := c.Query.(replica.Operate)
			_, post := c.Query.(replica.Post)
			passedOn := (operator || post) && healthy[s.ID] && s != lead
			dropped := passedOn && k.WritesStopped(lead.ID) && !k.WritesStopped(s.ID)
			mayWait := dropped || (crowded && c.Query != nil) || k.isQueuedByLoweredLimit(c, k.Calls[s.ID][:i])
			if _, change := c.Query.(replica.Change); change || !healthy[s.ID] || mayWait {
				c.waitingSince = w.Now()
				continue
			}
			k.Looked(ofLatency)
			open := w.Now() - c.waitingSince
			limit := k.responseLatencyLimit(c)
			k.Counts.LatencyLimitPercent = max(k.Counts.LatencyLimitPercent, int(100*open/limit))
			if open > limit {
				k.fail(ofLatency,
					"n%d has not responded to a request for %v, although the leader is healthy\nrequest: %s; n%d has led term %d with a majority throughout",
					s.ID, open.Round(time.Millisecond), c, lead.ID, lead.LeaderTerm())
			}
		}
	}
}

// isQueuedByLoweredLimit reports whether a call may be queued behind an earlier one, because the plan lets a user have
// only one uncommitted command, or a server read only a few messages at a time. The earliest call is still timed.
func (k *Checks) isQueuedByLoweredLimit(c *OpenCall, earlier []*OpenCall) bool {
	limits := &k.w.Plan().Knobs.Limits
	return slices.ContainsFunc(earlier, func(o *OpenCall) bool {
		if c.Query != nil {
			return o.Query != nil && limits.Loading+limits.LoadingPerUser > 0
		}
		return o.Query == nil && o.Device == c.Device && limits.UncommittedBytesPerUser > 0
	})
}

// healthyServers returns the leader and, indexed by ID, the servers that have been healthy since the given time. If
// those are not a quorum that includes the leader, no server counts as healthy.
func (k *Checks) healthyServers(since time.Duration) (lead *view.Server, are [plan.MaxMachines + 1]bool) {
	w := k.w
	if lead = w.Leader(); lead == nil || !k.hasBeenHealthySince(lead, since) || lead.Status.Raft.Transfer != 0 {
		return lead, are
	}
	st := &lead.Status.Raft
	for _, s := range w.Servers() {
		its := &s.Status.Raft
		follows := lead.InForce().Has(s.ID) && k.hasBeenHealthySince(s, since) && its.Role.Term == st.Role.Term &&
			its.Role.Leader == lead.ID
		keepsUp := follows && min(its.Saved, s.Status.Applied)+maxHealthyLag >= st.Last.Index &&
			s.Status.Applied >= st.Compact.Index
		are[s.ID] = keepsUp && (s == lead || (w.LinkClear(lead.ID, s.ID, since) && w.LinkClear(s.ID, lead.ID, since)))
	}
	if !are[lead.ID] || !k.serversWhere(func(s *view.Server) bool { return are[s.ID] }).Decides(lead.InForce()) {
		clear(are[:])
	}
	return lead, are
}

// hasBeenHealthySince reports whether a server and its disk have worked without faults or role changes since the given
// time.
func (k *Checks) hasBeenHealthySince(s *view.Server, since time.Duration) bool {
	st := &s.Status
	runs := s.Up && !s.Paused && s.DisturbedUntil < since && s.Stalled == 0
	if !runs || k.w.StaysFaulty(s.ID) {
		return false
	}
	intact := st.Mending == "" && st.Quarantine == "" && len(s.Disk.Scars) == 0
	hasRoom := !st.Short && !st.Full && !st.Crowded
	return intact && hasRoom
}
