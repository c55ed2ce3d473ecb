package chat

import (
	"fmt"

	"parley/core/row"
)

// cut takes n values from the state's current block, so that a message costs no allocation for each
// of its rows. Values once cut are never written again: whoever holds the row may keep it.
func (s *State) cut(n int) []row.Value {
	if len(s.values) < n {
		s.values = make([]row.Value, 512)
	}
	v := s.values[:n:n]
	s.values = s.values[n:]
	return v
}

func (s *State) insertMessage(m *Message) row.Effect {
	r := row.Row{Table: messageTable, Values: s.cut(len(messageTable.Columns))}
	fillMessage(r.Values, m, s.texts.Copy(m.Chain[:]))
	return row.Effect{Op: row.Insert, Row: r}
}

// MessageRow is a message as it is stored.
func MessageRow(m Message) row.Row {
	r := row.Row{Table: messageTable, Values: make([]row.Value, len(messageTable.Columns))}
	fillMessage(r.Values, &m, string(m.Chain[:]))
	return r
}

func fillMessage(v []row.Value, m *Message, chain string) {
	v[0].Int = int64(m.id())
	v[1].Int, v[2].Int, v[3].Int = int64(m.Conversation), int64(m.Seq), int64(m.Author)
	v[4].Int, v[5].Int = m.Time, m.Date
	v[6].Str = m.Body
	v[7].Int = int64(m.ReplyTo)
	v[8].Str = chain
}

// placeBits leave room in a message's id for several messages of one entry. The lowest three hold its flags.
const placeBits = 16

// id is the key of the message's row.
func (m *Message) id() uint64 { return m.Index<<placeBits | m.flags() }

// flags is 1 for a notice, plus twice the placement.
func (m *Message) flags() uint64 { return uint64(m.Placement)<<1 | bit(m.Notice) }

func (m *Message) setFlags(flags uint64) { m.Notice, m.Placement = flags&1 != 0, Placement(flags>>1&3) }

// MessageOf is the message that a row of the message table holds.
func MessageOf(r row.Row) (Message, error) {
	if err := fits(r, messageTable); err != nil {
		return Message{}, err
	}
	v := r.Values
	m := Message{
		Index: uint64(v[0].Int) >> placeBits, Conversation: ConversationID(v[1].Int), Seq: uint64(v[2].Int),
		Author: UID(v[3].Int), Time: v[4].Int, Date: v[5].Int, Body: v[6].Str, ReplyTo: uint64(v[7].Int),
	}
	m.setFlags(uint64(v[0].Int))
	if n := copy(m.Chain[:], v[8].Str); n != len(v[8].Str) || n != len(m.Chain) {
		return Message{}, fmt.Errorf("message %d: chain of %d bytes, want %d", v[0].Int, len(v[8].Str), len(m.Chain))
	}
	return m, nil
}

func fits(r row.Row, t *row.Table) error {
	switch {
	case r.Table != t && r.Table == nil:
		return fmt.Errorf("row of no table, want %s", t.Name)
	case r.Table != t:
		return fmt.Errorf("row of %s, want %s", r.Table.Name, t.Name)
	case len(r.Values) != len(t.Columns):
		return fmt.Errorf("row of %s has %d columns, want %d", t.Name, len(r.Values), len(t.Columns))
	}
	return nil
}

// BodySize is how many bytes a message has to say, by its row.
func BodySize(r row.Row) int { return len(r.Values[6].Str) }

// MessageAt asks for the messages that the entry at index made.
func MessageAt(index uint64) row.Range {
	id := int64(index << placeBits)
	return row.Range{Table: messageTable, From: id, To: id + 1<<placeBits - 1}
}

func numberColumns(names ...string) (list []row.Column) {
	for _, name := range names {
		list = append(list, row.Column{Name: name, Kind: row.Int})
	}
	return list
}

// numberRow makes a row that begins with these numbers.
func numberRow(t *row.Table, numbers ...uint64) row.Row {
	r := row.Row{Table: t, Values: make([]row.Value, len(t.Columns))}
	for i, n := range numbers {
		r.Values[i].Int = int64(n)
	}
	return r
}

func bit(set bool) uint64 {
	if set {
		return 1
	}
	return 0
}
