package report

import (
	"parley/sim/internal/describe"
	"parley/sim/internal/tape"
)

// pageEntry is the JSON form of a tape.LogEntry. A run has many entries, so the keys are short.
type pageEntry struct {
	Index    uint64 `json:"i"`
	Term     uint64 `json:"m"`
	Previous int    `json:"p"`
	Text     string `json:"x"`
	Call     int    `json:"c"` // index in the list of calls, or -1
}

// pageLog is the JSON form of a tape.LogChange.
type pageLog struct {
	At        int64  `json:"t"`
	Last      int    `json:"l"`
	Compacted uint64 `json:"s"`
	Durable   uint64 `json:"d"`
	Commit    uint64 `json:"c"`
}

// logs adds the log entries, and the changes to each server's log, to the report.
func (d *picturing) logs(o *tape.Outline) {
	places := map[*tape.Call]int{nil: -1}
	for i, call := range o.Calls {
		places[call] = i
	}
	for _, e := range o.Logs.Entries {
		text := describe.CutTo(describe.OneLine(d.named(e.Text)), 120)
		d.p.Entries = append(d.p.Entries, pageEntry{uint64(e.Index), uint64(e.Term), e.Previous, text, places[e.Call]})
	}
	d.p.Logs = map[string][]pageLog{}
	for _, c := range o.Logs.Changes {
		on := c.On.String()
		d.p.Logs[on] = append(d.p.Logs[on],
			pageLog{d.times[c.Step], c.Last, uint64(c.Compacted), uint64(c.Durable), uint64(c.Commit)})
	}
}
