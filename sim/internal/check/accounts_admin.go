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

// More of the checker "accounts": an operator's command takes effect at most once each time it is given, and its answer
// is that of an entry made for it.

// operatedRecord is a command of an operator that has run.
type operatedRecord struct {
	at      raft.Index
	command uint64 // its fingerprint
	code    chat.Code
}

func fingerprint(cmd chat.Command) uint64 { return chat.Fingerprint(chat.EncodeCommand(cmd)) }

// operatorEntry looks at an entry of the leader's that has just been applied.
func (k *Checks) operatorEntry(e *raft.Entry, cmd chat.Command) {
	l := &k.Ledger
	result := &k.Ledger.outcome.Result
	switch c, ok := cmd.(chat.ByOperator); {
	case !ok:
	case result.Code == chat.Retry:
		k.mark(coverage.OperatorCopyLate)
	default:
		l.operated = append(l.operated, operatedRecord{e.Index, fingerprint(c.Command), result.Code})
		k.operatorGave(c.Command, 0)
		if result.Code == chat.OK {
			k.managed(e, c)
		}
	}
}

// operatorGave counts more calls with a command, or fewer, and demands that it has not run more often.
func (k *Checks) operatorGave(cmd chat.Command, more int) {
	k.Looked(ofAccounts)
	id := commandID{fingerprint: fingerprint(cmd)}
	a := k.attempts[id]
	ran := 0
	a.standing[0] += more
	k.attempts[id] = a
	for _, o := range k.Ledger.operated {
		ran += int(bit(o.command == id.fingerprint))
	}
	if ran > a.standing[0] {
		k.fail(ofAccounts, "an operator's command has run %d times, and %d calls may have caused that: %s",
			ran, a.standing[0], describe.Command(cmd))
	}
}

// operatorAnswered looks at what a server tells an operator.
func (k *Checks) operatorAnswered(s *view.Server, c *OpenCall, r *replica.Reply) {
	if _, upgrade := c.Query.(replica.Require); upgrade {
		k.attempts[upgradeAsked()] = attempts{}
	}
	switch q, ok := c.Query.(replica.Operate); {
	case !ok:
	case r.Class == session.NotApplied:
		k.operatorGave(q.Command, -1)
	case r.Class == session.Unknown:
		k.found.Mark(coverage.OperatorInDoubt, s.Name)
	case r.Pos.Index <= c.committed ||
		!slices.Contains(k.Ledger.operated, operatedRecord{r.Pos.Index, fingerprint(q.Command), r.Result.Code}):
		k.fail(ofAccounts, "n%d answers an operator with entry %d, which has not decided that call: %s",
			s.ID, r.Pos.Index, describe.Command(q.Command))
	default:
		k.markOn(s.Status.Raft.Role.Kind != raft.Leader, coverage.OperatedOnFollower, s.Name)
	}
}
