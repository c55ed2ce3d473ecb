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

	"parley/core/chat"
	"parley/realnet/wire"
)

// Each server checks the DNS records that should point to it. A server behind NAT doesn't know its public address, so
// it connects to every address of its names and observes whether the connection arrives at its own port.
//
// The result is only advisory and never blocks an order, because the CA's resolver may see different records.

// The possible results of checking a DNS record.
const (
	right   = "ok"
	missing = "missing"
	wrong   = "wrong"
	unknown = "unknown" // the lookup failed, or this server can't tell where the address leads
)

// dnsCheckResult is the result of one check of the server's DNS records.
type findings struct {
	records   []*wire.DNSRecord
	addresses map[string]string // maps each name to its IP addresses, formatted as one string
	listened  bool              // whether the server was listening on its HTTPS port
}

func (f *findings) faults(name string) []*wire.DNSRecord {
	return slices.DeleteFunc(slices.Clone(f.records), func(r *wire.DNSRecord) bool {
		return r.GetName() != name || (r.GetState() != missing && r.GetState() != wrong)
	})
}

// recordAdvice describes what is wrong with a DNS record and how to fix it.
func advise(r *wire.DNSRecord) string {
	record := fmt.Sprintf("the DNS record %q", r.GetName()+" "+r.GetType()+" "+r.GetValue())
	switch {
	case r.GetState() == missing:
		return record + " is missing: create it"
	case r.GetServer() == 0:
		return record +
			" belongs to no server that serves the page: delete it, or let that server join and give it a record of its own"
	}
	return record + " does not lead to this server: correct it, or let port 443 through to this server. " + noProxy
}

// Record returns the DNS record that points name to a server whose peer address is address. If that isn't a usable IP
// address, the record's value is a placeholder text.
func Record(name string, server uint64, address string) *wire.DNSRecord {
	host, _, _ := net.SplitHostPort(address)
	if ip, err := netip.ParseAddr(host); err == nil && !ip.IsLoopback() {
		return recordOf(name, server, ip.WithZone(""), "")
	}
	return &wire.DNSRecord{Name: name, Type: "A", Value: fmt.Sprintf("(the IP address of n%d)", server), Server: server}
}

func recordOf(name string, server uint64, ip netip.Addr, state string) *wire.DNSRecord {
	r := &wire.DNSRecord{Name: name, Type: "AAAA", Value: ip.String(), Server: server, State: state}
	if ip.Is4() {
		r.Type = "A"
	}
	return r
}

// lookupResult holds the IP addresses that a name resolves to. isReliable is false if the lookup failed or was ignored.
type answer struct {
	ips   []netip.Addr
	known bool
}

// dnsObservations holds the lookup and probe results from which a server classifies its DNS records.
type evidence struct {
	self        Member
	shared, own string
	answers     map[string]answer     // by name: the two names above, and each member's name and host
	leads       map[netip.Addr]string // by address of the two names: whether it reaches this server
}

// classifyRecords returns the records that point to this server or should do so, and the records of the shared name
// that point to no server.
func (e evidence) judge() (records []*wire.DNSRecord) {
	var claimed []netip.Addr
	for name, a := range e.answers {
		if name != e.shared {
			claimed = append(claimed, a.ips...)
		}
	}
	for _, name := range []string{e.shared, e.own} {
		found := false
		for _, ip := range e.answers[name].ips {
			switch state := e.leads[ip]; {
			case state == right, state == unknown && slices.Contains(e.answers[e.own].ips, ip):
				records = append(records, recordOf(name, e.self.ID, ip, state))
				found = true
			case name == e.own:
				records = append(records, recordOf(name, e.self.ID, ip, wrong))
			case state == wrong && !slices.Contains(claimed, ip):
				records = append(records, recordOf(name, 0, ip, wrong))
			}
		}
		if !found {
			records = append(records, e.needed(name))
		}
	}
	return records
}

// expectedRecord returns the record that name needs in order to point to this server. It prefers an address that a
// probe has confirmed to the advertised one.
func (e evidence) needed(name string) *wire.DNSRecord {
	r := Record(name, e.self.ID, e.self.Address)
	for _, ip := range slices.Concat(e.answers[e.shared].ips, e.answers[e.own].ips) {
		if e.leads[ip] == right {
			r = recordOf(name, e.self.ID, ip, "")
		}
	}
	// If the record already exists, the probe failed because the port is closed.
	isWrong := func(ip netip.Addr) bool { return ip.String() == r.GetValue() }
	r.State = missing
	if !e.answers[name].known || slices.ContainsFunc(e.answers[name].ips, isWrong) {
		r.State = unknown
	}
	return r
}

const (
	checkEvery = 30 * time.Second
	// dnsRecheckInterval applies while a record is missing or wrong, because an operator is probably waiting.
	checkAgainEvery = 3 * time.Second
	lookupWithin    = 3 * time.Second
	probeWithin     = 2 * time.Second
)

func (k *Keeper) watchDNS(ctx context.Context) {
	var next time.Time
	var members int
	k.each(ctx, func(d *chat.Domain, now Situation) {
		if last := k.dns.Load(); last != nil && last.listened == k.listens.Load() && members == len(now.Members) &&
			time.Now().Before(next) {
			return
		}
		f := k.checkDNS(ctx, d, now.Members)
		if ctx.Err() != nil {
			return
		}
		k.dns.Store(f)
		next = time.Now().Add(checkEvery)
		members = len(now.Members)
		if len(f.faults(k.shared))+len(f.faults(k.own)) > 0 {
			next = time.Now().Add(checkAgainEvery)
		}
	})
}

func (k *Keeper) checkDNS(ctx context.Context, d *chat.Domain, members []Member) *findings {
	e := evidence{self: Member{ID: k.cluster.Self}, shared: k.shared, own: k.own}
	names := k.names()
	for _, m := range members {
		host, _, _ := net.SplitHostPort(m.Address)
		names = append(names, d.ServerName(m.ID), host)
		if m.ID == e.self.ID {
			e.self = m
		}
	}
	f := &findings{addresses: map[string]string{}, listened: k.listens.Load()}
	e.answers = inParallel(names, func(name string) answer { return lookUp(ctx, name) })
	for _, name := range k.names() {
		if ips := e.answers[name].ips; len(ips) > 0 {
			f.addresses[name] = fmt.Sprint(ips)
		}
	}
	proven := strings.Fields(strings.Trim(d.Certificate(k.own).Proven, "[]"))
	e.leads = inParallel(slices.Concat(e.answers[k.shared].ips, e.answers[k.own].ips), func(ip netip.Addr) string {
		switch {
		case !f.listened:
			return unknown
		case k.probe(ctx, ip):
			return right
		case slices.Contains(proven, ip.String()) && behindNAT(ip):
			// The CA has reached this address, and many routers don't support NAT hairpinning.
			return unknown
		}
		return wrong
	})
	f.records = e.judge()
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
	emptyAnswer = "lame referral"
)

// lookUp resolves name. It ignores results that contain a loopback address, because many systems map their own name to
// loopback in /etc/hosts, regardless of DNS.
func lookUp(ctx context.Context, name string) answer {
	ctx, cancel := context.WithTimeout(ctx, lookupWithin)
	defer cancel()
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", name)
	if failure, ok := errors.AsType[*net.DNSError](err); ok && (failure.IsNotFound || failure.Err == emptyAnswer) {
		return answer{known: true}
	}
	for i := range ips {
		ips[i] = ips[i].Unmap()
	}
	if err != nil || slices.ContainsFunc(ips, netip.Addr.IsLoopback) {
		return answer{}
	}
	slices.SortFunc(ips, netip.Addr.Compare)
	ips = slices.Compact(ips)
	return answer{ips[:min(len(ips), maxAddresses)], true}
}

// probe reports whether port 443 at ip reaches this server. It starts a TLS handshake with a random server name and
// checks whether this server's listener has seen that name.
func (k *Keeper) probe(ctx context.Context, ip netip.Addr) bool {
	ctx, cancel := context.WithTimeout(ctx, probeWithin)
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
