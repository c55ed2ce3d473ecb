package record

import (
	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/core/store"
	"parley/sim/internal/check"
	"parley/sim/internal/tape"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// Outliner builds the outline of a recording: the summary of states, links and calls that timelines show. It is nil if
// the run isn't recorded, and it never modifies the run.
type Outliner struct {
	*tape.Outline
	tape   *tape.Tape
	run    view.World
	checks *check.Checks
	isOpen func(from, to raft.ID) bool // reports whether a link carries packets

	states     [plan.MaxMachines + 1]tape.StateChange // the last recorded state of each server
	cut        [plan.MaxMachines + 1][plan.MaxMachines + 1]bool
	committed  int          // the number of committed entries processed so far
	savedCalls []*tape.Call // saved calls to look for in the next leader's log
	leaderTerm raft.Term    // the highest term that has had a leader

	byNumber map[commandNumber]*tape.Call
	byEntry  map[uint64]*tape.Call // committed calls, by log index
	attempts map[attemptKey]attemptOfCall
	logs     logTracker
}

type attemptKey struct {
	commandNumber // reads have sequence number 0
	id            uint64
}

type attemptOfCall struct {
	call *tape.Call
	sent int // the step that sent the attempt
}

// NewOutliner returns the outliner for a tape, or nil if t is nil.
func NewOutliner(t *tape.Tape, run view.World, k *check.Checks, isOpen func(from, to raft.ID) bool) *Outliner {
	if t == nil {
		return nil
	}
	return &Outliner{Outline: tape.OutlineOf(t), tape: t, run: run, checks: k, isOpen: isOpen,
		byNumber: map[commandNumber]*tape.Call{}, byEntry: map[uint64]*tape.Call{},
		attempts: map[attemptKey]attemptOfCall{}, logs: logTracker{entryIndexes: map[raft.Mark]int{}}}
}

// Phase records the start of a phase.
func (o *Outliner) Phase(name string) {
	if o != nil {
		o.Phases = append(o.Phases, tape.Phase{At: o.run.Now(), Name: name})
	}
}

// EndStep records what the current step changed. It compares states, so a new kind of fault needs no code here.
func (o *Outliner) EndStep() {
	if o == nil {
		return
	}
	step := o.tape.Here()
	for _, s := range o.run.Servers() {
		now := tape.StateChange{Step: step, On: tape.Node(s.ID), State: outlineState(s),
			Term: uint64(s.Status.Raft.Role.Term), LogTerm: uint64(s.Status.Raft.Last.Term)}
		was := &o.states[s.ID]
		differs := now.State != was.State || now.Term != was.Term || now.LogTerm != was.LogTerm
		if hasStarted := s.Up || was.State != ""; hasStarted && differs {
			o.States = append(o.States, now)
			*was = now
		}
		o.recordLog(s)
	}
	for _, a := range o.run.Servers() {
		for _, b := range o.run.Servers() {
			if cut := a != b && !o.isOpen(a.ID, b.ID); cut != o.cut[a.ID][b.ID] {
				o.cut[a.ID][b.ID] = cut
				o.Links = append(o.Links, tape.LinkChange{Step: step, From: tape.Node(a.ID), To: tape.Node(b.ID), Cut: cut})
			}
		}
	}
	o.recordCommits()
}

func outlineState(s *view.Server) tape.State {
	switch role := s.Status.Raft.Role.Kind; {
	case !s.Up && s.Halted != "":
		return tape.Stopped
	case !s.Up:
		return tape.Down
	case s.Paused:
		return tape.Paused
	case role == raft.Leader:
		return tape.Leader
	case s.Status.Quarantine != "" || s.Status.Mending != "":
		return tape.Repairing
	case role == raft.Follower:
		return tape.Follower
	case role == raft.PreCandidate:
		return tape.PreVote
	}
	return tape.Candidate
}

// callIn returns the call whose command an entry holds, or nil.
func (o *Outliner) callIn(e *raft.Entry) *tape.Call {
	if e.Kind != raft.Command {
		return nil
	}
	req, err := store.DecodeRequest(e.Data)
	if _, void := req.Command.(chat.Void); void || err != nil {
		return nil
	}
	return o.byNumber[commandNumber{req.Device, req.DSeq}]
}

func (o *Outliner) add(call *tape.Call, h tape.Hop) {
	if call != nil {
		h.Step = o.tape.Here()
		call.Hops = append(call.Hops, h)
	}
}

// sentBy returns the step of peer that caused the current step, or 0 if the cause was another participant.
func (o *Outliner) sentBy(peer tape.Who) int {
	t := o.tape
	if cause := t.Steps[t.Here()].Cause; cause >= 0 && t.WhoOf(cause) == peer {
		return cause
	}
	return 0
}

// ResponseArrived records that a client's device has received the response to an attempt.
func (o *Outliner) ResponseArrived(by tape.Who, device session.DeviceID, in session.Answered) {
	r := in.Reply
	from := tape.Node(raft.ID(in.Server + 1))
	a := o.attempts[attemptKey{commandNumber{device, r.DSeq}, r.ID}]
	o.add(a.call, tape.Hop{Kind: tape.HopAnswer, On: by, Peer: from, Sent: o.sentBy(from),
		Attempt: a.sent, Code: r.Code, IsReplayed: r.Replayed, Leader: tape.Node(raft.ID(r.Leader + 1))})
}

// EndCall records a call's outcome. reply is the server's response, or nil.
func (o *Outliner) EndCall(call *tape.Call, outcome *session.Reply, reply *replica.Reply) {
	call.Ended = o.tape.Here()
	call.Outcome = outcomeOf(outcome)
	recordRead(call, reply)
}

func outcomeOf(r *session.Reply) tape.Outcome {
	switch {
	case r.Code == "":
		return tape.Acknowledged
	case r.Class == session.Unknown, r.Code == string(session.SeqReused):
		// SeqReused responds to a Void, not to the call.
		return tape.Unanswered
	}
	return tape.Refused
}

// BeginCall records that a client has started a call. cmd is nil for a read.
func (o *Outliner) BeginCall(by tape.Who, cmd chat.Command, text string) *tape.Call {
	step := o.tape.Here()
	call := &tape.Call{By: by, Text: text, Outcome: tape.Unanswered, Began: step, Ended: step}
	if send, ok := cmd.(chat.Send); ok {
		call.Body = send.Body
	}
	o.Calls = append(o.Calls, call)
	return call
}

// Attempt records that a device has sent an attempt of a call, which may be nil.
func (o *Outliner) Attempt(call *tape.Call, device session.DeviceID, s *session.ClientSend) {
	key := commandNumber{device, s.DSeq}
	if string(s.Command) == string(chat.EncodeCommand(chat.Void{})) {
		call = nil // a Void cancels the call instead of retrying it
	}
	o.attempts[attemptKey{key, s.ID}] = attemptOfCall{call, o.tape.Here()}
	if call == nil {
		return
	}
	o.byNumber[key] = call
	call.Ended = o.tape.Here()
	o.add(call, tape.Hop{Kind: tape.HopAttempt, On: call.By, Peer: tape.Node(raft.ID(s.Server + 1)), Number: s.DSeq})
}

// ServerStepped records the attempts and entries that a server received, and its part in elections.
func (o *Outliner) ServerStepped(s *view.Server, in replica.Input, before *raft.Status) {
	if peer, ok := in.(replica.Peer); ok && peer.Message.Raft != nil {
		o.entriesArrived(tape.Node(s.ID), tape.Node(peer.Message.From), peer.Message.Raft.Entries)
		if m := peer.Message.Raft; m.Kind == raft.PreVote || m.Kind == raft.Vote {
			o.recordVoteRequest(s, peer.Message.From, m)
		}
	}
	if role := s.Status.Raft.Role; role.Kind == raft.Leader && role != before.Role {
		o.recordElection(s)
	}
	calls, _ := in.(replica.Calls)
	for _, c := range calls.List {
		if a := o.attempts[attemptKey{commandNumber{c.Device, c.DSeq}, c.ID}]; a.call != nil {
			o.add(a.call, tape.Hop{Kind: tape.HopArrival, On: tape.Node(s.ID), Peer: a.call.By,
				Sent: a.sent, Attempt: a.sent})
		}
	}
}

// Delivered records that a server has pushed a message to a client.
func (o *Outliner) Delivered(to, peer tape.Who, p *replica.Push) {
	if p.Message != nil {
		o.add(o.byEntry[p.Event.Index],
			tape.Hop{Kind: tape.HopDelivery, On: to, Peer: peer, Sent: o.sentBy(peer)})
	}
}
