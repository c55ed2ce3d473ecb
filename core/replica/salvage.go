package replica

import (
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
	"parley/core/session"
)

// This file salvages what it can from a corrupt store. Sound rebuilds a consistent set of rows from those that are
// still intact, and Behind rebuilds the log that follows them.

// Sound turns the intact rows of a corrupt store into a consistent set that can be loaded, in Catalogue order, and
// lists what was lost. applied is the log index that the rows correspond to. Missing messages up to that index are
// recovered from the log if it still contains them. settings is used if the store has lost its own settings.
func Sound(settings chat.Settings, rows []row.Row, log []raft.Entry, applied raft.Index) ([]row.Row, []chat.Lost) {
	left := chat.Remains{Settings: settings, Said: map[uint64]chat.Said{}, Applied: uint64(applied)}
	var sessions []row.Row
	for _, r := range rows {
		if !slices.Contains(session.Tables(), r.Table) {
			left.Rows = append(left.Rows, r)
		} else if session.NewTable().Load([]row.Row{r}) == nil {
			sessions = append(sessions, r)
		}
	}
	for i := range log {
		e, err := decodeEntry(log[i].Data, chat.NewestLevel)
		if err != nil || log[i].Index > applied {
			continue
		}
		left.Level = max(left.Level, e.level)
		if cmd, err := chat.DecodeCommand(e.command); err == nil {
			if said, ok := chat.SaidIn(cmd, chat.DeviceID(e.request.Device), int64(log[i].Time), e.date); ok {
				left.Said[uint64(log[i].Index)] = said
			}
		}
	}
	sound, lost := chat.Sound(left)
	return append(sound, sessions...), lost
}

// Behind returns the log entries after from, with their hash chain recomputed to continue from that mark. Each missing
// entry is replaced with a placeholder that has no effect, and gone lists their indexes. Where necessary, a placeholder
// consumes a command number that a device appears to have skipped, because all of that device's later commands would
// otherwise be rejected.
func Behind(from raft.Mark, log []raft.Entry, rows []row.Row) (list []raft.Entry, gone []raft.Index) {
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
			dev := session.DeviceID([]byte(r.Values[0].Str))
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
	ent, err := decodeEntry(e.Data, chat.NewestLevel)
	if err != nil || e.Kind != raft.Command || !ent.numbered {
		return
	}
	dev := ent.request.Device
	for n := l.lastDSeq[dev] + 1; n < ent.request.DSeq && l.voidCount < len(l.placeholderIndexes); n++ {
		void := ent
		void.command = chat.EncodeCommand(chat.Void{})
		void.request.DSeq = n
		void.evidence = nil
		filler := &l.entries[l.placeholderIndexes[l.voidCount]-l.from-1]
		filler.Kind = raft.Command
		filler.Data = void.encode()
		l.voidCount++
	}
	l.lastDSeq[dev] = ent.request.DSeq
}
