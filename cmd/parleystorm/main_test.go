//go:build linux

package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// prepareProcess runs before the tests. virtual_test.go replaces it in the tiers that build that file.
var prepareProcess = func() {}

// With FAKE_PARLEYD this program is a parleyd whose server misbehaves.
func TestMain(m *testing.M) {
	switch how := os.Getenv("FAKE_PARLEYD"); {
	case how == "":
		prepareProcess()
		os.Exit(m.Run())
	case os.Args[1] == "init":
	case os.Args[1] != "serve":
		os.Exit(69)
	case how == "panic":
		panic("an invariant is broken")
	case how == "exit":
	default: // it names a file for the process id
		_ = os.WriteFile(how, []byte(strconv.Itoa(os.Getpid())), 0o600)
		_ = syscall.Kill(os.Getpid(), syscall.SIGSTOP)
	}
}

func runFake(ctx context.Context, t *testing.T, how string) (code int, out string, left []string) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	t.Setenv("FAKE_PARLEYD", how)
	var text strings.Builder
	code = run(ctx, []string{"--seed", "7", "--parleyd", os.Args[0]}, &text, &text)
	left, _ = filepath.Glob(filepath.Join(dir, "*", "*.log"))
	return code, text.String(), left
}

// A server that panics, or just exits, fails the storm. The report has the cause, the seed and the place of the logs.
func TestServerThatEndsFailsTheStorm(t *testing.T) {
	for how, want := range map[string]string{
		"panic": "panic: an invariant is broken", "exit": "n1 ended without a cause (exit status 0)",
	} {
		code, out, logs := runFake(t.Context(), t, how)
		reportsAll := len(logs) == 2 && strings.Contains(out, want) &&
			strings.Contains(out, "again: go run ./cmd/parleystorm --seed 7") &&
			strings.Contains(out, filepath.Dir(logs[0]))
		if code != exitFailed || !reportsAll {
			t.Errorf("%s: exit code %d, logs %v, and\n%s", how, code, logs, out)
		}
	}
}

// Ctrl+C leaves no file and no process, not even a frozen one.
func TestInterruptLeavesNothing(t *testing.T) {
	file := filepath.Join(t.TempDir(), "pid")
	pid := 0
	ctx, interrupt := context.WithCancel(t.Context())
	go func() {
		for poll := time.Tick(time.Millisecond); pid == 0 && ctx.Err() == nil; <-poll {
			text, _ := os.ReadFile(file)
			pid, _ = strconv.Atoi(string(text))
		}
		interrupt()
	}()
	code, out, left := runFake(ctx, t, file)
	if code != exitInterrupted || len(left) > 0 || !errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) {
		t.Errorf("exit code %d, files %v, process %d, and\n%s", code, left, pid, out)
	}
}

// Bad flags are refused before anything starts, and the error names the cause.
func TestBadFlags(t *testing.T) {
	for args, want := range map[string]string{"--seed x": "seed", "--time 2h": "several seeds",
		"--faults rain": `"rain"`,
		"--faults add":  "needs both", "--patience 0s": "at least", "now": "no flag", "--files -1": "at most",
		"--files 9 --faults kill": "own faults"} {
		var out strings.Builder
		if code := run(t.Context(), strings.Fields(args), &out, &out); code != exitUsage ||
			!strings.Contains(out.String(), want) {
			t.Errorf("%s: exit code %d, and %s", args, code, &out)
		}
	}
}
