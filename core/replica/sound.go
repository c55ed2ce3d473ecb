package replica

import (
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
	"parley/core/session"
)

// Sound makes of the sound rows of a damaged store rows that load, in the order of the Catalogue, and lists what is
// missing. Applied is the index that they belong to; messages up to there that are gone are taken from the log, if it still has
// them. Settings are for a store that has lost its own.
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

// Behind gives the entries behind an index, with a chain that goes on from another. Where one is missing, a command that does
// nothing takes its place, under the number that its device goes on from: else all that device said later would be refused.
// Gone are the indexes of those.
func Behind(from raft.Mark, log []raft.Entry, rows []row.Row) (list []raft.Entry, gone []raft.Index) {
	last := map[session.DeviceID]uint64{}
	for _, r := range rows {
		if t := session.NewTable(); slices.Contains(session.Tables(), r.Table) && t.Load([]row.Row{r}) == nil {
			dev := session.DeviceID([]byte(r.Values[0].Str))
			last[dev], _ = t.Last(dev)
		}
	}
	open := 0 // the first of gone that no command was found for
	for i := range log {
		e := log[i]
		if e.Index <= from.Index {
			continue
		}
		before := raft.Mark{Index: from.Index, Term: from.Term, Time: from.Time}
		if n := len(list); n > 0 {
			before = markOf(&list[n-1])
		}
		if follows := e.Index == before.Index+1; e.Term < before.Term || follows && i > 0 && log[i-1].Index == before.Index && !continues(markOf(&log[i-1]), &e) {
			break // it is of a log that came to nothing
		}
		for next := before.Index + 1; next < e.Index; next++ {
			gone = append(gone, next)
			list = append(list, raft.Entry{Index: next, Term: before.Term, Time: before.Time, Kind: raft.Noop})
		}
		if ent, err := decodeEntry(e.Data, chat.NewestLevel); err == nil && e.Kind == raft.Command && ent.numbered {
			dev := ent.request.Device
			for n := last[dev] + 1; n < ent.request.DSeq && open < len(gone); n++ {
				void := ent
				void.request.DSeq, void.command, void.evidence = n, chat.EncodeCommand(chat.Void{}), nil
				filler := &list[gone[open]-from.Index-1]
				filler.Kind, filler.Data = e.Kind, void.encode()
				open++
			}
			last[dev] = ent.request.DSeq
		}
		list = append(list, e)
	}
	chain := from.Chain
	for i := range list {
		list[i].Chain = raft.ChainNext(chain, &list[i])
		chain = list[i].Chain
	}
	return list, gone
}
