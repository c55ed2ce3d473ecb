package e2e

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// What the cluster has acknowledged is done, whatever this machine cannot write down or print.
func TestLocalTroubleIsNoRefusal(t *testing.T) {
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		tier.Lacks(t, "/dev/full: %v", err)
	}
	defer full.Close()
	dir := t.TempDir()
	s, err := startServers(t, dir, 1, true, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer s.stop()
	run := func(stdout *os.File, args ...string) (stderr string) {
		t.Helper()
		cmd := parley(t, filepath.Join(dir, "ada"), s.addresses(), args...)
		var text strings.Builder
		cmd.Stdout = stdout
		cmd.Stderr = &text
		if err := cmd.Run(); err != nil {
			t.Errorf("%q: %v\n%s", args, err, text.String())
		}
		return text.String()
	}
	run(full, "signup", "ada")
	if err := os.Symlink("/dev/full", filepath.Join(dir, "ada", "default", "receipts")); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"send", "ada", "one"}, {"send", "ada", "two", "--json"}} {
		if text := run(full, args...); strings.Count(text, "parley: warning: ") != 2 {
			t.Errorf("%q warns of two things: %s", args, text)
		}
	}
	run(full, "logout")
	if _, err := os.Stat(filepath.Join(dir, "ada", "default", "device")); !os.IsNotExist(err) {
		t.Errorf("still logged in: %v", err)
	}
}

// Whoever stops a command learns from its exit code and its words whether something of it is left.
func TestStoppedBySignal(t *testing.T) {
	tier.Slow(t)
	dir := t.TempDir()
	s, err := startServers(t, dir, 1, true, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer s.stop()
	home := filepath.Join(dir, "ada")
	if out, err := parley(t, home, s.addresses(), "signup", "ada").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	// stop starts parley, waits for a first line, and gives what it says after the signal.
	stop := func(by syscall.Signal, pipe func(*exec.Cmd) (io.ReadCloser, error), servers []string, args ...string) (int, string) {
		t.Helper()
		cmd := parley(t, home, servers, args...)
		out, err := pipe(cmd)
		if err == nil {
			err = cmd.Start()
		}
		if err != nil {
			t.Fatal(err)
		}
		lines := bufio.NewReader(out)
		first, err := lines.ReadString('\n')
		if err != nil {
			t.Fatalf("%q: %v", args, err)
		}
		if err := cmd.Process.Signal(by); err != nil {
			t.Fatal(err)
		}
		rest, _ := io.ReadAll(lines)
		_ = cmd.Wait()
		return cmd.ProcessState.ExitCode(), first + string(rest)
	}
	stderr := (*exec.Cmd).StderrPipe
	stdout := (*exec.Cmd).StdoutPipe
	if out, err := parley(t, home, s.addresses(), "send", "ada", "hello").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if code, _ := stop(syscall.SIGTERM, stdout, s.addresses(), "watch"); code != exit.OK {
		t.Errorf("watch that is told to leave: exit code %d", code)
	}
	nowhere := realnettest.FreeAddresses(t, 1)
	for command, want := range map[string]int{"list": 128 + 15, "read": 128 + 15, "watch --text": exit.OK} {
		code, text := stop(syscall.SIGTERM, stderr, nowhere, strings.Fields(command)...)
		if command == "list" && !strings.HasPrefix(
			text, "parley: cannot reach any server; retrying for up to 10s\n",
		) {
			t.Errorf("list says while it waits:\n%s", text)
		}
		if code != want {
			t.Errorf("%s, stopped while no server is there: exit code %d, want %d", command, code, want)
		}
	}
	for by, want := range map[syscall.Signal]int{
		syscall.SIGTERM: exit.Unknown, syscall.SIGHUP: exit.Unknown, syscall.SIGINT: exit.Interrupted,
	} {
		code, text := stop(by, stderr, nowhere, "send", "ada", "done")
		if code != want || !strings.Contains(text, "still in the outbox") || !strings.Contains(text, "parley outbox void") {
			t.Errorf("%v: exit code %d, want %d\n%s", by, code, want, text)
		}
	}
	void := parley(t, home, nowhere, "outbox", "void", "--timeout", "10ms")
	if out, _ := void.CombinedOutput(); void.ProcessState.ExitCode() != exit.Unknown ||
		!strings.Contains(string(out), "not been cancelled yet") {
		t.Errorf("outbox void while no server is there: %v\n%s", void.ProcessState, out)
	}
	out, err := parley(t, home, s.addresses(), "outbox", "retry").CombinedOutput()
	if err != nil || strings.Count(string(out), "S[ada] done\n") != 3 {
		t.Errorf("outbox retry: %v\n%s", err, out)
	}
	if code, _ := stop(syscall.SIGTERM, stderr, nowhere, "send", "nobody", "lost"); code != exit.Unknown {
		t.Errorf("exit code %d", code)
	}
	out, err = parley(t, home, s.addresses(), "send", "ada", "next").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "failed: send nobody  lost: no such user") {
		t.Errorf("who was to get an earlier message is not there, and that is not said: %v\n%s", err, out)
	}
	stop(syscall.SIGTERM, stderr, nowhere, "send", "ada", "late")
	out, err = parley(t, home, s.addresses(), "send", "ada", "last").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "An earlier message has now been sent (message ") ||
		!strings.Contains(string(out), " in @ada).\n") {
		t.Errorf("the conversation of an earlier message is not named: %v\n%s", err, out)
	}
}
