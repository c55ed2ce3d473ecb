package scenario

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/client"
	"parley/sim/internal/cluster"
	"parley/sim/internal/fault"
	"parley/sim/internal/service"
	"parley/sim/internal/tape"
	"parley/sim/internal/timing"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// Some recovery paths need several rare conditions at once, or a fault that outlasts a short run's fault phase. This
// epilogue founds a small, idle cluster, on which time is cheap, and takes it through such incidents one at a time.

// incidentFault is a pseudo-fault that adds an incident to this epilogue. Arg selects the kind and its variant.
const incidentFault plan.FaultKind = "incident"

// incidentKinds lists the kinds of incidents.
func incidentKinds() []func(*incident) {
	return []func(*incident){
		(*incident).failFeedServer, (*incident).catchUp, (*incident).restoreOldOutbox, (*incident).sendWithUnreachableLeader,
		(*incident).restartAfterUptime,
	}
}

// IncidentFaults returns the faults for one variant of each kind of incident.
func IncidentFaults(variant uint64) (faults []plan.Fault) {
	kinds := uint64(len(incidentKinds()))
	for kind := range kinds {
		faults = append(faults, plan.Fault{ID: 1<<28 + 1<<23 + kind, Kind: incidentFault, Arg: variant*kinds + kind})
	}
	return faults
}

// Incidents returns the feature that takes a new cluster through incidents.
func Incidents() world.Feature {
	spec := plan.FaultSpec{Kind: incidentFault, Aim: fault.Nobody, ByHand: true, AddedByMutator: true}
	return world.Feature{
		Name:   "incidents",
		Faults: []world.FaultType{{Spec: spec, Inject: func(*world.World, plan.Fault) {}}},
		Marks:  []plan.Mark{feedLeftFailedServer, transferDisturbed, outboxCaughtUp},
		// The variant rotates with the seed, so that consecutive seeds cover all variants evenly.
		Mix: func(p *plan.Plan, _ *plan.Roll) {
			if p.Machines() >= 3 {
				p.Faults = append(p.Faults, IncidentFaults(p.Seed%1000)...)
			}
		},
		Epilogue: &world.Epilogue{
			Due: func(w *world.World) bool { return w.Stats.Faults[incidentFault] > 0 && w.Plan.Machines() >= 3 },
			Run: runIncidents,
		},
	}
}

// incident is the state of the epilogue.
type incident struct {
	w *world.World
	// The current incident has its own random values, so that shrinking can remove the others.
	r       *plan.Roll
	variant uint64
	client  *client.Client // runs the production state machines
	writer  chat.DeviceID  // the device of another user, whose commands go directly to the leader
}

func runIncidents(w *world.World) {
	before := w.Plan
	defer func() { w.Plan = before }()
	n := &incident{w: w, r: w.Roll("incidents", 0), writer: chat.DeviceID{'w'}}
	n.foundCluster()
	kinds := incidentKinds()
	for _, f := range w.Pinned() {
		if f.Kind == incidentFault && w.WaitUntilCaughtUp() {
			n.r = w.Roll("incident", f.ID)
			n.variant = f.Arg / uint64(len(kinds))
			kinds[f.Arg%uint64(len(kinds))](n)
		}
	}
	w.Pool.StopClients()
	w.WaitUntilCaughtUp()
}

func (n *incident) foundCluster() {
	w := n.w
	p := plan.Plan{Seed: w.Plan.Seed, Voters: 3, Clients: 1, Prefer: n.r.UpTo(2) == 0, Knobs: plan.DefaultKnobs(),
		Network: plan.ReliableNetwork(), Ops: []plan.Op{{Kind: service.DoUpload}}} // the operation enables files
	if w.Plan.Machines() >= 5 && n.r.UpTo(4) == 0 {
		p.Voters = 5
	}
	p.Network.Streams = true
	p.Knobs.Window = 8
	p.Knobs.MaxInflight = []int{0, 1, 300, 1000}[n.r.UpTo(4)]
	p.Knobs.MaxAppend = []int{200, 1 << 20}[n.r.UpTo(2)]
	p.Knobs.KeepEntries = []int{2, 6, 20}[n.r.UpTo(3)]
	p.Knobs.Limits.EntriesPerMark = 1 // the log is compacted only at marks
	p.Knobs.Effects = plan.Span(100 * time.Millisecond)
	p.Knobs.SnapshotChunk = 500
	p.Knobs.Scrub = plan.Span(time.Second)
	p.Knobs.StallAfter = plan.Span(2 * time.Second)
	w.Pool.StopClients()
	w.ShutDown()
	w.RecordScenarioStep(tape.Founded)
	w.Overrides.AbsentAfter = 0
	w.FoundCluster(p)
	commitRequests(w, []chatfuzz.Request{{Query: replica.Require{Level: chat.NewestLevel}}})
	w.RunUntil(time.Minute, func() bool { return w.Checks.Level() == chat.NewestLevel })
	commitRequests(w, []chatfuzz.Request{
		{Device: n.writer, Command: chat.Signup{Name: "writer", Token: chatfuzz.TokenOf(n.writer)}}})
	n.client = addClient(w)
}

// sendToClient sends the client's user some messages through the current leader, without waiting for them.
func (n *incident) sendToClient(messages int, padding string) {
	lead := n.w.Leader()
	if lead == nil || lead.Paused {
		return
	}
	requests := make([]chatfuzz.Request, messages)
	for i := range requests {
		requests[i] = chatfuzz.Request{Device: n.writer,
			Command: chat.Send{To: client.AccountName(n.client.Account), Body: fmt.Sprint("w", n.r.Next(), padding)}}
	}
	(&fuzzCluster{w: n.w}).sendRequests(lead, requests)
}

// victim returns the server that an incident affects, which is usually a follower.
func (n *incident) victim() *cluster.Server {
	w := n.w
	lead := w.Leader()
	if n.r.UpTo(5) == 0 {
		return lead
	}
	return w.Servers[(int(lead.ID)+n.r.UpTo(len(w.Servers)-1))%len(w.Servers)]
}

// addClient signs up a new user, who has no script.
func addClient(w *world.World) *client.Client {
	c := w.Pool.StartExtraClient(client.ExtraClient{DevicesUsed: 1 << 10, Takeover: true})
	if !w.RunUntil(time.Minute, func() bool { return c.IsMember() }) {
		w.Fail("liveness", "a new client cannot sign up on a healthy cluster: %s", c.State())
	}
	return c
}

// sendWithUnreachableLeader is an incident in which the leader is unreachable for a client that does nothing but send.
func (n *incident) sendWithUnreachableLeader() {
	w := n.w
	c := n.client
	f := plan.Fault{ID: n.r.Next() >> 8, Kind: client.LeaderUnreachable, On: c.Name, Arg: n.variant, For: plan.Span(3 * time.Second)}
	w.RecordScenarioStep("c%d cannot reach the leader", c.Number)
	w.Plan.Faults = []plan.Fault{f}
	w.Plan.Knobs.Outbox = plan.Span(n.r.Between(0, timing.Heartbeat))
	w.Pool.RestartWithHiddenLeader(c, f)
	if !w.RunUntil(time.Minute, func() bool { return c.HasFinished() }) {
		w.Fail("liveness", "a client is stuck although it can reach the leader again: %s", c.State())
	}
	w.Plan.Faults = nil
	w.Plan.Knobs.Outbox = 0
}
