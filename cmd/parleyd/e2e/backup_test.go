package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// A backup is taken from a follower under load. Restored, it is a new cluster, sound in every row, equal
// to the source at that position; all that was acknowledged before it was asked for is there, in order,
// and the cluster goes on from there.
func TestABackupUnderLoadRestores(t *testing.T) {
	tier.Nightly(t, "servers")
	tier.Again(t, "race")
	t.Parallel()
	old := cluster(t, 3)
	b := &ledger{ada: realnettest.NewPerson("ada", "", old.Addresses), bob: realnettest.NewPerson("bob", "", old.Addresses),
		acked: map[string]replica.Reply{}}
	defer b.ada.Close()
	defer b.bob.Close()
	b.ada.Signup(t)
	b.bob.Signup(t)
	var answered atomic.Int64
	stop, ended := make(chan struct{}), make(chan error, 1)
	go func() { ended <- b.load(patient(t), stop, &answered) }()
	realnettest.Until(t, "load", func() bool { return answered.Load() > 100 })

	before := answered.Load()
	file := filepath.Join(t.TempDir(), "home.backup")
	follower := (old.leader() + 1) % 3
	code, said, stderr := outcome(t, "backup", "create", file, "--data", old.Dirs[follower])
	if code != 0 {
		t.Fatalf("backup create: %d %s", code, stderr)
	}
	after := answered.Load()
	realnettest.Until(t, "load goes on", func() bool { return answered.Load() > after+50 })
	close(stop)
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
	place := regexp.MustCompile(`log entry (\d+)`).FindStringSubmatch(said)
	if place == nil {
		t.Fatalf("backup create says no position: %s", said)
	}
	for i := range old.Servers {
		old.Signal(i, syscall.SIGTERM)
	}
	for i := range old.Servers {
		old.Wait(i)
	}

	follows(t, old.Dirs[0], "an empty cluster", "--deep")
	follows(t, old.Dirs[follower], "the backup", "--since", file)

	next := restored(t, file, 3)
	for i := range next.Dirs {
		code, out, stderr := outcome(t, "verify", "--since", file, "--data", next.Dirs[i]) // the restore adds an entry
		if code != 0 || !strings.Contains(out, "The database matches") {
			t.Errorf("verify of %s against the backup at index %s: %d %s%s", name(i), place[1], code, out, stderr)
		}
	}
	next.startAll()
	next.level()
	checkRestored(t, b, next, int(before))
	next.Kill(0)
	follows(t, next.Dirs[0], "the backup", "--since", file)
	if code, _, stderr := outcome(t, "backup", "create", file+".next", "--data", next.Dirs[0]); code != 0 {
		t.Fatal(stderr)
	}
	// Another entry stands there, or none is applied yet: that depends on when the old cluster stopped.
	says(t, cli.ExitNo, "the log doesn't continue from", "verify", "--data", old.Dirs[0], "--since", file+".next")
}

// follows demands that a server's rows are what its log makes of an earlier state.
func follows(t *testing.T, dir, origin string, flags ...string) {
	t.Helper()
	code, out, stderr := outcome(t, append([]string{"verify", "--data", dir}, flags...)...)
	if code != 0 || !strings.Contains(out, "The database matches the log, replayed on "+origin) {
		t.Errorf("verify %v: %d %s%s", flags, code, out, stderr)
	}
}

// restored makes the directories of a cluster of a backup, and starts nothing.
func restored(t *testing.T, file string, n int, options ...string) *servers {
	t.Helper()
	s := serversIn(t, proctest.ServerDirs(t, n)...)
	s.Bootstrap(nil, func(i int, flags []string) string {
		if i > 0 {
			says(t, cli.ExitConfig, "was restored from a backup", append([]string{"init"}, flags...)...)
		}
		return proctest.Output(t, parleyd(append(append([]string{"backup", "restore", file}, options...), flags...)...))
	})
	return s
}

// checkRestored reads what ada said from the new cluster: a prefix of all, at least what was acknowledged
// before the backup. Who has seen more is told so, and new messages follow.
func checkRestored(t *testing.T, b *ledger, next *servers, acknowledged int) {
	t.Helper()
	again := realnettest.NewPerson("bob", "", next.Addresses)
	defer again.Close()
	r, err := again.Command(patient(t), chat.Login{Name: "bob", Takeover: true})
	if err != nil || r.Code != "" {
		t.Fatalf("log in to the new cluster: %q %v", r.Code, err)
	}
	var bodies []string
	for after := uint64(0); ; {
		r, err := again.Query(patient(t), replica.History{With: "ada", After: after, Limit: 100})
		if err != nil || r.Thread == nil {
			t.Fatalf("read from the new cluster: %q %v", r.Code, err)
		}
		for _, m := range r.Thread.Messages {
			bodies = append(bodies, m.Body)
			after = m.Seq
		}
		if after == r.Thread.Last {
			break
		}
	}
	for i, body := range bodies {
		if want := fmt.Sprintf("ada %d", i+1); body != want {
			t.Fatalf("message %d is %q, want %q", i+1, body, want)
		}
	}
	if len(bodies) < acknowledged || len(bodies) >= len(b.acked) {
		t.Errorf("%d messages are restored; %d were acknowledged before the backup, %d in all", len(bodies), acknowledged, len(b.acked))
	}
	b.bob.Close()
	b.bob.Servers = next.Addresses
	if r, err := b.bob.Query(patient(t), replica.Whoami{}); r.Code != string(replica.WrongEpoch) {
		t.Errorf("one who has seen the old cluster's future asks the new one: %q %v, want %s", r.Code, err, replica.WrongEpoch)
	}
	said, err := again.Command(patient(t), chat.Send{To: "ada", Body: "we are back"})
	if err != nil || said.Code != "" || said.Pos.Epoch < 1e12 {
		t.Errorf("the first message of the new cluster: %q at %+v, %v; want the date as its epoch", said.Code, said.Pos, err)
	}
}

// What makes no backup is refused, and nothing is written over.
func TestBackupRefusals(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := found(t, 1, "--auth", "open")
	dir := t.TempDir()
	file := filepath.Join(dir, "b")
	says(t, cli.ExitUsage, "requires exactly one FILE", "backup", "create", "--data", s.Dirs[0])
	says(t, cli.ExitUsage, "requires --data", "backup", "create", file)
	says(t, cli.ExitConfig, "is not a Parley data directory", "backup", "create", file, "--data", dir)
	if code, _, stderr := outcome(t, "backup", "create", file, "--data", s.Dirs[0]); code != 0 { // nobody runs: from the store
		t.Fatalf("backup of a server that does not run: %d %s", code, stderr)
	}
	says(t, cli.ExitConfig, "exists", "backup", "create", file, "--data", s.Dirs[0])
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for what, bad := range map[string][]byte{
		"cut short":           text[:len(text)-1],
		"extra data after":    append(append([]byte{}, text...), 'x'),
		"does not match":      append(append(append([]byte{}, text[:len(text)/2]...), text[len(text)/2]^1), text[len(text)/2+1:]...),
		"not a Parley backup": append([]byte("x"), text...),
	} {
		path := filepath.Join(dir, "bad")
		if err := os.WriteFile(path, bad, 0o600); err != nil {
			t.Fatal(err)
		}
		says(t, cli.ExitNo, what, "backup", "verify", path)
		says(t, cli.ExitNo, what, "backup", "restore", path, "--name", "n1", "--data", filepath.Join(dir, "home"))
	}
	says(t, cli.ExitConfig, "Pass another --data", "backup", "restore", file, "--name", "n1", "--data", s.Dirs[0])
	says(t, cli.ExitOK, "", "backup", "verify", file)

	// A founder of one restored cluster is not made of another backup.
	_, token, _ := outcome(t, "backup", "restore", file, "--name", "n1", "--data", filepath.Join(dir, "n1"), "--peers", "n1=127.0.0.1:1,n2=127.0.0.1:2")
	second := filepath.Join(dir, "second")
	other := found(t, 1, "--auth", "open")
	if code, _, stderr := outcome(t, "backup", "create", second, "--data", other.Dirs[0]); code != 0 {
		t.Fatal(stderr)
	}
	says(t, cli.ExitConfig, "begins with backup", "backup", "restore", second, "--name", "n2", "--data", filepath.Join(dir, "n2"), "--cluster", strings.TrimSpace(token))
}

// The log is listed without what people wrote, and every entry's place in the chain is checked.
func TestLogInspect(t *testing.T) {
	s := cluster(t, 1)
	ada := realnettest.NewPerson("ada", "", s.Addresses)
	defer ada.Close()
	ada.Signup(t)
	ada.Say(t, "ada", "nobody is to read this")
	says(t, cli.ExitConfig, "in use", "log", "inspect", "--data", s.Dirs[0])
	says(t, cli.ExitConfig, "in use", "verify", "--deep", "--data", s.Dirs[0])
	s.Signal(0, syscall.SIGTERM)
	s.Wait(0)
	code, out, stderr := outcome(t, "log", "inspect", "--data", s.Dirs[0])
	if code != 0 || !strings.Contains(out, "The log is intact") || !strings.Contains(out, "signup") || !strings.Contains(out, "send") {
		t.Errorf("log inspect: %d %s%s", code, out, stderr)
	}
	if strings.Contains(out, "nobody") {
		t.Errorf("the log shows what people wrote:\n%s", out)
	}
	says(t, cli.ExitUsage, "--limit must not be negative", "log", "inspect", "--data", s.Dirs[0], "--limit", "-1")
	says(t, cli.ExitUsage, "requires --data", "log", "inspect")
	says(t, cli.ExitUsage, "requires --data", "verify")
}
