package status

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"parley/internal/health"
	"parley/realnet"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

const (
	quickTimeout = 1500 * time.Millisecond // allows for four round trips
	// SlowServerTimeout is the timeout for a slow server. It also allows for a DNS server that doesn't respond.
	SlowServerTimeout = 12 * time.Second
)

// memberReporter is the part of a server's status that describes its connections to other members.
type memberReporter interface{ GetMembers() []*wire.MemberStatus }

// statusAsker requests the status of one server.
type statusAsker[R memberReporter] func(ctx context.Context, address string) (R, error)

// askPatiently queries all addresses concurrently. A slow server looks like a hung one, but only the slow one
// is worth waiting for. After quickTimeout, it therefore keeps waiting only if no server has responded, or if one that
// has responded still hears from one that hasn't. before lists addresses that were queried earlier.
func askPatiently[R memberReporter](ctx context.Context, ask statusAsker[R], addresses, before []string) ([]R, []error) {
	var asking sync.WaitGroup
	ctx, stop := context.WithTimeout(ctx, SlowServerTimeout)
	defer stop()
	replies := make([]R, len(addresses))
	errs := make([]error, len(addresses))
	ended := make(chan int, len(addresses))
	open := slices.Clone(addresses)
	for i, address := range addresses {
		asking.Go(func() {
			replies[i], errs[i] = ask(ctx, address)
			ended <- i
		})
	}
	latest := map[string]memberReporter{} // by address; nil until the server has responded
	for _, address := range before {
		latest[address] = nil
	}
	for again := time.Tick(quickTimeout); len(open) > 0; {
		select {
		case i := <-ended:
			open = slices.DeleteFunc(open, func(a string) bool { return a == addresses[i] })
			if errs[i] == nil {
				latest[addresses[i]] = replies[i]
			}
		case <-again:
			refreshReplies(ctx, ask, latest)
			if !isWorthWaiting(latest, open) {
				stop()
			}
		}
	}
	asking.Wait()
	return replies, errs
}

// refreshReplies updates latest with the status of the servers that respond within quickTimeout.
func refreshReplies[R memberReporter](ctx context.Context, ask statusAsker[R], latest map[string]memberReporter) {
	ctx, stop := context.WithTimeout(ctx, quickTimeout)
	defer stop()
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, address := range slices.Collect(maps.Keys(latest)) {
		asking.Go(func() {
			if r, err := ask(ctx, address); err == nil {
				mu.Lock()
				defer mu.Unlock()
				latest[address] = r
			}
		})
	}
	asking.Wait()
}

func isWorthWaiting(latest map[string]memberReporter, open []string) bool {
	answered := false
	for _, r := range latest {
		if r == nil {
			continue
		}
		answered = true
		for _, m := range r.GetMembers() {
			if slices.Contains(open, m.GetAddress()) && m.GetLinked() && health.HasRecentContact(m) {
				return true
			}
		}
	}
	return !answered
}

// FirstResponse queries all servers concurrently, and returns the first text that pick extracts from a status. pick
// receives nil for a server that doesn't respond in time.
func FirstResponse(
	ctx context.Context, keys trust.ClusterKeys, servers []string, within time.Duration,
	pick func(*wire.StatusReply) (string, bool),
) string {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	answers := make(chan *wire.StatusReply, len(servers))
	for _, address := range servers {
		go func() { // exits when ctx ends
			status, _ := keys.AskStatus(ctx, address)
			answers <- status
		}()
	}
	for range servers {
		if text, ok := pick(<-answers); ok {
			return text
		}
	}
	return ""
}

// AskCluster returns the status of all servers in the cluster. The view is empty if none responds within five seconds.
func AskCluster(ctx context.Context, data string, home *serverdir.Home) *View {
	keys, _ := realnet.ReadKeys(data) // without keys, servers report fewer details
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	return AskWithKeys(ctx, AddressesOf(home), keys)
}

// AskLocal returns the status of the server in data, or nil if it doesn't respond within five seconds. Use it only for
// optional advice.
func AskLocal(ctx context.Context, data string) *wire.StatusReply {
	home, err := serverdir.LoadHome(data)
	if err != nil {
		return nil
	}
	keys, err := realnet.ReadKeys(data)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	status, _ := keys.AskStatus(ctx, home.Address(home.ID))
	return status
}
