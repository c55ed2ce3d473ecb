package importer

import (
	"cmp"
	"fmt"
	"slices"

	"parley/internal/slack/archive"
)

// The second pass needs records in date order across all conversations, but a file in a zip can only be read
// sequentially. The rereader therefore takes a window of upcoming records, reads them in file order and then visits
// them in date order. A file that spans several windows is kept open.

const (
	windowBytes  = 16 << 20
	maxOpenFiles = 200
)

// entryRef identifies an entry by its target index and entry index.
type entryRef struct{ target, entry int32 }

type rereader struct {
	*Export
	targets   []*target
	remaining map[int32]int32 // records still to be read, by day file
	cursors   map[int32]*archive.Cursor
	buffer    []byte
}

func (r *rereader) entryAt(at entryRef) *entry { return &r.targets[at.target].entries[at.entry] }

// needsConversion reports whether the second pass must convert an entry.
func (t *target) needsConversion(e *entry) bool {
	if t.lastComparison == nil {
		return true
	}
	return t.isIncremental && (e.presence == absent || (e.is(needsStandIn) && e.seq == 0))
}

// entriesByDate returns the entries of all targets that need conversion, sorted by ts.
func (p *plan) entriesByDate() []entryRef {
	total := 0
	for _, t := range p.targets {
		if t.lastComparison == nil {
			total += len(t.entries)
		}
	}
	order := make([]entryRef, 0, total)
	for i, t := range p.targets {
		for j := range t.entries {
			if t.needsConversion(&t.entries[j]) {
				order = append(order, entryRef{int32(i), int32(j)})
			}
		}
	}
	r := rereader{targets: p.targets}
	slices.SortFunc(order, func(a, b entryRef) int {
		return cmp.Or(cmp.Compare(r.entryAt(a).ts, r.entryAt(b).ts), cmp.Compare(a.target, b.target))
	})
	return order
}

// recordVisitor is called with an entry of a target, and its record.
type recordVisitor func(*target, *entry, *archive.Message) error

// reread calls visit for each entry in order with its record. It reads about window bytes of records at a time.
func (p *plan) reread(targets []*target, order []entryRef, window int, visit recordVisitor) error {
	r := newRereader(p.Export, targets, order)
	defer r.closeAll()
	for len(order) > 0 {
		records, err := r.readWindow(order, window)
		if err != nil {
			return err
		}
		for i, raw := range records {
			e := r.entryAt(order[i])
			m, err := r.decode(e, raw)
			if err != nil {
				return err
			}
			if err := visit(targets[order[i].target], e, m); err != nil {
				return err
			}
		}
		order = order[len(records):]
	}
	return nil
}

// newRereader counts the records to be read from each day file, so that the file can be closed after its last one.
func newRereader(x *Export, targets []*target, order []entryRef) *rereader {
	r := &rereader{Export: x, targets: targets, remaining: map[int32]int32{}, cursors: map[int32]*archive.Cursor{}}
	for _, at := range order {
		if e := r.entryAt(at); e.hasRecord() {
			r.remaining[e.dayIndex]++
		}
	}
	return r
}

// decode returns an entry's record. For a missing message, it returns the last edit, or an empty record.
func (r *rereader) decode(e *entry, raw []byte) (*archive.Message, error) {
	if !e.hasRecord() {
		return &archive.Message{}, nil
	}
	m, err := archive.Decode[archive.Message](raw)
	if e.is(hasEditRecord) {
		m = m.Changed()
	}
	if err != nil || m.TS.Time() != e.ts { // the first pass found this ts at this offset
		return nil, fmt.Errorf("%q has changed since it was checked", r.days[e.dayIndex].Name)
	}
	return m, nil
}

// readWindow reads the leading records of order until their total size reaches most bytes.
func (r *rereader) readWindow(order []entryRef, most int) (records [][]byte, err error) {
	n := 0
	size := 0
	for ; n < len(order) && size < most; n++ {
		size += int(r.entryAt(order[n]).size)
	}
	r.buffer = slices.Grow(r.buffer[:0], size)
	records = make([][]byte, n)
	places := make([]int32, n)
	for i := range places {
		places[i] = int32(i)
	}
	slices.SortFunc(places, func(i, j int32) int {
		a := r.entryAt(order[i])
		b := r.entryAt(order[j])
		return cmp.Or(cmp.Compare(a.dayIndex, b.dayIndex), cmp.Compare(a.offset, b.offset))
	})
	free := r.buffer[:size]
	previous := int32(-1)
	for _, i := range places {
		e := r.entryAt(order[i])
		if !e.hasRecord() {
			continue
		}
		if e.dayIndex != previous && len(r.cursors) > maxOpenFiles {
			r.close(previous)
		}
		records[i] = free[:e.size]
		free = free[e.size:]
		previous = e.dayIndex
		if err := r.read(e, records[i]); err != nil {
			return nil, err
		}
	}
	return records, nil
}

func (r *rereader) read(e *entry, record []byte) error {
	if c := r.cursors[e.dayIndex]; c == nil || c.Passed(e.place()) {
		r.close(e.dayIndex)
		c, err := r.days[e.dayIndex].Text()
		if err != nil {
			return err
		}
		r.cursors[e.dayIndex] = c
	}
	err := r.cursors[e.dayIndex].Record(e.place(), record)
	if r.remaining[e.dayIndex]--; r.remaining[e.dayIndex] == 0 {
		r.close(e.dayIndex)
	}
	return err
}

func (r *rereader) close(day int32) {
	if c := r.cursors[day]; c != nil {
		c.Close()
		delete(r.cursors, day)
	}
}

func (r *rereader) closeAll() {
	for _, c := range r.cursors {
		c.Close()
	}
}
