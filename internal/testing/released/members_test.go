package released

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// A released cluster is upgraded while somebody writes with the released client. n3 dies before its turn,
// and is replaced.
func TestReplaceAfterUpgrade(t *testing.T) {
	tier.Nightly(t, "promises")
	old := latest(t).commands(t)
	s := found(t, old, 3, "init", "--auth", "open", "--send-rate", "0", "--max-queue", "1000000")
	s.startAll(old)
	s.leader(old)
	dir := t.TempDir()
	ada := person{t: t, version: old, home: filepath.Join(dir, "ada"), servers: s.Addresses}
	bob := person{t: t, version: today, home: filepath.Join(dir, "bob"), servers: s.Addresses}
	ada.parley("signup", "ada")
	bob.parley("signup", "bob")
	adas := talk(ada, "bob", filepath.Join(dir, "history"))
	parleyd := func(want string, args ...string) string {
		t.Helper()
		r := proctest.Run(t, today.command(s.t, "parleyd", args...))
		if !strings.Contains(r.Stdout+r.Stderr, want) {
			t.Fatalf("parleyd %q: exit code %d, want %q in\n%s", args, r.Code, want, r.Stdout+r.Stderr)
		}
		adas.more(10)
		return r.Stdout
	}
	for i := range 2 {
		s.Stop(i, syscall.SIGTERM)
		s.start(i, today)
		realnettest.Until(t, "the new version", func() bool {
			return strings.Count(s.Log(i), "server started") == 2
		})
		adas.more(20)
	}
	realnettest.Until(t, "bob to count as absent", func() bool {
		return strings.Contains(s.Log(0)+s.Log(1), "lease expired")
	})
	s.Stop(2, syscall.SIGKILL)
	token := parleyd("parleyd://", "invite", "server", "--instead-of", "n3", "--data", s.Dirs[0])
	s.Dirs[2] = filepath.Join(filepath.Dir(s.Dirs[2]), "n4")
	parleyd("Created server n4", "join", token, "--no-serve", "--data", s.Dirs[2], "--listen", s.Addresses[2])
	s.start(2, today)
	s.AwaitText(2, `"voters [n1 n2 n4]"`)
	parleyd("n4 is now the leader", "lead", "n4", "--data", s.Dirs[0])
	parleyd("needs 2 of its 2 voters", "members", "remove", "n1", "--data", s.Dirs[2])
	parleyd("closed", "set", "registration", "closed", "--data", s.Dirs[1])
	sent := adas.stop()
	received(t, bob.parley("read", "--json"), "ada", sent)
}
