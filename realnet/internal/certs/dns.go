package certs

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/core/chat/tlsdomain"
	"parley/realnet/wire"
)

// Each server checks the DNS records that should point to it. A server behind NAT doesn't know its public address, so
// it connects to every address of its names and observes whether the connection arrives at its own port.
//
// The result is only advisory and never blocks an order, because the CA's resolver may see different records.

// The possible results of checking a DNS record.
const (
	recordOK      = "ok"
	recordMissing = "missing"
	recordWrong   = "wrong"
	recordUnknown = "unknown" // the lookup failed, or this server can't tell where the address leads
)

// dnsCheckResult is the result of one check of the server's DNS records.
type dnsCheckResult struct {
	records      []*wire.DNSRecord
	addresses    map[string]string // maps each name to its IP addresses, formatted as one string
	wasListening bool              // whether the server was listening on its HTTPS port
}

func (f *dnsCheckResult) badRecords(name string) []*wire.DNSRecord {
	return slices.DeleteFunc(slices.Clone(f.records), func(r *wire.DNSRecord) bool {
		return r.GetName() != name || (r.GetState() != recordMissing && r.GetState() != recordWrong)
	})
}

// recordAdvice describes what is wrong with a DNS record and how to fix it.
func recordAdvice(r *wire.DNSRecord) string {
	record := fmt.Sprintf("the DNS record %q", r.GetName()+" "+r.GetType()+" "+r.GetValue())
	switch {
	case r.GetState() == recordMissing:
		return record + " is missing: create it"
	case r.GetServer() == 0:
		return record + " doesn't point to a server that serves the web app: delete it, or add that server to the cluster and create a record for it"
	}
	return record + " doesn't point to this server: correct it, or forward port 443 to this server. " + proxyAdvice
}

// DNSRecord returns the DNS record that points name to a server whose peer address is address. If that isn't a usable IP
// address, the record's value is a placeholder text.
func DNSRecord(name string, server uint64, address string) *wire.DNSRecord {
	host, _, _ := net.SplitHostPort(address)
	if ip, err := netip.ParseAddr(host); err == nil && !ip.IsLoopback() {
		return newRecord(name, server, ip.WithZone(""), "")
	}
	return &wire.DNSRecord{Name: name, Type: "A", Value: fmt.Sprintf("(the IP address of n%d)", server), Server: server}
}

func newRecord(name string, server uint64, ip netip.Addr, state string) *wire.DNSRecord {
	r := &wire.DNSRecord{Name: name, Type: "AAAA", Value: ip.String(), Server: server, State: state}
	if ip.Is4() {
		r.Type = "A"
	}
	return r
}

// lookupResult holds the IP addresses that a name resolves to. isReliable is false if the lookup failed or was ignored.
type lookupResult struct {
	ips        []netip.Addr
	isReliable bool
}

// dnsObservations holds the lookup and probe results from which a server classifies its DNS records.
type dnsObservations struct {
	self                Member
	sharedName, ownName string
	// lookups holds the DNS results by name, for the shared name, this server's own name, and each member's name and
	// host.
	lookups map[string]lookupResult
	// probeStates records, for each IP address of the shared name and this server's own name, whether it reaches this
	// server.
	probeStates map[netip.Addr]string
}

// classifyRecords returns the records that point to this server or should do so, and the records of the shared name
// that point to no server.
func (e dnsObservations) classifyRecords() (records []*wire.DNSRecord) {
	var claimed []netip.Addr
	for name, a := range e.lookups {
		if name != e.sharedName {
			claimed = append(claimed, a.ips...)
		}
	}
	for _, name := range []string{e.sharedName, e.ownName} {
		found := false
		for _, ip := range e.lookups[name].ips {
			switch state := e.probeStates[ip]; {
			case state == recordOK, state == recordUnknown && slices.Contains(e.lookups[e.ownName].ips, ip):
				records = append(records, newRecord(name, e.self.ID, ip, state))
				found = true
			case name == e.ownName:
				records = append(records, newRecord(name, e.self.ID, ip, recordWrong))
			case state == recordWrong && !slices.Contains(claimed, ip):
				records = append(records, newRecord(name, 0, ip, recordWrong))
			}
		}
		if !found {
			records = append(records, e.expectedRecord(name))
		}
	}
	return records
}

// expectedRecord returns the record that name needs in order to point to this server. It prefers an address that a
// probe has confirmed to the advertised one.
func (e dnsObservations) expectedRecord(name string) *wire.DNSRecord {
	r := DNSRecord(name, e.self.ID, e.self.Address)
	for _, ip := range slices.Concat(e.lookups[e.sharedName].ips, e.lookups[e.ownName].ips) {
		if e.probeStates[ip] == recordOK {
			r = newRecord(name, e.self.ID, ip, "")
		}
	}
	// If the record already exists, the probe failed because the port is closed.
	isWrong := func(ip netip.Addr) bool { return ip.String() == r.GetValue() }
	r.State = recordMissing
	if !e.lookups[name].isReliable || slices.ContainsFunc(e.lookups[name].ips, isWrong) {
		r.State = recordUnknown
	}
	return r
}

const (
	dnsCheckInterval = 30 * time.Second
	// dnsRecheckInterval applies while a record is missing or wrong, because an operator is probably waiting.
	dnsRecheckInterval = 3 * time.Second
	lookupTimeout      = 3 * time.Second
	probeTimeout       = 2 * time.Second
)

func (k *Renewer) watchDNS(ctx context.Context) {
	var next time.Time
	var members int
	k.poll(ctx, func(d *tlsdomain.Domain, now ClusterView) {
		if last := k.lastDNSCheck.Load(); last != nil && last.wasListening == k.listening.Load() && members == len(now.Members) &&
			time.Now().Before(next) {
			return
		}
		f := k.checkDNS(ctx, d, now.Members)
		if ctx.Err() != nil {
			return
		}
		k.lastDNSCheck.Store(f)
		next = time.Now().Add(dnsCheckInterval)
		members = len(now.Members)
		if len(f.badRecords(k.sharedName))+len(f.badRecords(k.ownName)) > 0 {
			next = time.Now().Add(dnsRecheckInterval)
		}
	})
}

func (k *Renewer) checkDNS(ctx context.Context, d *tlsdomain.Domain, members []Member) *dnsCheckResult {
	e := dnsObservations{self: Member{ID: k.cluster.Self}, sharedName: k.sharedName, ownName: k.ownName}
	names := k.names()
	for _, m := range members {
		host, _, _ := net.SplitHostPort(m.Address)
		names = append(names, d.ServerName(m.ID), host)
		if m.ID == e.self.ID {
			e.self = m
		}
	}
	f := &dnsCheckResult{addresses: map[string]string{}, wasListening: k.listening.Load()}
	e.lookups = inParallel(names, func(name string) lookupResult { return lookUp(ctx, name) })
	for _, name := range k.names() {
		if ips := e.lookups[name].ips; len(ips) > 0 {
			f.addresses[name] = fmt.Sprint(ips)
		}
	}
	proven := strings.Fields(strings.Trim(d.Certificate(k.ownName).ValidatedAddresses, "[]"))
	e.probeStates = inParallel(slices.Concat(e.lookups[k.sharedName].ips, e.lookups[k.ownName].ips), func(ip netip.Addr) string {
		switch {
		case !f.wasListening:
			return recordUnknown
		case k.probe(ctx, ip):
			return recordOK
		case slices.Contains(proven, ip.String()) && behindNAT(ip):
			// The CA has reached this address, and many routers don't support NAT hairpinning.
			return recordUnknown
		}
		return recordWrong
	})
	f.records = e.classifyRecords()
	return f
}

// inParallel calls f concurrently, once for each distinct key, and returns the results by key.
func inParallel[K comparable, V any](keys []K, f func(K) V) map[K]V {
	values := make([]V, len(keys))
	var calls sync.WaitGroup
	for i, key := range keys {
		if slices.Index(keys, key) == i {
			calls.Go(func() { values[i] = f(key) })
		}
	}
	calls.Wait()
	byKey := map[K]V{}
	for _, key := range keys {
		byKey[key] = values[slices.Index(keys, key)]
	}
	return byKey
}

const (
	maxAddresses = 32
	// lameReferralError is Go's error text for an empty DNS response that is neither authoritative nor recursive.
	lameReferralError = "lame referral"
)

// lookUp resolves name. It ignores results that contain a loopback address, because many systems map their own name to
// loopback in /etc/hosts, regardless of DNS.
func lookUp(ctx context.Context, name string) lookupResult {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", name)
	if failure, ok := errors.AsType[*net.DNSError](err); ok && (failure.IsNotFound || failure.Err == lameReferralError) {
		return lookupResult{isReliable: true}
	}
	for i := range ips {
		ips[i] = ips[i].Unmap()
	}
	if err != nil || slices.ContainsFunc(ips, netip.Addr.IsLoopback) {
		return lookupResult{}
	}
	slices.SortFunc(ips, netip.Addr.Compare)
	ips = slices.Compact(ips)
	return lookupResult{ips[:min(len(ips), maxAddresses)], true}
}

// probe reports whether port 443 at ip reaches this server. It starts a TLS handshake with a random server name and
// checks whether this server's listener has seen that name.
func (k *Renewer) probe(ctx context.Context, ip netip.Addr) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	name := strings.ToLower(rand.Text()) + ".invalid"
	k.probes.Store(name, false)
	dialer := tls.Dialer{Config: &tls.Config{ServerName: name}}
	if conn, err := dialer.DialContext(ctx, "tcp", netip.AddrPortFrom(ip, 443).String()); err == nil {
		_ = conn.Close()
	}
	arrived, _ := k.probes.LoadAndDelete(name)
	return arrived == true
}

// behindNAT reports whether ip is a public address and this machine has no public address of the same IP version.
func behindNAT(ip netip.Addr) bool {
	own, _ := net.InterfaceAddrs()
	return isPublic(ip) && !slices.ContainsFunc(own, func(a net.Addr) bool {
		p, _ := netip.ParsePrefix(a.String())
		return isPublic(p.Addr()) && p.Addr().Is4() == ip.Is4()
	})
}

func isPublic(ip netip.Addr) bool { return ip.IsGlobalUnicast() && !ip.IsPrivate() }
