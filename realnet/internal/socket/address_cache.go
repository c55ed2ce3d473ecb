package socket

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"parley/internal/sys/host"
	"parley/realnet/internal/hostport"
)

// dnsFallbackDelay is how long a dial waits for DNS before it tries the last known addresses.
const dnsFallbackDelay = time.Second

// addressCache stores the result of each name's last successful lookup, so that a process can reconnect during a DNS
// outage. Callers authenticate the server, as they must for any address from DNS. The cache needs no eviction, because
// it holds only the names of a cluster's servers.
type addressCache struct {
	byName       sync.Map
	prefetching  sync.Map // set of names with a prefetch in progress
	failingNames sync.Map // set of names whose last lookup failed or is overdue
}

var systemAddressCache addressCache

// simulatedProcess is a host.Network that belongs to a simulated process. Globals holds that process's own copies of
// package-level state.
type simulatedProcess interface{ Globals() *sync.Map }

// Prefetch resolves the name in address in the background, unless it is already cached, in case the first dial happens
// during a DNS outage. A nil network means the operating system's.
func Prefetch(n host.Network, address string) {
	switch n.(type) {
	case nil:
		systemAddressCache.prefetch(address, systemLookup)
	case simulatedProcess:
		addressCacheFor(n).prefetch(address, n.Lookup)
	}
}

func (k *addressCache) prefetch(address string, find lookupFunc) {
	name, _, err := net.SplitHostPort(address)
	if _, known := k.byName.Load(name); known || err != nil || !hostport.IsName(name) {
		return
	}
	if _, running := k.prefetching.LoadOrStore(name, nil); !running {
		go func() { // the resolver's timeout bounds this goroutine
			defer k.prefetching.Delete(name)
			_, _ = k.cachingLookup(find)(context.Background(), name) // a later dial reports any error
		}()
	}
}

// LastKnown returns the sorted last known IP addresses of the names in a list of HOST:PORT addresses.
func LastKnown(n host.Network, addresses []string) map[string][]netip.Addr {
	byName := map[string][]netip.Addr{}
	for _, address := range addresses {
		name, _, _ := net.SplitHostPort(address) // a malformed address is simply not found
		if ips, ok := addressCacheFor(n).byName.Load(name); ok {
			byName[name] = slices.SortedFunc(slices.Values(ips.([]netip.Addr)), netip.Addr.Compare)
		}
	}
	return byName
}

// IsDNSFailing reports whether this process's last lookup of the name in a HOST:PORT address failed or is overdue.
func IsDNSFailing(n host.Network, address string) bool {
	name, _, _ := net.SplitHostPort(address) // a malformed address is never looked up
	_, failing := addressCacheFor(n).failingNames.Load(name)
	return failing
}

// RestoreLastKnown adds the addresses that LastKnown returned in an earlier process. This process's own lookups take
// precedence.
func RestoreLastKnown(n host.Network, byName map[string][]netip.Addr) {
	for name, ips := range byName {
		if len(ips) > 0 && !slices.Contains(ips, netip.Addr{}) {
			addressCacheFor(n).byName.LoadOrStore(name, ips)
		}
	}
}

// addressCacheFor returns systemAddressCache, or its equivalent for a simulated process. Any other network gets an
// empty cache, and therefore no fallback.
func addressCacheFor(n host.Network) *addressCache {
	if n == nil {
		return &systemAddressCache
	}
	process, ok := n.(simulatedProcess)
	if !ok {
		return new(addressCache)
	}
	names, _ := process.Globals().LoadOrStore(&systemAddressCache, new(addressCache))
	return names.(*addressCache)
}

// dial is like dialAny, but falls back to the cached addresses if the lookup fails or is slow. If those fail too, it
// waits for the lookup and uses its result.
func (k *addressCache) dial(ctx context.Context, address string, find lookupFunc, dial dialFunc) (net.Conn, error) {
	name, _, _ := net.SplitHostPort(address) // dialAny reports a malformed address
	known, ok := k.byName.Load(name)
	if !ok {
		return dialAny(ctx, address, k.cachingLookup(find), dial)
	}
	result := startLookup(ctx, k.cachingLookup(find), name)
	brief, stop := context.WithTimeout(ctx, dnsFallbackDelay)
	defer stop()
	if _, err := result(brief, name); err != nil {
		stored := func(context.Context, string) ([]netip.Addr, error) { return known.([]netip.Addr), nil }
		if conn, err := dialAny(ctx, address, stored, dial); err == nil {
			return conn, nil
		}
	}
	return dialAny(ctx, address, result, dial)
}

// listen falls back to the cached addresses as dial does. The listener continues to track the name in DNS.
func (k *addressCache) listen(
	ctx context.Context, address string, find lookupFunc, again <-chan time.Time,
) (net.Listener, error) {
	find = k.cachingLookup(find)
	name, _, _ := net.SplitHostPort(address) // listen reports a malformed address
	known, ok := k.byName.Load(name)
	if !ok {
		return listen(ctx, address, find, again)
	}
	result := startLookup(ctx, find, name)
	brief, stop := context.WithTimeout(ctx, dnsFallbackDelay)
	defer stop()
	if _, err := result(brief, name); err != nil {
		stored := func(context.Context, string) ([]netip.Addr, error) { return slices.Clone(known.([]netip.Addr)), nil }
		if l, err := listen(ctx, address, chainLookups(stored, find), again); !IsAddressMissing(err) {
			return l, err
		}
	}
	return listen(ctx, address, chainLookups(result, find), again)
}

// chainLookups returns a DNS lookup function that uses first for one lookup and later for the rest. The result is not
// safe for concurrent use.
func chainLookups(first, later lookupFunc) lookupFunc {
	return func(ctx context.Context, name string) ([]netip.Addr, error) {
		find := first
		first = later
		return find(ctx, name)
	}
}

// cachingLookup wraps find so that it caches successful results and records failed or overdue lookups.
func (k *addressCache) cachingLookup(find lookupFunc) lookupFunc {
	return func(ctx context.Context, name string) ([]netip.Addr, error) {
		overdue := time.AfterFunc(dnsFallbackDelay, func() { k.failingNames.Store(name, nil) })
		ips, err := find(ctx, name)
		overdue.Stop()
		switch {
		case err == nil && len(ips) > 0:
			k.byName.Store(name, slices.Clone(ips))
			k.failingNames.Delete(name)
		case ctx.Err() == nil:
			k.failingNames.Store(name, nil)
		}
		return ips, err
	}
}

// startLookup starts a lookup in the background and returns a function that waits for its result. The lookup may
// outlive the dial, until the resolver's own timeout. Otherwise a slow resolver could never correct a cached address
// that now belongs to another machine.
func startLookup(ctx context.Context, find lookupFunc, name string) lookupFunc {
	var ips []netip.Addr
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		ips, err = find(context.WithoutCancel(ctx), name)
	}()
	return func(ctx context.Context, _ string) ([]netip.Addr, error) {
		select {
		case <-done:
			return ips, err
		case <-ctx.Done():
			return nil, &net.DNSError{Name: name, Err: ctx.Err().Error(), UnwrapErr: ctx.Err()}
		}
	}
}
