package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
)

// After a rolling upgrade the level rises without an operator, but only once every server has run the new version for a
// day since its last downgrade, none postpones it, and the backup has succeeded.
func TestLevelRisesWithoutAnOperator(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	const day = 24 * time.Hour
	const oldLevel = uint32(chat.NewestLevel - 1)
	old := realnettest.Start(t, realnettest.Options{Older: func(int) bool { return true }})
	old.Until("the old level", func() bool {
		level, _ := operator.UpgradeCluster(t.Context(), old.Dir(old.Leader()))
		return level == oldLevel
	})
	old.Level()
	old.Close()
	s := serversAt(t, []string{old.Dir(0), old.Dir(1), old.Dir(2)}, old.Addresses())
	restart := func(i int, age time.Duration, flags ...string) {
		t.Helper()
		s.Stop(i, syscall.SIGTERM)
		ageVersion(t, s.Dirs[i], age)
		s.Launch(i, parleyd(append([]string{"serve", "--data", s.Dirs[i]}, flags...)...))
	}
	awaitSchedule := func(left time.Duration) {
		t.Helper()
		s.awaitStatus("a raise in "+left.String(), func(v *status.View) bool {
			u := v.AutoUpgrade
			return v.Level == oldLevel && v.Leader != "" && u != nil &&
				(time.Duration(u.LeftMs)*time.Millisecond-left).Abs() < 10*time.Minute
		})
	}

	s.startAll()
	awaitSchedule(day)
	if out := s.on(0, "status"); !strings.Contains(out, "takes effect automatically at ") {
		t.Errorf("status does not say when:\n%s", out)
	}

	backups := filepath.Join(t.TempDir(), "backups")
	if err := os.WriteFile(backups, nil, 0o600); err != nil { // a file is in the way
		t.Fatal(err)
	}
	restart(0, day)
	restart(1, day, "--backups", backups)
	restart(2, 20*time.Hour)
	awaitSchedule(4 * time.Hour)

	s.Stop(2, syscall.SIGTERM)
	old.Restart(2)
	old.Stop(2)
	s.start(2)
	awaitSchedule(day)

	restart(2, day, "--upgrade-after", "3d")
	awaitSchedule(2 * day)
	restart(2, 0)
	awaitSchedule(2 * day)
	says(t, cli.ExitUsage, "at least 1d", "serve", "--data", s.Dirs[2], "--upgrade-after", "1h")

	restart(2, 0, "--upgrade-after", "default")
	s.awaitStatus("the failed backup", func(v *status.View) bool {
		return v.Level == oldLevel && v.Leader != "" &&
			slices.ContainsFunc(v.Wrong, func(text string) bool { return strings.Contains(text, "until n2 can take a backup") })
	})
	says(t, cli.ExitNo, "is delayed until n2 can take a backup", "status", "--data", s.Dirs[0])

	if err := os.Remove(backups); err != nil {
		t.Fatal(err)
	}
	s.awaitStatus("the new level", func(v *status.View) bool {
		return v.Level == uint32(chat.NewestLevel) && v.Health == "ok" && v.AutoUpgrade == nil
	})
	s.AwaitText(1, "took a backup before the automatic upgrade")
}

// awaitStatus waits until the detailed status on n1 meets a condition.
func (s *servers) awaitStatus(what string, holds func(*status.View) bool) {
	s.t.Helper()
	realnettest.Until(s.t, what, func() bool {
		home, err := serverdir.LoadHome(s.Dirs[0])
		return err == nil && holds(status.AskCluster(s.t.Context(), s.Dirs[0], home))
	})
}

// ageVersion makes a stopped server appear to have run its version for longer.
func ageVersion(t *testing.T, dir string, by time.Duration) {
	t.Helper()
	var record struct {
		Level uint8     `json:"level"`
		Since time.Time `json:"since"`
		Life  string    `json:"life"`
	}
	path := filepath.Join(dir, "version.json")
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &record)
	}
	record.Since = record.Since.Add(-by)
	if err == nil {
		text, err = json.Marshal(record)
	}
	if err == nil {
		err = os.WriteFile(path, text, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}
