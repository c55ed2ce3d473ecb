package realnet

import (
	"context"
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
)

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
		members = append(members, serverdir.Member{id, serverdir.NodeName(id) + ".test:" + port})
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
			linked, _ := s.votersByLink()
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
