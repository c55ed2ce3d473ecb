package realnet

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/metadata"
	grpcpeer "google.golang.org/grpc/peer"

	"parley/core/chat"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// startGateway runs a cluster of one server.
func startGateway(t *testing.T) *Gateway {
	dir := filepath.Join(t.TempDir(), "n1")
	gateway := make(chan *Gateway, 1)
	birth, err := serverdir.NewBirth("test", []serverdir.Member{{ID: 1, Address: "127.0.0.1:2056"}}, chat.DefaultSettings())
	if err = errors.Join(err, serverdir.CreateHome(dir, serverdir.Home{Birth: birth, ID: 1, Listen: "127.0.0.1:2056"}, nil)); err != nil {
		t.Fatal(err)
	}
	s, err := OpenServer(ServerConfig{Dir: dir, Listen: "127.0.0.1:0", Logger: slog.New(slog.DiscardHandler),
		Web: func(ctx context.Context, g *Gateway) {
			gateway <- g
			<-ctx.Done() // the gateway's writers run until then
		}})
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { _ = s.Serve(t.Context()) })
	t.Cleanup(running.Wait)
	return <-gateway
}

// serveSession opens a session on a loopback connection. replies receives the ID of each reply.
func serveSession(t *testing.T, g *Gateway) (s *GatewaySession, replies chan uint64) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	far, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	near, err := g.LimitListener(l, func(netip.Addr) bool { return true }).Accept()
	if err != nil {
		t.Fatal(err)
	}
	s = g.Open(t.Context(), near.(*GatewayConn), netip.IPv6Loopback())
	replies = make(chan uint64, 16)
	var serving sync.WaitGroup
	serving.Go(func() {
		defer close(replies)
		err := s.Serve(func(f *wire.ServerFrame) error {
			for _, r := range f.GetReplies() {
				replies <- r.GetId()
			}
			return nil
		})
		if t.Context().Err() == nil {
			t.Errorf("the session has ended: %v", err)
		}
	})
	t.Cleanup(func() {
		serving.Wait()
		s.Close()
		_ = errors.Join(near.Close(), far.Close())
	})
	return s, replies
}

// A paused session gets its replies only afterwards, and doesn't hold up the writers that all sessions share.
func TestPauseDelaysOnlyItsSession(t *testing.T) {
	g := startGateway(t)
	ask := func(s *GatewaySession, id uint64) {
		call := &wire.Call{Id: id, Device: make([]byte, len(chat.DeviceID{})), Secret: make([]byte, wire.SecretLen),
			What: &wire.Call_Whoami{Whoami: &wire.Whoami{}}}
		if err := s.Send(&wire.ClientFrame{Calls: []*wire.Call{call}}); err != nil {
			t.Fatal(err)
		}
	}
	paused, late := serveSession(t, g)
	other, prompt := serveSession(t, g)
	resume := make(chan struct{})
	paused.Pause(resume)
	for id := uint64(1); id <= 3; id++ {
		ask(paused, id)
		ask(other, id)
		<-prompt
	}
	if len(late) > 0 {
		t.Error("the paused session has received a reply")
	}
	close(resume)
	for range 3 {
		<-late
	}
}

// Only who shows a member's key can make a session count for another address.
func TestOnlyMembersNameAnOrigin(t *testing.T) {
	g := startGateway(t)
	for key, want := range map[trust.Key]string{
		{}: "own", {1}: "own", fingerprint.From(g.Hello().Members[0].Key): "named",
	} {
		ctx := grpcpeer.NewContext(t.Context(), &grpcpeer.Peer{AuthInfo: &guestConn{key: key}})
		if got := g.server.forwardedOrigin(
			metadata.NewIncomingContext(ctx, metadata.Pairs(originHeader, "named")), "own",
		); got != want {
			t.Errorf("with key %v: %s, want %s", key, got, want)
		}
	}
}

// Commands, which carry secrets, are not forwarded to a server with another key than the leader's.
func TestForwardingChecksTheKey(t *testing.T) {
	g := startGateway(t)
	leader := &peer{server: g.server}
	if _, err := leader.dialLeader(
		t.Context(), memberTarget{g.Addr(), trust.Key{1}},
	); !errors.As(err, new(*trust.TLSError)) {
		t.Errorf("got %v", err)
	}
}

// A forwarded command is given up once another server leads than the one that it went to.
func TestForwardingEndsWithTheLeader(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	startGateway(t).server.awaitLeaderChange(ctx, 2)
	if ctx.Err() != nil {
		t.Error("n1 leads, and the wait for n2 goes on")
	}
}
