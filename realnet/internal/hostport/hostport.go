// Package hostport parses server addresses as users write them, without any DNS lookups.
package hostport

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
)

// DefaultPort is the port on which a server listens unless it shares its machine with other servers.
const DefaultPort = "2056"

// Complete normalises user-supplied addresses to host:port form. It adds DefaultPort to a host without a port and skips
// empty entries. It returns a descriptive error for an invalid address. Host names are not resolved.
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
			return nil, fmt.Errorf("%s: put an IPv6 address in brackets, as in [%s]:%s", text, text, DefaultPort)
		case err != nil || host == "" || strings.ContainsAny(text, "/ \t"):
			return nil, fmt.Errorf("%q is not a valid server address; use HOST:PORT, or HOST for port %s", text, DefaultPort)
		}
		if n, err := net.LookupPort("tcp", port); err != nil || n == 0 {
			return nil, fmt.Errorf("%s: %q is not a valid port; use 1 to 65535 (the default is %s)", text, port, DefaultPort)
		}
		addresses = append(addresses, net.JoinHostPort(host, port))
	}
	if len(addresses) == 0 {
		return nil, errors.New("no server was specified")
	}
	return addresses, nil
}

// IsLoopback reports whether address is a loopback IP address or "localhost". Host names are not resolved.
func IsLoopback(address string) bool {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		host = address
	}
	ip := net.ParseIP(host)
	return host == "localhost" || (ip != nil && ip.IsLoopback())
}

// IsLoopbackAddress reports whether address appears to be intended for this machine only. It accepts more spellings than
// IsLoopback, such as LOCALHOST and ip6-localhost. A DNS server could resolve those to any address, so the result must
// not be used for trust decisions.
func IsLoopbackAddress(address string) bool {
	return IsLoopback(address) || strings.Contains(strings.ToLower(address), "localhost")
}

// IsName reports whether host is a DNS name rather than an IP address.
func IsName(host string) bool {
	_, err := netip.ParseAddr(host)
	return host != "" && err != nil
}
