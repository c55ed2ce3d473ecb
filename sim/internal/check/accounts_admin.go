package check

import (
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
	"parley/sim/internal/view"
)

// This file adds rules to the "accounts" checker. An operator's command takes effect at most once per call, and its
// response comes from a log entry that was created for that call.

// appliedOperatorCommand is an operator's command that has been applied.
type appliedOperatorCommand struct {
	at      raft.Index
	command uint64 // the command's fingerprint
	code    chat.Code
}

// fingerprint identifies a command in the form in which a server proposes it.
func fingerprint(cmd chat.Command) uint64 {
	cmd, _ = chat.WithoutRemovedOption(cmd)
	return chat.Fingerprint(chat.EncodeCommand(cmd))
}

// recordOperatorEntry records an entry that has just been applied, if it contains an operator's command.
func (k *Checks) recordOperatorEntry(e *raft.Entry, cmd chat.Command) {
	l := &k.Ledger
	result := &k.Ledger.outcome.Result
	switch c, ok := cmd.(chat.ByOperator); {
	case !ok:
	case result.Code == chat.Retry:
		k.mark(coverage.OperatorCopyLate)
	default:
		l.appliedOperatorCommands = append(l.appliedOperatorCommands,
			appliedOperatorCommand{e.Index, fingerprint(c.Command), result.Code})
		k.countOperatorCalls(c.Command, 0)
		if result.Code == chat.OK {
			k.recordOperatorCommand(e, c)
		}
	}
}

// countOperatorCalls adjusts the number of operator requests that may have caused a command by more, which may be
// negative. It fails the run if the command has been applied more often than it was requested.
func (k *Checks) countOperatorCalls(cmd chat.Command, more int) {
	k.Looked(ofAccounts)
	id := commandID{fingerprint: fingerprint(cmd)}
	a := k.attempts[id]
	ran := 0
	a.unrejectedByServer[0] += more
	k.attempts[id] = a
	for _, o := range k.Ledger.appliedOperatorCommands {
		ran += int(boolToBit(o.command == id.fingerprint))
	}
	if ran > a.unrejectedByServer[0] {
		k.fail(ofAccounts,
			"an operator's command was applied %d times, but only %d requests could have caused that: %s",
			ran, a.unrejectedByServer[0], describe.Command(cmd))
	}
}

// checkOperatorResponse checks a server's response to an operator.
func (k *Checks) checkOperatorResponse(s *view.Server, c *OpenCall, r *replica.Reply) {
	if _, upgrade := c.Query.(replica.Require); upgrade {
		k.attempts[upgradeRequestKey()] = commandAttempts{}
	}
	switch q, ok := c.Query.(replica.Operate); {
	case !ok:
	case r.Class == session.NotApplied:
		k.countOperatorCalls(q.Command, -1)
	case r.Class == session.Unknown:
		k.reporter.Mark(coverage.OperatorUnconfirmed, s.Name)
	case r.Pos.Index <= c.commitAtArrival ||
		!slices.Contains(k.Ledger.appliedOperatorCommands,
			appliedOperatorCommand{r.Pos.Index, fingerprint(q.Command), r.Result.Code}):
		k.fail(ofAccounts,
			"n%d responded to an operator with the result of entry %d, which belongs to a different request: %s",
			s.ID, r.Pos.Index, describe.Command(q.Command))
	default:
		k.markOn(s.Status.Raft.Role.Kind != raft.Leader, coverage.OperatedOnFollower, s.Name)
	}
}
