package record

import (
	"cmp"
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	lin "parley/linearizability"
	"parley/linearizability/transcribe"
	"parley/sim/internal/check"
	"parley/sim/internal/describe"
	"parley/sim/internal/view"
)

// This file records the epilogue in separate histories. A restore, a rollback or a new cluster ends one history and
// starts the next. A history must start with an empty cluster, so each begins with the commands already in its log.
//
// Most epilogue calls have no client, so calls and responses are recorded at the servers.

// ServerRecorder records the calls made against one log, as the servers see them. Its timestamps come from a logical counter.
type ServerRecorder struct {
	meta        lin.Meta
	now         uint64
	base        raft.Index // the length of the log when the recording began
	committedAt []uint64   // the logical commit time of each entry
	firstCalled map[commandNumber]uint64
	open        map[serverCall]openCall
	answered    map[commandNumber]raft.Index
	calls       []timedCall
}

type commandNumber struct {
	device session.DeviceID
	dseq   uint64
}

type serverCall struct {
	server raft.ID
	conn   replica.Conn
	id     uint64
}

type openCall struct {
	*replica.Call
	at        uint64
	committed raft.Index // the length of the log when the call arrived
}

// timedCall is a call and its response, each with its time in Event.T.
type timedCall struct{ call, answer *lin.Event }

// tick advances the logical clock by two. The gap holds the invocation time of an entry whose call wasn't observed.
func (r *ServerRecorder) tick() uint64 {
	r.now += 2
	return r.now
}

func (r *ServerRecorder) recordCommits(k *check.Checks) {
	for len(r.committedAt) < len(k.Log) {
		r.committedAt = append(r.committedAt, r.tick())
	}
}

// Stepped records the calls and responses of a server's step. Outside the epilogue, r is nil.
func (r *ServerRecorder) Stepped(k *check.Checks, s *view.Server, in replica.Input) {
	if r == nil {
		return
	}
	calls, _ := in.(replica.Calls)
	for i := range calls.List {
		c := &calls.List[i]
		r.open[serverCall{s.ID, c.Conn, c.ID}] = openCall{c, r.tick(), raft.Index(len(r.committedAt))}
		if n := (commandNumber{c.Device, c.DSeq}); c.Command != nil && r.firstCalled[n] == 0 {
			r.firstCalled[n] = r.now
		}
	}
	r.recordCommits(k)
	for i := range s.Out.Replies {
		reply := &s.Out.Replies[i]
		key := serverCall{s.ID, reply.Conn, reply.ID}
		switch c, known := r.open[key]; {
		case !known || c.Device == session.DeviceID{}: // operator and bot commands are taken from the log instead
		case c.Command != nil:
			r.commandAnswered(k, c, reply)
		default:
			r.readAnswered(c, reply)
		}
		delete(r.open, key)
	}
}

// commandAnswered records a command's first response that claims to come from the log. Other rejections aren't
// recorded.
func (r *ServerRecorder) commandAnswered(k *check.Checks, c openCall, reply *replica.Reply) {
	n := commandNumber{c.Device, c.DSeq}
	was := k.Ledger.Devices[c.Device].Decided(c.DSeq)
	namesItsEntry := was != nil && was.At == reply.Pos.Index && reply.Code == string(reply.Result.Code)
	decided := (reply.Class == session.Applied && reply.Code == "") || namesItsEntry
	if !decided || r.answered[n] != 0 || (was != nil && was.At <= r.base) {
		return
	}
	r.answered[n] = reply.Pos.Index
	call, answer := transcribeCommand(k, n, c.Command, reply)
	r.add(call, answer, r.firstCalled[n], r.tick())
}

// readAnswered records a successful read. It skips a stale read that missed an entry, because that is allowed.
func (r *ServerRecorder) readAnswered(c openCall, reply *replica.Reply) {
	if reply.Code != "" || (c.Stale && reply.Pos.Index < c.committed) {
		return
	}
	if call := transcribe.Query(c.Query); call.Op != "" {
		call.Dev = describe.Device(c.Device)
		r.add(call, transcribe.Answer(call.Op, reply), c.at, r.tick())
	}
}

func (r *ServerRecorder) add(call, answer lin.Event, from, to uint64) {
	id := uint64(len(r.calls) + 1)
	call.E = lin.Inv
	call.ID = id
	call.P = id
	call.T = from
	answer.ID = id
	answer.T = to
	r.calls = append(r.calls, timedCall{&call, &answer})
}

// addFromLog adds the committed commands that have no recorded response. Each takes effect at its commit time.
func (r *ServerRecorder) addFromLog(k *check.Checks) {
	for i := range k.Ledger.Executed {
		e := &k.Ledger.Executed[i]
		if n := (commandNumber{e.Device, e.DSeq}); e.DSeq != 0 && r.answered[n] == 0 {
			reply := replica.Reply{Code: string(e.Result.Code), Pos: replica.Pos{Index: e.At}, Result: e.Result}
			call, answer := transcribeCommand(k, n, e.Command, &reply)
			r.add(call, answer, r.committedAt[e.At-1]-1, r.committedAt[e.At-1])
		}
	}
	for _, c := range k.OperatorCommands() {
		answer := transcribe.Answer(c.Call.Op, &replica.Reply{Pos: replica.Pos{Index: c.At}, Result: c.Result})
		r.add(c.Call, answer, r.committedAt[c.At-1]-1, r.committedAt[c.At-1])
	}
}

// history sorts the calls and responses by time.
func (r *ServerRecorder) history() *lin.History {
	events := make([]*lin.Event, 0, 2*len(r.calls))
	for _, c := range r.calls {
		events = append(events, c.call, c.answer)
	}
	slices.SortFunc(events, func(a, b *lin.Event) int { return cmp.Or(cmp.Compare(a.T, b.T), cmp.Compare(a.ID, b.ID)) })
	out := Recorder{h: lin.History{Meta: r.meta, Events: make([]lin.Event, 0, len(events)+2)}}
	for _, e := range events {
		out.add(*e)
	}
	out.Phase(lin.PhaseWhole)
	out.end()
	return &out.h
}

// The epilogue's simulated users send commands that scripted clients never record. This file translates them into
// history events.

// transcribeCommand returns the history events for a device's command and its response.
func transcribeCommand(
	k *check.Checks, n commandNumber, cmd chat.Command, reply *replica.Reply,
) (call, answer lin.Event) {
	call = describe.Call(cmd)
	_, signIn := cmd.(chat.SignIn)
	switch a := k.Ledger.Model.Account(reply.Result.UID); {
	case call.Op == "":
		call = lin.Event{Op: lin.OpAdmin, Kind: lin.AdminOther, To: chat.InfoOf(cmd).Name}
	case signIn && reply.Code != "": // the proof identifies the account, and the checker doesn't model proofs
		reply = &replica.Reply{Code: string(chat.BadProof), Pos: reply.Pos}
	case signIn && a != nil && uint64(a.UID) == uint64(reply.Pos.Index):
		call = lin.Event{Op: lin.OpSignup, Name: a.Name}
	case signIn && a != nil:
		call.Name = a.Name
	}
	call.Dev = describe.Device(n.device)
	call.Dseq = n.dseq
	return call, transcribe.Answer(call.Op, reply)
}

// NewServerRecorder starts a history from the checkers' current log.
func NewServerRecorder(meta lin.Meta, k *check.Checks) *ServerRecorder {
	r := &ServerRecorder{meta: meta, base: raft.Index(len(k.Log)), firstCalled: map[commandNumber]uint64{},
		open: map[serverCall]openCall{}, answered: map[commandNumber]raft.Index{}}
	r.recordCommits(k)
	return r
}

// CallCount returns the number of calls in the history so far.
func (r *ServerRecorder) CallCount() int { return len(r.calls) }

// Finish adds the commands that only the log shows, and returns the history.
func (r *ServerRecorder) Finish(k *check.Checks) *lin.History {
	r.recordCommits(k)
	r.addFromLog(k)
	return r.history()
}
