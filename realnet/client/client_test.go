package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/testing/tier"
	"parley/realnet/internal/testport"
	"parley/realnet/internal/transport"
	"parley/realnet/wire"
)

func newTestClient(t *testing.T, cfg Config) *Client {
	t.Helper()
	if cfg.Device == (session.DeviceID{}) {
		cfg.Device = testDevice
	}
	c, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func send(body string) chat.Send { return chat.Send{To: "bob", Body: body} }

// mustDo has a command decided, within the patience of a test.
func mustDo(t *testing.T, c *Client, cmd chat.Command) replica.Reply {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	r, err := c.Do(ctx, cmd)
	if err != nil {
		t.Fatalf("%#v: %v", cmd, err)
	}
	return r
}

func wantSaid(t *testing.T, c *fakeCluster, want ...string) {
	t.Helper()
	if got := c.said(); !slices.Equal(got, want) {
		t.Errorf("said %q, want %q", got, want)
	}
}

// once gives a fault to the first call only.
func once(f fakeFault) func(int, *replica.Call) fakeFault {
	used := false
	return func(int, *replica.Call) fakeFault {
		if used {
			return honest
		}
		used = true
		return f
	}
}

// Whatever a server does wrong with a call, the command takes effect once and its answer arrives.
func TestClientExactlyOnce(t *testing.T) {
	for name, fault := range map[string]fakeFault{
		"honest": honest, "cut before it is applied": cutBefore, "cut after it is applied": cutAfter,
		"answered twice": twice, "answer makes no sense": garbled,
	} {
		t.Run(name, func(t *testing.T) {
			cluster := newFakeCluster(t, 3)
			cluster.setFault(once(fault))
			c := newTestClient(t, Config{Servers: cluster.addresses()})
			mustDo(t, c, send("one"))
			if r := mustDo(t, c, send("two")); r.Result.Seq != 2 {
				t.Errorf("the second message has seq %d, want 2", r.Result.Seq)
			}
			wantSaid(t, cluster, "one", "two")
		})
	}
}

// brokenStream is a stream whose end shows when something is sent, before its reader has seen it.
type brokenStream struct {
	grpc.BidiStreamingClient[wire.ClientFrame, wire.ServerFrame]
}

func (brokenStream) SendMsg(any) error { return io.EOF }

// A stream that turns out to be gone while the owner flushes makes more to flush; that must go too.
func TestClientSendFails(t *testing.T) {
	for _, n := range []int{1, 3} {
		t.Run(fmt.Sprintf("%d servers", n), func(t *testing.T) {
			cluster := newFakeCluster(t, n)
			c := newTestClient(t, Config{Servers: cluster.addresses()})
			mustDo(t, c, send("one"))
			for range 2 {
				server := inspect(c, func(c *Client) int {
					l := c.useLink(c.machine.Server())
					l.trunk.stream = brokenStream{l.trunk.stream}
					return l.server
				})
				cluster.setLeader((server + 1) % n)
				mustDo(t, c, send("more"))
			}
			wantSaid(t, cluster, "one", "more", "more")
		})
	}
}

// The leader is found wherever it is; knowing one address is enough, also when that server dies.
func TestClientFindsLeader(t *testing.T) {
	cluster := newFakeCluster(t, 3)
	cluster.setLeader(2)
	one := newTestClient(t, Config{Servers: cluster.addresses()[:1]})
	all := newTestClient(t, Config{Servers: cluster.addresses(), Device: session.DeviceID{2}})
	mustDo(t, one, send("a"))
	mustDo(t, all, send("b"))
	cluster.servers[2].kill()
	cluster.setLeader(1)
	mustDo(t, one, send("c"))
	mustDo(t, all, send("d"))
	wantSaid(t, cluster, "a", "b", "c", "d")
}

// A server that is gone comes back, and all is well; meanwhile people are told.
func TestClientOutage(t *testing.T) {
	cluster := newFakeCluster(t, 1)
	c := newTestClient(t, Config{Servers: cluster.addresses()})
	mustDo(t, c, send("before"))
	cluster.servers[0].kill()
	pending := c.Submit(send("during"))
	for n := range c.Events() {
		if n.Kind == NoMajority {
			break
		}
	}
	cluster.servers[0].revive()
	if o := <-pending; o.Err != nil {
		t.Fatal(o.Err)
	}
	wantSaid(t, cluster, "before", "during")
}

// No answer: the caller is told that nothing is known. The doubt is settled by asking again, or by a
// Void, which says whether the command had been applied.
func TestClientUnknown(t *testing.T) {
	for name, fault := range map[string]fakeFault{"never applied": silent, "applied": mute} {
		t.Run(name, func(t *testing.T) {
			cluster := newFakeCluster(t, 1)
			c := newTestClient(t, Config{Servers: cluster.addresses(), Timeout: 50 * time.Millisecond})
			var arrived atomic.Bool
			cluster.setFault(func(int, *replica.Call) fakeFault {
				if arrived.Swap(true) {
					return honest
				}
				return fault
			})
			_, err := c.Do(t.Context(), send("one"))
			for errors.As(err, new(*NotAppliedError)) && !arrived.Load() { // the connection took longer
				_, err = c.Do(t.Context(), send("one"))
			}
			unknown := (*UnknownError)(nil)
			if !errors.As(err, &unknown) || unknown.DSeq != 1 {
				t.Fatalf("got %v, want an UnknownError about 1", err)
			}
			if p := c.Pending(); len(p) != 1 || p[0].Command != send("one") {
				t.Fatalf("pending: %+v", p)
			}
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			c.cfg.Timeout = 10 * time.Second
			r, err := c.Void(ctx, 1)
			switch {
			case err != nil:
				t.Fatal(err)
			case fault == mute && (r.Code != string(session.SeqReused) || r.Result.Seq != 1):
				t.Errorf("void of an applied command: %+v", r)
			case fault == silent && r.Code != "":
				t.Errorf("void of a lost command: %+v", r)
			}
			if p := c.Pending(); len(p) != 0 {
				t.Errorf("still pending: %+v", p)
			}
		})
	}
}

// Without a server nothing is applied, and the client says just that.
func TestClientNobodyThere(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	cluster := newFakeCluster(t, 1)
	cluster.servers[0].kill()
	c := newTestClient(t, Config{Servers: cluster.addresses(), Timeout: 2 * time.Second})
	_, err := c.Do(t.Context(), send("one"))
	if e := (*NotAppliedError)(nil); !errors.As(err, &e) || e.Cause == nil {
		t.Fatalf("got %v, want a NotAppliedError with its cause", err)
	}
	if _, err := c.Ask(t.Context(), replica.List{}, false); err == nil {
		t.Error("a read was answered by nobody")
	}
}

// A command whose time ends while its connection is being made is not applied, and does not leave when the connection is there.
// That of another client on the same stream does.
func TestClientTimeoutWhileConnecting(t *testing.T) {
	cluster := newFakeCluster(t, 1)
	late, port := grpc.NewServer(transport.ServerOptions(time.Hour)...), testport.Listen(t)
	wire.RegisterChatServer(late, cluster.servers[0])
	defer late.Stop()
	pool := NewPool(1, 0)
	t.Cleanup(func() { pool.Close() })
	cfg := Config{Servers: []string{port.Addr().String()}, Pool: pool}
	c := newTestClient(t, cfg)
	cfg.Device = session.DeviceID{2}
	patient := newTestClient(t, cfg).Submit(send("patient"))
	done := make(chan Outcome, 20)
	for i := range cap(done) { // some expire when the next is started, not at a tick
		c.Start(Request{Command: send("hasty"), Timeout: 1 << i, Done: func(o Outcome) { done <- o }})
	}
	for range cap(done) {
		if o := <-done; !errors.As(o.Err, new(*NotAppliedError)) {
			t.Errorf("got %v, want a NotAppliedError", o.Err)
		}
	}
	go late.Serve(port)
	<-patient
	mustDo(t, c, send("next"))
	wantSaid(t, cluster, "patient", "next")
}

// What a server of an older version keeps from being done is told with the name of that server.
func TestClientSaysWhoIsBehind(t *testing.T) {
	cluster := newFakeCluster(t, 1)
	cluster.setFault(func(int, *replica.Call) fakeFault { return tooOld })
	c := newTestClient(t, Config{Servers: cluster.addresses()})
	_, err := c.Do(t.Context(), send("one"))
	if e := (*NotAppliedError)(nil); !errors.As(err, &e) || e.Code != string(replica.OlderServer) || e.Cause == nil ||
		e.Cause.Error() != "n2 runs an older version: upgrade it first" {
		t.Errorf("got %v", err)
	}
}

// A server that hangs blocks nobody: large commands wait here, and end in time.
func TestClientHungServer(t *testing.T) {
	cluster := newFakeCluster(t, 1)
	cluster.setFault(func(int, *replica.Call) fakeFault { return silent })
	c := newTestClient(t, Config{Servers: cluster.addresses()})
	body := strings.Repeat("x", 60<<10)
	var outcomes []chan Outcome
	for range 32 {
		done := make(chan Outcome, 1)
		outcomes = append(outcomes, done)
		c.Start(Request{Command: send(body), Timeout: 200 * time.Millisecond, Done: func(o Outcome) { done <- o }})
	}
	for i, done := range outcomes {
		if o := <-done; o.Err == nil {
			t.Errorf("command %d was answered", i)
		}
	}
}

// Many commands in flight, over streams that keep breaking: each once, in order.
func TestClientPipeline(t *testing.T) {
	t.Parallel()
	cluster := newFakeCluster(t, 3)
	rng := rand.New(rand.NewPCG(1, 2))
	cluster.setFault(func(_ int, call *replica.Call) fakeFault {
		if rng.IntN(40) > 0 {
			return honest
		}
		cluster.leader = rng.IntN(3)
		return []fakeFault{cutBefore, cutAfter, twice, garbled}[rng.IntN(4)]
	})
	c := newTestClient(t, Config{Servers: cluster.addresses()})
	var want []string
	var outcomes []<-chan Outcome
	for i := range 400 {
		want = append(want, fmt.Sprint(i))
		outcomes = append(outcomes, c.Submit(send(fmt.Sprint(i))))
	}
	for i, o := range outcomes {
		if o := <-o; o.Err != nil || o.Reply.Result.Seq != uint64(i+1) {
			t.Fatalf("command %d: seq %d, %v", i, o.Reply.Result.Seq, o.Err)
		}
	}
	wantSaid(t, cluster, want...)
}

func openTestOutbox(t *testing.T, dir string) *OutboxFile {
	t.Helper()
	s, err := OpenOutbox(filepath.Join(dir, "outbox"), filepath.Join(dir, "lock"), testDevice)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// What a life leaves in the outbox the next one sends, under the same number: one effect.
func TestClientNextLife(t *testing.T) {
	for _, fault := range []fakeFault{silent, mute} {
		cluster := newFakeCluster(t, 1)
		dir := t.TempDir()
		met, first := make(chan struct{}), once(fault)
		cluster.setFault(func(server int, c *replica.Call) fakeFault {
			f := first(server, c)
			if f != honest {
				close(met)
			}
			return f
		})
		before := newTestClient(t, Config{Servers: cluster.addresses(), Store: openTestOutbox(t, dir)})
		before.Submit(send("one"))
		<-met
		_ = before.Close()

		after := newTestClient(t, Config{Servers: cluster.addresses(), Store: openTestOutbox(t, dir)})
		mustDo(t, after, send("two"))
		for n := range after.Events() {
			if n.Kind == Settled && n.DSeq == 1 {
				break
			}
		}
		wantSaid(t, cluster, "one", "two")
		_ = after.Close()
		if rec := load(t, openTestOutbox(t, dir)); len(rec.Lines) != 0 || rec.NextDSeq != 3 {
			t.Errorf("the outbox after all: %+v", rec)
		}
	}
}

// Processes of one profile share a device, its numbers and its outbox, and none disturbs another.
func TestClientSharedOutbox(t *testing.T) {
	cluster := newFakeCluster(t, 3)
	dir := t.TempDir()
	var wait sync.WaitGroup
	var want []string
	for p := range 4 {
		c := newTestClient(t, Config{Servers: cluster.addresses(), Store: openTestOutbox(t, dir)})
		for i := range 10 {
			want = append(want, fmt.Sprintf("%d.%d", p, i))
		}
		wait.Go(func() {
			for i := range 10 {
				body := fmt.Sprintf("%d.%d", p, i)
				if o := <-c.Submit(send(body)); o.Err != nil || o.Reply.Code != "" {
					t.Errorf("%s: %+v", body, o)
				}
			}
		})
	}
	wait.Wait()
	got := cluster.said()
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("said %q, want %q", got, want)
	}
}

// A closed client leaves nothing behind and answers everybody.
func TestClientClose(t *testing.T) {
	cluster := newFakeCluster(t, 1)
	cluster.setFault(func(int, *replica.Call) fakeFault { return silent })
	c := newTestClient(t, Config{Servers: cluster.addresses()})
	pending := c.Submit(send("one"))
	f := make(chan error, 1)
	go func() {
		_, err := c.Do(t.Context(), send("two"))
		f <- err
	}()
	_ = c.Close()
	if o := <-pending; !errors.Is(o.Err, ErrClosed) {
		t.Errorf("pending: %v", o.Err)
	}
	if err := <-f; !errors.Is(err, ErrClosed) {
		t.Errorf("waiting: %v", err)
	}
	if o := <-c.Submit(send("three")); !errors.Is(o.Err, ErrClosed) {
		t.Errorf("late: %v", o.Err)
	}
	if p := c.Pending(); len(p) == 0 || p[0].Command != send("one") {
		t.Errorf("what stays in the outbox: %+v", p)
	}
}

// A hundred clients share one owner and a few connections.
func TestClientPool(t *testing.T) {
	cluster := newFakeCluster(t, 3)
	pool := NewPool(1, 50)
	defer pool.Close()
	var wait sync.WaitGroup
	for i := range 100 {
		c, err := New(Config{Servers: cluster.addresses(), Device: session.DeviceID{9, byte(i)}, Pool: pool})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		wait.Go(func() {
			for range 3 {
				if _, err := c.Do(t.Context(), send("x")); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wait.Wait()
	if n := len(cluster.said()); n != 300 {
		t.Errorf("%d messages, want 300", n)
	}
	if n := pool.Connections(); n > 6 {
		t.Errorf("%d connections", n)
	}
}

// Clients that share a stream do not see each other: not their answers, not their feeds, and not their ends.
func TestClientsShareAStream(t *testing.T) {
	cluster := newFakeCluster(t, 1)
	pool := NewPool(1, 3)
	defer pool.Close()
	var clients [7]*Client
	for i := range clients {
		var err error
		clients[i], err = New(Config{Servers: cluster.addresses(), Device: session.DeviceID{9, byte(i)}, Pool: pool})
		if err != nil {
			t.Fatal(err)
		}
		defer clients[i].Close()
		mustDo(t, clients[i], send(fmt.Sprint(i)))
	}
	if n := pool.Connections(); n != 3 {
		t.Errorf("%d connections for 7 clients, three on each", n)
	}
	stays, goes := mustWatch(t, clients[0], WatchFrom{}), mustWatch(t, clients[1], WatchFrom{After: 5})
	wantEvents(t, stays, 1, 7)
	wantEvents(t, goes, 6, 7)
	silence := func(_ int, c *replica.Call) fakeFault {
		if c.Device == clients[1].cfg.Device {
			return silent
		}
		return honest
	}
	cluster.setFault(silence)
	hangs := clients[1].Submit(send("never"))
	mustDo(t, clients[0], send("8"))
	_ = clients[1].Close()
	if o := <-hangs; !errors.Is(o.Err, ErrClosed) {
		t.Errorf("who is closed hears %v", o.Err)
	}
	for _, i := range []int{0, 2, 3} {
		mustDo(t, clients[i], send("on")) // the second leaves behind the word that a client has gone
	}
	if n := cluster.feedCount(); n != 1 {
		t.Errorf("%d feeds, want that of the client that stays", n)
	}
	wantEvents(t, stays, 8, 11)
	cluster.cutFeeds() // and with them the stream of clients 0 and 2
	mustDo(t, clients[2], send("after the cut"))
	wantEvents(t, stays, 12, 12)
}

// What servers would not read is refused here: they would end the stream, and so cut everybody who shares it.
func TestWhatServersDoNotReadIsNotSent(t *testing.T) {
	cluster := newFakeCluster(t, 1)
	c := newTestClient(t, Config{Servers: cluster.addresses()})
	for what, r := range map[string]Request{
		"a body":     {Command: send(strings.Repeat("x", wire.MaxBody+1))},
		"a name":     {Command: chat.Signup{Name: strings.Repeat("x", wire.MaxText+1)}},
		"no UTF-8":   {Query: replica.List{Prefix: "\xff"}},
		"a password": {Command: chat.DeleteAccount{}, Password: strings.Repeat("x", wire.MaxText+1)},
	} {
		done := make(chan Outcome, 1)
		r.Done = func(o Outcome) { done <- o }
		c.Start(r)
		if o := <-done; o.Err == nil || o.DSeq != 0 {
			t.Errorf("%s: %+v", what, o)
		}
	}
	mustDo(t, c, send("one"))
	wantSaid(t, cluster, "one")
}

// A server that reads nothing more takes no goroutine with it: what it does not take waits, for whoever shares its stream.
func TestStreamNobodyReads(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := grpc.NewServer(transport.ServerOptions(time.Hour)...)
	wire.RegisterChatServer(s, deaf{})
	go func() { _ = s.Serve(l) }()
	defer s.Stop()
	pool := NewPool(1, 0)
	defer pool.Close()
	var clients [4]*Client
	outcomes := make(chan Outcome, 64*len(clients))
	for i := range clients {
		clients[i], err = New(Config{Servers: []string{l.Addr().String()}, Device: session.DeviceID{byte(i)}, Pool: pool})
		if err != nil {
			t.Fatal(err)
		}
		defer clients[i].Close()
		for range 64 {
			clients[i].Start(Request{Command: send(strings.Repeat("x", 60<<10)), Timeout: 300 * time.Millisecond,
				Done: func(o Outcome) { outcomes <- o }})
		}
	}
	for range cap(outcomes) {
		if o := <-outcomes; o.Err == nil {
			t.Error("a command was answered by nobody")
		}
	}
}

// deaf says hello and reads nothing.
type deaf struct{ wire.UnimplementedChatServer }

func (deaf) Session(stream grpc.BidiStreamingServer[wire.ClientFrame, wire.ServerFrame]) error {
	if err := stream.Send(&wire.ServerFrame{Hello: &wire.ServerHello{Protocol: wire.Protocol, Id: 1}}); err != nil {
		return err
	}
	<-stream.Context().Done()
	return nil
}
