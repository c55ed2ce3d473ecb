package replica

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
	"parley/core/session"
	"parley/core/store"
)

// This file salvages what it can from a corrupt store. SalvageRows rebuilds a consistent set of rows from those that are
// still intact, and RechainEntries rebuilds the log that follows them. Once that log is applied, FailClosed revokes the
// access of anyone who may have gained access through a lost row.

// SalvageRows turns the intact rows of a corrupt store into a consistent set that can be loaded, in Catalogue order, and
// lists what was lost. applied is the log index that the rows correspond to. Missing messages up to that index are
// recovered from the log if it still contains them. settings is used if the store has lost its own settings.
func SalvageRows(settings chat.Settings, rows []row.Row, log []raft.Entry, applied raft.Index) ([]row.Row, []chat.LostData) {
	left := chat.SurvivingRows{Settings: settings, LoggedMessages: map[uint64]chat.LoggedMessage{}, Applied: uint64(applied)}
	var sessions []row.Row
	for _, r := range rows {
		if !slices.Contains(session.Tables(), r.Table) {
			left.Rows = append(left.Rows, r)
		} else if session.NewTable().Load([]row.Row{r}) == nil {
			sessions = append(sessions, r)
		}
	}
	for i := range log {
		e, err := store.DecodeEntry(log[i].Data, chat.NewestLevel)
		if err != nil || log[i].Index > applied {
			continue
		}
		left.Level = max(left.Level, e.Level)
		if cmd, err := chat.DecodeCommand(e.Command); err == nil {
			if msg, ok := chat.LoggedMessageOf(cmd, chat.DeviceID(e.Request.Device), int64(log[i].Time), e.Date); ok {
				left.LoggedMessages[uint64(log[i].Index)] = msg
			}
		}
	}
	sound, lost := chat.Salvage(left)
	return append(sound, sessions...), lost
}

// FailClosed applies chat.State.FailClosed to all rows of a salvaged store at a log position, and returns the resulting
// rows in Catalogue order.
func FailClosed(rows []row.Row, at raft.Mark, gaps chat.SalvageGaps) ([]row.Row, []chat.LostData, error) {
	var chatRows, sessionRows []row.Row
	for _, r := range rows {
		if slices.Contains(session.Tables(), r.Table) {
			sessionRows = append(sessionRows, r)
		} else if r.Table.Hot {
			chatRows = append(chatRows, r)
		}
	}
	state := chat.New(chat.Settings{})
	sessions := session.NewTable()
	if err := errors.Join(state.Load(chatRows), sessions.Load(sessionRows)); err != nil {
		return nil, nil, fmt.Errorf("load the salvaged rows: %w", err)
	}
	var out chat.Outcome
	lost := state.FailClosed(chat.Stamp{Index: uint64(at.Index), Time: int64(at.Time), Level: state.Level()}, gaps, &out)
	for _, dev := range out.Closed {
		sessions.Close(session.DeviceID(dev), int64(at.Time))
	}
	return withEffects(rows, sessions.Flush(state.Flush(out.Effects))), lost, nil
}

// withEffects carries out effects on rows that are in Catalogue order. It modifies its argument.
func withEffects(rows []row.Row, effects []row.Effect) []row.Row {
	order := store.Catalogue()
	compare := func(a, b row.Row) int {
		if a.Table != b.Table {
			return cmp.Compare(slices.Index(order, a.Table), slices.Index(order, b.Table))
		}
		return row.CompareKeys(a.Table, a.Key(), b.Key())
	}
	// A stable sort puts the last effect on each key first, followed by the earlier effects and the old row.
	all := slices.Clone(effects)
	slices.Reverse(all)
	for _, r := range rows {
		all = append(all, row.Effect{Op: row.Put, Row: r})
	}
	slices.SortStableFunc(all, func(a, b row.Effect) int { return compare(a.Row, b.Row) })
	rows = rows[:0]
	for _, e := range slices.CompactFunc(all, func(a, b row.Effect) bool { return compare(a.Row, b.Row) == 0 }) {
		if e.Op != row.Delete {
			rows = append(rows, e.Row)
		}
	}
	return rows
}

// RechainEntries returns the log entries after from, with their hash chain recomputed to continue from that mark. Each missing
// entry is replaced with a placeholder that has no effect, and gone lists their indexes. Where necessary, a placeholder
// consumes a command number that a device appears to have skipped, because all of that device's later commands would
// otherwise be rejected.
func RechainEntries(from raft.Mark, log []raft.Entry, rows []row.Row) (list []raft.Entry, gone []raft.Index) {
	tail := salvagedLog{from: from.Index, lastDSeq: lastDSeqs(rows)}
	before := from
	for i := range log {
		e := &log[i]
		if e.Index <= from.Index {
			continue
		}
		adjacent := e.Index == before.Index+1 && i > 0 && log[i-1].Index == before.Index
		breaksChain := adjacent && !continues(markOf(&log[i-1]), e)
		if e.Term < before.Term || breaksChain {
			// The remaining entries belong to an abandoned branch of the log.
			break
		}
		tail.fillGap(before, e.Index)
		tail.voidSkippedNumbers(e)
		tail.entries = append(tail.entries, *e)
		before = markOf(e)
	}
	chain := from.Chain
	for i := range tail.entries {
		chain = raft.ChainNext(chain, &tail.entries[i])
		tail.entries[i].Chain = chain
	}
	return tail.entries, tail.placeholderIndexes
}

// lastDSeqs returns the last command number of each device whose session row is intact.
func lastDSeqs(rows []row.Row) map[session.DeviceID]uint64 {
	last := map[session.DeviceID]uint64{}
	for _, r := range rows {
		if !slices.Contains(session.Tables(), r.Table) {
			continue
		}
		t := session.NewTable()
		if err := t.Load([]row.Row{r}); err == nil {
			dev := session.DeviceID([]byte(r.Column("device").Str))
			last[dev], _ = t.Last(dev)
		}
	}
	return last
}

// salvagedLog is the log that is being rebuilt from the intact entries of a corrupt store, with placeholders for the
// missing ones.
type salvagedLog struct {
	from               raft.Index // the index before the first entry
	entries            []raft.Entry
	placeholderIndexes []raft.Index // the indexes of the placeholder entries
	// voidCount is how many placeholders have been turned from no-ops into Void commands, which use up a device's
	// command number.
	voidCount int
	lastDSeq  map[session.DeviceID]uint64
}

// fillGap adds a no-op for each index between before and next.
func (l *salvagedLog) fillGap(before raft.Mark, next raft.Index) {
	for index := before.Index + 1; index < next; index++ {
		l.placeholderIndexes = append(l.placeholderIndexes, index)
		l.entries = append(l.entries, raft.Entry{Index: index, Term: before.Term, Time: before.Time, Kind: raft.Noop})
	}
}

// voidSkippedNumbers uses up the command numbers that the entry's device appears to have skipped because entries were
// lost. For each one, it turns a placeholder no-op into a chat.Void command, for as long as placeholders remain.
func (l *salvagedLog) voidSkippedNumbers(e *raft.Entry) {
	ent, err := store.DecodeEntry(e.Data, chat.NewestLevel)
	if err != nil || e.Kind != raft.Command || !ent.Numbered {
		return
	}
	dev := ent.Request.Device
	for n := l.lastDSeq[dev] + 1; n < ent.Request.DSeq && l.voidCount < len(l.placeholderIndexes); n++ {
		void := ent
		void.Command = chat.EncodeCommand(chat.Void{})
		void.Request.DSeq = n
		void.Evidence = nil
		filler := &l.entries[l.placeholderIndexes[l.voidCount]-l.from-1]
		filler.Kind = raft.Command
		filler.Data = void.Encode()
		l.voidCount++
	}
	l.lastDSeq[dev] = ent.Request.DSeq
}

// RestoreEntries returns the log entries for the commands of a chat.RestorePlan. They follow the backup's last entry,
// whose chain must already be the new cluster's. level is the backup's feature level.
//
// Every founder stores the same entries as committed, so no leader has to propose them and none can drop them. They
// have a term of their own, because a term identifies one history (see rollback.go).
func RestoreEntries(after raft.Mark, level uint8, date int64, commands []chat.Command) []raft.Entry {
	entries := make([]raft.Entry, len(commands))
	chain := after.Chain
	for i, cmd := range commands {
		level = chat.RestoreEntryLevel(level, cmd)
		data := store.Entry{Level: level, Date: date, Command: chat.EncodeCommand(cmd)}
		e := &entries[i]
		*e = raft.Entry{Index: after.Index + raft.Index(i+1), Term: after.Term + 1, Kind: raft.Command,
			Time: after.Time, Data: data.Encode()}
		e.Chain = raft.ChainNext(chain, e)
		chain = e.Chain
	}
	return entries
}
