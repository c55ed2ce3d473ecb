package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/terminal/exit"
	lin "parley/linearizability"
)

func judged(t *testing.T, text string) lin.Report {
	t.Helper()
	h, err := lin.Read(strings.NewReader(text))
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return lin.Check(h, lin.Options{})
}

// --record writes a history that a checker reads and judges.
func TestRecord(t *testing.T) {
	r := newRoom(t, true)
	file := filepath.Join(r.dir, "history.jsonl")
	cmd := parley(t, filepath.Join(r.dir, "ada"), r.servers.addresses(), "--record", file)
	cmd.Stdin = strings.NewReader("1|ada\n\\send ada one\n\\send nobody two\n\\list\n\n\\logout\n1|bob\n\\send ada three\n\\delete\ny\n")
	cmd.Stderr = &logWriter{t}
	out, err := cmd.Output()
	if cmd.ProcessState.ExitCode() != exit.NoSuch { // nobody is nobody
		t.Fatalf("parley: %v\n%s", err, out)
	}
	data, err := os.ReadFile(file)
	ok(t, err)
	if out, err := parley(t, filepath.Join(r.dir, "ada"), r.servers.addresses(), "--record", file, "list").CombinedOutput(); err == nil ||
		!strings.Contains(string(out), "exists") {
		t.Errorf("recorded over a history: %v\n%s", err, out)
	}
	if again, err := os.ReadFile(file); err != nil || string(again) != string(data) {
		t.Errorf("the history was changed: %v", err)
	}
	report := judged(t, string(data))
	if report.Verdict != lin.Pass || report.Stats.Operations != 8 {
		t.Errorf("%d operations: %s\n%s", report.Stats.Operations, report, data)
	}
}
