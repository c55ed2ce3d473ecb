package web

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"parley/internal/server/exposure"
	"parley/realnet"
	"parley/realnet/web/internal/httpbase"
	"parley/realnet/web/internal/webapi"
)

// contentPolicy returns the Content Security Policy for a response. The only external sources that it allows are
// connections to the other servers and their attachments, and the only inline code is the scripts whose hashes
// static_files.go lists. blob: URLs are files that the web app is about to upload. Trusted Types prevents strings from
// becoming markup, and lets only the policy that registers the service worker create a script URL.
func (h *handler) contentPolicy(r *http.Request) string {
	if r.URL.Path == "/worker.js" { // the service worker uses data: URLs for notification icons
		return "default-src 'none'; connect-src 'self'; img-src 'self' data:"
	}
	if webapi.IsMethodCall(r) { // a JSON response needs no resources
		return "default-src 'none'; frame-ancestors 'none'"
	}
	others := h.cspOtherServers(r)
	return "default-src 'none'; script-src 'self'; worker-src 'self'; style-src 'self'; manifest-src 'self'; " +
		"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types service-worker; " +
		"img-src 'self' blob:" + others + "; media-src 'self' blob:" + others + "; " +
		"connect-src 'self'" + others + strings.Replace(others, "http", "ws", 1) + "; " + currentWebApp().scriptPolicy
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
	header.Set("Cross-Origin-Resource-Policy", "same-origin") // other origins must use CORS
	header.Set("Vary", "Origin")
	if h.hasTrustedOrigin(r) {
		header.Set("Access-Control-Allow-Origin", r.Header.Get("Origin"))
		header.Set("Access-Control-Allow-Credentials", "true")
	}
}

func preflight(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Access-Control-Allow-Methods", "GET, POST, DELETE")
	// Uploads send Content-Type, and media players send Range to seek.
	w.Header().Set("Access-Control-Allow-Headers", "Content-Type, Range")
	w.WriteHeader(http.StatusNoContent)
}

// checkTransport allows plain HTTP only from this machine, and only with a loopback host name. The host check prevents
// DNS rebinding, in which another site points its own name at 127.0.0.1 to pass as the web app.
func (s *Site) checkTransport(r *http.Request) error {
	if s.isEncrypted(r) || (s.clientAddr(r).IsLoopback() && isLoopback(r.Host)) {
		return nil
	}
	return errors.New(
		"plain HTTP is served only on localhost, so use HTTPS. A proxy must be listed in --web-proxy and send X-Forwarded-Proto",
	)
}

// sameOriginOnly rejects requests that don't come from one of this cluster's web origins. SameSite cookies aren't
// enough, because they treat all ports and subdomains as one site.
func (h *handler) sameOriginOnly(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !h.hasTrustedOrigin(r) {
			writeJSON(w, http.StatusForbidden,
				badRequest(
					errors.New("the request comes from another site. A proxy must forward the Host header, or --web-url must name that site"),
				))
			return
		}
		next(w, r)
	}
}

// blockCrossSiteEmbeds protects resources that the web app embeds or links to. Such requests have an Origin header only
// if they use CORS, as the web app does when it loads from another server. Without CORS, other origins may only
// navigate to the resource. Cross-Origin-Resource-Policy enforces the same rule in older browsers.
func (h *handler) blockCrossSiteEmbeds(next http.HandlerFunc) http.HandlerFunc {
	checked := h.sameOriginOnly(next)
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

// hasTrustedOrigin reports whether the Origin header of r exactly matches one of this cluster's web origins.
func (h *handler) hasTrustedOrigin(r *http.Request) bool {
	origin := strings.ToLower(r.Header.Get("Origin"))
	return origin != "" && (origin == h.origin(r) || origin == h.cfg.URL || h.isMemberOrigin(r, origin))
}

// isEncrypted reports whether the browser is using TLS, either directly or up to a trusted proxy. Traefik reports
// WebSockets as "wss", and some proxies append to X-Forwarded-Proto instead of replacing it.
func (s *Site) isEncrypted(r *http.Request) bool {
	schemes := strings.Split(strings.ToLower(r.Header.Get("X-Forwarded-Proto")), ",")
	plain := func(scheme string) bool { return !slices.Contains([]string{"https", "wss"}, strings.TrimSpace(scheme)) }
	return r.TLS != nil || (s.isProxy(parseAddr(r.RemoteAddr)) && !slices.ContainsFunc(schemes, plain))
}

// clientAddr returns the client IP address that a request is attributed to. Each proxy appends its peer to
// X-Forwarded-For, so the result is the last address that isn't a trusted proxy. Earlier entries could be forged by
// that client.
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

// mayBeRemote reports whether r may come from another machine. A proxy need not identify itself or its client, so a
// loopback address proves nothing if the site has a proxy or a public URL.
func (h *handler) mayBeRemote(r *http.Request) bool {
	isPresent := func(header string) bool { return r.Header.Get(header) != "" }
	isPublished := len(h.proxies) > 0 || exposure.IsPublicURL(h.pageURL)
	return isPublished || !h.clientAddr(r).IsLoopback() || !exposure.IsLocal(r.Host) ||
		slices.ContainsFunc(proxyHeaders, isPresent)
}

var proxyHeaders = []string{"Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-IP"}

// openSession starts a server session for the client that sent r.
func (h *handler) openSession(ctx context.Context, r *http.Request) *realnet.GatewaySession {
	s := h.gateway.Open(ctx, httpbase.ConnOf(r), h.clientAddr(r))
	if h.mayBeRemote(r) {
		s.MarkRemote()
	}
	return s
}

func (s *Site) isProxy(ip netip.Addr) bool {
	return slices.ContainsFunc(s.proxies, func(p netip.Prefix) bool { return p.Contains(ip.Unmap()) })
}

// parseAddr parses an IP address with an optional port. It returns the zero Addr for any other input.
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
