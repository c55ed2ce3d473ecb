package web

import (
	"errors"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// contentPolicy allows nothing from elsewhere, and nothing inline but what files.go names by its hash. With Trusted Types, no string can become markup.
const contentPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types service-worker; worker-src 'self'"

func setSecurityHeaders(h http.Header) {
	h.Set("Content-Security-Policy", contentPolicy+"; "+thePage().scriptPolicy)
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-DNS-Prefetch-Control", "off")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
}

// checkTransport allows plain HTTP only from this machine, and only under a name for it. Another site could point its own name at
// 127.0.0.1, and would then pass for this page.
func (s *Site) checkTransport(r *http.Request) error {
	if s.encrypted(r) || s.clientAddr(r).IsLoopback() && isLoopback(r.Host) {
		return nil
	}
	return errors.New("plain HTTP is served only as localhost: use https. A proxy must be named in --web-proxy, and send X-Forwarded-Proto")
}

// ownPageOnly refuses what pages of other origins ask for. SameSite does not: to it, all ports and subdomains are one site.
func (s *Site) ownPageOnly(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		own, origin := "http://"+r.Host, r.Header.Get("Origin")
		if s.encrypted(r) {
			own = "https://" + r.Host
		}
		if origin == "" || !strings.EqualFold(origin, own) && origin != s.cfg.URL {
			writeJSON(w, http.StatusForbidden, badRequest(errors.New("it comes from another site. A proxy must pass Host on, or --web-url must name it")))
			return
		}
		next(w, r)
	}
}

// encrypted says whether the browser speaks TLS.
func (s *Site) encrypted(r *http.Request) bool {
	return r.TLS != nil || s.isProxy(parseAddr(r.RemoteAddr)) && r.Header.Get("X-Forwarded-Proto") == "https"
}

// clientAddr is the address for which a request counts. Each proxy appends to X-Forwarded-For whom it has heard from. What
// stands before the last stranger, that stranger may have made up.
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
