package check

import (
	"bytes"
	"slices"

	"parley/core/chat"
	"parley/core/row"
	"parley/core/store"
	"parley/sim/internal/describe"
)

// A bug or another version may write wrong rows or entries that still have valid checksums. Injecting such a row forces
// a repair, so a run can afford only a few. These rules of the "digest" checker instead test many corruptions on copies
// of the run's state and log.

// FuzzCorruptInput loads the chat's rows, and decodes log entries, with one random change each. Each attempt must either
// fail with an error or lose nothing.
func (k *Checks) FuzzCorruptInput(upTo func(n int) int) {
	const (
		loads   = 32
		decodes = 100
	)
	rows := k.Ledger.Chat.HotRows()
	tables := chat.Tables()
	slices.SortFunc(rows, func(a, b row.Row) int { // the order in which a store returns them
		if a.Table != b.Table {
			return slices.Index(tables, a.Table) - slices.Index(tables, b.Table)
		}
		return row.CompareKeys(a.Table, a.Key(), b.Key())
	})
	if _, err := k.loadChatState(rows); err != nil {
		k.fail(ofDigest, "the chat cannot load its own rows: %v", err)
	}
	var starts []int // the index of each table's first row, so that small tables are chosen as often as large ones
	for i, r := range rows {
		if i == 0 || r.Table != rows[i-1].Table {
			starts = append(starts, i)
		}
	}
	starts = append(starts, len(rows))
	k.Looked(ofDigest)
	for range loads {
		table := upTo(len(starts) - 1)
		k.loadWithCorruptRow(rows, starts[table]+upTo(starts[table+1]-starts[table]), upTo)
	}
	for range decodes {
		k.decodeCorruptEntry(k.Log[upTo(len(k.Log))].Data, upTo)
	}
}

func (k *Checks) loadChatState(rows []row.Row) (*chat.State, error) {
	p := k.w.Plan()
	s := chat.NewSized(p.Settings(), p.Knobs.Sizes)
	return s, s.Load(rows)
}

// loadWithCorruptRow loads the rows with the one at index i removed or changed.
func (k *Checks) loadWithCorruptRow(rows []row.Row, i int, upTo func(n int) int) {
	was := rows[i]
	rows = slices.Clone(rows)
	if upTo(5) == 0 {
		rows = slices.Delete(rows, i, i+1)
	} else if other := rows[max(i-1, 0)]; other.Table == was.Table && upTo(3) == 0 { // copy a value from the previous row
		column := upTo(len(was.Values))
		rows[i].Values = slices.Clone(was.Values)
		rows[i].Values[column] = other.Values[column]
	} else {
		rows[i] = corruptRow(was, upTo)
	}
	loaded, err := k.loadChatState(rows)
	if err != nil {
		return
	}
	var want row.Digest
	for _, r := range rows {
		want.Add(r)
	}
	if loaded.Hash() != want[0] {
		k.fail(ofDigest, "a corrupt row of the table %s was neither rejected nor loaded as it is\nit was: %v",
			was.Table.Name, was.Values)
	}
}

// decodeCorruptEntry decodes a changed copy of an entry's data, and of the command in it.
func (k *Checks) decodeCorruptEntry(data []byte, upTo func(n int) int) {
	req, err := store.DecodeRequest(data)
	if err != nil || req.Command == nil {
		return
	}
	_, _ = store.EvidenceOf(corruptBytes(data, upTo)) // any result is allowed, as long as it doesn't panic
	changed := corruptBytes(chat.EncodeCommand(req.Command), upTo)
	if cmd, err := chat.DecodeCommand(changed); err == nil && !bytes.Equal(chat.EncodeCommand(cmd), changed) {
		k.fail(ofDigest, "a corrupt command was neither rejected nor decoded as it is\nbytes: %x\ndecoded: %s",
			changed, describe.Command(cmd))
	}
}

// corruptRow returns a copy of r with one column changed.
func corruptRow(r row.Row, upTo func(n int) int) row.Row {
	r.Values = slices.Clone(r.Values)
	column := upTo(len(r.Values))
	if v := &r.Values[column]; r.Table.Columns[column].Kind == row.Int {
		v.Int = []int64{0, -1, v.Int - 1, v.Int + 1, 1 << 40}[upTo(5)]
	} else {
		v.Str = string(corruptBytes([]byte(v.Str), upTo))
	}
	return r
}

// corruptBytes returns a copy of b that is truncated, extended or has one byte changed.
func corruptBytes(b []byte, upTo func(n int) int) []byte {
	b = slices.Clone(b)
	switch i := upTo(len(b) + 1); {
	case i == len(b):
		return append(b, byte(upTo(3)))
	case upTo(4) == 0:
		return b[:i]
	default:
		b[i] = []byte{0, 0x80, 0xff, b[i] + 1, b[i] - 1}[upTo(5)]
	}
	return b
}
