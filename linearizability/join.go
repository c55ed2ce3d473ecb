package linearizability

import (
	"errors"
	"fmt"
	"iter"
	"slices"
)

// Join makes one history of several that were recorded of one cluster, each by a process of its own:
// beside each other, or one after the other.
//
// Each process counts time from its own start. When that was its meta line says, by the wall clock of its
// machine. Wall clocks differ, and by how much no file can tell; so it is declared. skew, in ns, widens
// every interval: what lies closer together counts as concurrent. A joined history that fails does so
// wherever the clocks stood within that bound; one that passes may break real time by no more than it.
// What one process did stays in its order.
//
// A *JoinError says which part does not belong.
func Join(parts []*History, skew uint64) (*History, error) {
	if len(parts) == 0 {
		return nil, errors.New("no history to join")
	}
	meta, err := joinedMeta(parts, skew)
	if err != nil {
		return nil, err
	}
	j := &joiner{v: newValidator(meta), began: meta.Began, ids: map[partID]uint64{}, last: map[Kind]uint64{}, again: repeats(parts)}
	for i, h := range parts {
		next, stop := iter.Pull(h.All())
		defer stop()
		p := &joinedPart{no: i, next: next, began: h.Meta.Began}
		if err := j.advance(p); err != nil {
			return nil, err
		}
		j.parts = append(j.parts, p)
	}
	t := newPackedEvents()
	for e := range j.events {
		t.add(&e, e.shape(j.v.opOf(e.ID)))
	}
	t.finish()
	return &History{Meta: meta, packed: t}, j.err
}

// A JoinError says why a history cannot be joined to the first.
type JoinError struct {
	Part int // its place among the parts
	Text string
}

func (e *JoinError) Error() string { return fmt.Sprintf("part %d: %s", e.Part+1, e.Text) }

// clockStep is how exactly a meta line says when its clock began.
const clockStep = 1000 // ns

func joinedMeta(parts []*History, skew uint64) (Meta, error) {
	meta := parts[0].Meta
	for i, h := range parts {
		m, text := h.Meta, ""
		switch {
		case m.Clock != ClockMono:
			text = "its clock counts events, not time: it was recorded alone"
		case m.Began == 0:
			text = `it does not say when its clock began ("began" in the first line)`
		case m.Cluster != meta.Cluster:
			text = "it is of another cluster, or of another epoch of it"
		case m.Positions != meta.Positions:
			text = "one has positions, the other has none"
		}
		if text != "" {
			return meta, &JoinError{i, text}
		}
		meta.Began, skew = min(meta.Began, m.Began), max(skew, m.Skew)
	}
	meta.Skew, meta.Seed = skew+clockStep, 0
	return meta, nil
}

// A partID is a number that counts in one part only: of an operation, a process or a feed.
type partID struct {
	kind Kind
	part int
	id   uint64
}

type joinedPart struct {
	no    int
	next  func() (Event, bool)
	began uint64

	event Event // the next one, on the common clock
	more  bool
	ended bool
	lines uint64
}

type joiner struct {
	parts []*joinedPart
	began uint64
	v     validator
	ids   map[partID]uint64 // numbers here, each kind's from 1
	last  map[Kind]uint64
	again map[partID]*repeated
	t     uint64
	err   error
}

// events merges the parts by time.
func (j *joiner) events(yield func(Event) bool) {
	emit := func(e Event) bool {
		e.T = max(e.T, j.t)
		if p := j.v.event(&e); p != none && j.err == nil {
			j.err = fmt.Errorf("the parts make no history: %w", p.err())
		}
		j.t = e.T
		return j.err == nil && yield(e)
	}
	lines := uint64(1)
	for {
		var first *joinedPart
		for _, p := range j.parts {
			if p.more && (first == nil || p.event.T < first.event.T) {
				first = p
			}
		}
		if first == nil {
			break
		}
		for _, e := range j.translate(first) {
			if lines++; !emit(e) {
				return
			}
		}
		if err := j.advance(first); err != nil && j.err == nil {
			j.err = err
			return
		}
	}
	if !slices.ContainsFunc(j.parts, func(p *joinedPart) bool { return !p.ended }) {
		emit(Event{E: End, T: j.t + 1, Lines: lines})
	}
}

// advance takes the next event of a part.
func (j *joiner) advance(p *joinedPart) error {
	t := p.event.T
	p.event, p.more = p.next()
	p.lines++
	switch {
	case !p.more:
	case p.event.E == Entry:
		p.event.T = t
	default:
		p.event.T += (p.began - j.began) * clockStep
		if p.event.T > maxInt/2 {
			return &JoinError{p.no, "it was recorded too long after the first"}
		}
	}
	return nil
}

// translate is what an event of a part is in the whole.
func (j *joiner) translate(p *joinedPart) []Event {
	e := p.event
	switch e.E {
	case End:
		p.ended = e.Lines == p.lines
		return nil
	case Phase:
		if e.Name == PhaseDrained || e.Name == PhaseWhole { // for this process; of the others it knows nothing
			return nil
		}
	case Sub, Push, Ack, Close:
		e.Sub = j.number(Sub, p, e.Sub)
	case Inv, OK, Err, Fail, Info, Resolved, Try:
		if a := j.again[partID{Inv, p.no, e.ID}]; a != nil {
			return j.repeated(a, p, e)
		}
		e.ID = j.number(Inv, p, e.ID)
		if e.E == Inv {
			e.P = j.number("process", p, e.P)
		}
	}
	return []Event{e}
}

func (j *joiner) number(kind Kind, p *joinedPart, id uint64) uint64 {
	at := partID{kind, p.no, id}
	no, known := j.ids[at]
	if !known {
		j.last[kind]++
		no = j.last[kind]
		j.ids[at] = no
	}
	return no
}
