//go:build linux

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// Disks that fail, fill up and hang, under the real binary.

// The leader's disk hangs, and its heartbeats do not: another leads, and what is sent is acknowledged. A long hang is logged
// as a stall. When the disk is back, the same process goes on.
func TestHangingDisk(t *testing.T) {
	tier.Nightly(t, "disks")
	t.Parallel()
	mayTrace(t)
	t.Run("briefly", func(t *testing.T) { hangDisk(t, false) })
	t.Run("until it stalls", func(t *testing.T) { hangDisk(t, true) })
}

func hangDisk(t *testing.T, stalls bool) {
	s := cluster(t, 3)
	c := talk(t, s)
	c.say(5)
	victim := s.leader()
	delay := "5s"
	if stalls {
		delay = "30s"
	}
	strace := proctest.Start(t, exec.Command("strace", "-f", "-qq", "-o", "/dev/null", "-e", "trace=fsync,fdatasync",
		"-e", "inject=fsync,fdatasync:delay_enter="+delay, "-p", fmt.Sprint(s.Servers[victim].Pid())))
	defer strace.Stop(syscall.SIGTERM)
	realnettest.Until(t, "another leader", func() bool {
		if !strace.Running() {
			tier.Lacks(t, "the right to attach strace to a process: %s", strace.Log)
		}
		c.say(1)
		return s.leader() != victim
	})
	c.say(20)
	if stalls {
		realnettest.Until(t, "the stall in the log", func() bool { return strings.Contains(s.Servers[victim].Log.Tail(), "the disk is not responding") })
	}
	strace.Stop(syscall.SIGTERM) // the disk is well again
	s.level()
	c.check(realnettest.NewFeed(c.bob))
}

// A leader that stands still as a whole, in the middle of whatever it was doing, is replaced, and follows
// when it goes on.
func TestStoppedLeader(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := cluster(t, 3)
	c := talk(t, s)
	for range 2 {
		c.say(5)
		victim := s.leader()
		s.Signal(victim, syscall.SIGSTOP)
		c.say(20)
		s.Signal(victim, syscall.SIGCONT)
		s.level()
	}
	c.check(realnettest.NewFeed(c.bob))
}

// Disks of 8 MiB are written full. New messages are refused, before anything breaks; who reads reads on.
// One disk is filled to the brim by somebody else: the others go on, and its server still starts and votes.
// When there is room all are back, without anybody's help, and nothing acknowledged is lost.
func TestFullDisk(t *testing.T) {
	tier.Nightly(t, "disks")
	t.Parallel()
	s := found(t, 3, "--auth", "open", "--send-rate", "0", "--max-queue", "1000000")
	for i := range s.Dirs {
		s.Dirs[i] = onSmallDisk(t, s.Dirs[i])
	}
	s.startAll()
	c := talk(t, s)
	code, out, stderr := c.fillUntilSaid(s)
	for i := range s.Servers {
		if !s.Servers[i].Running() {
			t.Fatalf("%s ended", name(i))
		}
	}
	if code != cli.ExitNo || !strings.Contains(stderr, "Free some space") {
		t.Errorf("status: %d\n%s%s", code, out, stderr)
	}
	c.checkHistory()

	for i := range s.Dirs {
		resize(t, s.Dirs[i], 16)
	}
	for i := range s.Dirs {
		s.space(i, "ok")
	}
	victim := s.leader()
	hog := filepath.Join(filepath.Dir(s.Dirs[victim]), "hog")
	brim(t, hog)
	keepFull := func() {
		realnettest.Until(t, "a full disk", func() bool {
			if s.hasSpace(victim, "short") { // it has made room itself: it drops its search index, and cuts its log
				brim(t, hog)
			}
			return s.hasSpace(victim, "full")
		})
	}
	keepFull()
	realnettest.Until(t, "another leader", func() bool { return s.leader() != victim })
	c.say(20)
	s.Kill(victim)
	s.start(victim)
	keepFull()
	c.say(20)
	if err := os.Remove(hog); err != nil {
		t.Fatal(err)
	}
	s.space(victim, "ok")
	s.level()
	c.check(realnettest.NewFeed(c.bob))
	t.Logf("%d messages acknowledged, all there", len(c.acked))
}

// onSmallDisk moves a directory to a disk of 8 MiB.
func onSmallDisk(t *testing.T, dir string) string {
	t.Helper()
	disk := t.TempDir()
	if err := syscall.Mount("tmpfs", disk, "tmpfs", 0, "size=8m"); err != nil {
		tier.Lacks(t, "root, to mount a small disk: %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(disk, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	to := filepath.Join(disk, "data")
	copyTree(t, dir, to)
	return to
}

func resize(t *testing.T, dir string, mib int) {
	t.Helper()
	if err := syscall.Mount("tmpfs", filepath.Dir(dir), "tmpfs", syscall.MS_REMOUNT, fmt.Sprintf("size=%dm", mib)); err != nil {
		t.Fatal(err)
	}
}

// brim writes a file until there is no room left.
func brim(t *testing.T, path string) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for err == nil {
		_, err = f.Write(make([]byte, 4096))
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
}

// fill says long messages until the cluster takes no more for want of space.
func (c *conversation) fill() {
	c.t.Helper()
	for {
		body := fmt.Sprint(len(c.acked), " ", strings.Repeat("x", 3000))
		r, err := c.ada.Command(patient(c.t), chat.Send{To: "bob", Body: body})
		if err != nil {
			c.t.Fatal(err)
		}
		if r.Code == string(replica.NoSpace) {
			c.ada.DSeq-- // it left no trace
			return
		}
		if r.Code != "" || len(c.acked) > 4000 {
			c.t.Fatalf("message %d: %q", len(c.acked), r.Code)
		}
		c.acked, c.bodies = append(c.acked, r), append(c.bodies, body)
	}
}

// fillUntilSaid fills the disks until status says so: after a refusal a checkpoint may have made room again,
// but not for ever.
func (c *conversation) fillUntilSaid(s *servers) (code int, out, stderr string) {
	c.t.Helper()
	for range 50 {
		c.fill()
		code, out, stderr = outcome(c.t, "status", "--data", s.Dirs[0])
		if code != cli.ExitNoQuorum && (strings.Contains(out, "SHORT") || strings.Contains(out, "FULL")) { // a full leader hands over
			return code, out, stderr
		}
	}
	c.t.Fatalf("messages are refused for want of room, and status does not say so: %d\n%s%s", code, out, stderr)
	return code, out, stderr
}

// space waits until a server says so of its disk.
func (s *servers) space(i int, want string) {
	s.t.Helper()
	realnettest.Until(s.t, name(i)+"'s disk: "+want, func() bool { return s.hasSpace(i, want) })
}

func (s *servers) hasSpace(i int, want string) bool {
	for _, m := range status.Ask(context.Background(), s.Addresses).Members {
		if m.ID == name(i) && m.State != "down" && m.Space == want {
			return true
		}
	}
	return false
}
