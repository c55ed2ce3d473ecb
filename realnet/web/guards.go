package web

import (
	"errors"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"parley/realnet/web/internal/webapi"
)

// contentPolicy allows nothing from elsewhere but connections to the other servers and their files, and nothing inline
// but what files.go names by its hash. A blob: is a file that the page is about to upload. With Trusted Types, no
// string can become markup, and only the policy that registers the service worker can name a script.
func (h *handler) contentPolicy(r *http.Request) string {
	if r.URL.Path == "/worker.js" { // it gives a notification its icons as data: URLs
		return "default-src 'none'; connect-src 'self'; img-src 'self' data:"
	}
	if webapi.CallsMethod(r) { // its JSON loads nothing
		return "default-src 'none'; frame-ancestors 'none'"
	}
	others := h.otherServers(r)
	return "default-src 'none'; script-src 'self'; worker-src 'self'; style-src 'self'; manifest-src 'self'; " +
		"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types service-worker; " +
		"img-src 'self' blob:" + others + "; media-src 'self' blob:" + others + "; " +
		"connect-src 'self'" + others + strings.Replace(others, "http", "ws", 1) + "; " + thePage().scriptPolicy
}

func (h *handler) setSecurityHeaders(header http.Header, r *http.Request) {
	header.Set("Content-Security-Policy", h.contentPolicy(r))
	header.Set("Referrer-Policy", "no-referrer")
	header.Set("X-Content-Type-Options", "nosniff")
	header.Set("X-DNS-Prefetch-Control", "off")
	header.Set("Cross-Origin-Opener-Policy", "same-origin")
	header.Set("Cache-Control", "no-store")
	if !isAPI(r) {
		header.Set("Cross-Origin-Resource-Policy", "same-site")
		return
	}
	header.Set("Cross-Origin-Resource-Policy", "same-origin") // other origins need CORS
	header.Set("Vary", "Origin")
	if h.fromOwnPage(r) {
		header.Set("Access-Control-Allow-Origin", r.Header.Get("Origin"))
		header.Set("Access-Control-Allow-Credentials", "true")
	}
}

func preflight(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Access-Control-Allow-Methods", "GET, POST, DELETE")
	w.Header().Set("Access-Control-Allow-Headers", "Content-Type, Range") // of an upload, and of a player that seeks
	w.WriteHeader(http.StatusNoContent)
}

// checkTransport allows plain HTTP only from this machine, and only under a name for it. Another site could point its
// own name at 127.0.0.1, and would then pass for this page.
func (s *Site) checkTransport(r *http.Request) error {
	if s.encrypted(r) || (s.clientAddr(r).IsLoopback() && isLoopback(r.Host)) {
		return nil
	}
	return errors.New(
		"plain HTTP is served only as localhost: use https. A proxy must be named in --web-proxy, and send X-Forwarded-Proto",
	)
}

// ownPageOnly refuses what pages of other origins ask for. SameSite does not: to it, all ports and
// subdomains are one site.
func (h *handler) ownPageOnly(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !h.fromOwnPage(r) {
			writeJSON(w, http.StatusForbidden,
				badRequest(
					errors.New("it comes from another site. A proxy must pass Host on, or --web-url must name it"),
				))
			return
		}
		next(w, r)
	}
}

// notForOtherPages guards what the page embeds or links to. Such requests name an origin only if they use CORS, as the
// page's do at another server. Without CORS, other origins may only navigate here. Cross-Origin-Resource-Policy says
// the same to older browsers.
func (h *handler) notForOtherPages(next http.HandlerFunc) http.HandlerFunc {
	checked := h.ownPageOnly(next)
	return func(w http.ResponseWriter, r *http.Request) {
		site := r.Header.Get("Sec-Fetch-Site")
		embedded := (site == "same-site" || site == "cross-site") && r.Header.Get("Sec-Fetch-Mode") != "navigate"
		if embedded || r.Header.Get("Origin") != "" {
			checked(w, r)
			return
		}
		next(w, r)
	}
}

// fromOwnPage says whether a request comes from a page of this cluster. Origins are compared whole.
func (h *handler) fromOwnPage(r *http.Request) bool {
	origin := strings.ToLower(r.Header.Get("Origin"))
	return origin != "" && (origin == h.origin(r) || origin == h.cfg.URL || h.isMembersPage(r, origin))
}

// encrypted says whether the browser speaks TLS. For a WebSocket, Traefik says wss. Some proxies append to the header.
func (s *Site) encrypted(r *http.Request) bool {
	schemes := strings.Split(strings.ToLower(r.Header.Get("X-Forwarded-Proto")), ",")
	plain := func(scheme string) bool { return !slices.Contains([]string{"https", "wss"}, strings.TrimSpace(scheme)) }
	return r.TLS != nil || (s.isProxy(parseAddr(r.RemoteAddr)) && !slices.ContainsFunc(schemes, plain))
}

// clientAddr is the address for which a request counts. Each proxy appends to X-Forwarded-For whom it has heard from.
// What stands before the last stranger, that stranger may have made up.
func (s *Site) clientAddr(r *http.Request) netip.Addr {
	from := parseAddr(r.RemoteAddr)
	for _, hop := range slices.Backward(strings.Split(strings.Join(r.Header.Values("X-Forwarded-For"), ","), ",")) {
		named := parseAddr(strings.TrimSpace(hop))
		if !s.isProxy(from) || !named.IsValid() {
			break
		}
		from = named
	}
	return from
}

func (s *Site) isProxy(ip netip.Addr) bool {
	return slices.ContainsFunc(s.proxies, func(p netip.Prefix) bool { return p.Contains(ip.Unmap()) })
}

// parseAddr reads an IP address with or without a port. Anything else gives the zero Addr.
func parseAddr(text string) netip.Addr {
	if at, err := netip.ParseAddrPort(text); err == nil {
		return at.Addr().Unmap()
	}
	ip, _ := netip.ParseAddr(text)
	return ip.Unmap()
}

func isLoopback(hostPort string) bool {
	host := (&url.URL{Host: hostPort}).Hostname()
	return host == "localhost" || parseAddr(host).IsLoopback()
}
