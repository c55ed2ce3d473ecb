package realnet

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/internal/testing/tier"
	"parley/realnet/internal/datadir"
	"parley/realnet/internal/testport"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
)

// A server that reaches a peer, and has no link from it, says so after a while and until there is one.
func TestOneWayLinkIsAWarning(t *testing.T) {
	t.Parallel()
	birth := must(serverdir.NewBirth("test", []serverdir.Member{
		{ID: 1, Address: "192.0.2.1:2056"}, {ID: 2, Address: "192.0.2.2:2056"}, {ID: 3, Address: "192.0.2.3:2056"},
	},
		chat.DefaultSettings()))
	s := newServer(ServerConfig{Logger: slog.New(slog.DiscardHandler)}, &serverdir.Home{Birth: birth, ID: 1})
	s.listener = testport.Listen(t)
	n2 := s.roster.peer(2)
	n3 := s.roster.peer(3)
	var since map[*peer]time.Duration
	at := func(now time.Duration, want string) {
		t.Helper()
		since = s.checkLinks(since, now)
		_, texts := s.warnings.list()
		if got := strings.Join(texts, "\n"); !strings.HasPrefix(got, want) || (want == "" && got != "") {
			t.Errorf("at %v: %q, want %q", now, got, want)
		}
	}
	at(0, "")
	n2.main.linked.Store(&peerLink{})
	n3.main.linked.Store(&peerLink{})
	n3.heard.Store(1) // so it may just have died
	at(time.Minute, "")
	at(time.Minute+reverseLinkTimeout, "n2 cannot reach this server at 192.0.2.1:2056")
	at(time.Minute+relinkTimeout, "n2, n3 cannot reach this server at 192.0.2.1:2056")
	n2.linked.Add(1)
	n3.main.linked.Store(nil)
	at(2*time.Minute, "")
}

// A name that is loopback on this machine is a warning, unless that is what the operator meant.
func TestOwnNameIsLoopback(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		own            ownAddress
		reached, warns bool
	}{
		{ownAddress{"chat-a:2056", "chat-a:2056", "127.0.1.1:2056"}, false, true},
		{ownAddress{"chat-a:2056", "chat-a:2056", "[::1]:2056"}, false, true},
		{ownAddress{"chat-a:2056", "chat-a:2056", "127.0.1.1:2056"}, true, false},
		{ownAddress{"chat-a:2056", "127.0.1.1:2056", "127.0.1.1:2056"}, false, false},
		{ownAddress{"chat-a:2056", ":2056", "[::]:2056"}, false, false},
		{ownAddress{"chat-a:2056", "chat-a:2056", "192.0.2.1:2056"}, false, false},
		{ownAddress{"LocalHost.:2056", "LocalHost.:2056", "127.0.0.1:2056"}, false, false},
		{ownAddress{"127.0.0.1:2056", "127.0.0.1:2056", "127.0.0.1:2056"}, false, false},
	} {
		if got := c.own.loopbackWarning(c.reached); strings.Contains(got,
			"--advertise chat-a:2056 --listen :2056") != c.warns ||
			(!c.warns && got != "") {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

// When all servers move, one may get the old address of another.
func TestMoveToOldAddressOfPeer(t *testing.T) {
	t.Parallel()
	h := serverdir.Home{Members: []serverdir.Member{{ID: 1, Address: "a.test:1"}, {ID: 2, Address: "b.test:1"}}, ID: 1}
	if err := h.MayMoveTo("B.test.:1", false); err == nil || !strings.Contains(err.Error(), "add --peer") {
		t.Errorf("without --peer: %v", err)
	}
	if err := errors.Join(h.MayMoveTo("b.test:1", true), h.MayMoveTo("A.test:1", false)); err != nil {
		t.Error(err)
	}
}

// A newcomer that has run out of time before it reached a server can tell that from a refusal, and try for longer.
func TestJoinSaysThatTimeRanOut(t *testing.T) {
	t.Parallel()
	silent := testport.Listen(t)
	cert := certificate(serverdir.Birth{}, 2)
	token := serverdir.JoinToken{Servers: []string{silent.Addr().String()}, Keys: []trust.Key{{1}}}
	ctx, stop := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer stop()
	_, err := requestJoin(ctx, token, cert, nil)
	if !errors.Is(err, ErrJoinUnanswered) || !errors.Is(err, context.DeadlineExceeded) || !errors.As(err, new(net.Error)) {
		t.Error(err)
	}
}

// namedLoopback is the network of one process, in which all names resolve to loopback unless DNS is down.
type namedLoopback struct {
	net.ListenConfig
	dnsDown bool
	globals sync.Map
}

func (n *namedLoopback) Globals() *sync.Map                            { return &n.globals }
func (*namedLoopback) RouteTo(context.Context, string) (string, error) { return "127.0.0.1", nil }

func (*namedLoopback) Dial(ctx context.Context, network, address string, _ time.Duration) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, network, address)
}

func (n *namedLoopback) Lookup(_ context.Context, name string) ([]netip.Addr, error) {
	if n.dnsDown {
		return nil, &net.DNSError{Name: name, Err: "server misbehaving"}
	}
	return []netip.Addr{netip.MustParseAddr("127.0.0.1")}, nil
}

// Servers replace a corrupt cache, and use it to listen and connect when they all restart during a DNS outage.
func TestRestartDuringADNSOutage(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	var members []serverdir.Member
	for id := raft.ID(1); id <= 3; id++ {
		_, port, _ := net.SplitHostPort(testport.FreeAddress(t))
		members = append(members, serverdir.Member{ID: id, Address: serverdir.NodeName(id) + ".test:" + port})
	}
	birth, err := serverdir.NewBirth("test", members, chat.DefaultSettings())
	if err != nil {
		t.Fatal(err)
	}
	var dirs []string
	for _, m := range members {
		dir := t.TempDir()
		if err := serverdir.CreateHome(dir, serverdir.Home{Birth: birth, ID: m.ID, Listen: m.Address}, nil); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, datadir.DNSCacheName), []byte("{"), 0o600); err != nil {
			t.Fatal(err)
		}
		dirs = append(dirs, dir)
	}
	runUntilLinked(t, dirs, false)
	runUntilLinked(t, dirs, true)
}

func runUntilLinked(t *testing.T, dirs []string, dnsDown bool) {
	var servers []*Server
	for _, dir := range dirs {
		s, end := serveUntil(t, ServerConfig{Dir: dir, Logger: slog.New(slog.DiscardHandler), NoSearch: true,
			Network: &namedLoopback{dnsDown: dnsDown}})
		defer func() { _ = end() }()
		servers = append(servers, s)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, s := range servers {
		for {
			linked, _ := s.splitVotersByLink()
			cache, _ := os.ReadFile(filepath.Join(s.cfg.Dir, datadir.DNSCacheName))
			if len(linked) == len(dirs)-1 && strings.Count(string(cache), ".test") == len(dirs) {
				break
			}
			if !rest(ctx, 10*time.Millisecond) {
				t.Fatalf("DNS down: %t: %v is linked with %v and has cached %s", dnsDown, s.ID(), linked, cache)
			}
		}
	}
}
