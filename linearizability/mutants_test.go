package linearizability

import (
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/testing/tier"
)

var (
	shards = flag.Int("shards", 1, "TestMutantsAreSeen divides the mutants into so many shards")
	shard  = flag.Int("shard", 1, "the one that it tries")
)

// A mutant is a mistake planted in the search: a text that stands in a file once, and what stands
// there instead.
type mutant struct {
	name, file, text, instead string
}

var searchMutants = []mutant{
	{"reads are placed where they do not fit", "engine.go",
		`fits && len(*e.s.journal) == mark {`, `(fits || true) && len(*e.s.journal) == mark {`},
	{"what changes something is placed eagerly", "engine.go",
		`fits && len(*e.s.journal) == mark {`, `fits {`},
	{"unknowns without effect are placed, and only they", "engine.go",
		`n.mate == 0 && len(*e.s.journal) == mark {`, `n.mate == 0 && len(*e.s.journal) != mark {`},
	{"unknowns are never placed", "engine.go",
		`at = e.nodes[may].next
		case at == may`, `at = may
		case at == may`},
	{"unknowns are placed before they are called", "engine.go",
		`n.mate == 0 && at > e.firstReturn():`, `false:`},
	{"the first return is passed by", "engine.go",
		`case at >= heads && n.st == nil: // no`, `case at >= heads && n.st == nil && e.nodes[at].next >= heads && e.nodes[e.nodes[at].next].st != nil:
			at = e.nodes[at].next
		case at >= heads && n.st == nil: // no`},
	{"the last operation is skipped", "engine.go",
		`e.nodes[must].next != must; {`, `e.nodes[e.nodes[e.nodes[must].next].next].next != must; {`},
	{"equal times are an order", "engine.go",
		`steps[calls[0]].call <= steps[returns[0]].ret`, `steps[calls[0]].call < steps[returns[0]].ret`},
	{"a configuration forgets what is placed", "engine.go",
		`key { return e.s.hash.xor(e.put) }`, `key { return e.s.hash }`},
	{"a configuration forgets the state", "engine.go",
		`key { return e.s.hash.xor(e.put) }`, `key { return e.put }`},
	{"the hash of an account forgets its epoch", "state.go",
		`.with(a.uid).with(a.epoch)`, `.with(a.uid)`},
	{"the hash of an account forgets its lease", "state.go",
		`return k.with(uint64(a.life)<<32 | uint64(uint32(a.lease)))`, `return k.with(uint64(a.life))`},
	{"the hash of a message forgets its body", "state.go",
		`<<32 | uint64(next.op.body))`, `)`},
	{"the hash of a message forgets those before it", "state.go",
		`next.hash = m.chain().`, `next.hash = key{}.`},
	{"the set forgets what it has when it grows", "key.go",
		`s.add(k)
		}`, `_ = k
		}`},
	{"the set takes every key for one it has", "key.go",
		`s.slots[s.slot(k)] == taken(k)`, `s.slots[s.slot(k)] != key{1, 1}`},
	{"undo leaves the last change", "state.go",
		`for i := len(j) - 1; i >= n; i-- {`, `for i := len(j) - 1; i > n; i-- {`},
	{"what was lifted is not put back", "engine.go",
		`			e.relink(mate)`, `			_ = mate`},
	{"patience is never needed", "engine.go",
		`		e.cut = true
`, ``},
	{"more patience is never tried", "search.go",
		`			patience++`, `			return gaveUp`},
	{"a spent budget passes", "engine.go",
		`			return gaveUp`, `			return foundOrder`},
	{"a spent budget accuses", "engine.go",
		`			return gaveUp`, `			return foundNone`},
	{"nothing is counted", "engine.go",
		`	e.left--
`, ``},
	{"a part without order is forgiven by a later one", "search.go",
		`			return &sought{s.confirm(part, stats), part}`, `			s.confirm(part, stats)`},
	{"porcupine's word is not heard", "porcupine.go",
		`		stats.Confirmed = true
`, ``},
	{"sends do not join what they touch", "partition.go",
		`	case opSend:
		if o.ok() {
			p.union(dev, p.conv(o, o.ans.conv))
		}
`, ``},
	{"lists join nothing", "partition.go",
		`		p.union(page, p.keys[i].node)`, `		_ = i`},
	{"names join nothing", "partition.go",
		`		p.union(dev, p.node(&p.names, o.key))`, `		_ = dev`},
	{"refusals outside the table are still, whatever they do", "engine.go",
		`if n.st.still {
			if _, fits := e.sp.step(e.s, n.st); fits && len`, `if n.st.still {
			if _, fits := e.sp.step(e.s, n.st); fits && n.st.code() != "" || len`},
	{"an item that was found gone gets no delivery", "deliveries.go",
		`deliveries := c.foundGone`, `deliveries := uint64(0)`},
	{"a message is given to the first item with its text", "deliveries.go",
		`inDoubt := len(items) > 1 ||`, `inDoubt := false ||`},
	{"every item that waits is searched", "deliveries.go",
		`earlier := in.unseen[f]`, `earlier := in.unseen[f][:0]`},
	{"the hash of an item forgets its text", "scheduled.go",
		`with(uint64(it.text)<<8 | flags)`, `with(flags)`},
}

// The text that a mutant replaces stands in its file once.
func TestMutantsApply(t *testing.T) {
	for _, m := range searchMutants {
		if n := strings.Count(m.source(t), m.text); n != 1 {
			t.Errorf("%s: its text stands in %s %d times", m.name, m.file, n)
		}
	}
}

// Every mutant of the search is seen by a test. Each needs a build and a run, which take up to a minute.
func TestMutantsAreSeen(t *testing.T) {
	tier.Nightly(t, "judge")
	if *shard < 1 || *shard > *shards {
		t.Fatalf("-shard=%d: want 1 to %d", *shard, *shards)
	}
	for i := *shard - 1; i < len(searchMutants); i += *shards {
		m := searchMutants[i]
		t.Run(m.name, func(t *testing.T) { m.run(t, m.source(t)) })
	}
}

func (m mutant) source(t *testing.T) string {
	source, err := os.ReadFile(m.file)
	if err != nil {
		t.Fatal(err)
	}
	return string(source)
}

// run tests the package with the mutant in place of the file.
func (m mutant) run(t *testing.T, source string) {
	here, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	planted, overlay := filepath.Join(dir, m.file), filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(planted, []byte(strings.Replace(source, m.text, m.instead, 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	replace, err := json.Marshal(map[string]any{"Replace": map[string]string{filepath.Join(here, m.file): planted}})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(overlay, replace, 0o600); err != nil {
		t.Fatal(err)
	}
	binary := filepath.Join(dir, "mutant.test")
	if out, err := exec.Command("go", "test", "-c", "-tags=slow", "-overlay", overlay, "-o", binary, ".").CombinedOutput(); err != nil {
		t.Fatalf("does not build: %v\n%s", err, out)
	}
	out, err := exec.Command(binary, "-test.failfast", "-test.skip", "TestMutants", "-test.timeout", "15m").CombinedOutput()
	switch {
	case err == nil:
		t.Fatal("no test sees it")
	case strings.Contains(string(out), "panic: test timed out"): // a slow machine would kill every mutant
		t.Fatalf("no test saw it in time:\n%.2000s", out)
	}
	for line := range strings.Lines(string(out)) {
		if strings.Contains(line, "--- FAIL") || strings.HasPrefix(line, "panic: ") {
			t.Log(strings.TrimSpace(line))
			return
		}
	}
	t.Errorf("failed, but no test: %v\n%s", err, out)
}
