package realnet

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
)

// DefaultPort is where a server listens that has a machine to itself.
const DefaultPort = "2056"

// ServerAddresses completes addresses as people write them: a host without a port means DefaultPort, and an empty one between
// commas means nothing. What can be no address is an error that says why; no name is looked up.
func ServerAddresses(list []string) ([]string, error) {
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

// CheckAdvertised says why others could not reach a server at an address.
func CheckAdvertised(address string) error {
	host, port, err := net.SplitHostPort(address)
	switch n, _ := net.LookupPort("tcp", port); {
	case err != nil || len(address) > raft.MaxAddress || strings.ContainsFunc(address, func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune("/,#=", r) }):
		return fmt.Errorf("%.80q is no address: write HOST:PORT, without spaces", address)
	case host == "" || net.ParseIP(host).IsUnspecified():
		return fmt.Errorf("%q names no machine: write the address at which the others reach this one", address)
	case n == 0:
		return fmt.Errorf("%s: %q is no port: 1 to 65535, usually %s", address, port, DefaultPort)
	}
	return nil
}

// Unreachable is a server that no connection can be made to, and why.
type Unreachable struct {
	Server string
	Err    error
}

// unreachable gives all servers, if none of them can be reached.
func (c *Client) unreachable() (list []Unreachable) {
	for _, s := range c.servers {
		if s.trouble == nil {
			return nil
		}
		list = append(list, Unreachable{s.address, s.trouble})
	}
	return list
}

// LeaderError says that the cluster has a leader, and that this client cannot reach the address which the others give for it.
type LeaderError Unreachable

func (e *LeaderError) Error() string {
	return fmt.Sprintf("the leader cannot be reached from here: %v", e.Err)
}
func (e *LeaderError) Unwrap() error { return e.Err }

// reach tells an outage of the cluster from trouble that only this client has.
type reach struct {
	failed map[string]error // why there is no connection, by address
	leader string           // the address that the last answer named, if no connection has been lost since
}

func (r *reach) lost(address string, why error) {
	if r.failed == nil {
		r.failed = map[string]error{}
	}
	if r.failed[address] == nil { // it may be the leader, or who named it: then nobody will name it again
		r.leader = ""
	}
	r.failed[address] = why
}

// obstacle is what keeps this client from a cluster that may be well; nil: nothing is known to.
func (r *reach) obstacle() error {
	if err := r.failed[r.leader]; err != nil {
		return &LeaderError{r.leader, err}
	}
	for _, address := range slices.Sorted(maps.Keys(r.failed)) {
		if err := r.failed[address]; errors.As(err, new(*TLSError)) || errors.Is(err, ErrOlderEpoch) {
			return err
		}
	}
	return nil
}

// cause goes with the code of a request that got no decision.
func (c *Client) cause(code string) error {
	switch code {
	case "", string(replica.Unavailable), string(replica.NotLeader), string(session.Timeout):
		if err := c.reach.obstacle(); err != nil {
			return err
		}
	}
	return c.trouble
}
