package scenario

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/client"
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/fault"
	"parley/sim/internal/service"
	"parley/sim/internal/tape"
	"parley/sim/internal/timing"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// Each stage of a membership change normally lasts for one commit, so other work that needs a quorum almost never
// finishes within a stage. This epilogue starts such work first: uploads and scheduled messages. When the leader
// appends a configuration, a partition leaves it just short of a quorum, and the work continues on its side. A leader
// that counts servers in the wrong configuration then wrongly finds a quorum, which the checkers detect.

// heldChanges is a pseudo-fault that ends the run with this epilogue.
const heldChanges plan.FaultKind = "held-changes"

const changeHeld plan.Mark = "work continues while a stage of a membership change is held"

// HeldMembershipChanges returns the feature that holds membership changes at one of their stages, with other work in
// progress. Its epilogue founds a new cluster.
func HeldMembershipChanges() world.Feature {
	spec := plan.FaultSpec{Kind: heldChanges, Aim: fault.Nobody, ByHand: true, AddedByMutator: true}
	return world.Feature{
		Name:   "held changes",
		Faults: []world.FaultType{{Spec: spec, Inject: func(*world.World, plan.Fault) {}}},
		Marks:  []plan.Mark{changeHeld},
		Mix: func(p *plan.Plan, r *plan.Roll) {
			if p.Profile != plan.Lite && p.Machines() >= 3 && r.UpTo(5) == 0 {
				p.Faults = append(p.Faults, plan.Fault{ID: 1<<28 + 1<<21, Kind: heldChanges})
			}
		},
		Epilogue: &world.Epilogue{
			Due: func(w *world.World) bool { return w.Stats.Faults[heldChanges] > 0 && w.Plan.Machines() >= 3 },
			Run: runHeldChanges,
		},
	}
}

// changeHolder is the state of the epilogue.
type changeHolder struct {
	w      *world.World
	r      *plan.Roll
	device chat.DeviceID // the device of the only user

	holdsUploads bool
	heldUploads  []func() // each starts the job that stores the first copy of an upload
}

// runHeldChanges replaces a voter, if there is a spare machine, and then removes one.
func runHeldChanges(w *world.World) {
	before := w.Plan
	defer func() {
		w.Plan = before
		w.Overrides.FileWait = 0
		w.Files.BeginJob = nil
	}()
	w.ShutDown()
	w.RecordScenarioStep(tape.Founded)
	h := &changeHolder{w: w, r: w.Roll("held changes", 0), device: chat.DeviceID{'h'}}
	w.Overrides.FileWait = 5 * 144 * time.Second // a reservation lasts five seconds, so that it outlasts a change
	w.Files.BeginJob = h.startOrHold
	w.FoundCluster(jobsPlan(&before, h.r))
	h.signUp()
	if w.Plan.Spares > 0 {
		h.holdChange(coverage.ConfigAppended, func(f plan.Fault, id raft.ID) { w.Operators.InviteSpareServers(f, id, 1) })
	}
	h.holdChange(coverage.JointAppended, func(f plan.Fault, id raft.ID) { w.Operators.Remove(f, id) })
	w.Files.AwaitFilePlacement()
	if w.WaitUntilCaughtUp() {
		w.Checks.Settled()
	}
}

func (h *changeHolder) signUp() {
	w := h.w
	commitRequests(w, []chatfuzz.Request{{Query: replica.Require{Level: chat.NewestLevel}}})
	w.RunUntil(time.Minute, func() bool { return w.Checks.Level() == chat.NewestLevel })
	commitRequests(w, []chatfuzz.Request{
		{Device: h.device, Command: chat.Signup{Name: client.AccountName(0), Token: chatfuzz.TokenOf(h.device)}}})
}

// holdChange starts a change that removes or replaces a random voter, and partitions the leader at one of its stages.
// first is the change's first stage.
func (h *changeHolder) holdChange(first plan.Mark, begin func(plan.Fault, raft.ID)) {
	w := h.w
	if !w.WaitUntilCaughtUp() {
		return
	}
	h.scheduleMessages()
	h.startUploads()
	stage := []plan.Mark{first, coverage.JointAppended, coverage.JointAppended, coverage.FinalAppended}[h.r.UpTo(4)]
	reached := w.Stats.Marks[stage]
	voters := w.Checks.Members().Voters
	f := plan.Fault{ID: 1<<21 + uint64(len(w.Checks.Log)), Arg: uint64(h.r.UpTo(2))}
	begin(f, voters[h.r.UpTo(len(voters))])
	isReached := w.RunUntil(maxChangeDuration, func() bool { return w.Stats.Marks[stage] > reached })
	h.releaseUploads()
	if lead := w.Leader(); isReached && lead != nil {
		h.partition(lead, f)
	}
	w.FinishChanges()
}

// partition leaves the leader just short of a quorum, often for long enough to depose it.
func (h *changeHolder) partition(lead *cluster.Server, f plan.Fault) {
	w := h.w
	side := fault.LargestSideWithoutQuorum(w, lead, f)
	w.RecordScenarioStep("n%d reaches only %v, in the configuration %v", lead.ID, side.IDs(), lead.InForce())
	w.Mark(changeHeld, lead.Name)
	for _, a := range w.Servers {
		for _, b := range w.Servers {
			w.Exiles.SetCut(a.ID, b.ID, fault.Separates(side, a.ID, b.ID))
		}
	}
	fault.SendQuorumReads(w, lead, side)
	w.Run(w.Now() + h.r.Between(timing.ElectionBase/2, 3*timing.ElectionBase))
	w.Pardon()
}

// startUploads gives every member an upload whose row is committed, but which no server has stored yet.
func (h *changeHolder) startUploads() {
	w := h.w
	h.holdsUploads = true
	members := w.Standing()
	for _, s := range members {
		w.Files.UploadAsOperator(s, h.r, func(*replica.Reply) {})
	}
	w.RunUntil(timing.ElectionBase, func() bool { return len(h.heldUploads) == len(members) })
}

// startOrHold starts a file job, unless the job would complete an upload that is being held.
func (h *changeHolder) startOrHold(j *service.FileJob) {
	if !h.holdsUploads || j.Kind != replica.StoreUpload {
		j.Start()
		return
	}
	life := j.Server().Life
	h.heldUploads = append(h.heldUploads, func() {
		if j.Server().Up && j.Server().Life == life {
			j.Start()
		}
	})
}

func (h *changeHolder) releaseUploads() {
	h.holdsUploads = false
	for _, start := range h.heldUploads {
		start()
	}
	h.heldUploads = nil
}

// scheduleMessages makes a message come due every heartbeat while the change is in progress. The leader polls a quorum
// of the clocks for each, and appends an entry.
func (h *changeHolder) scheduleMessages() {
	const messages = 12
	commitRequests(h.w, nil) // waits for a stable leader, so that the dates are still ahead when they arrive
	var requests []chatfuzz.Request
	for i := range int64(messages) {
		requests = append(requests, chatfuzz.Request{Device: h.device, Command: chat.Schedule{Kind: chat.ScheduledMessage,
			To: client.AccountName(0), Body: fmt.Sprint("h", h.r.Next()), Due: h.w.Date() + (i+1)*timing.Heartbeat.Milliseconds()}})
	}
	commitRequests(h.w, requests)
}
