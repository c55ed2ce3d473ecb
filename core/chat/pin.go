package chat

import (
	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// Pin pins or unpins a message. Any member may do either. The command is idempotent.
type Pin struct {
	In     Where
	Seq    uint64
	Remove bool
}

func (c Pin) info() Info {
	return Info{Kind: 24, Name: "pin", Level: Teams, From: FromAccounts, Rate: Writing, In: c.In, Seq: c.Seq,
		NeedsMessage: true, NeedsActivity: true}
}

func (c Pin) fields(v *codec.Visitor) Command {
	c.In.fields(v)
	v.Number(&c.Seq)
	v.Flag(&c.Remove)
	return c
}

func (c Pin) apply(s *State, x execution) {
	sub, code := s.findWritableTarget(x, c.In, c.Seq)
	x.out.Result.Code = code
	if code != OK {
		return
	}
	if c.Remove {
		sub.pinnedBy = 0
	} else if sub.pinnedBy == 0 {
		sub.pinnedBy = x.caller().uid
	}
	s.saveActivity(x, sub)
	x.out.Result = Result{Conversation: sub.thread.id, Seq: c.Seq}
}

var (
	pinTable = &row.Table{Name: "pin", Key: 2, Later: true, Columns: columnsOf(new(messageRef))}
	// Recovery from a corrupt store rebuilds the pin rows from the activity rows.
	pinState = &table{Table: pinTable, forget: outlivesAccounts, salvage: salvagedElsewhere,
		restore: restoresAsInBackup}
)

func pinRow(msg *Message) row.Row { return rowOf(pinTable, new(msg.ref())) }

// PinList returns the database range of the pinned messages that an account may read in a conversation, newest first.
func PinList(in Summary) row.Range { return listRange(pinTable, uint64(in.ID), in.First) }
