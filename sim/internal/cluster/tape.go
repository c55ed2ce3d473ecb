package cluster

import (
	"fmt"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/describe"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// tapeRecorder records the events of a run. Its methods do nothing if the run has no tape.
type tapeRecorder struct{ *tape.Tape }

// RecordFault adds a fault to the tape and returns its index in Tape.Facts, or -1 if the run has no tape.
func (cl *Cluster) RecordFault(f plan.Fault) int {
	t := cl.Tape
	if t == nil {
		return -1
	}
	kind, n := f.On.Place()
	t.Tell(tape.Fact{Kind: tape.FactFault, To: tape.Who{Kind: kind, N: n}, N: f.ID, M: uint64(f.For),
		Text: string(f.Kind)})
	return len(t.Facts) - 1
}

func (t tapeRecorder) packet(kind tape.FactKind, m *replica.PeerMessage, id tape.PacketID, which tape.Copy) tape.Fact {
	f := tape.Fact{Kind: kind, On: tape.Node(m.From), To: tape.Node(m.To), N: uint64(which),
		Say: id.Saying, Nth: id.Nth}
	if m.Raft != nil && len(m.Raft.Entries) > 0 {
		f.Last = uint64(m.Raft.Entries[len(m.Raft.Entries)-1].Index)
	}
	return f
}

func (t tapeRecorder) sent(m *replica.PeerMessage, id tape.PacketID, which tape.Copy, d time.Duration) {
	if t.Tape != nil {
		f := t.packet(tape.FactSent, m, id, which)
		f.M = uint64(d)
		f.Text = describe.PacketDetails(m)
		t.Tell(f)
	}
}

func (t tapeRecorder) lost(m *replica.PeerMessage, id tape.PacketID, shut bool) {
	if t.Tape != nil {
		f := t.packet(tape.FactLost, m, id, tape.Original)
		if shut {
			f.N = 1
		}
		t.Tell(f)
	}
}

func (t tapeRecorder) arrived(m *replica.PeerMessage, id tape.PacketID, which tape.Copy, isDelivered bool) {
	if t.Tape == nil {
		return
	}
	kind := tape.FactArrived
	if !isDelivered {
		kind = tape.FactMissed
	}
	f := t.packet(kind, m, id, which)
	f.On, f.To = f.To, f.On
	t.Tell(f)
}

func (t tapeRecorder) saveBegun(s *Server, save *store.Save, d time.Duration) {
	if t.Tape == nil {
		return
	}
	s.cluster.Outliner.SaveBegun(&s.Server, save)
	f := tape.Fact{Kind: tape.FactBegun, On: tape.Node(s.ID), N: save.Seq, M: uint64(d), Say: s.saving.Saying,
		Nth: s.saving.Nth, Text: describe.DiskWrite(save)}
	if n := len(save.Append); n > 0 {
		f.Last = uint64(save.Append[n-1].Index)
	}
	t.Tell(f)
}

func (t tapeRecorder) serverCrashed(s *Server, saveSurvives bool) {
	if t.Tape == nil {
		return
	}
	t.Tell(tape.Fact{Kind: tape.FactDied, On: tape.Node(s.ID)})
	if s.Disk.InFlight == nil {
		return
	}
	f := tape.Fact{Kind: tape.FactGone, On: tape.Node(s.ID), N: s.Disk.InFlight.Seq,
		Say: s.saving.Saying, Nth: s.saving.Nth}
	if saveSurvives {
		f.Kind = tape.FactKept
	}
	if entries := s.Disk.InFlight.Append; saveSurvives && len(entries) > 0 {
		f.M = uint64(entries[len(entries)-1].Index)
	}
	s.cluster.Outliner.SaveInterrupted(&s.Server, saveSurvives)
	t.Tell(f)
}

// stepped records a replica's input and the resulting state changes.
func (t tapeRecorder) stepped(s *Server, in replica.Input, was *raft.Status, applied raft.Index) {
	if t.Tape == nil {
		return
	}
	on := tape.Node(s.ID)
	t.Tell(tape.Fact{Kind: tape.FactTook, On: on, Text: describe.Input(in)})
	now := &s.Status.Raft
	if now.Role != was.Role {
		t.Tell(tape.Fact{Kind: tape.FactRole, On: on, To: tape.Node(now.Role.Leader), N: uint64(now.Role.Term),
			M: uint64(now.Role.Kind)})
	}
	if now.Commit != was.Commit {
		t.Tell(tape.Fact{Kind: tape.FactCommit, On: on, N: uint64(now.Commit), M: uint64(was.Commit)})
	}
	if now.Last.Index != was.Last.Index {
		t.Tell(tape.Fact{Kind: tape.FactLog, On: on, N: uint64(now.Last.Index)})
	}
	if s.Status.Applied != applied {
		t.Tell(tape.Fact{Kind: tape.FactApplied, On: on, N: uint64(s.Status.Applied)})
	}
	t.recordOutput(s)
	s.cluster.Outliner.ServerStepped(&s.Server, in, was)
}

// recordOutput records a step's replies, pushes, feed closings and notes.
func (t tapeRecorder) recordOutput(s *Server) {
	on := tape.Node(s.ID)
	to := func(id replica.Conn) tape.Who { return s.cluster.Hooks.ClientOf(s, id) }
	for i := range s.Out.Replies {
		r := &s.Out.Replies[i]
		t.Tell(tape.Fact{Kind: tape.FactReply, On: on, To: to(r.Conn), N: uint64(r.Pos.Index),
			Text: s.describeCall(r) + describe.Reply(r)})
	}
	for i := range s.Out.Pushes {
		p := &s.Out.Pushes[i]
		t.Tell(tape.Fact{Kind: tape.FactPush, On: on, To: to(p.Conn), N: p.Event.N, Text: describe.Push(p)})
	}
	for _, e := range s.Out.Closings {
		t.Tell(tape.Fact{Kind: tape.FactNote, On: on, To: to(e.Conn),
			Text: "closes an event stream: " + describe.CloseReasons[e.Why]})
	}
	for _, n := range s.Out.Notes {
		t.Tell(tape.Fact{Kind: tape.FactNote, On: on, Text: describe.Note(n)})
	}
}

// describeCall describes the call that a reply responds to, followed by a colon.
func (s *Server) describeCall(r *replica.Reply) string {
	for _, c := range s.cluster.Checks.Calls[s.ID] {
		switch {
		case c.Conn != r.Conn || c.ID != r.ID:
		case c.Command != nil:
			return describe.Command(c.Command) + ": "
		case c.Pos.Epoch == r.Pos.Epoch && c.Pos.Index > r.Pos.Index:
			return fmt.Sprintf("%s, by a client that has seen entry %d, from a state of %d entries: ",
				describe.Query(c.Query), c.Pos.Index, s.Status.Applied)
		default:
			return describe.Query(c.Query) + ": "
		}
	}
	return ""
}

// recordVersion records the version with which a server started.
func (s *Server) recordVersion() {
	if t := s.cluster.Tape; t != nil {
		o := tape.OutlineOf(t)
		o.Versions = append(o.Versions, tape.Version{Step: t.Here(), On: tape.Node(s.ID), Level: int(s.supportedLevel())})
	}
}
