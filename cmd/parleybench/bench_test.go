package main

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/cmd/parleybench/gauge"
	"parley/internal/testing/tier"
	lin "parley/linearizability"
)

// The replicas are this program again.
func TestMain(m *testing.M) {
	if len(os.Args) > 3 && os.Args[1] == "replica" {
		os.Exit(serveReplica(os.Args[2], os.Args[3]))
	}
	os.Exit(m.Run())
}

func bench(t *testing.T, args ...string) (r report) {
	t.Helper()
	var out strings.Builder
	args = append([]string{"--start", "3", "--json", "--warmup", "10ms", "--timeout", "2m"}, args...)
	if err := run(t.Context(), args, &out); err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal([]byte(out.String()), &r); err != nil {
		t.Fatalf("%v: %s", err, out.String())
	}
	return r
}

// A run against a cluster of its own answers, loses nothing, and its history is linearizable, also
// when leaders are killed in the middle.
func TestRecordedFailover(t *testing.T) {
	tier.Slow(t)
	path := filepath.Join(t.TempDir(), "history.jsonl")
	r := bench(t, "--connections", "6", "--failover", "2", "--settle", "200ms", "--size", "64", "--watch", "--record", path)
	if len(r.Outages) != 2 || r.failed() != 0 || r.Deliveries.Count == 0 {
		t.Errorf("report: %+v", r)
	}
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	h, err := lin.Read(f)
	if err != nil {
		t.Fatal(err)
	}
	if v := lin.Check(h, lin.Options{}); v.Verdict != lin.Pass {
		t.Errorf("verdict %v: %+v", v.Verdict, v.Findings)
	}
}

// A leader that is stopped hands over, and no request fails.
func TestHandover(t *testing.T) {
	tier.Slow(t)
	r := bench(t, "--connections", "6", "--handover", "2", "--settle", "200ms")
	if len(r.Outages) != 2 || r.Outages[0].How != "stopped" || r.failed() != 0 {
		t.Errorf("report: %+v", r)
	}
	for _, s := range r.Each {
		if s.Syncs < 0 || s.Syncs > 5000 {
			t.Errorf("%s made %v syncs per 1000", s.Node, s.Syncs)
		}
	}
	if text := outagesTable([]*report{&r}); !strings.Contains(text, "| stopped | 6 | 0 | 2 |") {
		t.Errorf("table:\n%s", text)
	}
}

// All kinds of requests are told apart, --most ends a run early, and each server says what it cost.
func TestMix(t *testing.T) {
	tier.Slow(t)
	r := bench(t, "--connections", "3", "--inflight", "2", "--mix", "send=2,list=1,history=1", "--most", "400",
		"--duration", "1h", "--accounts", "5", "--messages", "50")
	if r.Count < 400 || r.Count > 420 || r.failed() != 0 || len(r.Kinds) != 3 {
		t.Errorf("report: %+v", r)
	}
	if r.Accounts != 8 || len(r.Each) != 3 || r.Syncs == 0 || r.Syncs > 6000 {
		t.Errorf("report: %+v", r)
	}
}

// In an open loop requests are due whatever became of earlier ones, and all watchers of a busy account
// see what is sent to it.
func TestRateOnABusyAccount(t *testing.T) {
	tier.Slow(t)
	r := bench(t, "--connections", "4", "--rate", "100", "--busy", "70", "--duration", "1s")
	if due := int64(100 * r.Seconds); r.Count < due-1 || r.Count > due+1 || r.failed() != 0 {
		t.Errorf("%d requests of %d that were due, refused %v", r.Count, due, r.Codes)
	}
	if seen := r.Deliveries.Count; seen != 70*r.Count {
		t.Errorf("%d deliveries of %d messages to 70 watchers", seen, r.Count)
	}
}

// A list is a run for each number, and becomes a table and a plot in a page.
func TestFigure(t *testing.T) {
	dir := t.TempDir()
	page := filepath.Join(dir, "page.md")
	if err := errors.Join(os.Mkdir(filepath.Join(dir, "images"), 0o700), os.WriteFile(page, []byte("<!-- some -->\n<!-- /some -->\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	f := figure{"some", []string{"--start 1 --connections 1,2 --most 20 --duration 1h --warmup 10ms"}}
	if err := f.make(t.Context(), page, io.Discard); err != nil {
		t.Fatal(err)
	}
	text, _ := os.ReadFile(page)
	if !strings.Contains(string(text), "\n| 1 |") || !strings.Contains(string(text), "\n| 2 |") {
		t.Errorf("table:\n%s", text)
	}
	if plot, err := os.ReadFile(filepath.Join(dir, "images", "cost-some.svg")); err != nil || !strings.Contains(string(plot), "<circle") {
		t.Errorf("%v: %s", err, plot)
	}
}

// A page need not have marks for all figures.
func TestMarkedFigures(t *testing.T) {
	page := filepath.Join(t.TempDir(), "page.md")
	if err := os.WriteFile(page, []byte("<!-- distance-far -->\n<!-- /distance-far -->\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if marked := markedFigures(page); len(marked) != 1 || marked[0].name != "distance-far" {
		t.Errorf("found %v", marked)
	}
}

// Each benchmark of files fills the rows of its table.
func TestFileTables(t *testing.T) {
	tier.Nightly(t, "servers")
	for kind, rows := range map[string]int{"upload": 4, "latency": 1, "memory": 2, "start": 1} {
		var out strings.Builder
		args := "--start 3 --tls --connections 2 --file-mib 1 --stored-files 25 --rounds 1 --most 20 --duration 1h --warmup 10ms --timeout 2m --files " + kind
		if err := run(t.Context(), strings.Fields(args), &out); err != nil {
			t.Fatalf("%s: %v", kind, err)
		}
		if cells := (rows + 2) * (strings.Count(fileBenchmarks[kind].columns, "|") + 2); strings.Count(out.String(), "|") != cells {
			t.Errorf("%s:\n%s", kind, &out)
		}
		t.Log("\n", &out)
	}
}

// The benchmark of sign-ins fills both rows. It fails unless all get in while the provider answers, and none while it is silent.
func TestSignInTable(t *testing.T) {
	tier.Nightly(t, "signin")
	var out strings.Builder
	err := run(t.Context(), strings.Fields("--start 3 --connections 2 --rate 20 --sign-ins 20 --rounds 1 --warmup 10ms --timeout 2m"), &out)
	if err != nil || strings.Count(out.String(), "\n| 20 | ") != 2 {
		t.Errorf("%v:\n%s", err, &out)
	}
}

// Each benchmark of Web Push fills the rows of its table. It fails unless each device can decrypt its notifications.
func TestPushTables(t *testing.T) {
	tier.Nightly(t, "servers")
	for kind, rows := range map[string]int{"channel": 1, "silent": 2} {
		t.Run(kind, func(t *testing.T) {
			var out strings.Builder
			args := "--start 3 --connections 2 --rate 20 --people 3 --rounds 1 --warmup 10ms --timeout 2m --push " + kind
			if err := run(t.Context(), strings.Fields(args), &out); err != nil {
				t.Fatalf("%s: %v", kind, err)
			}
			if cells := (rows + 2) * (strings.Count(pushBenchmarks[kind].columns, "|") + 2); strings.Count(out.String(), "|") != cells {
				t.Errorf("%s:\n%s", kind, &out)
			}
			t.Log("\n", &out)
		})
	}
}

// The benchmarks of erasure fill the rows of their tables. The first fails unless the messages go, and all servers purge.
func TestErasureTables(t *testing.T) {
	tier.Nightly(t, "servers")
	for args, rows := range map[string]int{
		"--start 3 --messages 600 --erase room,retention,account --duration 100ms": 3,
		"--start 1 --retention 1s --duration 1s":                                   diskRows + 1,
	} {
		var out strings.Builder
		if err := run(t.Context(), strings.Fields("--connections 2 --rate 50 --warmup 10ms --timeout 2m --purge-after 100ms "+args), &out); err != nil {
			t.Fatalf("%s: %v", args, err)
		}
		if strings.Count(out.String(), "\n") != rows+2 {
			t.Errorf("%s:\n%s", args, &out)
		}
		t.Log("\n", &out)
	}
}

// The benchmarks of scheduled messages fill their rows. They fail unless all wait, or else arrive once and not early.
func TestScheduledTables(t *testing.T) {
	tier.Nightly(t, "servers")
	for args, row := range map[string]string{
		"--start 1 --scheduled idle --waiting 300 --duration 100ms":                      "| 300 | 100ms | ",
		"--start 3 --scheduled due --waiting 300 --duration 5s --rate 20 --settle 100ms": " ms | 0 | 0 | 0 | ",
	} {
		var out strings.Builder
		err := run(t.Context(), strings.Fields("--connections 2 --warmup 10ms --timeout 2m "+args), &out)
		if err != nil || !strings.Contains(out.String(), row) {
			t.Errorf("%s: %v\n%s", args, err, &out)
		}
		t.Log("\n", &out)
	}
}

// A scheduled message that has not come has no delay.
func TestDelayOfMissingMessage(t *testing.T) {
	got := arrivals{due: time.Second}
	for at, want := range map[time.Duration]string{0: "–", 1250 * time.Millisecond: "250 ms"} {
		if text := got.delayText(int64(at)); text != want {
			t.Errorf("at %v: got %s, want %s", at, text, want)
		}
	}
}

// A run that measured nothing is a failure, not a report of nothing.
func TestNothingMeasured(t *testing.T) {
	some := gauge.Summary{Count: 1}
	for _, r := range []report{{}, {Answers: 1}, {Summary: some}, {Answers: 1, Summary: some, Deliveries: &gauge.Summary{}}} {
		if r.check() == nil {
			t.Errorf("passes: %+v", r)
		}
	}
	if err := (&report{Answers: 1, Summary: some, Deliveries: &some}).check(); err != nil {
		t.Error(err)
	}
}

// What is typed wrong is said, before anything starts.
func TestFlags(t *testing.T) {
	for _, args := range []string{
		"--connections 0", "--inflight 65", "--mix all", "--mix send=0", "--start 3 --server a:1", "--failover 2", "what", "--nope",
		"--connections 1,x", "--connections 1,2 --rate 1,2", "--start 1,3 --keep x", "--size 1", "--busy 3 --watch",
		"--mix list --watch", "--start 3 --failover 1 --handover 1", "--files upload", "--start 3 --files all", "--start 3 --files upload --json",
		"--push channel", "--start 3 --push all", "--start 3 --push channel --files upload",
		"--scheduled idle", "--start 3 --scheduled all", "--start 3 --scheduled due --rate 1", "--start 3 --waiting 5",
		"--start 3 --fault kill", "people --fault burn", "people --fault kill,", "people --fault kill --no-kill",
		"people --terminals", "people --fault stop --terminals",
		"people --start 5", "people --start 3,5", "people --people 500,3", "--start 3 --rate 1 --import 0,100",
		"--erase room", "--start 3 --rate 1 --erase room", "--start 3 --rate 1 --messages 1 --erase all", "--start 1 --rate 1 --retention 1500ms",
		"--start 1 --rate 1 --retention 1s --purge-after 0s", "--start 1 --rate 1 --retention 1s --messages 1 --erase room",
	} {
		_, err := parse(strings.Fields(args), &strings.Builder{})
		if _, ok := err.(usageError); !ok {
			t.Errorf("%s: %v, want a usage error", args, err)
		}
	}
	for _, args := range [][]string{{"figures"}, {"figures", "page.md", "nothing of that name"}} {
		if _, ok := run(t.Context(), args, &strings.Builder{}).(usageError); !ok {
			t.Errorf("%q passes", args)
		}
	}
}

// When a message was due can be read from its body.
func TestStamp(t *testing.T) {
	for _, due := range []time.Duration{0, 1, time.Hour, 1000 * time.Hour} {
		if got, ok := stamped(stamp(due) + "mmm"); !ok || got != due {
			t.Errorf("%v: got %v, %v", due, got, ok)
		}
	}
	if _, ok := stamped("no time at all"); ok {
		t.Error("text passes as a time")
	}
}

// Each kind is drawn as often as its weight says, and none that has none.
func TestPick(t *testing.T) {
	var m mix
	if err := m.Set("send=3,history"); err != nil || m.String() != "send=3,history=1" {
		t.Fatalf("%v %v", m, err)
	}
	var drawn [kinds]int
	for range 4000 {
		drawn[m.pick()]++
	}
	if drawn[list] != 0 || drawn[send] < 2500 || drawn[send] > 3500 {
		t.Errorf("of 4000: %v", drawn)
	}
}
