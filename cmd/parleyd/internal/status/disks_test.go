package status

import (
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/realnet/wire"
)

// A stalled server counts as lost, whatever it says of its leader. Status never advises a recovery while
// a majority runs.
func TestStatusOfStalledServers(t *testing.T) {
	for _, c := range []struct {
		servers string
		stalled []uint64
		code    int
		want    string
	}{
		{"nnn", []uint64{3}, cli.ExitNo, "can lose 0 more"},
		{"hhh", []uint64{3}, cli.ExitNo, "can lose 0 more"},
		{"nnn", []uint64{2, 3}, cli.ExitNoQuorum, "check the disks of n2 and n3"},
		{"nnd", []uint64{2}, cli.ExitNoQuorum, "check the disk of n2"},
		{"nnn", []uint64{1}, cli.ExitNoQuorum, "no leader"},
	} {
		replies := mixedReplies(chat.NewestLevel, c.servers)
		for _, id := range c.stalled {
			replies[id].StalledMs = 25_000
		}
		v := judgeReplies(replies)
		out, _ := printed(v, false)
		var report strings.Builder
		code := cli.Report(v.verdict(), &report)
		out += report.String()
		for _, want := range []string{c.want, "voter  stalled", "has not responded for 25s", "the server resumes automatically"} {
			if code != c.code || !strings.Contains(out, want) || strings.Contains(out, "recover") {
				t.Errorf("%+v: exit code %d, want %q in:\n%s", c, code, want, out)
			}
		}
		if l, _ := v.warningInput("n1"); !strings.HasSuffix(l.Problems[0].Topic, " stalled") {
			t.Errorf("%+v: administrators hear %v", c, l.Problems)
		}
	}
}

// A slow disk is shown and reaches the administrators, but doesn't change the exit code.
func TestSlowDiskIsNoProblem(t *testing.T) {
	for _, c := range []struct {
		servers string
		us      uint64
		slow    bool
	}{{"nnn", 1_500_000, true}, {"hhh", 1_500_000, true}, {"nnn", 1_000_000, false}} {
		replies := mixedReplies(chat.NewestLevel, c.servers)
		replies[2].FsyncP99Us = c.us
		v := judgeReplies(replies)
		screen, _ := printed(v, true)
		pipe, notes := printed(v, false)
		l, _ := v.warningInput("n1")
		shown := strings.Contains(screen, "the disk of n2 is slow: a write takes up to 1.5 s")
		warned := len(l.Problems) == 1 && l.Problems[0].Topic == "n2 slow disk"
		if shown != c.slow || warned != c.slow || v.verdict() != nil || strings.Contains(pipe, "slow") != c.slow {
			t.Errorf("%+v: verdict %v, warnings %v:\n%s%s%s", c, v.verdict(), l.Problems, screen, pipe, notes)
		}
	}
}

// A terminal gets each thing once. A pipe gets a line for each server.
func TestHealthyStatusIsShortAtATerminal(t *testing.T) {
	replies := mixedReplies(chat.NewestLevel, "nnn")
	for _, r := range replies {
		r.Page = "https://chat.test"
		r.Members[r.Id-1].Key = make([]byte, 32)
		r.Backups = &wire.BackupStatus{EveryMs: 60_000, AgeMs: 5000, Notes: []string{"on the own disk"}}
	}
	replies[3].Backups = &wire.BackupStatus{EveryMs: 60_000, AgeMs: -1,
		Notes: []string{"on the own disk", "one is damaged"}}
	screen, _ := printed(judgeReplies(replies), true)
	for _, line := range []string{
		"Latest backups: n1 5s old   n2 5s old   n3 none", "Backups of n1, n2, n3: on the own disk",
		"Backups of n3: one is damaged",
		"Web app: n1, n2, n3 https://chat.test",
	} {
		if !strings.Contains(screen, "\n"+line+"\n") || strings.Count(screen, "\n") != 3+5+5 {
			t.Errorf("want %q among 5 lines below the table:\n%s", line, screen)
		}
	}
	pipe, _ := printed(judgeReplies(replies), false)
	const perServer = "can lose 1 more\nThe latest backup of n1 is 5s old.\nBackups of n1: on the own disk\nThe latest backup of n2"
	if !strings.Contains(pipe, perServer) || strings.Count(pipe, "Web app on n") != 3 {
		t.Errorf("in a pipe:\n%s", pipe)
	}
}
