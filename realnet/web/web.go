// Package web serves the web app: the static files in page/, sign-in over HTTP, and one WebSocket per browser tab. The
// WebSocket carries realnet/wire frames, encoded as JSON, to a session of the server in the same process. See
// docs/using/web.md.
//
// The package makes no decisions about commands. It only adds the device secret from a cookie, while page/net/outbox.js
// numbers and retries the commands.
//
// Webhooks and the Web API are routed here and implemented in internal/webapi.
package web

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"parley/internal/auth/openid"
	"parley/realnet"
	"parley/realnet/internal/pages"
	"parley/realnet/trust"
	"parley/realnet/web/internal/httpbase"
	"parley/realnet/web/internal/webapi"
)

// Config specifies where and how the web app is served. The zero value serves plain HTTP on a free loopback port.
type Config struct {
	Listen string // host:port
	// Cert and Key are PEM or DER files, which are reloaded when they change. Key may be empty if Cert contains the
	// key.
	Cert, Key string
	// Proxies lists the addresses or networks whose X-Forwarded-For and X-Forwarded-Proto headers are trusted.
	Proxies []string
	// URL is the address at which users open the web app. If empty, it is derived from the certificate or from Listen.
	URL string

	// Cluster returns the status of the given servers for administrators, in the format of parleyd status --json. If it
	// is nil, the web app has no cluster view.
	Cluster func(context.Context, trust.ClusterKeys) any

	// Name is this server's own host name under the host of URL, such as n1.chat.example.com. It may include a port,
	// which defaults to that of URL. Browser tabs fail over to these names. If it is empty, they don't fail over to
	// this server.
	Name string

	// DomainListen is the host:port on which the cluster's domain is served, if it has one. The default is port 443 on
	// all addresses.
	DomainListen string
}

// Site is a validated Config that is ready to serve the web app.
type Site struct {
	cfg     Config
	proxies []netip.Prefix
	cert    *certificate // nil for plain HTTP
	ownName string       // Config.Name as an origin
}

// New validates cfg and returns a Site. Its errors refer to the flags of parleyd serve.
func New(cfg Config) (*Site, error) {
	s := &Site{cfg: cfg}
	for _, text := range cfg.Proxies {
		network, err := parseNetwork(text)
		if err != nil {
			return nil, fmt.Errorf("--web-proxy must be an IP address or a network such as 10.0.0.0/24, not %q", text)
		}
		s.proxies = append(s.proxies, network)
	}
	if cfg.URL != "" {
		u, err := url.Parse(strings.ToLower(cfg.URL))
		if err != nil || u.Scheme != "https" || u.Hostname() == "" ||
			strings.TrimSuffix(u.String(), "/") != "https://"+u.Host {
			return nil, fmt.Errorf("--web-url must be https://NAME without a path, not %q", cfg.URL)
		}
		s.cfg.URL = "https://" + strings.TrimSuffix(u.Host, ":443")
	}
	if cfg.Cert == "" && cfg.Key != "" {
		return nil, errors.New("--web-cert and --web-key must be used together")
	}
	if cfg.URL != "" && cfg.Cert == "" && len(s.proxies) == 0 {
		return nil, errors.New("--web-url requires --web-cert, or --web-proxy with the address of the proxy that terminates TLS")
	}
	if err := s.parseOwnName(); err != nil {
		return nil, err
	}
	if cfg.Cert != "" {
		s.cert = &certificate{certFile: cfg.Cert, keyFile: cmp.Or(cfg.Key, cfg.Cert)}
		if s.ownName != "" {
			s.cert.names = []string{pages.Host(s.cfg.URL), pages.Host(s.ownName)}
		}
		if _, err := s.cert.load(); err != nil && cfg.Key == "" {
			return nil, fmt.Errorf("--web-cert and --web-key must be used together, unless one file contains both: %w", err)
		} else if err != nil {
			return nil, fmt.Errorf("read --web-cert and --web-key: %w", err)
		}
	}
	return s, s.checkListen()
}

var nameLabels = regexp.MustCompile(`^([a-z0-9-]+\.)+$`)

func (s *Site) parseOwnName() error {
	switch {
	case s.cfg.Name == "":
		return nil
	case len(s.proxies) > 0:
		return errors.New("--web-name cannot be combined with --web-proxy, because the proxy chooses the server")
	case s.sharedOrigin() == "":
		return errors.New(
			"--web-name requires --web-url with the name that all servers share, such as https://chat.example.com",
		)
	}
	domain := pages.Host(s.cfg.URL)
	host, port, hasPort := strings.Cut(strings.TrimSuffix(strings.TrimPrefix(strings.ToLower(s.cfg.Name), "https://"),
		"/"), ":")
	labels, under := strings.CutSuffix(host, domain)
	n, err := strconv.ParseUint(port, 10, 16)
	hasBadPort := hasPort && (err != nil || n == 0)
	if !under || !nameLabels.MatchString(labels) || hasBadPort {
		return fmt.Errorf("invalid --web-name %q; use a subdomain of --web-url, such as n1.%s or n1.%[2]s:8443",
			s.cfg.Name, domain)
	}
	s.ownName = strings.Replace(s.cfg.URL, "https://"+domain, "https://"+host, 1)
	if hasPort {
		s.ownName = strings.TrimSuffix(fmt.Sprintf("https://%s:%d", host, n), ":443")
	}
	return nil
}

func parseNetwork(text string) (netip.Prefix, error) {
	if ip, err := netip.ParseAddr(text); err == nil {
		return ip.Unmap().Prefix(ip.Unmap().BitLen())
	}
	return netip.ParsePrefix(text)
}

func (s *Site) checkListen() error {
	switch {
	case s.cfg.DomainListen != "" && !hasPort(s.cfg.DomainListen):
		return fmt.Errorf("--domain-listen must be HOST:PORT, not %q", s.cfg.DomainListen)
	case s.cfg.Listen == "":
	case !hasPort(s.cfg.Listen):
		return fmt.Errorf("--web must be HOST:PORT or off, not %q", s.cfg.Listen)
	case !isLoopback(s.cfg.Listen) && s.cert == nil && len(s.proxies) == 0:
		return fmt.Errorf("--web %s would accept unencrypted passwords from other machines. Add --web-cert and --web-key, or --web-proxy. For a domain, use --domain-listen instead of --web",
			s.cfg.Listen)
	}
	return nil
}

func hasPort(address string) bool {
	_, port, _ := net.SplitHostPort(address)
	_, err := strconv.ParseUint(port, 10, 16)
	return err == nil
}

const (
	idleTimeout = 30 * time.Second
	maxHeaders  = 32 << 10
)

// Serve serves the web app, and is meant to be used as realnet.ServerConfig.Web. It returns once ctx has ended and all
// requests have finished.
func (s *Site) Serve(ctx context.Context, g *realnet.Gateway) {
	var watching sync.WaitGroup
	defer watching.Wait()
	var page siteAnnouncer
	previews := newPreviewers()
	watching.Go(func() { s.followDomain(ctx, g, &page, previews) })
	l := s.listen(ctx, g)
	if l == nil {
		return
	}
	h := newHandler(s, g, s.url(l.Addr(), g))
	h.previewers = previews
	if s.cert != nil {
		s.cert.reportStatus(g)
		watching.Go(func() { s.cert.watch(ctx, g) })
	}
	h.listening.Store(true)
	page.set(&page.flagSite, h)
	watching.Go(func() { h.rotateTicketKeys(ctx) })
	g.Logger().Info("serving the web app", "url", h.pageURL, "listen", l.Addr().String())
	l = g.LimitListener(l, s.isProxy)
	if s.cert != nil {
		l = tls.NewListener(l, s.cert.tlsConfig())
	}
	h.serve(ctx, l)
}

// serve handles requests on l. It returns once ctx has ended and all requests have finished.
func (h *handler) serve(ctx context.Context, l net.Listener) {
	serveHTTP(ctx, h.gateway, l, h)
	h.requests.close()
}

func serveHTTP(ctx context.Context, g *realnet.Gateway, l net.Listener, h http.Handler) {
	server := &http.Server{
		Handler: h, ReadTimeout: httpbase.RequestTimeout, WriteTimeout: httpbase.ResponseTimeout,
		IdleTimeout: idleTimeout, MaxHeaderBytes: maxHeaders,
		// Log at debug level, because any client can trigger these errors.
		ErrorLog:    slog.NewLogLogger(g.Logger().Handler(), slog.LevelDebug),
		BaseContext: func(net.Listener) context.Context { return ctx }, ConnContext: httpbase.WithConn,
	}
	context.AfterFunc(ctx, func() { _ = server.Close() })
	if err := server.Serve(l); ctx.Err() == nil {
		g.Logger().Warn("the web app has stopped accepting connections", "err", err)
	}
	<-ctx.Done()
}

// handler serves the HTTP requests of one site during one run of a server.
type handler struct {
	*Site
	gateway   *realnet.Gateway
	routes    http.ServeMux
	requests  openRequests
	sockets   atomic.Int64 // number of open WebSockets
	listening atomic.Bool  // whether the site's port is open

	pageURL string // the URL that users open
	address string // the origin that reaches only this server; empty if there is none
	// cookieKey encrypts the session cookie that is set under this server's own host name.
	cookieKey []byte
	tickets   ticketKeys
	bots      *webapi.API

	// These semaphores have a capacity of one, which limits each kind of work to one CPU and one request's memory.
	matchSlot chan struct{} // for highlighting search matches
	qrSlot    chan struct{} // for rendering QR codes

	previewers previewers

	ssoSignIns signInSpacing
}

func newHandler(s *Site, g *realnet.Gateway, page string) *handler {
	h := &handler{Site: s, gateway: g, address: s.ownName, cookieKey: g.DeriveServerKey("page cookie")}
	if len(s.proxies) == 0 && pages.IsLoopback(page) {
		h.address = page
	}
	h.pageURL = page
	h.matchSlot = make(chan struct{}, 1)
	h.qrSlot = make(chan struct{}, 1)
	h.bots = webapi.New(webapi.Config{
		Gateway:            g,
		PageURL:            s.cfg.URL,
		BaseURL:            s.baseURL,
		ClientAddr:         s.clientAddr,
		SendCall:           h.callWithRetry,
		Download:           h.serveDownload,
		WriteTransferError: writeFileError,
	})
	h.routes.HandleFunc("GET /", serveFile)
	h.routes.HandleFunc("GET "+manifestPath, h.manifest)
	h.routes.HandleFunc("GET "+readyPath, h.serveReadiness)
	h.routes.HandleFunc("OPTIONS /api/", h.sameOriginOnly(preflight))
	h.routes.HandleFunc("POST /api/tickets", h.sameOriginOnly(h.issueTickets))
	h.routes.HandleFunc("POST /api/cookie", h.sameOriginOnly(h.redeemTicket))
	h.routes.HandleFunc("GET /api/session", h.serveSession)
	h.routes.HandleFunc("POST /api/session", h.sameOriginOnly(h.signIn))
	h.routes.HandleFunc("DELETE /api/session", h.sameOriginOnly(h.forgetDevice))
	h.routes.HandleFunc("POST /api/provider", h.sameOriginOnly(h.providerAddress))
	h.routes.HandleFunc("POST /api/signout", h.sameOriginOnly(h.signOutAddress))
	h.routes.HandleFunc("GET /api/signout", h.finishSignOut)
	h.routes.HandleFunc("POST /api/challenge", h.sameOriginOnly(h.passkeyChallenge))
	h.routes.HandleFunc("POST /api/authenticator", h.sameOriginOnly(h.authenticatorSeed))
	h.routes.HandleFunc("POST /api/forgot", h.sameOriginOnly(h.requestReset))
	h.routes.HandleFunc("POST /api/link", h.sameOriginOnly(h.checkLink))
	h.routes.HandleFunc("GET /unsubscribe", offerUnsubscribe)
	h.routes.HandleFunc("POST /unsubscribe", h.unsubscribe)
	h.routes.HandleFunc("GET /api/socket", h.sameOriginOnly(h.serveSocket))
	h.routes.HandleFunc("POST /api/filters", h.sameOriginOnly(h.parseSearchFilters))
	h.routes.HandleFunc("POST /api/matches", h.sameOriginOnly(h.serveMatches))
	h.routes.HandleFunc("POST /api/preview", h.sameOriginOnly(h.serveLinkPreview))
	h.routes.HandleFunc("POST /api/files/check", h.sameOriginOnly(h.withTransfer(h.checkUpload)))
	h.routes.HandleFunc("POST /api/files", h.sameOriginOnly(h.withTransfer(h.serveUpload)))
	h.routes.HandleFunc("GET /api/files/{key}", h.blockCrossSiteEmbeds(h.withTransfer(h.serveDownload)))
	h.routes.HandleFunc("GET /api/files/{key}/preview", h.blockCrossSiteEmbeds(h.withTransfer(h.servePreview)))
	h.routes.HandleFunc("GET /api/cluster", h.serveClusterStatus)
	h.routes.HandleFunc("POST "+webapi.HooksPath+"{token...}", h.bots.ServeHook)
	h.routes.HandleFunc("GET "+webapi.HooksPath, webapi.ExplainHook)
	h.routes.HandleFunc("GET "+webapi.SocketPath, h.bots.ServeSocket)
	h.routes.HandleFunc("POST "+webapi.ResponsePath, h.bots.ServeResponse)
	h.routes.HandleFunc("GET "+webapi.FilesPath+"{key}", h.bots.ServeDownload)
	h.routes.HandleFunc("POST "+openid.LogoutPath, h.providerLogout)
	h.routes.HandleFunc("GET "+trust.ServersPath, func(w http.ResponseWriter, _ *http.Request) {
		writeLine(w, fmt.Sprint(g.Invitation()))
	})
	return h
}

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !h.requests.begin() {
		w.Header().Set("Retry-After", "1")
		http.Error(w, "the server is stopping", http.StatusServiceUnavailable)
		return
	}
	defer h.requests.end()
	h.recordNameUse(r)
	h.setSecurityHeaders(w.Header(), r)
	switch err := h.checkTransport(r); {
	case r.URL.Path == readyPath:
		// Allow the readiness check over plain HTTP. It reveals no secrets, and health checks send no
		// X-Forwarded-Proto.
		h.routes.ServeHTTP(w, r)
	case err == nil && strings.HasPrefix(r.URL.Path, webapi.HooksPath):
		// Serve webhooks under every name, because few senders follow redirects.
		h.routes.ServeHTTP(w, r)
	case err != nil:
		http.Error(w, err.Error(), http.StatusForbidden)
	case webapi.IsMethodCall(r):
		h.bots.ServeMethod(w, r)
	case webapi.IsTicketUpload(r):
		h.bots.ServeUpload(w, r)
	case h.isAtOwnName(r) && !isAPI(r):
		// Redirect to the shared name, because a tab on this origin would have a separate outbox.
		http.Redirect(w, r, h.cfg.URL+r.URL.EscapedPath(), http.StatusTemporaryRedirect)
	default:
		h.routes.ServeHTTP(w, r)
	}
}

const readyPath = "/readyz"

func isAPI(r *http.Request) bool { return strings.HasPrefix(r.URL.Path, "/api/") }

// serveClusterStatus serves the status of all servers to administrators.
func (h *handler) serveClusterStatus(w http.ResponseWriter, r *http.Request) {
	_, who := h.authenticate(r)
	switch {
	case who.GetCode() != "":
		writeJSON(w, statusOf(who), replyJSON(who))
	case !who.GetIdentity().GetAdmin():
		writeJSON(w, http.StatusForbidden, object{"code": "E_NOT_ADMIN"})
	case h.cfg.Cluster == nil:
		http.NotFound(w, r)
	default:
		writeJSON(w, http.StatusOK, h.cfg.Cluster(r.Context(), h.gateway.Keys()))
	}
}

// writeLine writes a line of plain text. It sets the content type, which net/http would otherwise guess from the text.
func writeLine(w http.ResponseWriter, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	fmt.Fprintln(w, text)
}

func writeJSON(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // fails only if the browser has disconnected
}
