package bot

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/internal/sys/host"
	"parley/realnet/client"
	"parley/realnet/trust"
)

// serversFile is the content of the file that stores the cluster's addresses and keys.
type serversFile struct {
	From string `json:"from"` // a hash of Config.Server, which may contain a secret invite code
	// Named lists the addresses from Config.Server, except those of servers that have since left the cluster.
	Named   []string          `json:"named"`
	Members []string          `json:"members,omitempty"` // the most recent member list from the cluster
	Keys    trust.ClusterKeys `json:"keys"`
}

// firstContactTimeout is how long newly configured servers may take to respond.
const firstContactTimeout = 10 * time.Second

// findServers returns a client configuration that tracks changes to the cluster's addresses and keys and saves them in
// the directory.
func (d *stateDir) findServers(ctx context.Context, server string) (client.Config, error) {
	var s serversFile
	if err := d.read("servers", &s); err != nil {
		return client.Config{}, err
	}
	server = strings.TrimSpace(server)
	if from := fmt.Sprintf("%x", sha256.Sum256([]byte(server))); len(s.Named) == 0 || (server != "" && from != s.From) {
		var err error
		if s, err = contactServers(ctx, server, s.Keys); err != nil {
			return client.Config{}, err
		}
		s.From = from
		if err := d.write("servers", s); err != nil {
			return client.Config{}, err
		}
	}
	cfg := client.Config{Servers: slices.Clone(s.Named), Agent: "parley bot", FollowRestore: true,
		Network: host.From(ctx).Network}
	for _, address := range s.Members {
		if !slices.Contains(cfg.Servers, address) {
			cfg.Servers = append(cfg.Servers, address)
		}
	}
	var mu sync.Mutex // guards s from here on
	keep := func(change func()) {
		mu.Lock()
		defer mu.Unlock()
		change()
		if err := d.write("servers", s); err != nil {
			slog.Warn("bot: cannot save the server addresses", "error", err)
		}
	}
	cfg.Keys = trust.NewKeyring(s.Keys, func(keys trust.ClusterKeys) { keep(func() { s.Keys = keys }) })
	cfg.MembersChanged = func(members []string) { keep(func() { s.updateMembers(members) }) }
	return cfg, nil
}

// updateMembers records the member addresses that a server has reported, and forgets configured servers that have left.
func (s *serversFile) updateMembers(members []string) {
	if len(members) == 0 {
		return
	}
	gone := func(address string) bool {
		return slices.Contains(s.Members, address) && !slices.Contains(members, address)
	}
	if s.Named = slices.DeleteFunc(s.Named, gone); len(s.Named) == 0 {
		s.Named = slices.Clone(members)
	}
	s.Members = members
}

// contactServers parses Config.Server and checks that one of its servers responds with a key that is known or vouched
// for.
func contactServers(ctx context.Context, server string, known trust.ClusterKeys) (s serversFile, err error) {
	ctx, cancel := context.WithTimeout(ctx, firstContactTimeout)
	defer cancel()
	s.Keys = known
	switch {
	case server == "":
		s.Named = client.DefaultServers
	case strings.Contains(server, "://"):
		var in trust.Invitation
		in, err = trust.ResolveInvitation(ctx, server)
		s.Named = in.Servers
		s.Keys = in.ClusterKeys()
	default:
		s.Named, err = client.ServerAddresses(strings.Split(server, ","))
	}
	if err != nil {
		return s, fmt.Errorf("read Config.Server: %w", err)
	}
	keys := trust.NewKeyring(s.Keys, nil)
	visitor, err := client.New(client.Config{Servers: s.Named, Keys: keys, Network: host.From(ctx).Network})
	if err != nil {
		return s, err
	}
	defer visitor.Close()
	if _, err := visitor.AnyStatus(ctx); err != nil {
		remedy := "check that the servers are running"
		if server == "" || errors.As(err, new(*trust.TLSError)) {
			remedy = "set Config.Server to the output of parley invite --no-code"
		}
		return s, fmt.Errorf("reach %s: %w; %s", strings.Join(s.Named, ", "), err, remedy)
	}
	s.Keys = keys.Keys()
	return s, nil
}
