package chat

import (
	"bytes"
	"cmp"

	"parley/core/chat/internal/codec"
)

// ByOperator is the leader command that wraps an operator's command. Operator commands are numbered consecutively
// across the cluster, and only the next number is applied, so a delayed duplicate cannot undo a later command.
type ByOperator struct {
	Seq uint64
	// Command is the operator's command. It must be one that IsOperatorCommand allows.
	Command Command
	// Date is the wall-clock time on the operator's server, and is set from feature level Teams on. It is needed
	// because the leader learns the date only from client calls.
	Date int64
}

func (c ByOperator) info() Info {
	level := max(Administrators, LevelOf(c.Command))
	switch c.Command.(type) {
	case Suspend, Resume: // operators may submit these only from level Members on
		level = Members
	case DismissReport:
		level = Level13
	}
	if c.Date != 0 {
		level = max(level, Teams)
	}
	return Info{Kind: 68, Name: "byoperator", Level: level, From: FromLeader, Rate: Unlimited}
}

func (c ByOperator) fields(v *codec.Visitor) Command {
	v.Number(&c.Seq)
	if c.Date != 0 || bytes.HasPrefix(v.In.Rest, []byte{0}) {
		v.Byte(new(byte)) // a zero marks the date, because no command has kind 0
		v.Signed(&c.Date)
		v.Require(c.Date != 0, codec.ErrNotCanonical)
	}
	if !v.IsDecoding() {
		v.Out = AppendCommand(v.Out, c.Command)
		return c
	}
	// This also rejects a nested ByOperator, so the input cannot control the recursion depth.
	if inner := byKind[v.In.Byte()]; IsOperatorCommand(inner) {
		c.Command = inner.fields(v)
	} else {
		v.In.Fail(codec.ErrUnknownKind)
	}
	return c
}

func (c ByOperator) apply(s *State, x execution) {
	if c.Seq != s.admin.operatorSeq+1 {
		x.out.Result.Code = Retry
		return
	}
	s.admin.operatorSeq++
	s.change(settingRow(operatorSeqName, int64(s.admin.operatorSeq)))
	if IsOperatorCommand(c.Command) {
		x.at.Date = cmp.Or(c.Date, x.at.Date)
		c.Command.apply(s, x)
		record(x.at, "", c.Command, x.out)
	}
}

// IsOperatorCommand reports whether a command may be wrapped in a ByOperator. Such a command must be safe to apply twice in a
// row, because an operator retries it if there is no response. If it signs out devices, it must also be added to the
// linearizability checker's model.
func IsOperatorCommand(cmd Command) bool { return InfoOf(cmd).From.Any(FromOperators) }

// OperatorSeq returns the number of the last operator command, or 0.
func (ad *Admin) OperatorSeq() uint64 { return ad.operatorSeq }
