package sim

import (
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
)

// The checker "latency": while a healthy leader stands, it and its healthy followers answer each call within a limit, whatever
// goes wrong elsewhere. Any answer will do. A client that gets none asks another server, and so hides the loss from all other
// checkers. Time counts only while nothing excuses the server, and begins anew after each excuse.

const (
	// backlog is how many entries a healthy replica may lack. Some worlds send one at a time.
	backlog = 8

	// latencyEvery is how often the checker looks. Whatever may be over sooner leaves a time behind: link.troubled,
	// server.troubled.
	latencyEvery = 10 * time.Millisecond

	longestRead = 3 * time.Millisecond // of a healthy disk, and as long again until its replica hears of it
)

// usualDelay is the longest that a packet takes on a link that counts as healthy.
func (w *world) usualDelay() time.Duration { return 2 * time.Duration(w.plan.Network.DelayMax) }

// answerLimit adds up. What was lost before is missed within a timeout and a heartbeat. Then come a probe, a read index, two
// passwords, the backlog, and the entry itself, behind a save that is under way. Pages are read one after the other.
func (w *world) answerLimit(c *openCall) time.Duration {
	exchange := 2*w.usualDelay() + 2*(time.Duration(w.plan.Knobs.SaveMax)+maxEar)
	limit := (electionBase+2*heartbeat)*(1_000_000+maxDriftPpm)/1_000_000 + (backlog+5)*exchange + 2*(longestRead+time.Duration(w.plan.Knobs.Hashing))
	if c.Query != nil {
		limit += time.Duration(2*len(w.clients)) * 4 * longestRead
	}
	return limit
}

// punctual looks at all calls without an answer.
func (k *checks) punctual() {
	w, last := k.w, k.timed
	if w.now < last+latencyEvery {
		return
	}
	k.timed = w.now
	lead, healthy := w.healthy(last)
	for _, s := range w.servers {
		// Reads wait in line for the memory of answers that somebody has not taken.
		crowded := w.now < w.greedyUntil || s.untaken >= last || slices.ContainsFunc(s.conns, func(t *stream) bool { return t.untaken > 0 })
		for _, c := range s.calls {
			// A change is passed on once, and its operator repeats it.
			if _, change := c.Query.(replica.Change); change || !healthy[s.id] || crowded && c.Query != nil {
				c.since = w.now
				continue
			}
			k.looked(ofLatency)
			open, limit := w.now-c.since, w.answerLimit(c)
			w.stats.LatencyHeat = max(w.stats.LatencyHeat, int(100*open/limit))
			if open > limit {
				k.fail(ofLatency, "n%d leaves a call without an answer for %v under a healthy leader\nit is %s; n%d has led term %d all that time, with a majority",
					s.id, open.Round(time.Millisecond), c, lead.id, lead.leads())
			}
		}
	}
}

func (c *openCall) String() string {
	if c.Command == nil {
		return fmt.Sprintf("%s of device %s", queryText(c.Query), device(c.Device))
	}
	return fmt.Sprintf("number %d of device %s (%s)", c.DSeq, device(c.Device), commandText(c.Command))
}

// healthy gives the leader, and by id with whom nothing has been wrong since a time: nobody, unless they are a majority with
// the leader among them.
func (w *world) healthy(since time.Duration) (lead *server, are [maxMachines + 1]bool) {
	if lead = w.leader(); lead == nil || !lead.sound(since) || lead.status.Raft.Transfer != 0 {
		return lead, are
	}
	st := &lead.status.Raft
	for _, s := range w.servers {
		its := &s.status.Raft
		are[s.id] = lead.inForce().Has(s.id) && s.sound(since) && its.Role.Term == st.Role.Term && its.Role.Leader == lead.id &&
			min(its.Saved, s.status.Applied)+backlog >= st.Last.Index && s.status.Applied >= st.Compact.Index &&
			(s == lead || w.clear(lead.id, s.id, since) && w.clear(s.id, lead.id, since))
	}
	if !are[lead.id] || !w.those(func(s *server) bool { return are[s.id] }).decides(lead.inForce()) {
		clear(are[:])
	}
	return lead, are
}

// sound says that a server and its disk have worked, in one role, since a time.
func (s *server) sound(since time.Duration) bool {
	st := &s.status
	return s.up && !s.paused && s.troubled < since && s.stalled == 0 && !s.w.exiles.holds(s.id) &&
		st.Mending == "" && st.Quarantine == "" && !st.Short && !st.Full && !st.Crowded && len(s.disk.scars) == 0
}

// clear says that a link has neither lost nor delayed a packet since a time.
func (w *world) clear(from, to raft.ID, since time.Duration) bool {
	l := w.link(from, to)
	return l.troubled < since && w.open(from, to) && len(l.held)+len(l.queued) == 0
}

// trouble notes that a link is not as it should be until a time.
func (l *link) trouble(until time.Duration) { l.troubled = max(l.troubled, until) }

// trouble notes that a server is not as it should be for so long from now.
func (s *server) trouble(d time.Duration) { s.troubled = max(s.troubled, s.w.now+d) }
