package web

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"hash/crc32"
	"net"
	"strings"
	"time"

	"parley/internal/host"
	"parley/realnet"
	"parley/realnet/web/internal/httpbase"
)

// The ports of ListenLoopback lie below those that systems hand out, and those that tests choose.
const (
	firstPort = 12000
	ports     = 8000
)

// ListenLoopback listens on a free port that is none of the servers'. The same seed leads to the same port whenever
// that is free: browsers store unsent messages by port, and open pages wait for their server to come back.
func ListenLoopback(seed string, servers []string) (l net.Listener, err error) {
	for _, address := range loopbackAddresses(seed, servers) {
		if l, err = net.Listen("tcp", address); err == nil {
			break
		}
	}
	return l, err
}

// loopbackAddresses lists what ListenLoopback tries, in order.
func loopbackAddresses(seed string, servers []string) (list []string) {
	reserved := strings.Join(servers, ",") + ","
	for i := range uint32(100) {
		if port := fmt.Sprint(
			":", firstPort+(crc32.ChecksumIEEE([]byte(seed))+i)%ports,
		); !strings.Contains(reserved, port+",") {
			list = append(list, "127.0.0.1"+port)
		}
	}
	return list
}

// listenAtDefault says when it has to take another port than the usual one.
func listenAtDefault(g *realnet.Gateway) (net.Listener, error) {
	servers := g.Keys().Invitation(nil).Servers
	l, err := ListenLoopback(g.Addr(), servers)
	if usual := loopbackAddresses(g.Addr(), servers)[0]; err == nil && l.Addr().String() != usual {
		g.PortTaken(usual)
		g.Logger().Warn(
			"the page has another port, because its usual one is in use. Browsers keep drafts and unsent texts by port",
			"usual", usual,
		)
	}
	return l, err
}

// listen tries until it has the port, or ctx ends. The server works without its page meanwhile.
func (s *Site) listen(ctx context.Context, g *realnet.Gateway) (l net.Listener) {
	defer g.Warn("page", "")
	for {
		var err error
		if s.cfg.Listen == "" {
			l, err = listenAtDefault(g)
		} else {
			l, err = host.Listen(ctx, s.cfg.Listen)
		}
		if err == nil {
			return l
		}
		g.Warn("page", fmt.Sprintf("the page is not served until its address is free; --web chooses another (%v)", err))
		if !httpbase.Pause(ctx, time.Second) {
			return nil
		}
	}
}

// url is where people find a page that listens at addr. If nothing tells, it is empty, and the operator
// is asked for it.
func (s *Site) url(addr net.Addr, g *realnet.Gateway) string {
	if s.cfg.URL != "" {
		return s.cfg.URL
	}
	host, port, _ := net.SplitHostPort(addr.String())
	if s.cert == nil {
		if parseAddr(host).IsUnspecified() {
			host = "127.0.0.1" // plain HTTP is served under no other name
		}
		return "http://" + strings.TrimSuffix(net.JoinHostPort(host, port), ":80")
	}
	given := []string{s.cfg.Listen}
	for _, m := range g.Hello().GetMembers() {
		if m.GetId() == g.Hello().GetId() {
			given = append(given, m.GetAddress())
		}
	}
	cert, _ := s.cert.load()
	// else the certificate fits no better under any other name
	if parseAddr(host).IsUnspecified() || len(cert.Leaf.DNSNames) > 0 {
		host = ""
	}
	if host = cmp.Or(certifiedHost(cert.Leaf, given), host); host == "" {
		g.Warn("address",
			"invites are no links, because the page's certificate names no single host: start the server with --web-url https://NAME")
		return ""
	}
	return "https://" + strings.TrimSuffix(net.JoinHostPort(host, port), ":443")
}

// certifiedHost is the first host that a certificate names. A wildcard names none, but may cover one of
// the given host:ports.
func certifiedHost(leaf *x509.Certificate, given []string) string {
	for _, name := range leaf.DNSNames {
		if !strings.Contains(name, "*") {
			return strings.ToLower(name)
		}
	}
	for _, ip := range leaf.IPAddresses {
		if !ip.IsUnspecified() {
			return ip.String()
		}
	}
	for _, address := range given {
		if host, _, _ := net.SplitHostPort(address); isName(host) && leaf.VerifyHostname(host) == nil {
			return strings.ToLower(host)
		}
	}
	return ""
}
