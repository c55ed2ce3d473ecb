package web

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"parley/internal/sys/disk"
	"parley/realnet/internal/pages"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// When its server fails, a browser tab keeps its origin and connects to another server. For that, each server needs its
// own address:
//
//   - On loopback, the address is a port. Cookies are shared by all ports of a host.
//   - Under a domain, it is a name such as n1.chat.example.com. Each name has its own cookie (see tickets.go).
//
// Behind a proxy there are no per-server addresses, because the proxy chooses the server.

// origin returns the origin that r was sent to, in the form that browsers use in the Origin header.
func (s *Site) origin(r *http.Request) string {
	if s.isEncrypted(r) {
		return "https://" + strings.TrimSuffix(strings.ToLower(r.Host), ":443")
	}
	return "http://" + strings.TrimSuffix(strings.ToLower(r.Host), ":80")
}

// baseURL returns the URL at which the bot that sent r can reach the cluster.
func (s *Site) baseURL(r *http.Request) string {
	if len(s.proxies) > 0 && s.cfg.URL != "" { // a proxy may not forward the Host header
		return s.cfg.URL
	}
	return s.origin(r)
}

// isAtOwnName reports whether r was sent to this server's own name under the domain.
func (s *Site) isAtOwnName(r *http.Request) bool { return s.ownName != "" && s.origin(r) == s.ownName }

// isUnderDomain reports whether r was sent directly, not through a proxy, to the cluster's shared name or to this
// server's own name under it.
func (s *Site) isUnderDomain(r *http.Request) bool {
	return (s.sharedOrigin() != "" && s.origin(r) == s.sharedOrigin()) || s.isAtOwnName(r)
}

// sharedOrigin returns the origin whose DNS records point directly at the servers, or "" if there is none.
func (s *Site) sharedOrigin() string {
	if len(s.proxies) > 0 || !isDNSName(pages.Host(s.cfg.URL)) {
		return ""
	}
	return s.cfg.URL
}

func isDNSName(host string) bool {
	return host != "" && host != "localhost" && !parseAddr(strings.Trim(host, "[]")).IsValid()
}

// isAtOwnPort reports whether r was sent directly to this server's loopback address, not through a tunnel or a proxy.
func (h *handler) isAtOwnPort(r *http.Request) bool {
	return pages.IsLoopback(h.address) && h.withRequestHost(r, h.address) == h.origin(r)
}

// withRequestHost rewrites a loopback address to use the same host name as r, because localhost and 127.0.0.1 have
// separate cookies. It returns "" if the browser wouldn't send the cookies of r to that address.
func (h *handler) withRequestHost(r *http.Request, address string) string {
	origin := h.origin(r)
	host := pages.Host(address)
	asked := pages.Host(origin)
	sameScheme := strings.HasPrefix(address, "https:") == strings.HasPrefix(origin, "https:")
	if !sameScheme || !pages.IsLoopback(address) || (host != asked && asked != "localhost") {
		return ""
	}
	return strings.Replace(address, host, asked, 1)
}

// isMemberOrigin reports whether origin is the loopback web address of a current or former cluster member.
func (h *handler) isMemberOrigin(r *http.Request, origin string) bool {
	return h.isAtOwnPort(r) && slices.ContainsFunc(h.gateway.WebAddresses().View().LoopbackOrigins, func(known string) bool {
		return h.withRequestHost(r, known) == origin
	})
}

// failoverAddresses returns the addresses that the browser tab that sent r can fail over to.
func (h *handler) failoverAddresses(r *http.Request, view *pages.View) []string {
	list := []string{}
	for _, id := range slices.Sorted(maps.Keys(view.Announcements)) {
		if address := h.addressFor(r, view.Announcements[id]); address != "" && !slices.Contains(list, address) {
			list = append(list, address)
		}
	}
	return list
}

// addressFor returns the address at which the browser tab that sent r can reach the server described by note, or "" if
// it can't.
func (h *handler) addressFor(r *http.Request, note *wire.PageNote) string {
	switch {
	case h.isAtOwnPort(r):
		return h.withRequestHost(r, note.GetAddress())
	case h.isUnderDomain(r) && note.GetShared() == h.sharedOrigin():
		return note.GetAddress()
	}
	return ""
}

// sendServerUpdates writes a frame whenever the list of failover addresses changes, until ctx ends.
func (h *handler) sendServerUpdates(ctx context.Context, r *http.Request, write func(object) error) {
	var told []string
	for view := range h.gateway.WebAddresses().Watch(ctx) {
		if list := h.failoverAddresses(r, view); !slices.Equal(list, told) {
			told = list
			// Write errors are ignored, because the socket's reader also detects a closed connection.
			_ = write(object{"servers": list, "address": h.addressFor(r, view.Own())})
		}
	}
}

// cspOtherServers returns the Content Security Policy source that allows connections to the other servers. The policy
// is fixed when the web app loads, so it uses a wildcard that also covers servers that join later. CSP has no syntax
// for IPv6 addresses.
func (h *handler) cspOtherServers(r *http.Request) string {
	scheme, _, _ := strings.Cut(h.origin(r), ":")
	hosts := pages.Host(h.origin(r))
	switch {
	case h.isUnderDomain(r):
		hosts = "*." + pages.Host(h.sharedOrigin())
	case !h.isAtOwnPort(r) || strings.HasPrefix(hosts, "["):
		return ""
	}
	return fmt.Sprintf(" %s://%s:*", scheme, hosts)
}

// serveReadiness serves the health checks of proxies. The stricter "voter" and "reachable" parameters are for rolling
// restarts, which stop the next server once this one is ready.
func (h *handler) serveReadiness(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	var err error
	switch {
	case !h.gateway.Ready(r.Context()):
		err = errors.New(notReady)
	case (query.Has("voter") || query.Has("reachable")) && !h.gateway.IsVoter():
		err = errors.New("the server is not a voter yet")
	case query.Has("reachable"):
		err = h.gateway.CheckPeerLinks(r.Context())
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintln(w, "ok")
}

const notReady = "the server cannot reach a majority, or is still catching up"

// DNSAdvice returns text that lists the DNS records to delete when a server is removed, or "" if there are none. dir is
// the data directory of any member. Call it before the removal, which makes members forget the server's names.
func DNSAdvice(dir, server string) string {
	id, _ := serverdir.ParseNode(server)
	known, _ := pages.Open(disk.System{}, dir, 0) // the running server has already logged any error
	return pages.DNSAdvice(server, known.View().Announcements[uint64(id)])
}
