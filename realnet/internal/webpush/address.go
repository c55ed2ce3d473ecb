package webpush

import (
	"net/netip"
	"slices"
	"strings"
	"syscall"
)

// rejectPrivateAddress is a dialer control function that blocks connections to non-public addresses (SSRF protection).
// It checks the resolved address just before connecting, because DNS rebinding would defeat a check of an earlier
// lookup.
func rejectPrivateAddress(_, address string, _ syscall.RawConn) error {
	if to, err := netip.ParseAddrPort(address); err != nil || !isPublic(to.Addr()) {
		return privateAddressError{}
	}
	return nil
}

// privateAddressError rejects a non-public address. Its text omits the address, because ordinary users can see it.
type privateAddressError struct{}

func (privateAddressError) Error() string {
	return "has an address that is not public; an operator can allow that with the setting push-hosts"
}

var (
	globalIPv6 = netip.MustParsePrefix("2000::/3")
	nat64      = netip.MustParsePrefix("64:ff9b::/96") // used by IPv6-only networks to reach IPv4

	// nonPublicPrefixes follows IANA's special-purpose address registries. IPv6 addresses outside globalIPv6 need no
	// entries.
	nonPublicPrefixes = prefixes(
		"10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", // private, and carrier-grade NAT
		"0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", // unspecified, loopback and link-local
		"192.0.0.0/24", "198.18.0.0/15", "2001::/23", // protocols such as Teredo, and benchmarks
		"192.0.2.0/24", "198.51.100.0/24", "203.0.113.0/24", "2001:db8::/32", "3fff::/20", // documentation
		"192.88.99.0/24", "2002::/16", // 6to4, which can wrap any IPv4 address
		"224.0.0.0/3", // multicast, reserved and broadcast
	)
)

func prefixes(texts ...string) (list []netip.Prefix) {
	for _, text := range texts {
		list = append(list, netip.MustParsePrefix(text))
	}
	return list
}

// isPublic reports whether ip is a public address. For an IPv4-mapped or NAT64 address, it checks the embedded IPv4
// address.
func isPublic(ip netip.Addr) bool {
	if ip = ip.Unmap(); nat64.Contains(ip) {
		ip = netip.AddrFrom4([4]byte(ip.AsSlice()[12:]))
	}
	return (ip.Is4() || globalIPv6.Contains(ip)) && !slices.ContainsFunc(nonPublicPrefixes, func(p netip.Prefix) bool {
		return p.Contains(ip)
	})
}

// localDomains are top-level domains that are reserved, or common in private networks.
var localDomains = strings.Fields(
	"localhost localdomain local internal intranet private corp home lan arpa test example invalid onion alt",
)

// isPublicName reports whether host looks like a name in the public DNS. It returns false for an IP address in any
// notation.
func isPublicName(host string) bool {
	labels := strings.Split(strings.ToLower(strings.TrimSuffix(host, ".")), ".")
	for _, label := range labels {
		if label == "" || strings.Trim(label, "abcdefghijklmnopqrstuvwxyz0123456789-") != "" {
			return false
		}
	}
	top := labels[len(labels)-1]
	return len(labels) > 1 && top[0] >= 'a' && !slices.Contains(localDomains, top)
}
