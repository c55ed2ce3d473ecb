package main

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/internal/testing/tier"
	"parley/realnet/diary"
	"parley/sim"
	"parley/sim/plan"
)

// result is what a command came to.
type result struct {
	code     int
	out, err string
}

func parleysim(t testing.TB, args ...string) result {
	t.Helper()
	return parleysimIn(t.Context(), "", args...)
}

func parleysimIn(ctx context.Context, in string, args ...string) result {
	var out, err bytes.Buffer
	code := run(ctx, args, stdio{strings.NewReader(in), &out, &err})
	return result{code, out.String(), err.String()}
}

// file writes a file of the test.
func file(t testing.TB, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o666); err != nil {
		t.Fatal(err)
	}
	return path
}

// lines are JSON objects, one a line.
func lines(t testing.TB, out string) []map[string]any {
	t.Helper()
	var all []map[string]any
	for line := range strings.Lines(out) {
		var one map[string]any
		if err := json.Unmarshal([]byte(line), &one); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		all = append(all, one)
	}
	return all
}

// What is typed wrong, and what cannot be read, has an exit code and one line that says what.
func TestWrongUsageHasItsCode(t *testing.T) {
	canary := sim.Canary(1)
	plan := file(t, "plan.json", string(canary.Encode()))
	checkWrongUsage(t, []wrongUsage{
		{"nonsense", exitUsage, `unknown command "nonsense"`},
		{"rnu --seed=1", exitUsage, "did you mean parleysim run?"},
		{"run", exitUsage, "either --seed or --plan"},
		{"run --seed=1 --plan=" + plan, exitUsage, "either --seed or --plan"},
		{"run --sneed=1", exitUsage, "--sneed"},
		{"run 5", exitUsage, `takes no argument "5"`},
		{"run --seed=1 --profile=huge", exitUsage, "--profile=huge"},
		{"run --seed=1 --no-fault=rain", exitUsage, `no fault "rain"`},
		{"run --seed=1 --no-checker=budget", exitUsage, "--no-checker=budget: use one of"},
		{"run --seed=1 --codec=xml", exitUsage, "--codec=xml"},
		{"run --plan=/nowhere/plan.json", exitNoInput, "no such file"},
		{"run --plan=" + file(t, "empty.json", ""), exitData, "read a plan"},
		{"run --plan=" + file(t, "other.json", `{"format":1,"voters":8}`), exitData, "8 voters"},
		{"run --plan=" + file(t, "twice.json", strings.Repeat(string(canary.Encode()), 2)), exitData, "more in the file"},
		{"fleet", exitUsage, "--seeds=A-B"},
		{"fleet --seeds=9-1", exitUsage, "--seeds=9-1"},
		{"fleet --seeds=1-2,x", exitUsage, "--seeds=1-2,x"},
		{"fleet --seeds=1-2 --jobs=0", exitUsage, "--jobs=0"},
		{"shrink --seed=1 --no-checker=order", exitUsage, "apply only to"},
		{"mutants --seeds=0", exitUsage, "must be at least 1"},
		{"mutants M01 --table --recheck", exitUsage, "--table needs all seeds"},
		{"mutants M01 --table", exitUsage, "--table needs all bugs"},
		{"explore --nodes=9", exitUsage, "9 nodes"},
		{"explore --rollbacks=some", exitUsage, "use quick, all, or one of rollback-small"},
		{"explore --rollbacks=quick --crashes=2", exitUsage, "--crashes does not apply"},
		{"report --seed=1", exitUsage, "--html=FILE or --log=FILE"},
	})
}

// Mistakes that only show after a whole simulation are reported in the same way.
func TestWrongUsageAfterARun(t *testing.T) {
	tier.Slow(t)
	checkWrongUsage(t, []wrongUsage{
		{"replay --seed=1 --until=99999999", exitUsage, "the run ends after"},
		{"shrink --seed=1", exitNo, "nothing to shrink"},
	})
}

type wrongUsage struct {
	args string
	code int
	says string
}

func checkWrongUsage(t *testing.T, cases []wrongUsage) {
	t.Helper()
	for _, c := range cases {
		r := parleysim(t, strings.Fields(c.args)...)
		if r.code != c.code || !strings.HasPrefix(r.err, "parleysim: ") || !strings.Contains(r.err, c.says) || r.out != "" {
			t.Errorf("%s: exit %d, want %d with %q\nstdout %s\nstderr %s", c.args, r.code, c.code, c.says, r.out, r.err)
		}
	}
}

// Help is there for every command, and names its flags.
func TestEveryCommandHasHelp(t *testing.T) {
	r := parleysim(t)
	if r.code != exitOK {
		t.Fatalf("without arguments: exit %d, %s", r.code, r.err)
	}
	for _, c := range newRoot(stdio{}).Commands() {
		if c.Short == "" || !strings.Contains(r.out, c.Name()) {
			t.Errorf("%s is not in\n%s", c.Name(), r.out)
		}
		if h := parleysim(t, c.Name(), "--help"); h.code != exitOK || !strings.Contains(h.out, "Flags:") {
			t.Errorf("%s --help: exit %d\n%s", c.Name(), h.code, h.out)
		}
	}
}

// With --json, one world is one line; the same world from the plan that was saved goes the same way.
func TestARunIsALine(t *testing.T) {
	tier.Slow(t)
	plan := filepath.Join(t.TempDir(), "plan.json")
	r := parleysim(t, "run", "--json", "--seed=3", "--twin", "--save="+plan)
	if r.code != exitOK || len(lines(t, r.out)) != 1 || lines(t, r.out)[0]["seed"] != 3.0 {
		t.Fatalf("exit %d\n%s%s", r.code, r.out, r.err)
	}
	text, err := os.ReadFile(plan)
	if err != nil {
		t.Fatal(err)
	}
	again := parleysim(t, "run", "--json", "--plan="+plan)
	piped := parleysimIn(t.Context(), string(text), "run", "--json", "--plan=-")
	if again.code != exitOK || again.out != piped.out {
		t.Errorf("from a file: exit %d %s%s\nfrom standard input: exit %d %s%s", again.code, again.out, again.err, piped.code, piped.out, piped.err)
	}
	if r := parleysim(t, "run", "--json", "--plan="+plan, "--codec=wire", "--twin"); r.out != again.out {
		t.Errorf("through the wire:\n%s%scopied:\n%s", r.out, r.err, again.out)
	}
	text1, text2 := parleysim(t, "run", "--seed=5c1e90aa"), parleysim(t, "run", "--seed=5c1e90ab")
	if text1.code != exitOK || text1.out == text2.out {
		t.Errorf("two texts are two seeds: %s%s", text1.out, text2.out)
	}
}

// A world in which something is found ends with 1, and says how to see it again.
func TestAFailureIsACard(t *testing.T) {
	tier.Slow(t)
	canary := sim.Canary(1)
	plan := file(t, "canary.json", string(canary.Encode()))
	r := parleysim(t, "run", "--plan="+plan)
	if r.code != exitNo || !strings.HasPrefix(r.out, "FAIL durable-ack: ") || r.err != "" {
		t.Fatalf("exit %d\n%s%s", r.code, r.out, r.err)
	}
	if !strings.Contains(r.out, "\nrule ") || !strings.Contains(r.out, "\nstate ") {
		t.Errorf("a report in a pipe lacks the usual labels:\n%s", r.out)
	}
	if r := parleysim(t, "run", "--json", "--plan="+plan); r.code != exitNo || lines(t, r.out)[0]["checker"] != "durable-ack" {
		t.Errorf("with --json: exit %d\n%s%s", r.code, r.out, r.err)
	}
	found := sim.Run(canary).Failure
	until := parleysim(t, "replay", "--plan="+plan, "--until=500")
	if until.code != exitOK || !strings.Contains(until.out, "event 500") || !strings.Contains(until.out, "n3 ") {
		t.Errorf("replay: exit %d\n%s%s", until.code, until.out, until.err)
	}
	if r := parleysim(t, "run", "--plan="+plan, "--no-checker="+found.Checker); strings.Contains(r.out, "FAIL "+found.Checker) {
		t.Errorf("%s was left out and spoke: %s", found.Checker, r.out)
	}
	if r := parleysim(t, "run", "--plan="+plan, "--twin", "--no-fault=crash"); r.code != exitNo {
		t.Errorf("--no-fault=crash took the lie away: %s", r.out)
	}
}

// A world in which nothing is wrong can be drawn, too.
func TestAWorldThatPassesIsDrawn(t *testing.T) {
	tier.Slow(t)
	page, log := filepath.Join(t.TempDir(), "page.html"), filepath.Join(t.TempDir(), "log")
	if r := parleysim(t, "report", "--seed=4711", "--html="+page, "--log="+log); r.code != exitOK {
		t.Fatalf("exit %d\n%s%s", r.code, r.out, r.err)
	}
	for _, name := range []string{page, log} {
		if text, err := os.ReadFile(name); err != nil || len(text) < 1000 || strings.Contains(string(text), `"card":"FAIL`) {
			t.Errorf("%s has %d bytes: %v", name, len(text), err)
		}
	}
}

// All that can happen between two nodes is looked at, and a bound that is reached is told.
func TestASmallWorldIsExplored(t *testing.T) {
	r := parleysim(t, "explore", "--nodes=2", "--timeouts=1", "--commands=1")
	if r.code != exitOK || !strings.Contains(r.out, "EXHAUSTED") {
		t.Errorf("exit %d\n%s%s", r.code, r.out, r.err)
	}
	if r := parleysim(t, "explore"); r.code != exitOK || !strings.Contains(r.out, "EXHAUSTED") {
		t.Errorf("without flags: exit %d\n%s%s", r.code, r.out, r.err)
	}
	if r := parleysim(t, "explore", "--states=10"); r.code != exitOK || !strings.Contains(r.out, "stopped") {
		t.Errorf("exit %d\n%s%s", r.code, r.out, r.err)
	}
}

// A scope of rollbacks is explored by its name, and a bound that is reached is told.
func TestRollbacksAreExplored(t *testing.T) {
	for bound, want := range map[string]string{"--states=0": "EXHAUSTED", "--states=10": "stopped"} {
		if r := parleysim(t, "explore", "--rollbacks=rollback-memory", bound); r.code != exitOK || !strings.Contains(r.out, want) {
			t.Errorf("%s: exit %d\n%s%s", bound, r.code, r.out, r.err)
		}
	}
}

// Lists of seeds are what they say, without overflow at their end.
func TestSeedsAreListsOfRanges(t *testing.T) {
	for text, want := range map[string][]uint64{
		"7": {7}, "0-3": {0, 1, 2, 3}, "1-2,9,4-5": {1, 2, 9, 4, 5},
		"18446744073709551614-18446744073709551615": {1<<64 - 2, 1<<64 - 1},
	} {
		set, err := parseSeeds(text)
		if err != nil {
			t.Errorf("%s: %v", text, err)
		}
		var got []uint64
		for s := range set.all() {
			got = append(got, s)
		}
		if len(got) != len(want) || uint64(len(want)) != set.count() {
			t.Errorf("%s: %d, want %d", text, got, want)
			continue
		}
		for i := range want {
			if got[i] != want[i] {
				t.Errorf("%s: %d, want %d", text, got, want)
			}
		}
	}
	for _, bad := range []string{"", "-", "1-", "-1", "3-2", "1,,2", "a-b", "1-2-3"} {
		if set, err := parseSeeds(bad); err == nil {
			t.Errorf("%q is taken for %v", bad, set)
		}
	}
}

// Every moment of a short world is a crash point. With a disk that lies somebody notices, and the plan is kept.
func TestEveryMomentIsACrashPoint(t *testing.T) {
	tier.Nightly(t, "sweeps")
	p := sim.Short(1)
	p.Chaos, p.Ops = p.Chaos/4, p.Ops[:1]
	good := file(t, "good.json", string(p.Encode()))
	if r := parleysim(t, "crashes", "--plan="+good); r.code != exitOK || !strings.Contains(r.out, "no failures") {
		t.Errorf("exit %d\n%s%s", r.code, r.out, r.err)
	}
	p.Faults = []sim.Fault{{ID: 1, At: 1, Kind: plan.LyingDisk, On: "n2"}, {ID: 2, At: 1, Kind: plan.LyingDisk, On: "n3"}}
	bad, kept := file(t, "bad.json", string(p.Encode())), filepath.Join(t.TempDir(), "kept.json")
	if r := parleysim(t, "crashes", "--plan="+bad, "--save="+kept); r.code != exitNo || !strings.Contains(r.out, "FAIL ") {
		t.Errorf("exit %d\n%s%s", r.code, r.out, r.err)
	}
	if r := parleysim(t, "run", "--plan="+kept); r.code != exitNo {
		t.Errorf("the plan that was kept: exit %d\n%s%s", r.code, r.out, r.err)
	}
	t.Setenv("TMPDIR", t.TempDir())
	r := parleysim(t, "shrink", "--plan="+kept)
	_, again, _ := strings.Cut(r.out, "\nrepro    go run ./cmd/parleysim run --plan=")
	small, _, _ := strings.Cut(again, "\n")
	if r.code != exitNo || small == "" || small == kept {
		t.Errorf("made small: exit %d\n%s%s", r.code, r.out, r.err)
	}
	if r := parleysim(t, "shrink", "--plan="+small, "--json", "--out="+small); r.code != exitNo || len(lines(t, r.out)) != 1 {
		t.Errorf("made small again: exit %d\n%s%s", r.code, r.out, r.err)
	}
	if r := parleysim(t, "run", "--plan="+small); r.code != exitNo {
		t.Errorf("the small plan: exit %d\n%s%s", r.code, r.out, r.err)
	}
}

// The life of a server can be had again from its diary, up to any input.
func TestADiaryIsReplayed(t *testing.T) {
	dir := t.TempDir()
	d := diary.New(dir)
	cfg := replica.Config{Epoch: 1, Raft: raft.Config{ID: 1, Voters: []raft.ID{1}, Seed: 1}}.WithUnsetSafeguardsOff()
	rec := store.Recovered{Boot: 3, Hot: store.Genesis(chat.DefaultSettings())}
	m, err := replica.New(cfg, rec, 0)
	if err == nil {
		err = d.Begin(cfg, rec, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	var out replica.Output
	for i := range 4 {
		now := time.Duration(i) * time.Second
		d.Told(now, replica.Tick{})
		m.Step(now, replica.Tick{}, &out)
		if err := d.Did(&out); err != nil {
			t.Fatal(err)
		}
		out.Reset()
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	file, log := filepath.Join(dir, "n1-3.diary"), filepath.Join(dir, "log")
	for _, c := range []struct {
		args string
		code int
		says string
	}{
		{"--diary=" + file + " --log=" + log, exitOK, "n1 after 4 inputs, at 3s: candidate of term 1"},
		{"--diary=" + file + " --until=1", exitOK, "n1 after 1 inputs, at 0s: candidate of term 1"},
		{"--diary=" + file + " --until=9", exitUsage, "the input log has 4 inputs"},
		{"--diary=" + file + " --seed=1", exitUsage, "only one of"},
		{"--diary=" + log, exitData, "this is not an input log"},
		{"--diary=" + file + "x", exitNoInput, "no such file"},
	} {
		r := parleysim(t, append([]string{"replay"}, strings.Fields(c.args)...)...)
		if r.code != c.code || !strings.Contains(r.out+r.err, c.says) {
			t.Errorf("replay %s: exit %d, want %d and %q in\n%s%s", c.args, r.code, c.code, c.says, r.out, r.err)
		}
	}
	if text, err := os.ReadFile(log); err != nil || strings.Count(string(text), "replica.Tick") != 4 {
		t.Errorf("the log is %q, %v", text, err)
	}
}

// A report can show a server that repairs its log, and so has none in memory.
func TestReportOfAServerThatRepairsItsLog(t *testing.T) {
	log := filepath.Join(t.TempDir(), "run.log")
	if r := parleysim(t, "report", "--plan=../../sim/testdata/regress/mending-stops.json", "--log="+log); r.code != exitOK {
		t.Errorf("the report fails: %+v", r)
	}
}

// A plan may be in UTF-16, and have any line ends. An error in it still names the line.
func TestPlanMayBeInUTF16(t *testing.T) {
	const text = "\xff\xfe{\x00\r\x00#\x00"
	r := parleysim(t, "run", "--plan="+file(t, "plan.json", text))
	if r.code != exitData || !strings.Contains(r.err, "line 2, column 1: JSON has no comments") {
		t.Errorf("exit %d\n%s", r.code, r.err)
	}
}
