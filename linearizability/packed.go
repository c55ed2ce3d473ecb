package linearizability

import (
	"encoding/binary"
	"slices"
)

// packedEvents holds events in about 30 bytes each, instead of the 500 that an Event takes. An event is a list of its
// non-zero fields, each as a code and a value. Values are varints, and strings are indexes into a table, because pages
// and pushes repeat the same texts many times.
type packedEvents struct {
	count            int
	data             []byte
	feedEventOffsets []int // where each Sub and Push event starts in data
	strings          []string
	indexes          map[string]uint64 // of strings; nil once the last event has been added
}

func newPackedEvents() *packedEvents { return &packedEvents{indexes: map[string]uint64{}} }

// add appends the fields of an event that its shape lists.
func (p *packedEvents) add(e *Event, fields shape[Event]) {
	if e.E == Sub || e.E == Push {
		p.feedEventOffsets = append(p.feedEventOffsets, len(p.data))
	}
	for _, f := range fields {
		if at := f.at(e); !isZero(at) {
			p.data = append(p.data, byte(f.code))
			p.put(at)
		}
	}
	p.data = append(p.data, byte(codes))
	p.count++
}

// finish releases the memory that only adding events needs.
func (p *packedEvents) finish() {
	p.indexes = nil
	p.data = slices.Clone(p.data)
}

// put appends the value that at points to.
func (p *packedEvents) put(at any) {
	switch v := at.(type) {
	case *uint64:
		p.putNumber(*v)
	case *bool:
		p.data = append(p.data, 0)
		if *v {
			p.data[len(p.data)-1] = 1
		}
	case *string:
		index, known := p.indexes[*v]
		if !known {
			index = uint64(len(p.strings))
			p.indexes[*v] = index
			p.strings = append(p.strings, *v)
		}
		p.putNumber(index)
	case *Row:
		for _, f := range rowShape {
			p.put(f.at(v))
		}
	case *[]uint64:
		putList(p, *v)
	case *[]string:
		putList(p, *v)
	case *[]Row:
		putList(p, *v)
	}
}

func (p *packedEvents) putNumber(n uint64) { p.data = binary.AppendUvarint(p.data, n) }

func putList[T any](p *packedEvents, list []T) {
	p.putNumber(uint64(len(list)))
	for i := range list {
		p.put(&list[i])
	}
}

// all yields the events in order.
func (p packedEvents) all(yield func(Event) bool) {
	e := new(Event)
	for len(p.data) > 0 { // p is a copy, so it can consume its data
		p.takeEvent(e)
		if !yield(*e) {
			return
		}
	}
}

// feedEvents yields the history's Sub and Push events in order. Each is valid until the next.
func (h *History) feedEvents(yield func(*Event) bool) {
	if h.packed != nil {
		e := new(Event)
		p := *h.packed
		for _, start := range p.feedEventOffsets {
			p.data = h.packed.data[start:]
			p.takeEvent(e)
			if !yield(e) {
				return
			}
		}
	}
	for i := range h.Events {
		if e := &h.Events[i]; (e.E == Sub || e.E == Push) && !yield(e) {
			return
		}
	}
}

func (p *packedEvents) takeEvent(e *Event) {
	*e = Event{}
	for c := code(p.takeNumber()); c != codes; c = code(p.takeNumber()) {
		p.take(c.in(e))
	}
}

// take is the inverse of put.
func (p *packedEvents) take(at any) {
	switch v := at.(type) {
	case *uint64:
		*v = p.takeNumber()
	case *bool:
		*v = p.takeNumber() != 0
	case *string:
		*v = p.strings[p.takeNumber()]
	case *Row:
		for _, f := range rowShape {
			p.take(f.at(v))
		}
	case *[]uint64:
		*v = takeList[uint64](p)
	case *[]string:
		*v = takeList[string](p)
	case *[]Row:
		*v = takeList[Row](p)
	}
}

func (p *packedEvents) takeNumber() uint64 {
	n, size := binary.Uvarint(p.data)
	p.data = p.data[size:]
	return n
}

func takeList[T any](p *packedEvents) []T {
	list := make([]T, p.takeNumber())
	for i := range list {
		p.take(&list[i])
	}
	return list
}
