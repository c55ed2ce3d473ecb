package client

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// A damaged outbox is kept, and all that can be read of it goes on: lines, keys and numbers on both sides
// of the damage.
func TestRepairOutbox(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "outbox")
	s := openOutbox(t, dir)
	load(t, s)
	for n := uint64(1); n <= 4; n++ {
		save(t, s, n+1, nil, n)
	}
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	whole[outboxHeader+(len(whole)-outboxHeader)/3] ^= 1 // in the second line
	writeFile(t, path, whole)
	_ = s.Close()

	lock, err := OpenFileLock(filepath.Join(dir, "lock"))
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	if _, err := OpenOutbox(path, filepath.Join(dir, "lock"), testDevice); !errors.As(err, new(*OutboxDamage)) {
		t.Fatalf("opened: %v", err)
	}
	aside, err := RepairOutbox(lock, path, testDevice)
	if err != nil {
		t.Fatal(err)
	}
	if kept, err := os.ReadFile(aside); err != nil || string(kept) != string(whole) {
		t.Errorf("%s: %v", aside, err)
	}
	same(t, "repaired", load(t, openOutbox(t, dir)), box(5, 0, 1, 3, 4))
	if again, err := RepairOutbox(lock, path, testDevice); again != "" || err != nil {
		t.Errorf("repaired again: %q, %v", again, err)
	}
}

// A client whose outbox was lost, or comes from a backup, sends each command once, in order.
func TestClientWithOldOutbox(t *testing.T) {
	cluster := newFakeCluster(t, 1)
	dir := t.TempDir()
	path := filepath.Join(dir, "outbox")
	c := newTestClient(t, Config{Servers: cluster.addresses(), Store: openTestOutbox(t, dir)})
	mustDo(t, c, send("1"))
	_ = c.Close()
	backup, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	c = newTestClient(t, Config{Servers: cluster.addresses(), Store: openTestOutbox(t, dir)})
	for _, body := range []string{"2", "3", "4"} {
		mustDo(t, c, send(body))
	}
	_ = c.Close()

	lock, err := OpenFileLock(filepath.Join(dir, "lock"))
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	for _, lose := range []func() error{
		func() error { return os.WriteFile(path, backup, 0o600) },
		func() error { return errors.Join(os.Remove(path), CreateOutbox(lock, path, testDevice)) },
	} {
		if err := lose(); err != nil {
			t.Fatal(err)
		}
		c = newTestClient(t, Config{Servers: cluster.addresses(), Store: openTestOutbox(t, dir)})
		first := c.Submit(send("a"))
		second := c.Submit(send("b"))
		for _, o := range []Outcome{<-first, <-second} {
			if o.Err != nil || o.Reply.Code != "" {
				t.Errorf("%+v", o)
			}
		}
		_ = c.Close()
	}
	wantSaid(t, cluster, "1", "2", "3", "4", "a", "b", "a", "b")
}
