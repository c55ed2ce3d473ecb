package released

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/realnet/realnettest"
)

// unpack gives a directory with all that commit 0423539 stored: three servers (n1 to n3) that were killed while people
// talked, the directories of five people, a backup and a history.
func unpack(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if out, err := exec.Command("tar", "-xzof", "testdata/0423539/data.tar.gz", "-C", dir).CombinedOutput(); err != nil {
		t.Fatalf("tar: %v\n%s", err, out)
	}
	return dir
}

// releasedAddresses stand in the released servers' directories and cannot be chosen.
var releasedAddresses = []string{"127.0.0.1:26101", "127.0.0.1:26102", "127.0.0.1:26103"}

// reserve waits until no other test on this machine runs the released servers. It holds the port before theirs as a lock.
func reserve(t *testing.T) {
	t.Helper()
	realnettest.Until(t, "another test that uses 127.0.0.1:26100", func() bool {
		lock, err := net.Listen("tcp", "127.0.0.1:26100")
		if err == nil {
			t.Cleanup(func() { lock.Close() })
		}
		return err == nil
	})
	for _, address := range releasedAddresses {
		l, err := net.Listen("tcp", address)
		if errors.Is(err, syscall.EADDRINUSE) {
			t.Fatalf("%s is in use: end the program that listens there. The released servers have this address in their data", address)
		} else if err != nil {
			t.Fatal(err)
		}
		l.Close()
	}
}

// Servers and people of 0423539 go on with today's commands where they were killed: nothing is missing, twice or out of order.
func TestReleasedServersAndPeople(t *testing.T) {
	t.Parallel()
	reserve(t)
	promised(t, dataOpens)
	dir := unpack(t)
	s := newServers(t, []string{filepath.Join(dir, "n1"), filepath.Join(dir, "n2"), filepath.Join(dir, "n3")}, releasedAddresses)
	who := func(home string) person {
		return person{t: t, version: today, home: filepath.Join(dir, home), servers: releasedAddresses}
	}
	ada, bob, cleo := who("home-ada"), who("home-bob"), who("home-cleo")

	s.startAll(today)
	if v := s.level(today, 3); v.Health != "ok" || v.Members[0].Accounts != 4 {
		t.Errorf("the servers are %s with %d accounts, want ok with 4", v.Health, v.Members[0].Accounts)
	}

	// Ada's last message had no answer when she was killed.
	const unanswered = "never answered in this life"
	if out := ada.parley("outbox"); strings.Count(out, "\n") != 1 || !strings.Contains(out, unanswered) {
		t.Errorf("ada's outbox has\n%swant one send: %s", out, unanswered)
	}
	ada.parley("outbox", "retry")
	if out := ada.parley("outbox") + ada.parley("outbox", "retry"); out != "" {
		t.Errorf("ada's outbox is settled, and has\n%s", out)
	}

	// Bob has what he had, object by object, and ada's last message once.
	want, err := os.ReadFile(filepath.Join(dir, "bob-ada.json"))
	if err != nil {
		t.Fatal(err)
	}
	got := bob.parley("history", "ada", "--limit", "100", "--json")
	sameObjects(t, got, string(want), unanswered)

	// What came for cleo while she was away is printed once.
	var missed strings.Builder
	for i := range 15 {
		fmt.Fprintf(&missed, "R[ada] for the absent %d\n", i+1)
	}
	if got := cleo.parley("read"); got != missed.String() {
		t.Errorf("cleo reads\n%swant\n%s", got, missed.String())
	}
	if got := cleo.parley("read"); got != "" {
		t.Errorf("cleo reads again\n%s", got)
	}

	// Dan deleted his account, and made another one on another device.
	if r := who("home-dan").ends(77, "whoami"); !strings.Contains(r.errors, "not logged in") {
		t.Errorf("dan's first device is told\n%s", r.errors)
	}
	dan := who("home-dan2")
	if got := dan.parley("whoami"); !strings.HasPrefix(got, "dan on ") {
		t.Errorf("dan's second device is %s", got)
	}
	if got := dan.parley("history", "ada"); strings.Count(got, "\n") != 1 || !strings.HasSuffix(got, "S[ada] back again\n") {
		t.Errorf("dan has sent\n%swant one message: back again", got)
	}

	// The cluster can lose one, which finds its place again.
	if code := s.end(0, syscall.SIGKILL); code != -1 {
		t.Errorf("n1 had ended by itself, with exit code %d", code)
	}
	ada.parley("send", "bob", "without n1")
	s.level(today, 2)
	s.start(0, today)
	s.level(today, 3)
	sameObjects(t, bob.parley("history", "ada", "--limit", "100", "--json"), got, "without n1")
}

// sameObjects demands the JSON objects of an earlier version, line by line, and one more message. Objects may have gained
// fields; those of old have their values.
func sameObjects(t *testing.T, got, want, last string) {
	t.Helper()
	objects, wanted := objectsOf(t, got), objectsOf(t, want)
	if len(objects) != len(wanted)+1 {
		t.Fatalf("%d messages, want %d and %q:\n%s", len(objects), len(wanted), last, got)
	}
	for i, object := range wanted {
		for name, value := range object {
			if objects[i][name] != value {
				t.Errorf("message %d has %s %v, want %v", i+1, name, objects[i][name], value)
			}
		}
	}
	if body := objects[len(wanted)]["body"]; body != last {
		t.Errorf("the last message is %q, want %q", body, last)
	}
}

// A backup of 0423539 verifies, and a new cluster begins with all that is in it.
func TestReleasedBackup(t *testing.T) {
	t.Parallel()
	promised(t, dataOpens)
	backup := filepath.Join(unpack(t), "backup.parley")
	r := finish(t, today.parleyd("backup", "verify", backup))
	for _, want := range []string{"account 5,", "message 49,", "verified"} {
		if r.code != 0 || !strings.Contains(r.out, want) {
			t.Errorf("backup verify: exit code %d, want 0 and %q in\n%s%s", r.code, want, r.out, r.errors)
		}
	}
	s := found(t, today, 3, "backup restore "+backup)
	s.startAll(today)
	if v := s.level(today, 3); v.Members[0].Accounts != 4 { // the fifth is deleted, and its row stays
		t.Errorf("%d accounts can log in to the new cluster, want 4", v.Members[0].Accounts)
	}
	for i := range s.dirs {
		s.end(i, syscall.SIGTERM)
	}
	r = finish(t, today.parleyd("backup", "create", backup+".again", "--data", s.dirs[0]))
	if r.code != 0 || !strings.Contains(r.out, "account 5,") || !strings.Contains(r.out, "message 49,") {
		t.Errorf("the new cluster's backup: exit code %d, want 5 accounts and 49 messages in\n%s%s", r.code, r.out, r.errors)
	}
}

// A history that was recorded with 0423539 gets the same verdict.
func TestReleasedHistory(t *testing.T) {
	promised(t, dataOpens)
	dir := unpack(t)
	judge := person{t: t, version: today, home: dir}
	if got := judge.parley("check", filepath.Join(dir, "history.jsonl")); !strings.HasPrefix(got, "PASS  412 operations, 0 unknown") {
		t.Errorf("want a pass with 412 operations, got\n%s", got)
	}
}
