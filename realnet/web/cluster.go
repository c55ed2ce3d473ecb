package web

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"parley/internal/disk"
	"parley/realnet"
	"parley/realnet/internal/pages"
	"parley/realnet/wire"
)

// A page keeps its origin, and turns to other servers when its own fails. Each server has an address of
// its own for that:
//
//   - On loopback it is a port. Cookies reach all ports of a host.
//   - Under a domain it is a name such as n1.chat.example.com. Each name has a cookie of its own: see tickets.go.
//
// Behind a proxy there are no such addresses, because the proxy chooses.

// origin is the one that a request was sent to, as a browser writes it.
func (s *Site) origin(r *http.Request) string {
	if s.encrypted(r) {
		return "https://" + strings.TrimSuffix(strings.ToLower(r.Host), ":443")
	}
	return "http://" + strings.TrimSuffix(strings.ToLower(r.Host), ":80")
}

// baseURL is where the program that has sent a request reaches the cluster.
func (s *Site) baseURL(r *http.Request) string {
	if len(s.proxies) > 0 && s.cfg.URL != "" { // a proxy need not pass Host on
		return s.cfg.URL
	}
	return s.origin(r)
}

// atOwnName says whether a request was sent to this server's name under the domain.
func (s *Site) atOwnName(r *http.Request) bool { return s.ownName != "" && s.origin(r) == s.ownName }

// underDomain says whether a request was sent to the shared name, or to this server's name under it, and
// not through a proxy.
func (s *Site) underDomain(r *http.Request) bool {
	return (s.shared() != "" && s.origin(r) == s.shared()) || s.atOwnName(r)
}

// shared is the origin whose DNS records point at the servers themselves; empty: there is none.
func (s *Site) shared() string {
	if len(s.proxies) > 0 || !isName(pages.Host(s.cfg.URL)) {
		return ""
	}
	return s.cfg.URL
}

func isName(host string) bool {
	return host != "" && host != "localhost" && !parseAddr(strings.Trim(host, "[]")).IsValid()
}

// atOwnPort says whether a request was sent to this server's address on loopback, and not through a tunnel or a proxy.
func (h *handler) atOwnPort(r *http.Request) bool {
	return pages.IsLoopback(h.address) && h.spelledLike(r, h.address) == h.origin(r)
}

// spelledLike writes a loopback address with the request's name for this machine, because localhost and 127.0.0.1 have
// different cookies. It is empty for an address that the request's cookies would not reach.
func (h *handler) spelledLike(r *http.Request, address string) string {
	origin := h.origin(r)
	host := pages.Host(address)
	asked := pages.Host(origin)
	sameScheme := strings.HasPrefix(address, "https:") == strings.HasPrefix(origin, "https:")
	if !sameScheme || !pages.IsLoopback(address) || (host != asked && asked != "localhost") {
		return ""
	}
	return strings.Replace(address, host, asked, 1)
}

// isMembersPage says whether an origin is the page of a member on loopback, or of a former member.
func (h *handler) isMembersPage(r *http.Request, origin string) bool {
	return h.atOwnPort(r) && slices.ContainsFunc(h.gateway.Pages().View().LoopbackOrigins, func(known string) bool {
		return h.spelledLike(r, known) == origin
	})
}

// servers lists the addresses to which the page that has sent r may turn.
func (h *handler) servers(r *http.Request, view *pages.View) []string {
	list := []string{}
	for _, id := range slices.Sorted(maps.Keys(view.Notes)) {
		if address := h.addressFor(r, view.Notes[id]); address != "" && !slices.Contains(list, address) {
			list = append(list, address)
		}
	}
	return list
}

// addressFor is where that page reaches the server of a note; empty: it does not.
func (h *handler) addressFor(r *http.Request, note *wire.PageNote) string {
	switch {
	case h.atOwnPort(r):
		return h.spelledLike(r, note.GetAddress())
	case h.underDomain(r) && note.GetShared() == h.shared():
		return note.GetAddress()
	}
	return ""
}

// tellServers writes a frame whenever the list of servers changes, until ctx ends. Pages of version 0.2 skip it.
func (h *handler) tellServers(ctx context.Context, r *http.Request, write func(object) error) {
	var told []string
	for view := range h.gateway.Pages().Watch(ctx) {
		if list := h.servers(r, view); !slices.Equal(list, told) {
			told = list
			_ = write(object{"servers": list, "address": h.addressFor(r, view.Own())}) // the reader notices an end, too
		}
	}
}

// otherServers is what the content policy allows besides the page's origin. The policy is fixed when the page loads, so
// it also covers servers that join later. It has no way to name an IPv6 address.
func (h *handler) otherServers(r *http.Request) string {
	scheme, _, _ := strings.Cut(h.origin(r), ":")
	hosts := pages.Host(h.origin(r))
	switch {
	case h.underDomain(r):
		hosts = "*." + pages.Host(h.shared())
	case !h.atOwnPort(r) || strings.HasPrefix(hosts, "["):
		return ""
	}
	return fmt.Sprintf(" %s://%s:*", scheme, hosts)
}

// ready answers the health checks of proxies. Its parameters are for whoever stops another server once
// this one is ready.
func (h *handler) ready(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	var err error
	switch {
	case !h.gateway.Ready(r.Context()):
		err = errors.New(notReady)
	case (query.Has("voter") || query.Has("reachable")) && !h.gateway.Votes():
		err = errors.New("the server does not vote yet")
	case query.Has("reachable"):
		err = h.gateway.Reached(r.Context())
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintln(w, "ok")
}

const notReady = "the server does not reach a majority, or is still catching up"

// DNSAdvice says which DNS records to delete when a server is removed; empty: none. dir is the directory of any member.
// That forgets the server's names with its removal, so ask before.
func DNSAdvice(dir, server string) string {
	id, _ := realnet.ParseNode(server)
	known, _ := pages.Open(disk.System{}, dir, 0) // the server has logged the error
	return pages.DNSAdvice(server, known.View().Notes[uint64(id)])
}
