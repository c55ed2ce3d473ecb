package linearizability

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The histories in testdata/tiny are those of simulated worlds, each written with
//
//	go test ./sim -run TestTinyWorlds -count=1 -tiny=NAME -history=$PWD/linearizability/testdata/tiny/NAME.jsonl
//

func tinyHistories(t *testing.T) map[string]*History {
	t.Helper()
	paths, err := filepath.Glob("testdata/tiny/*.jsonl")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no histories: %v", err)
	}
	all := map[string]*History{}
	for _, path := range paths {
		f, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		h, err := Read(f)
		f.Close()
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		all[strings.TrimSuffix(filepath.Base(path), ".jsonl")] = unpacked(h)
	}
	return all
}

// unpacked is a history that can be changed.
func unpacked(h *History) *History {
	return &History{Meta: h.Meta, Events: slices.Collect(h.All())}
}

// onlyOperations is the history without its feeds and entries.
func onlyOperations(h *History) {
	drop(h, func(e *Event) bool {
		return e.E == Sub || e.E == Push || e.E == Ack || e.E == Close || e.E == Entry
	})
}

func copyOf(h *History) *History {
	c := &History{Meta: h.Meta, Events: slices.Clone(h.Events)}
	for i := range c.Events {
		e := &c.Events[i]
		e.Rows, e.Names, e.Conv = slices.Clone(e.Rows), slices.Clone(e.Names), slices.Clone(e.Conv)
	}
	return c
}

// An exchange is a call and its answer, to be corrupted.
type exchange struct{ call, ans *Event }

func exchanges(h *History, op Op) (list []exchange) {
	calls := map[uint64]*Event{}
	for i := range h.Events {
		switch e := &h.Events[i]; e.E {
		case Inv:
			calls[e.ID] = e
		case OK, Err:
			if c := calls[e.ID]; c.Op == op || op == "" {
				list = append(list, exchange{c, e})
			}
		}
	}
	return list
}

// A corruption changes one thing, in all ways and places there are. missed is how many of these variants are
// not called illegal, either because they are still legal or because nothing checks what they break.
type corruption struct {
	name   string
	missed int
	make   func(h *History) []*History
}

// atEach makes a variant for each exchange of an operation and each n, as long as change says that
// there is something to change.
func atEach(op Op, change func(h *History, x exchange, n int) bool) func(*History) []*History {
	return func(h *History) (list []*History) {
		for i := range exchanges(h, op) {
			for n := 0; ; n++ {
				c := copyOf(h)
				if !change(c, exchanges(c, op)[i], n) {
					break
				}
				list = append(list, c)
			}
		}
		return list
	}
}

// ended are the devices whose session ends in h, by logout, takeover or deletion.
func ended(h *History) (devices []string) {
	user := map[string]string{} // device → name
	for _, x := range exchanges(h, "") {
		if x.ans.E != OK {
			continue
		}
		switch x.call.Op {
		case OpLogin:
			for dev, name := range user {
				if name == x.call.Name && h.Meta.Rules.Login == LoginExclusive {
					devices = append(devices, dev)
				}
			}
			user[x.call.Dev] = x.call.Name
		case OpSignup:
			user[x.call.Dev] = x.call.Name
		case OpLogout, OpDelete:
			devices = append(devices, x.call.Dev)
		}
	}
	slices.Sort(devices)
	return slices.Compact(devices)
}

func sharedNames(h *History) (names []string) {
	for _, x := range exchanges(h, OpSignup) {
		names = append(names, x.call.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

var breakages = []corruption{
	{"a message lost", 0,
		atEach(OpHistory, func(_ *History, x exchange, n int) bool {
			if n >= len(x.ans.Rows) {
				return false
			}
			x.ans.Rows = slices.Delete(x.ans.Rows, n, n+1)
			return true
		})},
	{"a message lost, the rest moved up", 1,
		atEach(OpHistory, func(_ *History, x exchange, n int) bool {
			if n >= len(x.ans.Rows) {
				return false
			}
			x.ans.Rows, x.ans.Last = slices.Delete(x.ans.Rows, n, n+1), x.ans.Last-1
			for i := n; i < len(x.ans.Rows); i++ {
				x.ans.Rows[i].Seq--
			}
			return true
		})},
	{"a message doubled", 0,
		atEach(OpHistory, func(_ *History, x exchange, n int) bool {
			if n >= len(x.ans.Rows) {
				return false
			}
			x.ans.Rows, x.ans.Last = slices.Insert(x.ans.Rows, n, x.ans.Rows[n]), x.ans.Last+1
			for i := n + 1; i < len(x.ans.Rows); i++ {
				x.ans.Rows[i].Seq++
			}
			return true
		})},
	{"a message altered", 0,
		atEach(OpHistory, func(_ *History, x exchange, n int) bool {
			if n >= len(x.ans.Rows) {
				return false
			}
			x.ans.Rows[n].Body += "!"
			return true
		})},
	{"messages swapped within one read", 0,
		atEach(OpHistory, func(_ *History, x exchange, n int) bool {
			rows := x.ans.Rows
			if n+1 >= len(rows) {
				return false
			}
			rows[n], rows[n+1] = rows[n+1], rows[n]
			rows[n].Seq, rows[n+1].Seq = rows[n+1].Seq, rows[n].Seq
			return true
		})},
	{"a stale read", 2,
		atEach(OpHistory, func(_ *History, x exchange, n int) bool {
			if uint64(n) >= x.ans.Last {
				return false
			}
			x.ans.Last = uint64(n)
			x.ans.Rows = slices.DeleteFunc(x.ans.Rows, func(r Row) bool { return r.Seq > uint64(n) })
			return true
		})},
	{"a client's reads going back", 0, readsGoingBack},
	{"a stale list", 26,
		atEach(OpList, func(_ *History, x exchange, n int) bool {
			if n >= len(x.ans.Names) {
				return false
			}
			x.ans.Names = slices.Delete(x.ans.Names, n, n+1)
			return true
		})},
	{"a deleted name in a list", 16, deletedName},
	{"one name twice", 26,
		atEach(OpList, func(_ *History, x exchange, n int) bool {
			if n >= len(x.ans.Names) {
				return false
			}
			x.ans.Names = slices.Insert(x.ans.Names, n, x.ans.Names[n])
			return true
		})},
	{"two signups that both got it", 15,
		atEach(OpSignup, func(h *History, x exchange, n int) bool {
			names := sharedNames(h)
			if n >= len(names) || x.ans.E != OK {
				return false
			}
			x.call.Name = names[n]
			return true
		})},
	{"a refused signup that got it", 0,
		atEach(OpSignup, func(_ *History, x exchange, n int) bool {
			if n > 0 || x.ans.Code != "E_NAME_TAKEN" {
				return false
			}
			x.ans.E, x.ans.Code, x.ans.UID = OK, "", x.ans.Pos
			return true
		})},
	{"a send accepted from an ended session", 3,
		atEach(OpSend, func(h *History, x exchange, n int) bool {
			devices := ended(h)
			if n >= len(devices) || x.ans.E != OK {
				return false
			}
			x.call.Dev, x.call.Dseq = devices[n], 1000
			return true
		})},
	{"refused though the recipient was there", 0,
		atEach(OpSend, func(_ *History, x exchange, n int) bool {
			if n > 0 || x.ans.E != OK {
				return false
			}
			*x.ans = Event{E: Err, ID: x.ans.ID, T: x.ans.T, Pos: x.ans.Pos, Code: "E_NO_SUCH_USER"}
			return true
		})},
	{"a re-created account with old messages", 0,
		oldMessages},
	{"a cursor falling", 20,
		atEach(OpLogin, func(_ *History, x exchange, n int) bool {
			if n > 3 || x.ans.E != OK {
				return false
			}
			x.ans.Cursor += uint64(n) + 1
			return true
		})},
	{"a hole in the numbers", 0,
		atEach(OpSend, func(_ *History, x exchange, n int) bool {
			if n > 0 || x.ans.E != OK {
				return false
			}
			x.ans.Seq++
			return true
		})},
	{"two positions swapped", 260,
		atEach("", func(h *History, x exchange, n int) bool {
			all := exchanges(h, "")
			if n >= len(all) {
				return false
			}
			x.ans.Pos, all[n].ans.Pos = all[n].ans.Pos, x.ans.Pos
			return true
		})},
	{"an interval moved by clock skew", 948,
		func(h *History) []*History { return moved(h, 0) }},
}

// readsGoingBack repeats a read before itself, on the same device, and then shows less.
func readsGoingBack(h *History) (list []*History) {
	for i, x := range exchanges(h, OpHistory) {
		for last := range x.ans.Last {
			c := copyOf(h)
			call, ans := *exchanges(c, OpHistory)[i].call, exchanges(c, OpHistory)[i].ans
			again := *ans
			again.Rows = slices.DeleteFunc(slices.Clone(ans.Rows), func(r Row) bool { return r.Seq > last })
			again.Last = last
			call.ID, call.P, again.ID = 1000, 1000, 1000
			at := slices.IndexFunc(c.Events, func(e Event) bool { return e.E != Inv && e.ID == x.ans.ID }) + 1
			c.Events = slices.Insert(c.Events, at, call, again)
			list = append(list, renumber(c))
		}
	}
	return list
}

// deletedName shows, in each list, a name that once was there: just before, each account is deleted
// from the device that has its lease.
func deletedName(h *History) (list []*History) {
	for i := range exchanges(h, OpList) {
		for _, name := range sharedNames(h) {
			c := copyOf(h)
			page := exchanges(c, OpList)[i]
			if page.ans.E != OK {
				continue
			}
			gone := Event{E: Inv, ID: 1000, P: 1000, Op: OpDelete, Dev: lastDevice(h, name), Dseq: 1000}
			done := Event{E: OK, ID: 1000, Pos: page.ans.Pos}
			at := slices.IndexFunc(c.Events, func(e Event) bool { return e.E == Inv && e.ID == page.call.ID })
			for j := range c.Events { // make room for its position
				if e := &c.Events[j]; j >= at && e.Pos >= page.ans.Pos {
					e.Pos++
				}
			}
			c.Events = slices.Insert(c.Events, at, gone, done)
			list = append(list, renumber(c))
		}
	}
	return list
}

func lastDevice(h *History, name string) (dev string) {
	for _, x := range exchanges(h, "") {
		if x.ans.E == OK && (x.call.Op == OpSignup || x.call.Op == OpLogin) && x.call.Name == name {
			dev = x.call.Dev
		}
	}
	return dev
}

// oldMessages lets each read show what another one showed of another conversation, as if it were its
// own.
func oldMessages(h *History) (list []*History) {
	all := exchanges(h, OpHistory)
	for i, x := range all {
		for j, y := range all {
			if x.ans.E != OK || y.ans.E != OK || len(y.ans.Rows) == 0 || slices.Equal(x.call.Conv, y.call.Conv) {
				continue
			}
			c := copyOf(h)
			to, from := exchanges(c, OpHistory)[i], exchanges(c, OpHistory)[j]
			to.ans.Rows, to.ans.Last = slices.Clone(from.ans.Rows), from.ans.Last
			list = append(list, c)
		}
	}
	for i, x := range all { // and what was refused
		for _, y := range all {
			if x.ans.Code == "E_NOT_MEMBER" && y.ans.E == OK && slices.Equal(x.call.Conv, y.call.Conv) {
				c := copyOf(h)
				to := exchanges(c, OpHistory)[i].ans
				to.E, to.Code, to.Rows, to.Last = OK, "", slices.Clone(y.ans.Rows), y.ans.Last
				list = append(list, c)
			}
		}
	}
	return list
}

// moved shifts each operation by each number of events, as if its client's clock were off by so
// much, and declares the given skew.
func moved(h *History, skew uint64) (list []*History) {
	for _, x := range exchanges(h, "") {
		for by := -6; by <= 6; by++ {
			c := copyOf(h)
			c.Meta.Skew = skew
			for i := range c.Events {
				e := &c.Events[i]
				if e.T = 1000 + 100*e.T; e.ID == x.call.ID {
					e.T = uint64(int64(e.T) + int64(by)*100 + 50)
				}
			}
			slices.SortStableFunc(c.Events[:len(c.Events)-1], func(a, b Event) int { return cmp.Compare(a.T, b.T) })
			c.Events[len(c.Events)-1].T += 1000
			if strictlyRising(c) {
				list = append(list, c)
			}
		}
	}
	return list
}

func strictlyRising(h *History) bool {
	return slices.IsSortedFunc(h.Events, func(a, b Event) int {
		if a.T == b.T {
			return 1
		}
		return cmp.Compare(a.T, b.T)
	})
}

// renumber stamps the events anew and counts them.
func renumber(h *History) *History {
	for i := range h.Events {
		h.Events[i].T = uint64(i) + 1
	}
	h.Events[len(h.Events)-1].Lines = uint64(len(h.Events))
	return h
}

func TestCorruptedHistories(t *testing.T) {
	tiny := tinyHistories(t)
	for _, c := range breakages {
		var variants []*History
		for _, name := range slices.Sorted(maps.Keys(tiny)) {
			base := copyOf(tiny[name])
			onlyOperations(base)
			variants = append(variants, c.make(base)...)
		}
		wantCaught(t, c.name, variants, c.missed)
	}
}

func wantCaught(t *testing.T, name string, variants []*History, wantMissed int) {
	t.Helper()
	missed := 0
	for _, h := range variants {
		if Check(h, Options{}).Verdict != Illegal {
			missed++
		}
	}
	t.Logf("%s: %d of %d illegal", name, len(variants)-missed, len(variants))
	if missed != wantMissed || len(variants) == 0 {
		t.Errorf("%s: %d of %d variants are not illegal, want %d", name, missed, len(variants), wantMissed)
	}
}

func drop(h *History, out func(*Event) bool) {
	var kept []Event
	for i := range h.Events[:len(h.Events)-1] {
		if e := &h.Events[i]; !out(e) {
			kept = append(kept, *e)
		}
	}
	end := h.Events[len(h.Events)-1].T
	h.Events = kept
	h.End(end)
}

// Tiny histories pass, also without their feeds or positions. A clock that is wrong by less than what is declared does
// no harm.
func TestTinyHistoriesPass(t *testing.T) {
	for name, base := range tinyHistories(t) {
		operations := copyOf(base)
		onlyOperations(operations)
		blind := copyOf(base)
		stripPositions(blind)
		for i, h := range append([]*History{base, operations, blind}, moved(operations, 700)...) {
			if r := Check(h, Options{}); r.Verdict != Pass {
				t.Errorf("%s, %d:\n%v\n%s", name, i, r, dump(h))
			}
		}
	}
}

// A push of a tiny history, to be corrupted: the events of its feed, and which it is among them.
type delivered struct {
	pushes []*Event
	n      int
}

// Corruptions of feeds are beyond doubt: nothing else is changed, so
// each contradicts the log that the answers prove.
var feedCorruptions = []struct {
	name   string
	missed int
	change func(h *History, d delivered) bool
}{
	{"an event lost", 0, func(h *History, d delivered) bool {
		gone := *d.pushes[d.n]
		closed := slices.ContainsFunc(h.Events, func(e Event) bool { return e.E == Close && e.Sub == gone.Sub })
		if closed && d.n == len(d.pushes)-1 {
			return false // a feed may end before its last events come
		}
		drop(h, func(e *Event) bool { return (e.E == Push || e.E == Ack) && e.Sub == gone.Sub && e.N == gone.N })
		return true
	}},
	{"an event twice", 0, func(h *History, d delivered) bool {
		again := *d.pushes[d.n]
		i := slices.IndexFunc(h.Events, func(e Event) bool { return e.E == Push && e.T == again.T })
		h.Events = slices.Insert(h.Events, i+1, again)
		renumber(h)
		return true
	}},
	{"two events swapped", 0, func(_ *History, d delivered) bool {
		if d.n+1 >= len(d.pushes) {
			return false
		}
		a, b := d.pushes[d.n], d.pushes[d.n+1]
		*a, *b = *b, *a
		a.T, b.T, a.N, b.N = b.T, a.T, b.N, a.N
		return true
	}},
	{"the numbers of two events swapped", 0, func(_ *History, d delivered) bool {
		if d.n+1 >= len(d.pushes) {
			return false
		}
		a, b := d.pushes[d.n], d.pushes[d.n+1]
		a.N, b.N = b.N, a.N
		return true
	}},
	{"an event altered", 0, func(_ *History, d delivered) bool {
		d.pushes[d.n].Body += "!"
		return true
	}},
	{"an event of another's conversation", 0, func(_ *History, d delivered) bool {
		d.pushes[d.n].Conv = []uint64{900, 901}
		return true
	}},
	{"a number of the conversation left out", 0, func(_ *History, d delivered) bool {
		d.pushes[d.n].Seq++
		return true
	}},
	{"an event before its send", 0, func(h *History, d delivered) bool {
		p := *d.pushes[d.n]
		call := slices.IndexFunc(h.Events, func(e Event) bool { return e.E == Inv && e.Body == p.Body })
		at := slices.IndexFunc(h.Events, func(e Event) bool { return e.E == Push && e.T == p.T })
		attached := slices.IndexFunc(h.Events, func(e Event) bool { return e.E == Sub && e.Sub == p.Sub })
		if attached > call {
			return false
		}
		copy(h.Events[call+1:at+1], h.Events[call:at])
		h.Events[call] = p
		renumber(h)
		return true
	}},
	{"a cursor beyond what was stored", 11, func(h *History, d delivered) bool {
		for _, x := range exchanges(h, OpLogin) {
			if x.ans.E == OK && d.n == 0 {
				x.ans.Cursor += 50
				return true
			}
		}
		return false
	}},
}

func TestCorruptedFeeds(t *testing.T) {
	tiny := tinyHistories(t)
	for _, c := range feedCorruptions {
		var variants []*History
		for _, name := range slices.Sorted(maps.Keys(tiny)) {
			for i := range pushesOf(tiny[name]) {
				if h := copyOf(tiny[name]); c.change(h, pushesOf(h)[i]) {
					variants = append(variants, h)
				}
			}
		}
		wantCaught(t, c.name, variants, c.missed)
	}
}

func pushesOf(h *History) (list []delivered) {
	feeds := map[uint64][]*Event{}
	for i := range h.Events {
		if e := &h.Events[i]; e.E == Push {
			feeds[e.Sub] = append(feeds[e.Sub], e)
		}
	}
	for _, sub := range slices.Sorted(maps.Keys(feeds)) {
		for n := range feeds[sub] {
			list = append(list, delivered{feeds[sub], n})
		}
	}
	return list
}

// Files that are broken as files: refused with line and field, or never more than Unknown.
func TestCorruptedFiles(t *testing.T) {
	data, err := os.ReadFile("testdata/tiny/talk.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.SplitAfter(strings.TrimSuffix(string(data), "\n"), "\n")
	lines[len(lines)-1] += "\n"
	call := slices.IndexFunc(lines, func(l string) bool { return strings.Contains(l, `"e":"inv"`) })
	id := `{"e":"inv","id":1,`
	if !strings.HasPrefix(lines[call], id) {
		t.Fatalf("line %d: %s", call+1, lines[call])
	}
	replaced := func(i int, with ...string) string {
		return strings.Join(slices.Concat(lines[:i], with, lines[i+1:]), "")
	}
	last := len(lines) - 1
	for _, test := range []struct {
		name, text string
		options    Options
		line       int // of the refusal, with
		field      string
		rule       string // else: Unknown, for this
	}{
		{"an answer without a call", replaced(call), Options{}, 0, "id", ""},
		{"an id twice", replaced(call, lines[call], lines[call]), Options{}, call + 2, "t", ""},
		{"an id twice, later", replaced(last, strings.NewReplacer(`"t":1,`, `"t":900,`).Replace(lines[call])), Options{}, last + 1, "id", ""},
		{"a field that is not known", replaced(call, strings.Replace(lines[call], `"p":`, `"q":`, 1)), Options{}, call + 1, "q", ""},
		{"a line that is cut", replaced(last, lines[last][:20]+"\n"), Options{}, last + 1, "", ""},
		{"the last line cut", strings.TrimSuffix(string(data), "}\n"), Options{}, 0, "", RuleEnd},
		{"the last line gone", replaced(last), Options{}, 0, "", RuleEnd},
		{"the last lines gone", strings.Join(lines[:last-3], ""), Options{}, 0, "", RuleEnd},
		{"an end that counts other lines", replaced(call-0, strings.Replace(lines[call], id, `{"e":"fault","t":0,"until":0,"kind":"x","on":"y"}`+"\n"+id, 1)),
			Options{}, 0, "", RuleEnd},
		{"nothing but unknowns", onlyUnknowns(lines), Options{}, 0, "", RuleVacuous},
		{"a budget too small", string(data), Options{Budget: 1}, 0, "", RuleBudget},
	} {
		h, err := Read(strings.NewReader(test.text))
		switch format, _ := err.(*FormatError); {
		case test.rule == "":
			if format == nil || test.line != 0 && format.Line != test.line || format.Field != test.field {
				t.Errorf("%s: %v, want line %d, field %q", test.name, err, test.line, test.field)
			}
			continue
		case err != nil:
			t.Errorf("%s: %v", test.name, err)
			continue
		}
		r := Check(h, test.options)
		if r.Verdict != Unknown || !slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Rule == test.rule }) {
			t.Errorf("%s: want Unknown for %q:\n%v", test.name, test.rule, r)
		}
	}
}

// onlyUnknowns has every answer lost.
func onlyUnknowns(lines []string) string {
	var b strings.Builder
	n, t := 0, 0
	for _, line := range lines {
		h := strings.Contains(line, `"e":"inv"`)
		switch {
		case n == 0:
			b.WriteString(line)
		case h:
			id, _, _ := strings.Cut(strings.TrimPrefix(line, `{"e":"inv","id":`), ",")
			before, after, _ := strings.Cut(line, `"t":`)
			_, after, _ = strings.Cut(after, ",")
			fmt.Fprintf(&b, "%s\"t\":%d,%s", before, t+1, after)
			fmt.Fprintf(&b, `{"e":"info","id":%s,"t":%d,"why":"deadline"}`+"\n", id, t+2)
			t, n = t+2, n+1
		default:
			continue
		}
		n++
	}
	fmt.Fprintf(&b, `{"e":"end","t":%d,"lines":%d}`+"\n", t+1, n)
	return b.String()
}
