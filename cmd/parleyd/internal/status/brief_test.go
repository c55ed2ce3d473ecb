package status

import (
	"fmt"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/health"
	"parley/realnet/wire"
)

// fiveServers returns the replies of a healthy cluster with backups and the web app.
func fiveServers() map[uint64]*wire.StatusReply {
	replies := mixedReplies(chat.NewestLevel, "nnnnn")
	for _, r := range replies {
		r.Members = nil
		for id := range uint64(5) {
			r.Members = append(r.Members, &wire.MemberStatus{Id: id + 1, Address: fmt.Sprintf("203.0.113.%d:2056", id+1),
				Linked: true, Key: make([]byte, 32)})
		}
		r.Version = "v0.7.0"
		r.Free = 100 << 30
		r.Page = "https://chat.example.com"
		r.Backups = &wire.BackupStatus{EveryMs: 86_400_000, AgeMs: 43_199_000}
		r.Scheduled = &wire.ScheduledStatus{Waiting: 3}
	}
	return replies
}

// A healthy cluster of five servers fits on an 80×24 screen, and --verbose shows the rest.
func TestHealthyStatusFitsOnOneScreen(t *testing.T) {
	v := judgeReplies(fiveServers())
	screen, _ := printed(v, true)
	if rows := screenRows(screen); rows > 20 || strings.Contains(screen, "DIGEST") || strings.Contains(screen, "scheduled") {
		t.Errorf("the status takes %d rows:\n%s", rows, screen)
	}
	v.verbose = true
	if screen, _ = printed(v, true); !strings.Contains(screen, "DIGEST") || !strings.Contains(screen, "3 waiting") {
		t.Errorf("with --verbose:\n%s", screen)
	}
}

// The brief status still reports pending erasure and a missing administrator.
func TestBriefStatusKeepsWarnings(t *testing.T) {
	replies := fiveServers()
	for _, r := range replies {
		r.Erasure = &wire.ErasureStatus{Last: 7, Purged: 7}
		r.NoAdministrator = true
	}
	replies[2].Erasure.Purged = 0
	replies[3].Erasure.InputLog = true
	screen, _ := printed(judgeReplies(replies), true)
	for _, want := range []string{"Healthy", "Erasure: in progress on n2.\n", "pending on n3, which writes an input log",
		"user role NAME admin"} {
		if !strings.Contains(screen, want) {
			t.Errorf("want %q in:\n%s", want, screen)
		}
	}
}

// Status says what would be lost with a machine, which doesn't change the exit code.
func TestMachineLossIsShown(t *testing.T) {
	replies := fiveServers()
	for _, r := range replies {
		r.Machine = []byte{1}
		r.Backups.Location = health.BackupsOnDataDisk
	}
	v := judgeReplies(replies)
	if pipe, _ := printed(v, false); !strings.Contains(pipe, "would lose everything") || v.verdict() != nil {
		t.Errorf("status exits with %v, and a pipe gets:\n%s", v.verdict(), pipe)
	}
	screen, _ := printed(v, true)
	if !strings.Contains(screen, "and n5 would lose everything") || screenRows(screen) > 22 {
		t.Errorf("a terminal gets:\n%s", screen)
	}
}

// The final error doesn't repeat a cause on the same screen. It keeps the other problems and the exit code.
func TestFinalErrorOmitsShownCauses(t *testing.T) {
	oneWarning := fiveServers()
	oneWarning[2].Warnings = []string{"first"}
	twoWarnings := fiveServers()
	twoWarnings[2].Warnings = []string{"first", "second"}
	for want, replies := range map[string]map[uint64]*wire.StatusReply{
		"":                      oneWarning,
		"parleyd: n2: second\n": twoWarnings,
	} {
		v := judgeReplies(replies)
		if screen, _ := printed(v, true); !strings.Contains(screen, "Cause: n2: first") {
			t.Errorf("the cause is missing:\n%s", screen)
		}
		if redirected := v.verdict().Error(); !strings.Contains(redirected, "n2: first") {
			t.Errorf("a redirected error says only %q", redirected)
		}
		v.sharesScreen = true
		var got strings.Builder
		if code := cli.Report(v.verdict(), &got); code != cli.ExitNo || got.String() != want {
			t.Errorf("exit code %d and %q, want %q", code, &got, want)
		}
	}
}

func screenRows(screen string) (rows int) {
	for line := range strings.Lines(screen) {
		rows += (len(line) + 79) / 80
	}
	return rows
}
