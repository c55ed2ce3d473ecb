package coverage

import (
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// Coverage points for moments at which a fault can be triggered. elections.go has more.
const (
	CampaignBegun      plan.Mark = "votes asked for"
	VoteUnsaved        plan.Mark = "vote granted, not yet saved"
	VoteSent           plan.Mark = "vote told"
	SaveUnreported     plan.Mark = "save durable, not yet told"
	TransferBegun      plan.Mark = "successor told to stand"
	ReadWaiting        plan.Mark = "read waiting for its round"
	SnapshotSending    plan.Mark = "snapshot begun to be sent"
	SnapshotHalf       plan.Mark = "snapshot half arrived"
	SnapshotInstalling plan.Mark = "snapshot being installed"
	DiedMidway         plan.Mark = "died with half of a step done"
	CommandProposed    plan.Mark = "command proposed"
	SnapshotWritten    plan.Mark = "snapshot written, not yet told"
	SnapshotStaged     plan.Mark = "piece of a snapshot staged"
	CallersAtInstall   plan.Mark = "snapshot installed while commands wait for their answers"
	DamagedRowRead     plan.Mark = "row read just after it was damaged"
)

var faultPointMarks = []plan.Mark{
	CampaignBegun, VoteUnsaved, VoteSent, SaveUnreported, TransferBegun, ReadWaiting,
	SnapshotSending, SnapshotHalf, SnapshotInstalling, DiedMidway, CommandProposed, SnapshotWritten,
	SnapshotStaged, CallersAtInstall, DamagedRowRead,
}

// watchFaultPoints marks the moments in a step at which a fault can be triggered. The step's output, s.Out, is about to
// be executed.
func (w *Watcher) watchFaultPoints(s *view.Server, in replica.Input) {
	out := &s.Out
	now := &s.Status.Raft
	if save := out.Save; save != nil {
		h := save.Hard
		votesForAnother := h != nil && h.Vote != 0 && h.Vote != s.ID
		if votesForAnother && (h.Vote != s.Disk.Hard.Vote || h.Term != s.Disk.Hard.Term) {
			w.mark(VoteUnsaved, s.Name)
		}
		if save.Install != nil {
			w.mark(SnapshotInstalling, s.Name)
		}
	}
	campaign := false
	for i := range out.Sends {
		switch m := out.Sends[i].Raft; {
		case out.Sends[i].Chunk != nil && out.Sends[i].Chunk.Offset == 0:
			w.mark(SnapshotSending, s.Name)
		case m == nil:
		case m.Kind == raft.Vote:
			campaign = true
		case m.Kind == raft.VoteReply && !m.Reject:
			w.mark(VoteSent, s.Name)
		case m.Kind == raft.TimeoutNow:
			w.mark(TransferBegun, s.Name)
		}
	}
	if campaign {
		w.mark(CampaignBegun, s.Name)
	}
	switch in := in.(type) {
	case replica.Calls:
		w.markIf(now.Role.Kind == raft.Leader && in.List[0].Command != nil && now.Last.Index > now.Commit,
			CommandProposed, s.Name)
		if now.Role.Kind == raft.Leader && in.List[0].Query != nil && !in.List[0].Stale {
			w.mark(ReadWaiting, s.Name)
		}
	case replica.Peer:
		if c := in.Message.Chunk; c != nil && c.Offset+uint64(len(c.Data)) < c.Size {
			w.mark(SnapshotHalf, s.Name)
		}
	}
}
