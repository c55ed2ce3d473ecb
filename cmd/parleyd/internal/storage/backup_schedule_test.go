package storage

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/setup"
	"parley/internal/backup/schedule"
)

// Each flag changes its own part of what is remembered, and what others remember stays.
func TestBackupFlagsAreRemembered(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	a := t.TempDir()
	b := t.TempDir()
	write := func(text string) {
		if err := os.WriteFile(setup.RememberedFile(data), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	start := func(want string, flags ...string) {
		t.Helper()
		var s ScheduleFlags
		cmd := &cobra.Command{SilenceErrors: true, SilenceUsage: true, RunE: func(
			cmd *cobra.Command, _ []string,
		) error {
			if err := s.Check(cmd.Flags()); err != nil {
				return err
			}
			return s.Remember(data)
		}}
		s.AddFlags(cmd)
		cmd.SetArgs(append([]string{}, flags...))
		err := cmd.Execute()
		plan, damaged := schedule.LoadPlan(DataDir(data), nil)
		if got := fmt.Sprint(
			cmp.Or(err, damaged), " [", plan.Dir, "] ", plan.Every, " ", plan.Keep,
		); !strings.Contains(got, want) {
			t.Errorf("%q: %s, want %s", flags, got, want)
		}
	}
	write(`{"other": "stays"}`)
	start("specify a backup location with", "--backup-keep", "2")
	start("<nil> ["+a+"] 1d 7", "--backups", a)
	start("<nil> ["+a+"] 6h0m0s 7", "--backup-every", "6h")
	start("<nil> ["+a+"] 6h0m0s 30", "--backup-keep", "30")
	start("<nil> ["+b+"] 6h0m0s 30", "--backups", b)
	start("must be at least 1", "--backup-keep", "0")
	start("specify a backup location with", "--backups", "off", "--backup-keep", "2")
	start("<nil> [" + b + "] 6h0m0s 30")
	start("<nil> [] ", "--backups", "off")
	start("<nil> [] ", "--backup-keep", "30") // as it remembers
	if r, err := setup.Recall(data); r["other"] != "stays" {
		t.Errorf("remembered is %v, %v", r, err)
	}
	for _, text := range []string{
		"", `{"backups": "/b", "backup-keep": "0"}`, `{"backups": "/b", "backup-every": "1ms"}`,
	} {
		write(text)
		start("read the schedule")
		start("<nil> ["+a+"] 1d 7", "--backups", a)
	}
}
