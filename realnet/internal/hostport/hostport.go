// Package hostport parses server addresses as users write them, without any DNS lookups.
package hostport

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
)

// DefaultPort is where a server listens that has a machine to itself.
const DefaultPort = "2056"

// Complete completes addresses as people write them: a host without a port means DefaultPort, and an empty one between
// commas means nothing. What can be no address is an error that says why; no name is looked up.
func Complete(list []string) ([]string, error) {
	var addresses []string
	for _, text := range list {
		text = strings.TrimSpace(text)
		if text == "" {
			continue
		}
		host, port, err := net.SplitHostPort(text)
		if missing := (*net.AddrError)(nil); errors.As(err, &missing) && missing.Err == "missing port in address" {
			host = strings.Trim(text, "[]")
			port = DefaultPort
			err = nil
		}
		switch {
		case err != nil && !IsName(text):
			return nil, fmt.Errorf("%s: an IPv6 address stands in brackets: [%s]:%s", text, text, DefaultPort)
		case err != nil || host == "" || strings.ContainsAny(text, "/ \t"):
			return nil, fmt.Errorf("%q is no server: write HOST:PORT, or HOST for port %s", text, DefaultPort)
		}
		if n, err := net.LookupPort("tcp", port); err != nil || n == 0 {
			return nil, fmt.Errorf("%s: %q is no port: 1 to 65535, usually %s", text, port, DefaultPort)
		}
		addresses = append(addresses, net.JoinHostPort(host, port))
	}
	if len(addresses) == 0 {
		return nil, errors.New("no server is named")
	}
	return addresses, nil
}

// IsLoopback says whether an address stays on this machine, by its form: names are not resolved,
// but localhost is what it says.
func IsLoopback(address string) bool {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		host = address
	}
	ip := net.ParseIP(host)
	return host == "localhost" || (ip != nil && ip.IsLoopback())
}

// MeansLoopback says that whoever wrote an address meant this machine alone. It takes more spellings than IsLoopback,
// such as LOCALHOST and ip6-localhost. A name server could answer anything for those, so nothing may be trusted because
// of it.
func MeansLoopback(address string) bool {
	return IsLoopback(address) || strings.Contains(strings.ToLower(address), "localhost")
}

// IsName says that a host has to be looked up.
func IsName(host string) bool {
	_, err := netip.ParseAddr(host)
	return host != "" && err != nil
}
