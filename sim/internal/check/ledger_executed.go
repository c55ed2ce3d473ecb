package check

import (
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/session"
	"parley/core/store"
)

// ExecutedCommand is a command from the log that has run, with the result that core produced.
type ExecutedCommand struct {
	At      raft.Index
	Device  session.DeviceID
	DSeq    uint64       // 0 for a command of the leader or of an operator
	Command chat.Command // unwrapped from chat.ByOperator
	Result  chat.Result
	Closed  []chat.DeviceID
}

// recordExecuted records the command that has just run.
func (l *Ledger) recordExecuted(at raft.Index, req *store.Request) {
	e := ExecutedCommand{At: at, Device: req.Device, DSeq: req.DSeq, Command: req.Command, Result: l.outcome.Result,
		Closed: slices.Clone(l.outcome.Closed)}
	if by, ok := e.Command.(chat.ByOperator); ok {
		e.Command = by.Command
	}
	l.Executed = append(l.Executed, e)
}
