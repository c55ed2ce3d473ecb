package profile

import (
	"path/filepath"
	"testing"

	"parley/realnet/client"
)

// Nothing is read from or written to the directory in which parley happens to be started.
func TestPlacesAreAbsolute(t *testing.T) {
	for _, env := range []map[string]string{
		{"XDG_STATE_HOME": "/state"},
		{"XDG_STATE_HOME": "/state", "HOME": "."},
		{"HOME": "/home/ada", "XDG_STATE_HOME": "state", "XDG_CONFIG_HOME": "config", "XDG_RUNTIME_DIR": "run"},
	} {
		p, err := FindDirs(func(name string) string { return env[name] })
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range []string{p.State, p.ConfigFile()} {
			if path != "" && !filepath.IsAbs(path) {
				t.Errorf("%v: %s", env, path)
			}
		}
	}
	for _, home := range []string{"", "here"} {
		if p, err := FindDirs(func(name string) string { return map[string]string{"HOME": home}[name] }); err == nil {
			t.Errorf("HOME=%q: %+v", home, p)
		}
	}
}

// A profile's lock excludes 0.8, which locks the same file.
func TestLockExcludesTheLastRelease(t *testing.T) {
	p := Dirs{State: filepath.Join(t.TempDir(), "state")}
	if _, err := Open(p, "default"); err != nil {
		t.Fatal(err)
	}
	lock, err := p.lock("default", "outbox")
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	released, err := client.OpenFileLock(filepath.Join(p.State, "default", "outbox.lock"))
	if err != nil {
		t.Fatal(err)
	}
	defer released.Close()
	if err := released.Lock(); err != nil {
		t.Fatal(err)
	}
	if mine, err := lock.TryLock(); mine || err != nil {
		t.Errorf("TryLock: %t, %v", mine, err)
	}
}

// A command that began before somebody else logged out and in again leaves the new device's outbox alone.
func TestOutboxOfNextDevice(t *testing.T) {
	p := Dirs{State: filepath.Join(t.TempDir(), "state")}
	next, err := Open(p, "default")
	if err != nil {
		t.Fatal(err)
	}
	if err := next.NewDevice("ada", "first"); err != nil {
		t.Fatal(err)
	}
	before, err := Open(p, "default")
	if err != nil {
		t.Fatal(err)
	}
	if err := next.NewDevice("ada", "second"); err != nil {
		t.Fatal(err)
	}
	open := func(p *Profile) error {
		box, aside, err := p.OpenOutbox()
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
