package e2e

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// Operators see how much is scheduled, but no text. A restored cluster says that it holds it, until a confirmation.
func TestScheduledForOperators(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s, _ := alone(t)
	s.leader()
	o := operatorCLI{t: t, dir: s.Dirs[0]}
	realnettest.Until(t, "the newest level", func() bool {
		return status.Ask(t.Context(), s.Addresses).Level == uint32(chat.NewestLevel)
	})
	ada := realnettest.NewPerson("", "", s.Addresses)
	defer ada.Close()
	later := chat.Schedule{Kind: chat.ScheduledMessage, Due: time.Now().Add(time.Hour).UnixMilli(),
		To: "ada", Body: "SECRET"}
	for _, cmd := range []chat.Command{chat.Signup{Name: "ada"}, later} {
		if r, err := ada.Command(patient(t), cmd); err != nil || r.Code != "" {
			t.Fatalf("%T: %q, %v", cmd, r.Code, err)
		}
	}
	o.sees("status", cli.ExitOK, "Scheduled messages and reminders: 1 waiting, 0 failed, 0 on hold")
	s.Signal(0, syscall.SIGTERM)
	s.Wait(0)
	if shown := s.on(0, "log", "inspect"); strings.Contains(shown, "SECRET") || !strings.Contains(shown, "schedule") {
		t.Errorf("the text is shown, or its entry is not listed:\n%s", shown)
	}

	file := filepath.Join(t.TempDir(), "backup")
	next := s.machine()
	s.on(0, "backup", "create", file)
	o.dir = s.Dirs[next]
	o.sees("backup restore "+file+" --name n2 --peers n2="+s.Addresses[next], cli.ExitOK,
		"holds scheduled messages until you confirm")
	s.start(next)
	s.on(next, "set", "max-scheduled", "5") // waits for a leader
	o.sees("status", cli.ExitNo, "scheduled messages and reminders are on hold")
	o.sees("confirm-restore", cli.ExitUsage, "sends the backup's scheduled messages")
	o.sees("confirm-restore --yes", cli.ExitOK, "Confirmed")
	o.sees("status --json", cli.ExitOK, `"scheduled":{"waiting":1,"failed":0,"held":0,"unconfirmed":false`)
}
