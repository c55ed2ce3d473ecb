package world

import (
	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/core/store"
	"parley/sim/internal/describe"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// outliner builds the outline of a recording: the summary of states, links and calls that timelines show. It is nil if
// the run isn't recorded, and it never modifies the run.
type outliner struct {
	*tape.Outline
	w *World

	states     [plan.MaxMachines + 1]tape.StateChange // the last recorded state of each server
	cut        [plan.MaxMachines + 1][plan.MaxMachines + 1]bool
	committed  int          // the number of committed entries processed so far
	written    []*tape.Call // saved calls to look for in the next leader's log
	leaderTerm raft.Term    // the highest term that has had a leader

	byPending map[*pending]*tape.Call
	byNumber  map[commandNumber]*tape.Call
	byEntry   map[uint64]*tape.Call // committed calls, by log index
	attempts  map[attemptKey]attemptOfCall
	logs      logTracker
}

type attemptKey struct {
	commandNumber // reads have sequence number 0
	id            uint64
}

type attemptOfCall struct {
	call *tape.Call
	sent int // the step that sent the attempt
}

func newOutliner(w *World) *outliner {
	if w.tape.Tape == nil {
		return nil
	}
	return &outliner{Outline: tape.OutlineOf(w.tape.Tape), w: w, byPending: map[*pending]*tape.Call{},
		byNumber: map[commandNumber]*tape.Call{}, byEntry: map[uint64]*tape.Call{},
		attempts: map[attemptKey]attemptOfCall{},
		logs:     logTracker{entryIndexes: map[raft.Mark]int{}}}
}

// phase records the start of a phase.
func (o *outliner) phase(name string) {
	if o != nil && o.w.failure == nil {
		o.Phases = append(o.Phases, tape.Phase{At: o.w.now, Name: name})
	}
}

// endStep records what the current step changed. It compares states, so a new kind of fault needs no code here.
func (o *outliner) endStep() {
	if o == nil {
		return
	}
	step := o.w.tape.Here()
	for _, s := range o.w.Servers {
		now := tape.StateChange{Step: step, On: tape.Node(s.ID), State: s.outlineState(),
			Term: uint64(s.Status.Raft.Role.Term), LogTerm: uint64(s.Status.Raft.Last.Term)}
		was := &o.states[s.ID]
		differs := now.State != was.State || now.Term != was.Term || now.LogTerm != was.LogTerm
		if hasStarted := s.Up || was.State != ""; hasStarted && differs {
			o.States = append(o.States, now)
			*was = now
		}
		o.noteLog(s)
	}
	o.w.everyLink(func(l *link) {
		if cut := !o.w.open(l.from, l.to); cut != o.cut[l.from][l.to] {
			o.cut[l.from][l.to] = cut
			o.Links = append(o.Links,
				tape.LinkChange{Step: step, From: tape.Node(l.from), To: tape.Node(l.to), Cut: cut})
		}
	})
	o.noteCommits()
}

func (s *Server) outlineState() tape.State {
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
func (o *outliner) callIn(e *raft.Entry) *tape.Call {
	if e.Kind != raft.Command {
		return nil
	}
	req, err := store.DecodeRequest(e.Data)
	if _, void := req.Command.(chat.Void); void || err != nil {
		return nil
	}
	return o.byNumber[commandNumber{req.Device, req.DSeq}]
}

func (o *outliner) add(call *tape.Call, h tape.Hop) {
	if call != nil {
		h.Step = o.w.tape.Here()
		call.Hops = append(call.Hops, h)
	}
}

// sentBy returns the step of peer that caused the current step, or 0 if the cause was another participant.
func (o *outliner) sentBy(peer tape.Who) int {
	t := o.w.tape
	if cause := t.Steps[t.Here()].Cause; cause >= 0 && t.WhoOf(cause) == peer {
		return cause
	}
	return 0
}

// clientStepped records the progress of calls in one step of a client's session machine.
func (o *outliner) clientStepped(c *Client, in session.ClientInput) {
	switch in := in.(type) {
	case session.Submit:
		o.beginCall(c, c.open[in.ID], describe.EncodedCommand(in.Command))
	case session.Ask:
		o.beginCall(c, c.open[in.ID], describe.Query(c.queries[in.ID]))
	case session.Answered:
		r := in.Reply
		from := tape.Node(raft.ID(in.Server + 1))
		a := o.attempts[attemptKey{commandNumber{c.dev.id, r.DSeq}, r.ID}]
		o.add(a.call, tape.Hop{Kind: tape.HopAnswer, On: tape.Client(c.Number), Peer: from, Sent: o.sentBy(from),
			Attempt: a.sent, Code: r.Code, IsReplayed: r.Replayed, Leader: tape.Node(raft.ID(r.Leader + 1))})
	}
	for i := range c.out.Sends {
		o.attempt(c, &c.out.Sends[i])
	}
	for _, done := range c.out.Done {
		if call := o.callOf(c, done.ID, done.DSeq, done.Command); call != nil {
			call.Ended = o.w.tape.Here()
			call.Outcome = outcomeOf(&done.Reply)
			noteRead(call, c.reply(&done))
		}
	}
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

func (o *outliner) beginCall(c *Client, e *pending, text string) {
	if e == nil {
		return
	}
	step := o.w.tape.Here()
	call := &tape.Call{By: tape.Client(c.Number), Text: text, Outcome: tape.Unanswered, Began: step, Ended: step}
	if send, ok := e.cmd.(chat.Send); ok {
		call.Body = send.Body
	}
	o.byPending[e] = call
	o.Calls = append(o.Calls, call)
}

// callOf finds a call by its request ID or, after a client crash, by its command and sequence number.
func (o *outliner) callOf(c *Client, id, dseq uint64, command []byte) *tape.Call {
	if e := c.open[id]; o.byPending[e] != nil || (e != nil && e.burns) {
		return o.byPending[e]
	}
	return o.byPending[c.findPending(dseq, command)]
}

func (o *outliner) attempt(c *Client, s *session.ClientSend) {
	call := o.callOf(c, s.For, s.DSeq, s.Command)
	key := commandNumber{c.dev.id, s.DSeq}
	if string(s.Command) == string(chat.EncodeCommand(chat.Void{})) {
		call = nil // a Void cancels the call instead of retrying it
	}
	o.attempts[attemptKey{key, s.ID}] = attemptOfCall{call, o.w.tape.Here()}
	if call == nil {
		return
	}
	o.byNumber[key] = call
	call.Ended = o.w.tape.Here()
	o.add(call, tape.Hop{Kind: tape.HopAttempt, On: call.By, Peer: tape.Node(raft.ID(s.Server + 1)), Number: s.DSeq})
}

// serverStepped records the attempts and entries that a server received, and its part in elections.
func (o *outliner) serverStepped(s *Server, in replica.Input) {
	if peer, ok := in.(replica.Peer); ok && peer.Message.Raft != nil {
		o.entriesArrived(tape.Node(s.ID), tape.Node(peer.Message.From), peer.Message.Raft.Entries)
		if m := peer.Message.Raft; m.Kind == raft.PreVote || m.Kind == raft.Vote {
			o.voteAsked(s, peer.Message.From, m)
		}
	}
	if role := s.Status.Raft.Role; role.Kind == raft.Leader && role != s.previousRaftStatus.Role {
		o.elected(s)
	}
	calls, _ := in.(replica.Calls)
	for _, c := range calls.List {
		if a := o.attempts[attemptKey{commandNumber{c.Device, c.DSeq}, c.ID}]; a.call != nil {
			o.add(a.call, tape.Hop{Kind: tape.HopArrival, On: tape.Node(s.ID), Peer: a.call.By,
				Sent: a.sent, Attempt: a.sent})
		}
	}
}

func (o *outliner) delivered(c *Client, from *Server, p *replica.Push) {
	if peer := tape.Node(from.ID); p.Message != nil {
		o.add(o.byEntry[p.Event.Index],
			tape.Hop{Kind: tape.HopDelivery, On: tape.Client(c.Number), Peer: peer, Sent: o.sentBy(peer)})
	}
}
