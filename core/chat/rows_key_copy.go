package chat

import (
	"fmt"
	"slices"

	"parley/core/row"
)

// Most messages have no layout or buttons and mention no user group, so a reader could not tell that such a row was
// lost. From feature level 11 on, a second table therefore duplicates the keys of those rows. A key without its row
// indicates corruption. A row without its key is valid, because it may have been written at an earlier level.

// keyCopy pairs a table (original) with a second table (keys) that duplicates its first three columns, so that a reader
// can detect a lost row. The columns are conversation, seq and message.
type keyCopy struct{ keys, original *row.Table }

var (
	keyCopyColumns    = columnsOf(new(messageRef))
	layoutKeyTable    = &row.Table{Name: "message_layout_key", Key: 2, Later: true, Columns: keyCopyColumns}
	mentionedKeyTable = &row.Table{Name: "mentioned_key", Key: 2, Later: true, Columns: keyCopyColumns}
	blocksKeyTable    = &row.Table{Name: "message_blocks_key", Key: 2, Later: true, Columns: keyCopyColumns}

	layoutKeys       = keyCopy{layoutKeyTable, layoutTable}
	groupMentionKeys = keyCopy{mentionedKeyTable, mentionedTable}
	blocksKeys       = keyCopy{blocksKeyTable, blocksTable}
	keyCopies        = []keyCopy{layoutKeys, groupMentionKeys, blocksKeys}
)

func (c keyCopy) state() *table {
	return &table{Table: c.keys, forget: outlivesAccounts, salvage: c.salvage, restore: restoresAsInBackup}
}

// salvage recovers duplicated keys from a corrupt store, keeping only those whose original rows survived. The recovered
// cluster would treat any other key as corruption and stop.
func (c keyCopy) salvage(m *mender, keys []row.Row) {
	salvaged := map[rowKey]bool{}
	for _, r := range m.diskRows {
		if r.Table == c.original {
			salvaged[keyOf(r)] = true
		}
	}
	m.keepRowsWithMessage(slices.DeleteFunc(slices.Clone(keys), func(r row.Row) bool { return !salvaged[keyOf(r)] }))
	if len(keys) > 0 {
		m.s.level = max(m.s.level, Level11)
	}
}

func (c keyCopy) put(at Stamp, msg *Message, out *Outcome) {
	if at.Level >= levelKeyCopies {
		key := rowOf(c.keys, new(msg.ref()))
		out.Effects = append(out.Effects, row.Effect{Op: row.Put, Row: key})
	}
}

func (c keyCopy) drop(s *State, msg *Message, out *Outcome) {
	if s.level >= levelKeyCopies {
		s.erasure.deleteRow(c.keys, rowKey{uint64(msg.Conversation), msg.Seq}, out)
	}
}

// deleteKeyCopyOrOriginal completes the deletion of an erased row by also deleting its duplicated key, or the other way
// round. The deletion command does not list that counterpart if the leader's store has lost it.
func deleteKeyCopyOrOriginal(s *State, swept RowKey, out *Outcome) {
	if s.level < levelKeyCopies {
		return
	}
	for _, c := range keyCopies {
		switch sweptTables[swept.Table] {
		case c.original:
			s.erasure.deleteRow(c.keys, swept.Key, out)
		case c.keys:
			s.erasure.deleteRow(c.original, swept.Key, out)
		}
	}
}

// WithKeyCopies returns the given database range, which must be of a table with duplicated keys. It adds the range of
// the duplicated keys, which reveal a lost row.
func WithKeyCopies(r row.Range) []row.Range {
	for _, c := range keyCopies {
		if c.original == r.Table {
			keys := r
			keys.Table = c.keys
			return []row.Range{r, keys}
		}
	}
	return []row.Range{r}
}

// CheckKeyCopy detects a lost row: it returns an error if rows contains a duplicated key without the original. rows
// must be what WithKeyCopies selects for one message.
func CheckKeyCopy(rows []row.Row) error {
	for _, c := range keyCopies {
		if len(rows) == 1 && rows[0].Table == c.keys {
			return fmt.Errorf("its row in table %s is missing", c.original.Name)
		}
	}
	return nil
}
