package report

import (
	"fmt"
	"slices"

	"parley/core/raft"
	"parley/sim/internal/tape"
)

// clusterEvents returns the events that affect all calls: crashes, restarts, elections and restored links. The HTML
// report shows them, along with the faults, between the hops of the selected call.
func (d *picturing) clusterEvents(o *tape.Outline) (events []pageHop) {
	for i := range d.c.Tape.Facts {
		f := &d.c.Tape.Facts[i]
		if word, text := describeServerEvent(d.c.Tape, f); text != "" {
			events = append(events,
				pageHop{Kind: "cluster", At: d.times[f.Step], On: f.On.String(), Label: word, Text: text})
		}
	}
	for _, r := range o.RefusedVotes {
		text := fmt.Sprintf("%v asks for votes%s, and %v refuses: the log of %[1]v ends at %[4]v, and its own at %v.",
			r.Candidate, textIf(r.PreVote, " in a pre-vote"), r.Voter, r.CandidateLog, r.VoterLog)
		events = append(events, pageHop{Kind: "cluster", At: d.times[r.Step], On: r.Voter.String(), Label: "no vote",
			Text: text, Peer: r.Candidate.String(), Sent: d.times[r.Sent]})
	}
	return append(events, d.reconnections(o.Links)...)
}

// reconnections returns an event for each time that the last broken link is restored. The event is drawn on whichever
// of that link's two servers had lost more links.
func (d *picturing) reconnections(changes []tape.LinkChange) (events []pageHop) {
	cut := 0
	lost := map[tape.Who]int{}
	for _, c := range changes {
		if c.Cut {
			cut++
			lost[c.From]++
			lost[c.To]++
			continue
		}
		cut--
		if cut > 0 {
			continue
		}
		on := c.From
		if lost[c.To] > lost[on] {
			on = c.To
		}
		clear(lost)
		events = append(events, pageHop{Kind: "cluster", At: d.times[c.Step], On: on.String(), Label: "links back",
			Text: "The links between the servers work again."})
	}
	return events
}

func describeServerEvent(t *tape.Tape, f *tape.Fact) (word, text string) {
	isFault := func(g tape.Fact) bool { return g.Kind == tape.FactFault }
	switch {
	case f.On.Kind != 'n':
	case f.Kind == tape.FactDied && !slices.ContainsFunc(t.FactsOf(f.Step), isFault):
		// A crash that a fault has caused is described by that fault.
		return "down", fmt.Sprintf("%v goes down.", f.On)
	case f.Kind == tape.FactBorn && f.N > 1:
		return "restart", fmt.Sprintf("%v restarts. The log on its disk ends at entry %d.", f.On, f.M)
	case f.Kind == tape.FactRole && raft.RoleKind(f.M) == raft.Leader:
		return "elected", fmt.Sprintf("%v is elected for term %d, by %s.", f.On, f.N,
			joinNames(votersInElection(t, f, f.Step)))
	}
	return "", ""
}
