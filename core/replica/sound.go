package replica

import (
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
	"parley/core/session"
)

// Sound makes of the sound rows of a damaged store rows that load, in the order of the Catalogue, and lists what is
// missing. Applied is the index that they belong to; messages up to there that are gone are taken from the log, if it
// still has them. Settings are for a store that has lost its own.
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

// Behind gives the entries behind an index, with a chain that goes on from another. Where one is missing, a command
// that does nothing takes its place, under the number that its device goes on from: else all that device said later
// would be refused. Gone are the indexes of those.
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
			break // it is of a log that came to nothing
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
	return tail.entries, tail.gone
}

// lastDSeqs gives the number of the last command of each device whose session row is sound.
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

// salvagedLog is the log that Behind builds.
type salvagedLog struct {
	from     raft.Index // the index before the first entry
	entries  []raft.Entry
	gone     []raft.Index // of the entries that stand in for missing ones
	voided   int          // so many of gone have become commands; the others are still no-ops
	lastDSeq map[session.DeviceID]uint64
}

// fillGap adds a no-op for each index between before and next.
func (l *salvagedLog) fillGap(before raft.Mark, next raft.Index) {
	for index := before.Index + 1; index < next; index++ {
		l.gone = append(l.gone, index)
		l.entries = append(l.entries, raft.Entry{Index: index, Term: before.Term, Time: before.Time, Kind: raft.Noop})
	}
}

// voidSkippedNumbers uses up the numbers that the device of e seems to have skipped. Each turns one of fillGap's
// no-ops into a chat.Void, as long as there are any.
func (l *salvagedLog) voidSkippedNumbers(e *raft.Entry) {
	ent, err := decodeEntry(e.Data, chat.NewestLevel)
	if err != nil || e.Kind != raft.Command || !ent.numbered {
		return
	}
	dev := ent.request.Device
	for n := l.lastDSeq[dev] + 1; n < ent.request.DSeq && l.voided < len(l.gone); n++ {
		void := ent
		void.command = chat.EncodeCommand(chat.Void{})
		void.request.DSeq = n
		void.evidence = nil
		filler := &l.entries[l.gone[l.voided]-l.from-1]
		filler.Kind = raft.Command
		filler.Data = void.encode()
		l.voided++
	}
	l.lastDSeq[dev] = ent.request.DSeq
}
