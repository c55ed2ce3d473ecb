package realnet_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/realnettest"
	"parley/realnet/wire"
)

// firewall is a loopback network that can refuse connections to one address.
type firewall struct {
	source net.IP // nil: any

	mu      sync.Mutex
	blocked string
	conns   []net.Conn
}

// block also closes the open connections to the address. An empty address unblocks.
func (f *firewall) block(address string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.blocked = address
	for _, c := range f.conns {
		if c.RemoteAddr().String() == address {
			_ = c.Close()
		}
	}
}

func (f *firewall) Dial(ctx context.Context, network, address string, _ time.Duration) (net.Conn, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if address == f.blocked {
		return nil, syscall.ECONNREFUSED
	}
	c, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: f.source}}).DialContext(ctx, network, address)
	if err == nil {
		f.conns = append(f.conns, c)
	}
	return c, err
}

func (*firewall) Listen(_ context.Context, network, address string) (net.Listener, error) {
	return net.Listen(network, address)
}

func (*firewall) Lookup(context.Context, string) ([]netip.Addr, error) {
	return nil, errors.ErrUnsupported
}
func (*firewall) RouteTo(context.Context, string) (string, error) { return "127.0.0.1", nil }

// A follower without a link to the leader keeps serving, reports the broken link, and returns to the link
// when it is repaired.
func TestDetourAroundABrokenLink(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	var walls [3]firewall
	c := realnettest.Start(t,
		realnettest.Options{Tuning: realnettest.Patient, Network: func(i int) client.Network { return &walls[i] }})
	addresses := c.Addresses()
	ada := realnettest.NewPerson("ada", "password", addresses)
	defer ada.Close()
	ada.Signup(t)
	bob := realnettest.NewPerson("bob", "password", addresses)
	defer bob.Close()
	bob.Signup(t)
	leader := c.Leader()
	follower := (leader + 1) % 3
	seen := func(from, to int) *wire.MemberStatus { return c.Status(from).GetMembers()[to] }
	isDirect := func(from, to int) bool { return seen(from, to).GetLinkError() == "" && seen(to, from).GetLinked() }
	c.Until("direct links", func() bool { return isDirect(leader, follower) && isDirect(follower, leader) })
	for _, link := range [][2]int{{leader, follower}, {follower, leader}} { // first one direction, then both
		from, to := link[0], link[1]
		walls[from].block(addresses[to])
		c.Until("a detour", func() bool { return strings.Contains(seen(from, to).GetLinkError(), "routed through") })
		sent := ada.Say(t, "bob", "hello")
		reader := dial(t, addresses[follower])
		c.Until("a linearizable read at the follower", func() bool {
			r, _, err := reader.Ask(patient(t), replica.Call{Device: ada.Device, Query: replica.Whoami{}},
				wire.Secrets{Device: ada.Secrets.Device})
			return err == nil && r.Code == "" && r.Pos.Index >= sent.Pos.Index
		})
		if seen(to, from).GetLinked() {
			t.Error("a detour counts as a link, so --can-stop would let the relay stop")
		}
	}
	walls[leader].block("")
	walls[follower].block("")
	c.Until("direct links again", func() bool { return isDirect(leader, follower) && isDirect(follower, leader) })
}

func plainConn(t *testing.T, address string) *grpc.ClientConn {
	cc, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithNoProxy())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cc.Close() })
	return cc
}

// A client gets no tunnel, through which it would appear to come from the relay's address.
func TestOnlyMembersGetATunnel(t *testing.T) {
	t.Parallel()
	c := realnettest.Start(t, realnettest.Options{Size: 1})
	stream, err := wire.NewPeersClient(plainConn(t, c.Addresses()[0])).Tunnel(patient(t))
	if err == nil {
		_ = stream.Send(&wire.TunnelFrame{To: 1})
		_, err = stream.Recv()
	}
	if status.Code(err) != codes.PermissionDenied {
		t.Errorf("got %v", err)
	}
}

// clientBehind returns a client for a new device.
func clientBehind(t *testing.T, wall *firewall, servers []string) *client.Client {
	p := realnettest.NewPerson("", "", nil)
	c, err := client.New(client.Config{Servers: servers, Device: p.Device, Secret: p.Secrets.Device, Network: wall})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func startCommand(c *client.Client, cmd chat.Command, password string) <-chan client.Outcome {
	done := make(chan client.Outcome, 1)
	c.Start(client.Request{Command: cmd, Password: password, Timeout: realnettest.Patience,
		Done: func(o client.Outcome) { done <- o }})
	return done
}

// Pipelined commands of a client that cannot reach the leader are applied once and in order, even if the followers'
// connections to the leader break meanwhile. The client connects to the leader again when it can.
func TestFollowerForwardsCommands(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	var walls [3]firewall
	c := realnettest.Start(t,
		realnettest.Options{Tuning: realnettest.Patient, Network: func(i int) client.Network { return &walls[i] },
			Limits: realnet.Limits{Buffers: 1 << 20}}) // so that a full pipeline exceeds the forwarding quota
	leader := c.Leader()
	addresses := c.Addresses()
	bob := realnettest.NewPerson("bob", "password", addresses)
	bob.Signup(t)
	bob.Close()
	wall := &firewall{blocked: addresses[leader]}
	var sender *client.Client
	for name, servers := range map[string][]string{"ada": addresses, "eve": {addresses[(leader+1)%3]}} {
		sender = clientBehind(t, wall, servers)
		if o := <-startCommand(sender, chat.Signup{Name: name}, "password"); o.Err != nil || o.Reply.Code != "" {
			t.Fatalf("sign up: %+v", o)
		}
		var outcomes []<-chan client.Outcome
		for i := range 200 {
			outcomes = append(outcomes, startCommand(sender, chat.Send{To: "bob", Body: fmt.Sprint(i)}, ""))
		}
		for i, done := range outcomes {
			if o := <-done; o.Err != nil || o.Reply.Result.Seq != uint64(i+1) {
				t.Fatalf("message %d of %s: %+v", i+1, name, o)
			}
			if i == 10 {
				walls[(leader+1)%3].block(addresses[leader])
				walls[(leader+1)%3].block("")
			}
		}
	}
	wall.block("")
	c.Until("a direct connection", func() bool {
		<-startCommand(sender, chat.Void{}, "")
		wall.mu.Lock()
		defer wall.mu.Unlock()
		return slices.ContainsFunc(wall.conns, func(conn net.Conn) bool {
			return conn.RemoteAddr().String() == addresses[c.Leader()]
		})
	})
}

// Wrong passwords count for the client's address, not for the follower that forwards them.
func TestForwardedGuessesCountForTheClient(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	o := realnettest.Options{Tuning: realnettest.Patient}
	o.Tuning.Guesses = 1
	c := realnettest.Start(t, o)
	ada := realnettest.NewPerson("ada", "password", c.Addresses())
	defer ada.Close()
	ada.Signup(t)
	signIn := func(host byte, password string) string {
		device := clientBehind(t, &firewall{source: net.IPv4(127, 0, 0, host), blocked: c.Addresses()[c.Leader()]},
			c.Addresses())
		return (<-startCommand(device, chat.Login{Name: "ada", Takeover: true}, password)).Reply.Code
	}
	c.Until("the limit", func() bool { return signIn(2, "wrong") == string(replica.Guesses) })
	if code := signIn(3, "password"); code != "" {
		t.Errorf("from another address: %s", code)
	}
}

// A follower forwards only on request, never a second time, and only with the caller's own credentials.
func TestWhatAFollowerForwards(t *testing.T) {
	t.Parallel()
	c := realnettest.Start(t, realnettest.Options{Tuning: realnettest.Patient})
	leader := uint64(c.Leader() + 1)
	cc := plainConn(t, c.Addresses()[leader%3])
	for name, row := range map[string]struct {
		forwardTo uint64
		header    []string
		want      string
	}{
		"released client":   {0, nil, "E_NOT_LEADER"},
		"another leader":    {leader + 1, nil, "E_NOT_LEADER"},
		"already forwarded": {leader, []string{"parley-origin", "127.0.0.2"}, "E_NOT_LEADER"},
		"unknown device":    {leader, nil, "E_NO_SESSION"},
	} {
		p := realnettest.NewPerson("", "", nil)
		call, err := wire.EncodeCall(&replica.Call{ID: 1, Device: p.Device, DSeq: 2, Command: chat.Void{}}, &p.Secrets)
		if err != nil {
			t.Fatal(err)
		}
		call.ForwardTo = row.forwardTo
		stream, err := wire.NewChatClient(cc).Session(metadata.AppendToOutgoingContext(patient(t), row.header...))
		if err == nil {
			err = stream.Send(&wire.ClientFrame{Hello: &wire.ClientHello{Protocol: wire.Protocol},
				Calls: []*wire.Call{call}})
		}
		var f *wire.ServerFrame
		for err == nil && len(f.GetReplies()) == 0 {
			f, err = stream.Recv()
		}
		if err != nil || f.Replies[0].GetCode() != row.want {
			t.Errorf("%s: got %v, %v, want %s", name, f.GetReplies(), err, row.want)
		}
	}
}
