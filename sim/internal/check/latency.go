package check

import (
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/timing"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// The checker "latency": while a healthy leader stands, it and its healthy followers answer each call within a limit,
// whatever goes wrong elsewhere. Any answer will do. A client that gets none asks another server, and so hides the loss
// from all other checkers. Time counts only while nothing excuses the server, and begins anew after each excuse.

const ofLatency = "latency"

func latencyChecker() Checker {
	return Checker{
		Name:   ofLatency,
		Demand: "while a healthy leader stands, every call is answered in time",
		Begin: func(k *Checks) Hooks {
			return Hooks{Replying: func(step view.Step) {
				k.facts[step.Server.ID].places.follow(step.Server)
				k.punctual()
			}}
		},
	}
}

const (
	// backlog is how many entries a healthy replica may lack. Some worlds send one at a time.
	backlog = 8

	// fileCallWaits is how long an upload or a download waits for bytes before it is told to ask again,
	// by the slowest clock.
	fileCallWaits = 2 * time.Second * (1_000_000 + 2*timing.MaxDriftPpm) / 1_000_000

	// testCallWaits is how long a test notification waits for its push service.
	testCallWaits = 3 * time.Second

	// relayWaits is how long a server offers the leader what came without a device, before the caller is
	// told to ask again.
	relayWaits = 3 * time.Second * (1_000_000 + 2*timing.MaxDriftPpm) / 1_000_000

	// latencyEvery is how often the checker looks. Whatever may be over sooner leaves a time behind:
	// view.World.LinkClear, view.Server.Troubled.
	latencyEvery = 10 * time.Millisecond
)

// answerLimit adds up. What was lost before is missed within a timeout and a heartbeat. Then come a probe, a read
// index, two passwords, the backlog, and the entry itself, behind a save that is under way. Pages are read one after
// the other.
func (k *Checks) answerLimit(c *OpenCall) time.Duration {
	w := k.w
	exchange := 4*time.Duration(w.Plan().Network.DelayMax) +
		2*(time.Duration(w.Plan().Knobs.SaveMax)+timing.SaveReplyDelay)
	limit := (timing.ElectionBase+2*timing.Heartbeat)*(1_000_000+timing.MaxDriftPpm)/1_000_000 + (backlog+5)*exchange +
		2*(timing.LongestRead+time.Duration(w.Plan().Knobs.Hashing))
	switch c.Query.(type) {
	case replica.Upload, replica.OpenFile:
		limit += fileCallWaits
	case replica.TryNotify:
		limit += testCallWaits
	case replica.ImportMessages: // it waits for a sweep, or behind other batches
		limit += relayWaits
	case replica.Post, replica.Operate:
		if w.Plan().Knobs.MaxUncommitted != 0 { // each offer may find the leader's log full
			limit += relayWaits
		}
	}
	if c.Way == chat.ByProvider {
		limit += timing.ProviderTimeout
	}
	if c.Query != nil {
		limit += time.Duration(2*w.Clients()) * 4 * timing.LongestRead
	}
	return limit
}

// punctual looks at all calls without an answer.
func (k *Checks) punctual() {
	w := k.w
	last := k.timed
	if w.Now() < last+latencyEvery {
		return
	}
	k.timed = w.Now()
	lead, healthy := k.healthy(last)
	for _, s := range w.Servers() {
		// Reads wait in line for the memory of answers that somebody has not taken.
		crowded := w.AnswersUntaken(s, last)
		for _, c := range k.Calls[s.ID] {
			// A change is passed on once, and its operator repeats it.
			// While replicas differ the leader drops what a follower passes on for an operator or a program, and the
			// follower may not know why.
			_, operator := c.Query.(replica.Operate)
			_, post := c.Query.(replica.Post)
			passedOn := (operator || post) && healthy[s.ID] && s != lead
			dropped := passedOn && k.WritesStopped(lead.ID) && !k.WritesStopped(s.ID)
			unreached := s.Older && c.Command != nil && s.Status.Applied < k.facts[s.ID].places.earlier
			mayWait := dropped || unreached || (crowded && c.Query != nil)
			if _, change := c.Query.(replica.Change); change || !healthy[s.ID] || mayWait {
				c.since = w.Now()
				continue
			}
			k.Looked(ofLatency)
			open := w.Now() - c.since
			limit := k.answerLimit(c)
			k.Counts.LatencyHeat = max(k.Counts.LatencyHeat, int(100*open/limit))
			if open > limit {
				k.fail(ofLatency,
					"n%d leaves a call without an answer for %v under a healthy leader\nit is %s; n%d has led term %d all that time, with a majority",
					s.ID, open.Round(time.Millisecond), c, lead.ID, lead.Leads())
			}
		}
	}
}

// placeFacts say how far the log of a server went while it led. The version before answers a command that it has
// proposed only when it applies that index, even if a later term has begun. A quiet log may take long to get there.
type placeFacts struct {
	term    raft.Term // that it leads; 0: none
	last    raft.Index
	earlier raft.Index // in terms that it leads no longer
}

func (p *placeFacts) follow(s *view.Server) {
	if term := s.Leads(); term != p.term {
		*p = placeFacts{term: term, earlier: max(p.earlier, p.last)}
	}
	if p.term != 0 {
		p.last = s.Status.Raft.Last.Index
	}
}

// healthy gives the leader, and by id with whom nothing has been wrong since a time: nobody, unless they are a majority
// with the leader among them.
func (k *Checks) healthy(since time.Duration) (lead *view.Server, are [plan.MaxMachines + 1]bool) {
	w := k.w
	if lead = w.Leader(); lead == nil || !k.sound(lead, since) || lead.Status.Raft.Transfer != 0 {
		return lead, are
	}
	st := &lead.Status.Raft
	for _, s := range w.Servers() {
		its := &s.Status.Raft
		follows := lead.InForce().Has(s.ID) && k.sound(s, since) && its.Role.Term == st.Role.Term &&
			its.Role.Leader == lead.ID
		keepsUp := follows && min(its.Saved, s.Status.Applied)+backlog >= st.Last.Index &&
			s.Status.Applied >= st.Compact.Index
		are[s.ID] = keepsUp && (s == lead || (w.LinkClear(lead.ID, s.ID, since) && w.LinkClear(s.ID, lead.ID, since)))
	}
	if !are[lead.ID] || !k.those(func(s *view.Server) bool { return are[s.ID] }).Decides(lead.InForce()) {
		clear(are[:])
	}
	return lead, are
}

// sound says that a server and its disk have worked, in one role, since a time.
func (k *Checks) sound(s *view.Server, since time.Duration) bool {
	st := &s.Status
	runs := s.Up && !s.Paused && s.Troubled < since && s.Stalled == 0
	if !runs || k.w.KeptBroken(s.ID) {
		return false
	}
	intact := st.Mending == "" && st.Quarantine == "" && len(s.Disk.Scars) == 0
	hasRoom := !st.Short && !st.Full && !st.Crowded
	return intact && hasRoom
}
