package e2e

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
)

// servers are real replicas in this process, on free ports.
type servers struct {
	nodes []*testNode
}

// testNode is one of them. What others know it by may be a proxy.
type testNode struct {
	member serverdir.Member
	listen string
	home   string
	page   string             // what it gives as the URL of its page
	stop   context.CancelFunc // nil: it is not running
	ended  chan struct{}

	web func(context.Context, *realnet.Gateway) // nil: it only announces page
}

// startServers makes and starts n replicas. via, if not nil, gives the address under which others
// reach the one that listens at the given address.
func startServers(t testing.TB, dir string, n int, open bool, via func(string) string, alter ...func(*serverdir.Birth)) (*servers, error) {
	s := &servers{}
	var members []serverdir.Member
	for i, address := range realnettest.FreeAddresses(t, n) {
		node := &testNode{member: serverdir.Member{ID: raft.ID(i + 1), Address: address}, listen: address}
		if via != nil {
			node.member.Address = via(address)
		}
		node.home = filepath.Join(dir, ".servers", serverdir.NodeName(node.member.ID))
		s.nodes, members = append(s.nodes, node), append(members, node.member)
	}
	settings := chat.DefaultSettings()
	settings.OpenAuth, settings.SendPerSec = open, 0
	birth, err := serverdir.NewBirth("test", members, settings)
	if err != nil {
		return nil, err
	}
	for _, change := range alter {
		change(&birth)
	}
	for _, node := range s.nodes {
		home := serverdir.Home{Birth: birth, ID: node.member.ID, Listen: node.listen}
		if err := serverdir.CreateHome(node.home, home, nil); err != nil {
			return nil, err
		}
	}
	return s, s.start()
}

func (s *servers) start() error {
	var failed error
	for _, n := range s.nodes {
		if n.stop == nil {
			failed = errors.Join(failed, n.start())
		}
	}
	return failed
}

func (n *testNode) start() error {
	web := n.web
	if web == nil {
		web = func(_ context.Context, g *realnet.Gateway) { g.Announce(n.page) }
	}
	server, err := realnet.OpenServer(realnet.ServerConfig{
		Dir: n.home, Logger: slog.New(slog.DiscardHandler), Argon: realnet.Argon{MemoryKiB: 8, Passes: 1, Lanes: 1},
		Web: web,
	})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	n.stop, n.ended = cancel, make(chan struct{})
	go func(ended chan struct{}) {
		server.Serve(ctx)
		close(ended)
	}(n.ended)
	return nil
}

func (n *testNode) end() {
	if n.stop != nil {
		n.stop()
		<-n.ended
		n.stop = nil
	}
}

func (s *servers) stop() {
	for _, n := range s.nodes {
		n.end()
	}
}

func (s *servers) addresses() []string {
	var list []string
	for _, n := range s.nodes {
		list = append(list, n.member.Address)
	}
	return list
}

func joinServers(list []string) string { return strings.Join(list, ",") }

// visitor asks the servers directly, past any proxy.
func (s *servers) visitor(t *testing.T) *client.Client {
	t.Helper()
	var list []string
	for _, n := range s.nodes {
		list = append(list, n.listen)
	}
	keys, err := realnet.ReadKeys(s.nodes[0].home)
	if err != nil {
		t.Fatal(err)
	}
	c, err := client.New(client.Config{Servers: list, Keys: trust.NewKeyring(trust.ClusterKeys{StatusKey: keys.StatusKey}, nil)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// until waits for a fact about the servers.
func until(t *testing.T, c *client.Client, what string, good func([]client.ServerStatus) bool) {
	t.Helper()
	tick := time.NewTicker(2 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); <-tick.C {
		if good(c.Status(t.Context())) {
			return
		}
	}
	t.Fatalf("not in time: %s", what)
}

// leads gives the leader.
func leads(list []client.ServerStatus) (client.ServerStatus, bool) {
	for _, s := range list {
		if s.Err == nil && s.Role == "leader" {
			return s, true
		}
	}
	return client.ServerStatus{}, false
}

// appliedNow is what the leader has applied.
func appliedNow(t *testing.T, c *client.Client) (n uint64) {
	t.Helper()
	until(t, c, "a leader", func(list []client.ServerStatus) bool {
		lead, ok := leads(list)
		n = lead.Applied
		return ok
	})
	return n
}
