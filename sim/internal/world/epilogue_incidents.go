package world

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// Some recovery paths need several rare conditions at once, or a fault that outlasts a short run's fault phase. This
// epilogue founds a small, idle cluster, on which time is cheap, and takes it through such incidents one at a time.

// incidentFault is a pseudo-fault that adds an incident to this epilogue. Arg selects the kind and its variant.
const incidentFault plan.FaultKind = "incident"

// incidentKinds lists the kinds of incidents.
func incidentKinds() []func(*incident) {
	return []func(*incident){
		(*incident).strandReader, (*incident).catchUp, (*incident).restoreOldOutbox, (*incident).sendPastLeader,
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
func Incidents() Feature {
	spec := plan.FaultSpec{Kind: incidentFault, Aim: nobody, ByHand: true, Mixed: true}
	return Feature{
		Name:   "incidents",
		Faults: []FaultType{{spec, func(*World, plan.Fault) {}}},
		Marks:  []plan.Mark{strandedReaderMoved, transferDisturbed, outboxCaughtUp},
		// The variant rotates with the seed, so that consecutive seeds cover all variants evenly.
		Mix: func(p *plan.Plan, _ *plan.Roll) {
			if p.Machines() >= 3 {
				p.Faults = append(p.Faults, IncidentFaults(p.Seed%1000)...)
			}
		},
		Epilogue: &Epilogue{
			Due: func(w *World) bool { return w.stats.Faults[incidentFault] > 0 && w.Plan.Machines() >= 3 },
			Run: (*World).runIncidents,
		},
	}
}

// incident is the state of the epilogue.
type incident struct {
	w *World
	// The current incident has its own random values, so that shrinking can remove the others.
	r       *plan.Roll
	variant uint64
	client  *Client       // runs the production state machines
	writer  chat.DeviceID // the device of another user, whose commands go directly to the leader
}

func (w *World) runIncidents() {
	before := w.Plan
	defer func() { w.Plan = before }()
	n := &incident{w: w, r: w.Roll("incidents", 0), writer: chat.DeviceID{'w'}}
	n.foundCluster()
	kinds := incidentKinds()
	for _, f := range w.pinned {
		if f.Kind == incidentFault && w.waitUntilCaughtUp() {
			n.r = w.Roll("incident", f.ID)
			n.variant = f.Arg / uint64(len(kinds))
			kinds[f.Arg%uint64(len(kinds))](n)
		}
	}
	w.stopClients()
	w.waitUntilCaughtUp()
}

func (n *incident) foundCluster() {
	w := n.w
	p := plan.Plan{Seed: w.Plan.Seed, Voters: 3, Clients: 1, Prefer: n.r.UpTo(2) == 0, Knobs: plan.DefaultKnobs(),
		Network: plan.ReliableNetwork(), Ops: []plan.Op{{Kind: DoUpload}}} // the operation enables files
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
	w.stopClients()
	w.shutDown()
	w.announce(tape.Founded)
	w.absentAfter = 0
	w.foundCluster(p)
	w.commitOrders([]chatfuzz.Request{{Query: replica.Require{Level: chat.NewestLevel}}})
	w.runUntil(time.Minute, func() bool { return w.Checks.Level() == chat.NewestLevel })
	w.commitOrders([]chatfuzz.Request{
		{Device: n.writer, Command: chat.Signup{Name: "writer", Token: chatfuzz.TokenOf(n.writer)}}})
	n.client = w.addClient()
}

// write sends the client's user some messages through the current leader, without waiting for them.
func (n *incident) write(messages int, padding string) {
	lead := n.w.leader()
	if lead == nil || lead.Paused {
		return
	}
	orders := make([]chatfuzz.Request, messages)
	for i := range orders {
		orders[i] = chatfuzz.Request{Device: n.writer,
			Command: chat.Send{To: AccountName(n.client.Account), Body: fmt.Sprint("w", n.r.Next(), padding)}}
	}
	(&fuzzCluster{w: n.w}).sendOrders(lead, orders)
}

// victim returns the server that an incident affects, which is usually a follower.
func (n *incident) victim() *Server {
	w := n.w
	lead := w.leader()
	if n.r.UpTo(5) == 0 {
		return lead
	}
	return w.Servers[(int(lead.ID)+n.r.UpTo(len(w.Servers)-1))%len(w.Servers)]
}

// addClient signs up a new user, who has no script.
func (w *World) addClient() *Client {
	n := len(w.Clients)
	c := &Client{World: w, Number: n, Name: plan.Target(fmt.Sprintf("c%d", n)), up: true}
	c.user = user{Account: n, signup: true, takeover: true}
	c.dev.count = 1 << 10 // a client from before a restore may have had the same number
	w.Clients = append(w.Clients, c)
	c.next()
	if !w.runUntil(time.Minute, func() bool { return c.member }) {
		w.fail("liveness", "a new client cannot sign up on a healthy cluster: %s", c.state())
	}
	return c
}
