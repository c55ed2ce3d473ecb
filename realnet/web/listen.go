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

	"parley/internal/sys/host"
	"parley/realnet"
	"parley/realnet/serverdir"
	"parley/realnet/web/internal/httpbase"
)

// ListenLoopback uses a port range below both the system's ephemeral ports and the ports that tests choose.
const (
	firstPort = 12000
	portCount = 8000
)

// ListenLoopback listens on a free loopback port that none of the given servers uses. The same seed gives the same port
// whenever that port is free. That matters because browsers store unsent messages per port, and open tabs wait for
// their server to return.
func ListenLoopback(seed string, servers []string) (l net.Listener, err error) {
	for _, address := range loopbackAddresses(seed, servers) {
		if l, err = net.Listen("tcp", address); err == nil {
			break
		}
	}
	return l, err
}

// loopbackAddresses returns the addresses that ListenLoopback tries, in order.
func loopbackAddresses(seed string, servers []string) (list []string) {
	reserved := strings.Join(servers, ",") + ","
	for i := range uint32(100) {
		if port := fmt.Sprint(
			":", firstPort+(crc32.ChecksumIEEE([]byte(seed))+i)%portCount,
		); !strings.Contains(reserved, port+",") {
			list = append(list, "127.0.0.1"+port)
		}
	}
	return list
}

// listenAtDefault listens on the server's default web port. If that port is in use, it takes another and logs a
// warning.
func listenAtDefault(g *realnet.Gateway) (net.Listener, error) {
	servers := g.Keys().Invitation(nil).Servers
	l, err := ListenLoopback(g.Addr(), servers)
	if usual := loopbackAddresses(g.Addr(), servers)[0]; err == nil && l.Addr().String() != usual {
		g.ReportPortInUse(usual)
		g.Logger().Warn(
			"the web app is using a different port, because its usual port is in use. Browsers store drafts and unsent messages per port",
			"usual", usual,
		)
	}
	return l, err
}

// listen retries until it can listen on the site's address, and returns nil if ctx ends first. In the meantime, the
// server runs without the web app.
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
		g.Warn("page", fmt.Sprintf("the web app cannot listen on its address (%v). Free that address, or choose another with --web", err))
		if !httpbase.Sleep(ctx, time.Second) {
			return nil
		}
	}
}

// url returns the URL at which users reach the web app that listens at addr. If the URL can't be determined, it returns
// "" and raises a warning that asks the operator to set it.
func (s *Site) url(addr net.Addr, g *realnet.Gateway) string {
	advertised := ""
	for _, m := range g.Hello().GetMembers() {
		if m.GetId() == g.Hello().GetId() {
			advertised = m.GetAddress()
		}
	}
	url := s.urlAt(addr.String(), advertised)
	if url == "" {
		g.Warn("address",
			"invites cannot be links, because the web app's certificate doesn't name a single host: start the server with --web-url https://NAME")
	}
	return url
}

// ExpectedURL returns the URL that the web app of a server will have once it runs, or "" if that can't be known yet.
func (s *Site) ExpectedURL(ctx context.Context, home *serverdir.Home) string {
	address := s.cfg.Listen
	switch {
	case s.cfg.URL != "":
		return s.cfg.URL
	case len(s.proxies) > 0, strings.HasSuffix(address, ":0"):
		return ""
	case address == "":
		address = expectedDefaultAddress(ctx, home)
	}
	if address == "" {
		return ""
	}
	return s.urlAt(address, home.Birth.Address(home.ID))
}

// expectedDefaultAddress returns the address that listenAtDefault would choose now, or "" if the server couldn't start.
func expectedDefaultAddress(ctx context.Context, home *serverdir.Home) string {
	// The port depends on the server's address as the operating system reports it, so bind that address briefly.
	server, err := host.Listen(ctx, home.Listen)
	if err != nil {
		return ""
	}
	defer server.Close()
	var servers []string
	for _, m := range home.Servers() {
		servers = append(servers, m.Address)
	}
	l, err := ListenLoopback(server.Addr().String(), servers)
	if err != nil {
		return ""
	}
	defer l.Close()
	return l.Addr().String()
}

// urlAt returns the URL of the web app that listens at address, on the server with the advertised address. It returns
// "" if the certificate doesn't determine a host.
func (s *Site) urlAt(address, advertised string) string {
	if s.cfg.URL != "" {
		return s.cfg.URL
	}
	host, port, _ := net.SplitHostPort(address)
	isAnyHost := host == "" || parseAddr(host).IsUnspecified()
	if s.cert == nil {
		if isAnyHost {
			host = "127.0.0.1" // plain HTTP is served only on loopback
		}
		return "http://" + strings.TrimSuffix(net.JoinHostPort(host, port), ":80")
	}
	cert, _ := s.cert.load()
	// Fall back to the listening host only if it is a specific address and the certificate has no DNS names.
	if isAnyHost || len(cert.Leaf.DNSNames) > 0 {
		host = ""
	}
	if host = cmp.Or(certifiedHost(cert.Leaf, []string{s.cfg.Listen, advertised}), host); host == "" {
		return ""
	}
	return "https://" + strings.TrimSuffix(net.JoinHostPort(host, port), ":443")
}

// certifiedHost returns the first host that a certificate names explicitly. If it has only wildcards, the result is the
// first host among the given host:port addresses that it covers, or "".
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
		if host, _, _ := net.SplitHostPort(address); isDNSName(host) && leaf.VerifyHostname(host) == nil {
			return strings.ToLower(host)
		}
	}
	return ""
}
