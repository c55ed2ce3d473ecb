package report

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/core/raft"
	"parley/internal/testing/simnames"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// This file links the faults in the HTML report to their plan, so that the playground can remove one.

// plannedFault is like toPageFault, but adds the fault's ID and details from the plan.
func (d *picturing) plannedFault(fact *tape.Fact) pageFault {
	shown := d.toPageFault(fact)
	r := &d.c.Result
	i := slices.IndexFunc(r.Pinned.Faults, func(f plan.Fault) bool {
		return f.ID == fact.N && string(f.Kind) == fact.Text && time.Duration(f.At) == d.c.Tape.Steps[fact.Step].At
	})
	if i < 0 || !slices.ContainsFunc(r.Plan.Faults, func(f plan.Fault) bool { return f.ID == fact.N }) {
		return shown
	}
	shown.ID = strconv.FormatUint(fact.N, 10)
	if text := describeLinkFault(&r.Plan, r.Pinned.Faults[i]); text != "" {
		shown.Text = text
	}
	return shown
}

// describeLinkFault returns a description that names the servers which a link cut, a client cut or a move affects. It
// returns "" for other faults.
func describeLinkFault(p *plan.Plan, f plan.Fault) string {
	_, n := f.On.Place()
	switch machines := uint64(p.Machines()); {
	case f.Kind == plan.CutLink && machines > 1:
		other := tape.Node(raft.ID((uint64(n)+(f.Arg>>1)%(machines-1))%machines + 1))
		if f.Arg&1 == 0 {
			return fmt.Sprintf("Packets from %s do not reach %v.", f.On, other)
		}
		return fmt.Sprintf("The link between %s and %v is cut.", f.On, other)
	case f.Kind == plan.MoveServer && f.Arg != 0:
		return fmt.Sprintf("%d servers, starting with %s, restart at other addresses.", f.Arg+1, f.On)
	case f.Kind == plan.ClientCut && f.Arg != 0:
		var servers []string
		for place := range p.Machines() {
			if f.Arg>>place&1 == 1 {
				servers = append(servers, tape.Node(raft.ID(place+1)).String())
			}
		}
		if len(servers) > 0 {
			return fmt.Sprintf("%s cannot reach %s.", simnames.Person(n), strings.Join(servers, " or "))
		}
	}
	return ""
}

// unstruckFaults returns the planned faults that the timeline doesn't show, because they never occurred.
func (d *picturing) unstruckFaults() (list []pageFault) {
	r := &d.c.Result
	shown := map[string]bool{}
	for _, f := range d.p.Faults {
		shown[f.ID] = true
	}
	for _, f := range r.Plan.Faults {
		id := strconv.FormatUint(f.ID, 10)
		text := whySkipped(r, f)
		if outcome, _ := outcomeOf(r, f); outcome.occurred() || shown[id] {
			continue
		}
		if int64(f.At) > d.p.End && f.At < r.Plan.Chaos {
			text = "the run ended before this fault"
		}
		at := int64(f.At)
		list = append(list, pageFault{interval: interval{at, at}, Kind: string(f.Kind), Text: "Skipped: " + text + ".",
			IsDimmed: true, ID: id})
	}
	return list
}
