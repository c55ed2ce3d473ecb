// Package hostport reads the addresses of servers as people write them, without looking up any name.
package hostport

import (
	"errors"
	"fmt"
	"net"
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
			host, port, err = strings.Trim(text, "[]"), DefaultPort, nil
		}
		switch {
		case err != nil && net.ParseIP(text) != nil:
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
	return host == "localhost" || ip != nil && ip.IsLoopback()
}
