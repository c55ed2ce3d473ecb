//go:build unix

package e2e

import (
	"archive/zip"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/testing/tier"
	"parley/realnet/client"
	"parley/realnet/realnettest"
)

var messagesAfterSnapshot = []string{"first note", "second note", "last note"}

// rolledBackLeader is a cluster whose leader was restored from a snapshot. Only holder is running, and only holder has
// messagesAfterSnapshot.
type rolledBackLeader struct {
	*servers
	restored, laggard, holder int
	ada                       *client.Client
}

func rollBackLeader(t *testing.T) rolledBackLeader {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s := cluster(t, 3)
	ada, err := client.New(client.Config{Servers: s.Addresses, Device: session.DeviceID{1}})
	must(err)
	t.Cleanup(func() { ada.Close() })
	_, err = ada.Do(patient(t), chat.Signup{Name: "ada"})
	must(err)
	s.level()
	leader := s.leader()
	c := rolledBackLeader{servers: s, restored: leader, laggard: (leader + 1) % 3, holder: (leader + 2) % 3, ada: ada}
	s.Kill(c.laggard)
	snapshot := filepath.Join(t.TempDir(), "snapshot")
	s.Signal(leader, syscall.SIGSTOP)
	copyRunning(t, s.Dirs[leader], snapshot)
	s.Signal(leader, syscall.SIGCONT)
	for _, body := range messagesAfterSnapshot {
		_, err = ada.Do(patient(t), chat.Send{To: "ada", Body: body})
		must(err)
	}
	s.Kill(leader)
	must(os.RemoveAll(s.Dirs[leader]))
	must(os.Rename(snapshot, s.Dirs[leader]))
	return c
}

func TestRolledBackLeaderWaitsForASlowPeer(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := rollBackLeader(t)
	logged := c.Servers[c.restored].Log.Len()
	c.Signal(c.holder, syscall.SIGSTOP)
	c.start(c.restored)
	c.start(c.laggard)
	c.Servers[c.restored].AwaitTextAfter(logged, "waiting before voting")
	c.Signal(c.holder, syscall.SIGCONT)
	r, err := c.ada.Ask(patient(t), replica.History{With: "ada", Limit: 10}, false)
	if err != nil || r.Thread == nil || len(r.Thread.Messages) != len(messagesAfterSnapshot) {
		t.Errorf("history: %+v, code %q, %v", r.Thread, r.Code, err)
	}
}

func TestOnlyCopyCanBeRetrievedAfterARollback(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := rollBackLeader(t)
	term := func() uint64 {
		var highest uint64
		for _, m := range status.Ask(t.Context(), c.Addresses).Members {
			highest = max(highest, m.Term)
		}
		return highest
	}
	var holdersTerm uint64
	realnettest.Until(t, "the holder's term", func() bool { holdersTerm = term(); return holdersTerm > 0 })
	c.Kill(c.holder)
	c.start(c.restored)
	c.start(c.laggard)
	for leader := c.leader(); term() <= holdersTerm; leader = c.leader() { // otherwise the holder could still win
		outcome(t, "lead", name(c.restored+c.laggard-leader), "--data", c.Dirs[leader])
	}
	says(t, cli.ExitOK, "", "set", "max-body", "1000", "--data", c.Dirs[c.laggard])
	for range 2 { // a supervisor may restart it
		says(t, cli.ExitDisk, "parleyd recover --trial", "serve", "--data", c.Dirs[c.holder])
	}

	dir := filepath.Join(t.TempDir(), "copy")
	export := filepath.Join(t.TempDir(), "lost.zip")
	copyRunning(t, c.Dirs[c.holder], dir)
	says(t, cli.ExitOK, "", "recover", "--trial", "--advertise", realnettest.FreeAddresses(t, 1)[0], "--data", dir)
	c.Launch(c.holder, parleyd("serve", "--data", dir, "--web", "off"))
	realnettest.Until(t, "the export", func() bool {
		code, _, _ := outcome(t, "export", export, "--private", "--data", dir)
		return code == cli.ExitOK
	})
	archive, err := zip.OpenReader(export)
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	var text strings.Builder
	for _, f := range archive.File {
		content, _ := fs.ReadFile(archive, f.Name) // directories have none
		text.Write(content)
	}
	for _, body := range messagesAfterSnapshot {
		if !strings.Contains(text.String(), body) {
			t.Errorf("%q is missing from the export", body)
		}
	}
}
