package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/realnettest"
)

// downCluster is three servers that have met, and are all down.
func downCluster(t *testing.T) *servers {
	s := cluster(t, 3)
	s.level()
	for i := range s.Servers {
		s.Kill(i)
	}
	return s
}

// startAndWait starts a server, and waits until it answers.
func (s *servers) startAndWait(i int) {
	s.t.Helper()
	s.start(i)
	realnettest.Until(s.t, name(i)+" to answer", func() bool {
		_, err := realnet.AskStatus(patient(s.t), s.Addresses[i])
		return err == nil
	})
}

// superseded waits until a server has stopped for good. It has known no leader since its log was so long.
func (s *servers) superseded(i, since int) {
	s.t.Helper()
	code := s.Wait(i)
	log := s.Servers[i].Log.String()[since:]
	if code != cli.ExitConfig || !strings.Contains(log, "stopped permanently") || strings.Contains(log, "leader elected") {
		s.t.Errorf("%s ended with %d:\n%s", name(i), code, log)
	}
	if !strings.Contains(log, "parleyd backup create FILE --data "+s.Dirs[i]+" saves") {
		s.t.Errorf("the hint of %s lacks its directory:\n%s", name(i), log)
	}
}

// returns starts old servers together, and wants them all to stop for good.
func (s *servers) returns(old ...int) {
	s.t.Helper()
	var since []int
	for _, i := range old {
		since = append(since, s.Servers[i].Log.Len())
		s.start(i)
	}
	for n, i := range old {
		s.superseded(i, since[n])
	}
}

// warns waits until the status of a server has a warning with the text, or with want false until it has none.
func (s *servers) warns(i int, text string, want bool) {
	s.t.Helper()
	realnettest.Until(s.t, "the warning on "+text, func() bool {
		keys, _ := realnet.ReadKeys(s.Dirs[i])
		r, err := keys.AskStatus(patient(s.t), s.Addresses[i])
		return err == nil && want == slices.ContainsFunc(r.GetWarnings(), func(w string) bool {
			return strings.Contains(w, text)
		})
	})
}

// n3 is recovered twice, the second time at a new address. n1 stops, stays off when the successor is away, tells n2,
// and keeps its data. If it is recovered too, both clusters run, and warn.
func TestOldServersStopForGood(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := downCluster(t)
	s.on(2, "recover")
	s.Addresses[2] = realnettest.FreeAddresses(t, 1)[0]
	s.on(2, "recover", "--advertise", s.Addresses[2])
	s.startAndWait(2)
	s.returns(0)
	s.warns(2, "n1 of the old cluster was started", true)

	says(t, cli.ExitConfig, "stopped permanently", "status", "--data", s.Dirs[0])

	s.Kill(2)
	since := s.Servers[1].Log.Len()
	s.startAndWait(1)
	s.returns(0)
	s.superseded(1, since)

	s.on(0, "backup", "create", filepath.Join(t.TempDir(), "backup"))
	s.on(0, "recover")
	s.start(0)
	s.start(2)
	s.warns(2, "was also recovered", true)
}

// A backup that is restored at a member's address stops the old servers when they return, before they elect a leader.
func TestRestoreAtAnOldAddressStopsOldServers(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := downCluster(t)
	file := filepath.Join(t.TempDir(), "backup")
	s.on(0, "backup", "create", file)
	restored := s.machine(s.Addresses[2])
	s.on(restored, "backup", "restore", file, "--name", "n1", "--peers", "n1="+s.Addresses[2])
	s.startAndWait(restored)
	s.returns(0, 1)
}

// Neither a recovered copy nor a backup at the address of a member that is down stops a cluster that
// runs, also after its restart.
func TestDrillsStopNobody(t *testing.T) {
	tier.Nightly(t, "servers")
	t.Parallel()
	s := downCluster(t)
	file := filepath.Join(t.TempDir(), "backup")
	s.on(0, "backup", "create", file)
	copied := s.machine()
	if err := os.Remove(filepath.Join(s.Dirs[2], "admin.sock")); err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
	copyTree(t, s.Dirs[2], s.Dirs[copied])
	if err := errors.Join(os.Remove(
		filepath.Join(s.Dirs[copied], "contact.json"),
	), setup.Remember(s.Dirs[copied], setup.Remembered{"backups": t.TempDir()})); err != nil {
		t.Fatal(err) // version 0.2 leaves no such file, so nothing shows that this is a copy
	}
	s.on(copied, "recover", "--advertise", s.Addresses[copied])
	if r, err := setup.Recall(s.Dirs[copied]); r["backups"] != "" || r["spare-earlier-backups"] == "" {
		t.Errorf("the copy remembers %v, %v: it would delete the original's backups", r, err)
	}
	s.startAndWait(copied)
	s.start(0)
	s.start(1)
	old := serversAt(t, s.Dirs[:2], s.Addresses[:2])
	old.Servers = s.Servers[:2]
	old.leader()

	restored := s.machine(s.Addresses[2])
	s.on(restored, "backup", "restore", file, "--name", "n1", "--peers", "n1="+s.Addresses[2])
	s.start(restored)
	s.AwaitText(0, "is treated as a test")
	s.warns(restored, "n1 of the old cluster is still running", true)
	s.Kill(0)
	s.Kill(1)
	s.warns(restored, "n1 of the old cluster is still running", false)
	s.startAndWait(0)
	s.start(1)
	old.Servers = s.Servers[:2]
	old.leader()
}
