package wire

import (
	"time"

	"parley/core/raft"
	"parley/core/replica"
)

func encodeRaisePoll(p *replica.RaisePoll) *RaisePoll {
	return &RaisePoll{Term: uint64(p.Term), AskedAtNs: int64(p.AskedAt), BackUp: p.BackUp, Stage: uint32(p.Stage)}
}

func decodeRaisePoll(w *RaisePoll) *replica.RaisePoll {
	return &replica.RaisePoll{Term: raft.Term(w.GetTerm()), AskedAt: time.Duration(w.GetAskedAtNs()),
		BackUp: w.GetBackUp(), Stage: replica.RaiseStage(w.GetStage())}
}
