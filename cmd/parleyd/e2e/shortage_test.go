//go:build linux

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// Something runs out while a server starts: it waits, says what is missing, and goes on by itself once there is enough.

// A disk is full to the last byte, and there is no ballast and no search index to give up: not even the index of the
// WAL (-shm) can be made.
func TestStartOnAFullDisk(t *testing.T) {
	tier.Nightly(t, "disks")
	t.Parallel()
	s := found(t, 3, "--auth", "open", "--send-rate", "0")
	s.Dirs[0] = onSmallDisk(t, s.Dirs[0])
	bare := func() { s.Launch(0, parleyd("serve", "--data", s.Dirs[0], "--ballast", "0", "--no-search")) }
	bare()
	s.start(1)
	s.start(2)
	c := talk(t, s)
	c.say(20)
	s.level()
	s.Kill(0)
	if err := os.Remove(filepath.Join(s.Dirs[0], "store/node.db-shm")); err != nil {
		t.Fatal(err)
	}
	hog := filepath.Join(filepath.Dir(s.Dirs[0]), "hog")
	brim(t, hog)
	since := s.Servers[0].Log.Len()
	bare()
	s.waits(0, since, "no space left on device")
	c.say(5)
	if err := os.Remove(hog); err != nil {
		t.Fatal(err)
	}
	s.level()
	s.untouched(0, since)
	c.check(realnettest.NewFeed(c.bob))
}

// A server has no file descriptor left, while it runs and when it begins anew.
func TestDescriptorsRunOut(t *testing.T) {
	tier.Nightly(t, "disks")
	s := cluster(t, 3)
	c := talk(t, s)
	c.say(20)
	victim := s.leader()
	since := s.Servers[victim].Log.Len()
	s.limit(victim, "1:")
	c.checkHistory() // reading opens the database once more
	s.waits(victim, since, "too many open files")
	c.say(20)
	s.runs(victim, since)
	s.limit(victim, "4096:")
	s.level()
	s.untouched(victim, since)
	c.check(realnettest.NewFeed(c.bob))
}

// waits waits until a server has said that it lacks something, and still runs.
func (s *servers) waits(i, since int, what string) {
	s.t.Helper()
	s.Servers[i].AwaitTextAfter(since, what)
	s.runs(i, since)
}

// runs fails the test if a server has ended.
func (s *servers) runs(i, since int) {
	s.t.Helper()
	if !s.Servers[i].Running() {
		s.t.Fatalf("%s does not wait. It said\n%s", name(i), s.Servers[i].Log.String()[since:])
	}
}

// limit sets how many descriptors a process may have, as SOFT:HARD. What it has open it keeps.
func (s *servers) limit(i int, files string) {
	s.t.Helper()
	out, err := exec.Command("prlimit", "--pid", fmt.Sprint(s.Servers[i].Pid()), "--nofile="+files).CombinedOutput()
	if err != nil {
		tier.Lacks(s.t, "prlimit, and root to raise a limit again: %v %s", err, out)
	}
}
