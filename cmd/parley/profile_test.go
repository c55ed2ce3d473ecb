package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Two processes share a profile whatever their environments: cron has no XDG_RUNTIME_DIR, a terminal has one.
func TestProfileInTwoEnvironments(t *testing.T) {
	dir := t.TempDir()
	s, err := startServers(t, dir, 1, true, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer s.stop()
	run := func(runtime, stdin string, args ...string) (wait func() string) {
		cmd := parley(t, "", s.addresses(), args...)
		cmd.Env = append(cmd.Env, "HOME="+dir, "XDG_STATE_HOME=", "XDG_CONFIG_HOME=", "XDG_RUNTIME_DIR="+runtime)
		var out bytes.Buffer
		cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &out, &out
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		return func() string {
			if err := cmd.Wait(); err != nil {
				t.Errorf("%q: %v\n%s", args, err, out.String())
			}
			return out.String()
		}
	}
	run("", "", "signup", "ada")()
	lines := strings.Repeat("line\n", 40)
	cron := run("", lines, "send", "-q", "ada", "--lines")
	run(filepath.Join(dir, "runtime"), lines, "send", "-q", "ada", "--lines")()
	cron()
	if n := strings.Count(run("", "", "history", "ada", "--limit", "0")(), "\n"); n != 80 {
		t.Errorf("%d messages, want 80", n)
	}
}

// Nothing is read from or written to the directory in which parley happens to be started.
func TestPlacesAreAbsolute(t *testing.T) {
	for _, env := range []map[string]string{
		{"XDG_STATE_HOME": "/state"},
		{"XDG_STATE_HOME": "/state", "HOME": "."},
		{"HOME": "/home/ada", "XDG_STATE_HOME": "state", "XDG_CONFIG_HOME": "config", "XDG_RUNTIME_DIR": "run"},
	} {
		p, err := findPlaces(func(name string) string { return env[name] })
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range append(p.released, p.state, p.configFile()) {
			if path != "" && !filepath.IsAbs(path) {
				t.Errorf("%v: %s", env, path)
			}
		}
	}
	for _, home := range []string{"", "here"} {
		if p, err := findPlaces(func(name string) string { return map[string]string{"HOME": home}[name] }); err == nil {
			t.Errorf("HOME=%q: %+v", home, p)
		}
	}
}

// A runtime directory that cannot be written, and one that is somebody else's, keep nobody from using the profile.
func TestLockWithoutRuntimeDirectory(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for i, runtime := range []string{file, "/proc/no/such", dir} {
		env := map[string]string{"HOME": filepath.Join(dir, fmt.Sprint(i)), "XDG_RUNTIME_DIR": runtime}
		p, err := findPlaces(func(name string) string { return env[name] })
		if err != nil {
			t.Fatal(err)
		}
		if _, err := openProfile(p, "default"); err != nil {
			t.Fatal(err)
		}
		lock, err := p.lock("default", "outbox")
		if err != nil {
			t.Fatal(err)
		}
		defer lock.Close()
		if mine, err := lock.TryLock(); !mine || err != nil {
			t.Errorf("runtime directory %s: %t, %v", runtime, mine, err)
		}
	}
}

// A command that began before somebody else logged out and in again leaves the new device's outbox alone.
func TestOutboxOfNextDevice(t *testing.T) {
	p := places{state: filepath.Join(t.TempDir(), "state")}
	next, err := openProfile(p, "default")
	if err != nil {
		t.Fatal(err)
	}
	if err := next.draw("ada", "first"); err != nil {
		t.Fatal(err)
	}
	before, err := openProfile(p, "default")
	if err != nil {
		t.Fatal(err)
	}
	if err := next.draw("ada", "second"); err != nil {
		t.Fatal(err)
	}
	open := func(p *profile) error {
		box, aside, err := p.openOutbox()
		if err == nil {
			box.Close()
		}
		if aside != "" {
			t.Errorf("the outbox was moved to %s", aside)
		}
		return err
	}
	if err := open(next); err != nil {
		t.Fatal(err)
	}
	if err := open(before); err == nil {
		t.Error("the first device has the outbox of the second")
	}
	if err := open(next); err != nil {
		t.Error(err)
	}
}
