package e2e

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
)

// on runs a command on a server, wants it to work, and gives its output.
func (s *servers) on(i int, args ...string) string {
	s.t.Helper()
	code, stdout, stderr := outcome(s.t, append(args, "--data", s.Dirs[i])...)
	// on a busy machine a server may seem to be down
	for tries := 0; tries < 5 && (code == cli.ExitNoServer || code == cli.ExitNo); tries++ {
		code, stdout, stderr = outcome(s.t, append(args, "--data", s.Dirs[i])...)
	}
	if code != 0 {
		s.t.Fatalf("parleyd %q on %s: %d %s", args, name(i), code, stderr)
	}
	return stdout
}

// machine adds a place for a server, at a free address unless one is given.
func (s *servers) machine(address ...string) int {
	s.Addresses = append(s.Addresses, append(address, realnettest.FreeAddresses(s.t, 1)...)[0])
	s.Dirs = append(s.Dirs, filepath.Join(filepath.Dir(s.Dirs[0]), name(len(s.Dirs))))
	s.Servers = append(s.Servers, nil)
	return len(s.Dirs) - 1
}

// alone starts a cluster of one, and gives the token that init prints.
func alone(t testing.TB) (*servers, string) {
	s := serversIn(t, filepath.Join(t.TempDir(), "n1"))
	token := s.on(0, "init", "--listen", s.Addresses[0], "--auth", "open", "--send-rate", "0", "--max-queue", "1000000")
	s.start(0)
	return s, token
}

// join starts a new server, and waits until it has its id.
func (s *servers) join(token string, address ...string) int {
	s.t.Helper()
	i := s.machine(address...)
	cmd := parleyd("join", "--data", s.Dirs[i], "--listen", s.Addresses[i], "--share", "100")
	cmd.Stdin = strings.NewReader("\ufeff\r\n" + token)
	s.Launch(i, cmd)
	s.AwaitText(i, "server started")
	return i
}

// vote waits until exactly these servers are members, vote, and follow one leader.
func (s *servers) vote(voters ...int) {
	s.t.Helper()
	realnettest.Until(s.t, fmt.Sprint("voters ", voters), func() bool {
		v := status.Ask(context.Background(), s.Addresses[voters[0]:][:1])
		return v.Leader != "" && slices.EqualFunc(v.Members, voters, func(m status.MemberView, i int) bool {
			return m.Address == s.Addresses[i] && m.Role == "voter" &&
				status.AskOne(context.Background(), m.Address, trust.ClusterKeys{}).Leader != ""
		})
	})
}

// move starts a server again at another address.
func (s *servers) move(i int, flags ...string) {
	if s.Servers[i].Running() {
		s.Signal(i, syscall.SIGTERM)
		s.Wait(i)
	}
	s.Addresses[i] = realnettest.FreeAddresses(s.t, 1)[0]
	s.Launch(i, parleyd(append([]string{"serve", "--data", s.Dirs[i], "--share", "100", "--advertise", s.Addresses[i]},
		flags...)...))
}

// writer sends numbered messages to itself with the real client. No request may fail.
type writer struct {
	client *client.Client
	name   string

	mu      sync.Mutex
	acked   int
	longest time.Duration
	failed  error
}

func newWriter(t *testing.T, name string, addresses []string) *writer {
	cfg := client.Config{Servers: slices.Clone(addresses), Timeout: realnettest.Patience, FollowRestore: true}
	rand.Read(cfg.Device[:])
	rand.Read(cfg.Secret[:])
	client, err := client.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	if r, err := client.Do(patient(t), chat.Signup{Name: name, Token: sha256.Sum256(cfg.Secret[:])}); err != nil ||
		r.Code != "" {
		t.Fatalf("sign up: %q %v", r.Code, err)
	}
	return &writer{client: client, name: name}
}

func (w *writer) write(ctx context.Context) {
	pace := time.NewTicker(5 * time.Millisecond)
	defer pace.Stop()
	for ; ctx.Err() == nil && w.failed == nil; <-pace.C {
		begin := time.Now()
		r, err := w.client.Do(context.Background(), chat.Send{To: w.name, Body: fmt.Sprint(w.acked + 1)})
		w.mu.Lock()
		w.acked = w.acked + 1
		w.longest = max(w.longest, time.Since(begin))
		if err != nil || r.Result.Seq != uint64(w.acked) {
			w.failed = fmt.Errorf("message %d of %s is number %d: %q %v", w.acked, w.name, r.Result.Seq, r.Code, err)
		}
		w.mu.Unlock()
	}
}

// goesOn waits for more messages, and gives the longest that one took since the last call.
func (w *writer) goesOn(t *testing.T) (longest time.Duration) {
	t.Helper()
	from := -1
	realnettest.Until(t, "more messages", func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.failed != nil {
			t.Fatal(w.failed)
		}
		longest = max(longest, w.longest)
		w.longest = 0
		if from < 0 {
			from = w.acked
		}
		return w.acked >= from+5
	})
	return longest
}

// compare wants every acknowledged message, once and in order.
func (w *writer) compare(t *testing.T) {
	for n := 0; n < w.acked; {
		r, err := w.client.Ask(patient(t), replica.History{With: w.name, After: uint64(n), Limit: 500}, false)
		if err != nil || r.Thread == nil || r.Thread.Last != uint64(w.acked) {
			t.Fatalf("%d messages of %s were acknowledged: %q %v", w.acked, w.name, r.Code, err)
		}
		for _, m := range r.Thread.Messages {
			if n++; m.Body != fmt.Sprint(n) {
				t.Fatalf("message %d of %s is %q", n, w.name, m.Body)
			}
		}
	}
}

// While people write, a cluster grows, shrinks, gets new machines and addresses, and loses its majority. They were told
// the first server's address only. With -v it says how long they had to wait in each step.
func TestMembersChangeUnderLoad(t *testing.T) {
	tier.Nightly(t, "servers")
	t.Parallel()
	s, token := alone(t)
	writers := []*writer{newWriter(t, "ada", s.Addresses), newWriter(t, "bob", s.Addresses)}
	step := func(what string, do func()) {
		t.Helper()
		ctx, stop := context.WithCancel(t.Context())
		var writing sync.WaitGroup
		defer writing.Wait()
		defer stop()
		for _, w := range writers {
			writing.Go(func() { w.write(ctx) })
		}
		do()
		t.Logf("%-28s longest pause %v", what, max(writers[0].goesOn(t), writers[1].goesOn(t)).Round(time.Millisecond))
	}
	invite := func(i int, flags ...string) string { return s.on(i, append([]string{"invite", "server"}, flags...)...) }
	step("one to three", func() { s.vote(0, s.join(token), s.join(token)) })
	step("three to five", func() { s.vote(0, 1, 2, s.join(invite(1)), s.join(invite(2))) })
	step("five to three", func() {
		says(t, cli.ExitOK, "needs 2 of its 3 voters", "members", "remove", "n2", "n3", "--data", s.Dirs[1])
		s.AwaitText(2, "was removed")
	})
	step("replace the running leader", func() {
		s.on(3, "lead", "n1")
		s.vote(3, 4, s.join(invite(3, "--instead-of", "n1")))
	})
	step("replace the killed leader", func() {
		s.on(4, "lead", "n4")
		s.Kill(3)
		s.vote(4, 5, s.join(invite(4, "--instead-of", "n4"), s.Addresses[3]))
	})
	for _, i := range []int{4, 5, 6} {
		step("new address for "+name(i), func() { s.move(i); s.vote(4, 5, 6) })
	}
	step("lose two of three, recover", func() {
		s.Kill(4)
		writers[0].goesOn(t) // from now on n7 has all that is acknowledged
		s.Kill(5)
		s.Kill(6)
		s.on(6, "recover")
		s.start(6)
	})
	step("one to three again", func() { s.vote(6, s.join(invite(6)), s.join(invite(6))) })
	step("three to one", func() { s.on(8, "members", "remove", "n7", "n8") })
	for _, w := range writers {
		w.compare(t)
		t.Logf("all %d messages of %s are there", w.acked, w.name)
	}
}

// What would harm the cluster, or cannot work, is refused with the way out.
func TestChangesThatAreRefused(t *testing.T) {
	tier.Nightly(t, "servers")
	tier.Again(t, "race")
	t.Parallel()
	s, token := alone(t)
	n1 := "--data=" + s.Dirs[0]
	spare := "--data=" + t.TempDir()
	listen := func() string { return "--listen=" + realnettest.FreeAddresses(t, 1)[0] }
	s.join(token)
	realnettest.Until(t, "a learner that waits", func() bool {
		return strings.Contains(s.on(0, "members"), "becomes a voter when a second")
	})
	says(t, cli.ExitNo, "is not a voter", "lead", "n2", n1)
	says(t, cli.ExitNo, "no voter would be left", "members", "remove", "n1", n1)
	says(t, cli.ExitNo, "n9 is not in the cluster", "members", "remove", "n9", n1)
	says(t, cli.ExitNo, "--instead-of n2", "join", token, spare, "--no-serve", listen(), "--advertise", s.Addresses[1])
	says(t, cli.ExitUsage, "incomplete or corrupt", "join", token[:len(token)-3], spare)
	says(t, cli.ExitConfig, "requires an empty directory", "join", token, n1, listen())
	says(t, cli.ExitOK, "has already joined the cluster.", "join", token, "--no-serve", "--data", s.Dirs[1])
	s.vote(0, 1, s.join(token))
	says(t, cli.ExitNo, "this token has been used", "join", token, spare, "--no-serve", listen())
	s.Kill(2)
	realnettest.Until(t, "n3 to be missed", func() bool {
		v := status.Ask(t.Context(), s.Addresses)
		return v.Size == 3 && v.Members[2].HeardMs > 300
	})
	says(t, cli.ExitNo, "no majority without n3", "members", "remove", "n2", n1)
	for range 2 {
		says(t, cli.ExitOK, "needs 2 of its 2 voters", "members", "remove", "n3", n1)
		says(t, cli.ExitConfig, "parleyd join", "serve", "--data", s.Dirs[2])
	}
	says(t, cli.ExitConfig, "was removed", "recover", "--data", s.Dirs[2])
	for _, address := range []string{
		"0.0.0.0:22801", "[::]:1", ":22801", "127.0.0.1:0", "127.0.0.1:70000", " 127.0.0.1:1", "::1:2056",
	} {
		says(t, cli.ExitUsage, address, "init", "--name", "n1", "--peers", "n1="+address, spare)
		says(t, cli.ExitUsage, address, "init", "--advertise", address, spare)
		says(t, cli.ExitUsage, address, "serve", "--advertise", address, n1)
	}
}

// A newcomer that has lost the answer gets the same id again. Without the code nobody gets one.
func TestJoinNeedsItsCode(t *testing.T) {
	s, text := alone(t)
	token, _ := serverdir.ParseJoinToken(text)
	first := t.TempDir()
	again := t.TempDir()
	for _, dir := range []string{first, again} {
		// there is one the second time
		_ = os.Rename(filepath.Join(first, "key.pem"), filepath.Join(again, "joining.pem"))
		if h, err := realnet.JoinCluster(patient(t), dir, token, "", "127.0.0.1:1"); err != nil || h.ID != 2 {
			t.Fatalf("join: %v", err)
		}
	}
	says(t, cli.ExitOK, "down, never connected", "members", "--data", s.Dirs[0])
	says(t, cli.ExitConfig, "doesn't have the cluster's data", "recover", "--force", "--data", again)
	says(t, cli.ExitConfig, "is the address of n1", "serve", "--advertise", s.Addresses[0], "--data", again)
	token.Code[0]++
	if _, err := realnet.JoinCluster(patient(t), t.TempDir(), token, "", "127.0.0.1:2"); err == nil ||
		!strings.Contains(err.Error(), "is unknown") {
		t.Errorf("with another code: %v", err)
	}
}

// A server was away while both others were replaced, and comes back at a new address. It says whom it cannot reach;
// --peer helps.
func TestServerThatWasAway(t *testing.T) {
	tier.Nightly(t, "servers")
	t.Parallel()
	s := cluster(t, 3)
	s.level()
	realnettest.Until(t, "n3 to know all keys", func() bool {
		keys, _ := realnet.ReadKeys(s.Dirs[2])
		return keys.Required
	})
	s.Kill(2)
	s.join(s.on(1, "invite", "server", "--instead-of", "n1"))
	s.AwaitText(0, "was removed")
	s.join(s.on(3, "invite", "server", "--instead-of", "n2"))
	s.AwaitText(1, "was removed")
	s.Servers[2] = nil // its next start begins a new log
	s.move(2)
	s.AwaitText(2, "connection refused")
	s.AwaitText(2, "there is no leader")
	s.AwaitText(2, "once with --peer")
	s.move(2, "--peer", s.Addresses[4])
	s.vote(2, 3, 4)
}

// Two servers that move at the same time find each other through a third.
// With two of five down, there is no leader until they do.
func TestTwoServersMoveAtOnce(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := cluster(t, 5)
	s.level()
	for i := range 2 {
		realnettest.Until(t, name(i)+" to know all keys", func() bool {
			keys, _ := realnet.ReadKeys(s.Dirs[i])
			return keys.Required
		})
	}
	s.Kill(2) // so that it does not lead, and cannot commit the new addresses itself
	talk(t, s)
	for _, i := range []int{0, 1, 3, 4} {
		s.Kill(i)
	}
	s.move(0)
	s.move(1)
	s.start(2)
	realnettest.Until(t, "a leader", func() bool { return status.Ask(t.Context(), s.Addresses[:3]).Leader != "" })
}

// A directory that is copied while its server runs, and started elsewhere, does not displace that server.
func TestCopyOfRunningServer(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := cluster(t, 3)
	c := talk(t, s)
	s.level()
	for i := range 2 {
		s.AwaitText(i, `"peer connected" node=`+name(i)+" peer=n3")
	}
	twin := s.machine()
	_ = os.Remove(filepath.Join(s.Dirs[2], "admin.sock")) // which cannot be copied
	s.Signal(2, syscall.SIGSTOP)
	// until all threads stand still
	if _, err := syscall.Wait4(s.Servers[2].Pid(), nil, syscall.WUNTRACED, nil); err != nil {
		t.Fatal(err)
	}
	copyTree(t, s.Dirs[2], s.Dirs[twin])
	s.Signal(2, syscall.SIGCONT)
	s.Launch(twin, parleyd("serve", "--data", s.Dirs[twin], "--advertise", s.Addresses[twin]))
	s.AwaitText(twin, "is running twice")
	s.AwaitText(twin, "After a power failure") // until it times out, a copy looks like a restart
	s.untilCopyIsNamed("n3")
	s.Kill(twin)
	s.Kill(0)
	c.say(5)
}
