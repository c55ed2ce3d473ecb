package linearizability

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

// shift is, in a history taken apart, by how much the clock of each part is wrong.
type shift []int64

// apart takes a history apart as if each device had been recorded alone, in as many files as there are
// clocks: each with numbers of its own, and a clock that begins when the file does.
func apart(h *History, clocks shift) []*History {
	const began, second = 1_700_000_000_000_000, 1_000_000 // µs
	parts := make([]*History, len(clocks))
	for i, wrong := range clocks {
		m := h.Meta
		m.Clock, m.Began = ClockMono, uint64(began+int64(i)*second+wrong/1000)
		parts[i] = &History{Meta: m}
	}
	part, of := map[string]int{}, map[uint64]int{} // by device; by operation or, above 2^40, by feed
	for _, e := range h.Events[:len(h.Events)-1] {
		id := e.ID
		if e.Sub > 0 {
			id = 1<<40 + e.Sub
		}
		if e.E == Inv || e.E == Sub {
			if _, known := part[e.Dev]; !known {
				part[e.Dev] = len(part) % len(clocks)
			}
			of[id] = part[e.Dev]
		}
		i := of[id]
		if e.E != Entry {
			e.T = e.T*1000 + uint64(len(clocks)-i)*second*1000 // a thousand ns for each event
		}
		parts[i].Events = append(parts[i].Events, e)
	}
	for i, p := range parts {
		for j := range p.Events { // numbers that another part has, too
			if e := &p.Events[j]; e.Sub > 0 {
				e.Sub += uint64(i)
			} else if e.E != Entry {
				e.ID, e.P = e.ID+uint64(i), e.P+uint64(i)
			}
		}
		p.End(1 << 40)
	}
	return parts
}

func joined(t *testing.T, parts []*History, skew uint64) *History {
	t.Helper()
	h, err := Join(parts, skew)
	if err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	if err := h.Write(&b); err != nil {
		t.Fatal(err)
	}
	if h, err = Read(strings.NewReader(b.String())); err != nil {
		t.Fatalf("%v\n%s", err, b.String())
	}
	return h
}

// What several clients recorded, each with a clock of his own, is one history again. A part alone is none.
func TestJoin(t *testing.T) {
	for seed := range uint64(20) {
		h := busyCluster{clients: 3 + int(seed%4), rooms: 2, operations: 60, seed: seed}.history()
		drop(h, func(e *Event) bool { return e.E == Phase })
		parts := apart(h, shift{0, 0, 0})
		whole := joined(t, parts, 0)
		if r := Check(whole, Options{}); r.Verdict != Pass || whole.Len() != h.Len() {
			t.Fatalf("seed %d: %d of %d events:\n%v", seed, whole.Len(), h.Len(), r)
		}
		if r := Check(parts[0], Options{}); r.Verdict != Unknown {
			t.Errorf("seed %d: a part alone: %v", seed, r)
		}
	}
}

// A clock that is wrong by no more than what is declared does no harm; by more, it looks like a server that
// is.
func TestJoinSkew(t *testing.T) {
	const wrong = 40_000 // ns: forty events
	for seed := range uint64(20) {
		parts := apart(busyCluster{clients: 4, rooms: 2, operations: 60, seed: seed}.history(), shift{0, wrong, -wrong})
		if r := Check(joined(t, parts, 2*wrong), Options{}); r.Verdict != Pass {
			t.Errorf("seed %d:\n%v", seed, r)
		}
		if r := Check(joined(t, parts, 0), Options{}); r.Verdict != Illegal {
			t.Errorf("seed %d, without a skew:\n%v", seed, r)
		}
	}
}

// No skew excuses what one client saw in its own order.
func TestJoinKeepsOwnOrder(t *testing.T) {
	h := script(t, never0, annAndBob+`
		d1 send bob m1 = 11,12#1 @13
		d2 history 11,12 0 50 = 1:11:m1@13 last 1 @13
		d2 history 11,12 0 50 = last 0 @12`)
	for i := range h.Events {
		if e := &h.Events[i]; e.E == Inv {
			e.P = uint64(len(e.Dev)) + uint64(e.Dev[1])
		}
	}
	h.Meta.Clock, h.Meta.Skew = ClockMono, 1_000_000
	if r := Check(h, Options{}); r.Verdict != Illegal || r.Findings[0].Rule != RulePositions {
		t.Error(r)
	}
}

// A command that one process left behind and another took up is one operation.
func TestJoinRepeated(t *testing.T) {
	meta := never0
	meta.Clock, meta.Began = ClockMono, 1_700_000_000_000_000
	file := func(text string) *History { return script(t, meta, text) }
	later := func(h *History) *History { h.Meta.Began += 1000; return h }
	first := annAndBob + "sub 1 d2 0\n"
	for _, test := range []struct {
		name, one, two string
		want           Verdict
	}{
		{"unknown, then answered", "a: d1 send bob m1\na info", "d1/2 send bob m1 = 11,12#1 @13", Pass},
		{"killed, then answered", "a: d1 send bob m1", "d1/2 send bob m1 = 11,12#1 @13", Pass},
		{"killed, unknown, answered late", "a: d1 send bob m1", "b: d1/2 send bob m1\nb info\nb = 11,12#1 @13", Pass},
		{"answered, and asked again", "d1 send bob m1 = 11,12#1 @13", "d1/2 send bob m1 = 11,12#1 @13", Pass},
		{"answered, and applied again", "d1 send bob m1 = 11,12#1 @13", "d1/2 send bob m1 = 11,12#2 @14", Illegal},
		{"one number for two commands", "d1 send bob m1 = 11,12#1 @13", "d1/2 send bob m2 = 11,12#2 @14", Illegal},
		{"failed, and the number used again", "a: d1 send bob m1\na fail", "d1/2 send bob m2 = 11,12#1 @13", Pass},
	} {
		one, two := file(first+test.one), later(file(test.two))
		for _, parts := range [][]*History{{one, two}, {two, one}} {
			h := joined(t, parts, 0)
			if r := Check(h, Options{}); r.Verdict != test.want {
				t.Errorf("%s: want %v:\n%v\n%s", test.name, test.want, r, dump(unpacked(h)))
			}
		}
	}
}

// What has no clock in common, or is of another cluster, is not joined.
func TestJoinRefuses(t *testing.T) {
	good := func() *History {
		return &History{Meta: Meta{Clock: ClockMono, Positions: PositionsEvery, Rules: never0.Rules, Began: 1 << 50, Cluster: "c-1"}}
	}
	for want, change := range map[string]func(*Meta){
		"part 2: its clock counts events, not time: it was recorded alone":         func(m *Meta) { m.Clock = ClockEvent },
		`part 2: it does not say when its clock began ("began" in the first line)`: func(m *Meta) { m.Began = 0 },
		"part 2: it is of another cluster, or of another epoch of it":              func(m *Meta) { m.Cluster = "c-2" },
		"part 2: one has positions, the other has none":                            func(m *Meta) { m.Positions = PositionsNone },
		"part 2: it was recorded too long after the first":                         func(m *Meta) { m.Began += 1 << 44 },
	} {
		other := good()
		change(&other.Meta)
		other.Events = []Event{{E: Phase, Name: "any"}}
		_, err := Join([]*History{good(), other}, 0)
		if part := new(JoinError); !errors.As(err, &part) || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	cut := good()
	cut.Events = []Event{{E: Phase, Name: "any"}}
	h, err := Join([]*History{good(), cut}, 0)
	if err != nil || slices.ContainsFunc(slices.Collect(h.All()), func(e Event) bool { return e.E == End }) {
		t.Errorf("a part without an end is joined to one that has one: %v", err)
	}
}
