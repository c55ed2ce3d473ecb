package realnet

import (
	"context"
	"slices"
	"time"

	"parley/core/raft"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/transport"
)

// Two servers that move at the same time cannot dial each other, and a server that cannot reach the leader cannot get its new
// address into the log. A third server that both have reached knows both addresses and reports them in its handshakes. Such a
// report may be out of date, so the roster changes only after the member itself has responded there, with its key.

// findMovedPeers tries the reported addresses of unlinked peers until ctx ends.
func (r *roster) findMovedPeers(ctx context.Context) {
	again := time.NewTicker(transport.MaxBackoff)
	defer again.Stop()
	for {
		select {
		case <-again.C:
		case <-ctx.Done():
			return
		}
		for _, p := range *r.peers.Load() {
			r.findPeer(ctx, p)
		}
	}
}

func (r *roster) findPeer(ctx context.Context, p *peer) {
	s := r.server
	key := s.keys.of(p.id)
	if p.main.linked.Load() != nil || r.usesFoundingAddresses() || !fingerprint.Known(key) || s.mayMeet(p) != nil {
		return
	}
	for _, address := range r.reportedAddresses(p.id) {
		if s.introduce(ctx, address, key) == nil { // the peer's sender already logs that there is no link
			return
		}
	}
}

// reportedAddresses returns the addresses that other members have for a member, except for the address in the roster.
func (r *roster) reportedAddresses(id raft.ID) (addresses []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for from, c := range r.reported {
		if a := c.Server(id).Address; a != "" && a != r.address(id) && r.peer(from) != nil {
			addresses = append(addresses, a)
		}
	}
	slices.Sort(addresses)
	return slices.Compact(addresses)
}

func (r *roster) noteReport(from raft.ID, c *raft.Members) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reported[from] = c
}
