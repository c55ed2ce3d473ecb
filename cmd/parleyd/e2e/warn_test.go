package e2e

import (
	"path/filepath"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// An administrator hears once that a server is dead, also if the leader changes meanwhile, and once that it is back.
func TestAdministratorsHearOfADeadServer(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := found(t, 3, "--auth", "open")
	start := func(i int) { s.Launch(i, parleyd("serve", "--data", s.Dirs[i], "--warn-after", "2s")) }
	for i := range 3 {
		start(i)
	}
	ada := newWriter(t, "ada", s.Addresses)
	s.on(0, "user", "role", "ada", "admin")
	s.Kill(2)
	heard := func(word string) (n int) {
		r, _ := ada.client.Ask(patient(t), replica.History{With: chat.WarningRoom}, false)
		for i := 0; r.Thread != nil && i < len(r.Thread.Messages); i++ {
			if r.Thread.Messages[i].Body == word+": n3 is not responding at "+s.Addresses[2] {
				n++
			}
		}
		return n
	}
	realnettest.Until(t, "the warning", func() bool { return heard("Warning") > 0 })
	s.Kill(0)
	start(0)
	s.leader()
	start(2)
	realnettest.Until(t, "its end", func() bool { return heard("Resolved") > 0 })
	if began, ended := heard("Warning"), heard("Resolved"); began != 1 || ended != 1 {
		t.Errorf("ada heard %d times of the warning, and %d times of its end", began, ended)
	}
}

// A server that is alone behind NAT does not reach its advertised address, and still notices that its backups fail.
func TestWarningsOfAServerBehindNAT(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := found(t, 1)
	s.Launch(0, parleyd("serve", "--data", s.Dirs[0], "--listen", realnettest.FreeAddresses(t, 1)[0], "--ballast", "0",
		"--warn-after", "1s", "--backups", filepath.Join(s.Dirs[0], "key.pem", "backups")))
	s.AwaitText(0, `topic="n1 backups"`)
}
