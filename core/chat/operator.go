package chat

import "cmp"

// ByOperator is the leader's: a command of an operator. These are numbered 1, 2, 3, … in the whole cluster, and only
// the next number has an effect. So a copy that comes late cannot undo a later command.
type ByOperator struct {
	Seq     uint64
	Command Command // see OperatorMay
	// of the operator's server, from level Teams on: a leader that no client calls does not know the date
	Date int64
}

func (c ByOperator) info() Info {
	level := max(Administrators, LevelOf(c.Command))
	switch c.Command.(type) {
	case Suspend, Resume: // operators got these a level after administrators
		level = Members
	}
	if c.Date != 0 {
		level = max(level, Teams)
	}
	return Info{Kind: 68, Name: "byoperator", Level: level, From: FromLeader, Rate: Unlimited}
}

func (c ByOperator) appendTo(b []byte) []byte {
	b = appendNumber(b, c.Seq)
	if c.Date != 0 {
		b = appendNumber(append(b, 0), zigzag(c.Date)) // no command has the kind 0
	}
	return AppendCommand(b, c.Command)
}

func (ByOperator) decode(r *reader) Command {
	c := ByOperator{Seq: r.number()}
	kind := r.byte()
	if kind == 0 {
		c.Date = unzigzag(r.number())
		kind = r.byte()
		if c.Date == 0 {
			r.fail(errCanonical)
		}
	}
	// so it is no ByOperator: bytes must not choose the depth of the stack
	if inner := byKind[kind]; OperatorMay(inner) {
		c.Command = inner.decode(r)
	} else {
		r.fail(errKind)
	}
	return c
}

func (c ByOperator) apply(s *State, x execution) {
	if c.Seq != s.operatorSeq+1 {
		x.out.Result.Code = Retry
		return
	}
	s.operatorSeq++
	s.change(settingRow(operatorSeqName, int64(s.operatorSeq)))
	if OperatorMay(c.Command) {
		x.at.Date = cmp.Or(c.Date, x.at.Date)
		c.Command.apply(s, x)
		record(x.at, "", c.Command, x.out)
	}
}

// OperatorMay says whether a command can stand in a ByOperator. Giving such a command twice in a row must do no harm:
// an operator who got no answer repeats it. One that closes devices must also be made known to the judge of histories.
func OperatorMay(cmd Command) bool { return InfoOf(cmd).From.Any(FromOperators) }

// OperatorSeq is the number of the last command of an operator, 0 if there was none.
func (s *State) OperatorSeq() uint64 { return s.operatorSeq }
