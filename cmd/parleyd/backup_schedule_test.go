package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/cobra"

	"parley/internal/tier"
	"parley/realnet/realnettest"
)

// Each flag changes its own part of what is remembered, and what others remember stays.
func TestBackupFlagsAreRemembered(t *testing.T) {
	t.Parallel()
	data, a, b := t.TempDir(), t.TempDir(), t.TempDir()
	write := func(text string) {
		if err := os.WriteFile(rememberedFile(data), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	start := func(want string, flags ...string) {
		t.Helper()
		var s schedule
		cmd := &cobra.Command{SilenceErrors: true, SilenceUsage: true, RunE: func(cmd *cobra.Command, _ []string) error {
			if err := s.check(cmd.Flags()); err != nil {
				return err
			}
			return s.leave(data)
		}}
		s.add(cmd)
		cmd.SetArgs(append([]string{}, flags...))
		err := cmd.Execute()
		plan, damaged := recallPlan(data, nil)
		if got := fmt.Sprint(cmp.Or(err, damaged), " [", plan.dir, "] ", plan.every, " ", plan.keep); !strings.Contains(got, want) {
			t.Errorf("%q: %s, want %s", flags, got, want)
		}
	}
	write(`{"other": "stays"}`)
	start("say where backups go", "--backup-keep", "2")
	start("<nil> ["+a+"] 1d 7", "--backups", a)
	start("<nil> ["+a+"] 6h0m0s 7", "--backup-every", "6h")
	start("<nil> ["+a+"] 6h0m0s 30", "--backup-keep", "30")
	start("<nil> ["+b+"] 6h0m0s 30", "--backups", b)
	start("want at least 1", "--backup-keep", "0")
	start("say where backups go", "--backups", "off", "--backup-keep", "2")
	start("<nil> [" + b + "] 6h0m0s 30")
	start("<nil> [] ", "--backups", "off")
	start("<nil> [] ", "--backup-keep", "30") // as it remembers
	if r, err := recall(data); r["other"] != "stays" {
		t.Errorf("remembered is %v, %v", r, err)
	}
	for _, text := range []string{"", `{"backups": "/b", "backup-keep": "0"}`, `{"backups": "/b", "backup-every": "1ms"}`} {
		write(text)
		start("is damaged")
		start("<nil> ["+a+"] 1d 7", "--backups", a)
	}
}

// The schedule outlasts a restart from another working directory, a start that is refused, and recover. It ends with --backups off.
func TestBackupScheduleOutlastsRestarts(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s, here := found(t, 1), t.TempDir()
	data := s.dirs[0]
	serve := func(wd, awaited string, flags ...string) {
		t.Helper()
		if s.running[0].Running() {
			s.signal(0, syscall.SIGTERM)
			s.wait(0)
		}
		cmd := parleyd(append([]string{"serve", "--data", data, "--ballast", "0"}, flags...)...)
		cmd.Dir, s.running[0] = wd, nil
		s.launch(0, cmd)
		s.logs(0, awaited)
	}
	backups := func() []string {
		files, _ := filepath.Glob(filepath.Join(here, "b", "parley-*"))
		return files
	}
	serve(here, "backup made", "--backups", "b", "--backup-keep", "1")
	says(t, exitConfig, "", "serve", "--data", data, "--backups", "off")
	says(t, exitOK, "every 1d in ", "backup", "schedule", "--data", data)
	first := backups()
	s.kill(0)
	says(t, exitOK, "", "recover", "--data", data)
	serve(t.TempDir(), "backup made")
	s.logs(0, "backups are scheduled")
	if left := backups(); len(first) != 1 || len(left) != 1 || left[0] == first[0] {
		t.Errorf("before the recover there was %q, and after it %q", first, left)
	}
	serve(here, "makes no backups", "--backups", "off")
	says(t, exitOK, "n1 makes no backups", "backup", "schedule", "--data", data)
	realnettest.Until(t, "status to say so", func() bool {
		code, out, _ := outcome(t, "status", "--data", data)
		return code == exitOK && strings.Contains(out, "no server makes backups")
	})
}

// Status names a failed backup also when it has to report a lost majority.
func TestStatusWithoutMajorityNamesBackups(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	v := view{Size: 1, Members: []memberView{{ID: "n1", Backups: &backupView{AgeMs: -1, Error: "it has failed"}}}}
	v.weigh()
	v.printBackups(&out)
	if err := v.verdict(); out.String() != "n1 has no good backup\n" || !strings.HasSuffix(err.Error(), "; backups of n1: it has failed") {
		t.Errorf("it prints %q, and ends with %q", out.String(), err)
	}
}

// Of two backups of one second, that from after a recover is the newer, whichever name comes first.
func TestBackupsOfOneSecond(t *testing.T) {
	a, b := &backupFile{name: "a-1", prefix: "a-"}, &backupFile{name: "b-1", prefix: "b-"}
	for present, earlier := range map[*backupFile]*backupFile{a: b, b: a} {
		f := &backupFolder{prefix: present.prefix}
		if f.newestFirst(present, earlier) >= 0 || f.newestFirst(earlier, present) <= 0 {
			t.Errorf("%s counts as older than %s", present.name, earlier.name)
		}
	}
}
