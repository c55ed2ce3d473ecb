package world

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	lin "parley/linearizability"
	"parley/linearizability/transcribe"
	"parley/sim/internal/check"
	"parley/sim/internal/describe"
)

// This file records the epilogue in separate histories. A restore, a rollback or a new cluster ends one history and
// starts the next. A history must start with an empty cluster, so each begins with the commands already in its log.
//
// Most epilogue calls have no client, so calls and responses are recorded at the servers.

// epilogueRecorder records the calls made against one log. Its timestamps come from a logical counter.
type epilogueRecorder struct {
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
	call
}

type openCall struct {
	*replica.Call
	at        uint64
	committed raft.Index // the length of the log when the call arrived
}

// timedCall is a call and its response, each with its time in Event.T.
type timedCall struct{ call, answer *lin.Event }

// epilogueHistory is a finished history, which is checked at the end of the run.
type epilogueHistory struct {
	*lin.History
	calls int // the number of calls that servers responded to
	// logNo is the value of World.logGeneration for the log that this history describes. A restore, a rollback or a new
	// cluster starts a new one.
	logNo int
}

// recordEpilogue starts a new history from the current log.
func (w *World) recordEpilogue() {
	w.recording = &epilogueRecorder{meta: w.historyMeta(), base: raft.Index(len(w.Checks.Log)),
		firstCalled: map[commandNumber]uint64{},
		open:        map[serverCall]openCall{}, answered: map[commandNumber]raft.Index{}}
	w.recording.recordCommits(w.Checks)
}

// replaceLog ends the current history, calls replace to truncate or empty the checkers' log, and starts the next
// history.
func (w *World) replaceLog(replace func()) {
	w.endRecording()
	replace()
	w.logGeneration++
	w.recordEpilogue()
}

// tick advances the logical clock by two. The gap holds the invocation time of an entry whose call wasn't observed.
func (r *epilogueRecorder) tick() uint64 {
	r.now += 2
	return r.now
}

func (r *epilogueRecorder) recordCommits(k *check.Checks) {
	for len(r.committedAt) < len(k.Log) {
		r.committedAt = append(r.committedAt, r.tick())
	}
}

// stepped records the calls and responses of a server's step. Outside the epilogue, r is nil.
func (r *epilogueRecorder) stepped(s *Server, in replica.Input) {
	if r == nil {
		return
	}
	calls, _ := in.(replica.Calls)
	for i := range calls.List {
		c := &calls.List[i]
		r.open[serverCall{s.ID, call{c.Conn, c.ID}}] = openCall{c, r.tick(), raft.Index(len(r.committedAt))}
		if n := (commandNumber{c.Device, c.DSeq}); c.Command != nil && r.firstCalled[n] == 0 {
			r.firstCalled[n] = r.now
		}
	}
	r.recordCommits(s.w.Checks)
	for i := range s.Out.Replies {
		reply := &s.Out.Replies[i]
		key := serverCall{s.ID, call{reply.Conn, reply.ID}}
		switch c, known := r.open[key]; {
		case !known || c.Device == session.DeviceID{}: // operator and bot commands are taken from the log instead
		case c.Command != nil:
			r.commandAnswered(s.w.Checks, c, reply)
		default:
			r.readAnswered(c, reply)
		}
		delete(r.open, key)
	}
}

// commandAnswered records a command's first response that claims to come from the log. Other rejections aren't
// recorded.
func (r *epilogueRecorder) commandAnswered(k *check.Checks, c openCall, reply *replica.Reply) {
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
func (r *epilogueRecorder) readAnswered(c openCall, reply *replica.Reply) {
	if reply.Code != "" || (c.Stale && reply.Pos.Index < c.committed) {
		return
	}
	if call := transcribe.Query(c.Query); call.Op != "" {
		call.Dev = describe.Device(c.Device)
		r.add(call, transcribe.Answer(call.Op, reply), c.at, r.tick())
	}
}

func (r *epilogueRecorder) add(call, answer lin.Event, from, to uint64) {
	id := uint64(len(r.calls) + 1)
	call.E = lin.Inv
	call.ID = id
	call.P = id
	call.T = from
	answer.ID = id
	answer.T = to
	r.calls = append(r.calls, timedCall{&call, &answer})
}

// endRecording ends the current history, and keeps it if any device got a response.
func (w *World) endRecording() {
	r := w.recording
	k := w.Checks
	w.recording = nil
	if r == nil || w.failure != nil || len(r.calls) == 0 {
		return
	}
	h := epilogueHistory{calls: len(r.calls), logNo: w.logGeneration}
	r.recordCommits(k)
	r.addFromLog(k)
	h.History = r.history()
	w.epilogues = append(w.epilogues, h)
}

// addFromLog adds the committed commands that have no recorded response. Each takes effect at its commit time.
func (r *epilogueRecorder) addFromLog(k *check.Checks) {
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
func (r *epilogueRecorder) history() *lin.History {
	events := make([]*lin.Event, 0, 2*len(r.calls))
	for _, c := range r.calls {
		events = append(events, c.call, c.answer)
	}
	slices.SortFunc(events, func(a, b *lin.Event) int { return cmp.Or(cmp.Compare(a.T, b.T), cmp.Compare(a.ID, b.ID)) })
	out := recorder{h: lin.History{Meta: r.meta, Events: make([]lin.Event, 0, len(events)+2)}}
	for _, e := range events {
		out.add(*e)
	}
	out.phase(lin.PhaseWhole)
	out.end()
	return &out.h
}

// checkEpilogueHistories checks the epilogue's histories. It returns the first that fails, or nil.
func (w *World) checkEpilogueHistories() *lin.History {
	for _, h := range w.epilogues {
		if w.failure != nil {
			break
		}
		w.checkedLogGeneration = h.logNo
		w.stats.EpilogueCalls += h.calls
		w.stats.EpiloguePorcupine.Add(w.checkHistory(h.History).Counts)
		if w.failure != nil {
			w.failure.Text = strings.Replace(w.failure.Text+"\n", "\n", ", in the history of the final phase\n", 1)
			return h.History
		}
	}
	return nil
}
