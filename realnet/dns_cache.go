package realnet

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"net/netip"
	"path/filepath"
	"time"

	"parley/internal/sys/bounded"
	"parley/internal/sys/disk"
	"parley/internal/sys/host"
	"parley/realnet/internal/datadir"
	"parley/realnet/internal/socket"
)

func (s *Server) loadDNSCache() {
	if err := LoadDNSCache(s.onHost(context.Background()), s.cfg.Dir); err != nil {
		s.log.Warn("ignoring "+datadir.DNSCacheName, "err", err)
	}
}

// LoadDNSCache loads the DNS cache of the server in dir, so that this process can also reach the members during a DNS
// outage.
func LoadDNSCache(ctx context.Context, dir string) error {
	var byName map[string][]netip.Addr
	text, err := disk.ReadFile(host.From(ctx).Store(), filepath.Join(dir, datadir.DNSCacheName), bounded.Record)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = json.Unmarshal(text, &byName)
	}
	if err == nil {
		socket.RestoreLastKnown(host.From(ctx).Network, byName)
	}
	return err
}

// IsDNSFailing reports whether this process's last lookup of the name in a HOST:PORT address failed or is overdue.
func IsDNSFailing(ctx context.Context, address string) bool {
	return socket.IsDNSFailing(host.From(ctx).Network, address)
}

// saveDNSCache rewrites the file whenever an address changes, until ctx ends.
func (s *Server) saveDNSCache(ctx context.Context) {
	path := filepath.Join(s.cfg.Dir, datadir.DNSCacheName)
	saved, _ := disk.ReadFile(s.cfg.disk(), path, bounded.Record) // loadDNSCache has reported the error
	for rest(ctx, lookEvery) {
		addresses := []string{s.cfg.Listen}
		for _, m := range s.roster.now().Servers {
			addresses = append(addresses, s.roster.address(m.ID))
		}
		byName := socket.LastKnown(s.cfg.Network, addresses)
		text, _ := json.Marshal(byName) // cannot fail for this type
		if len(byName) == 0 || bytes.Equal(text, saved) {
			continue
		}
		if err := datadir.ReplaceFileOn(s.cfg.disk(), path, text); err != nil {
			s.log.Warn("cannot save "+datadir.DNSCacheName+", which is needed to restart during a DNS outage", "err", err)
			rest(ctx, time.Minute)
			continue
		}
		saved = text
	}
}
