package web

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"parley/core/chat"
	"parley/core/chat/tlsdomain"
	"parley/internal/sys/bounded"
	"parley/internal/sys/host"
	"parley/realnet"
	"parley/realnet/internal/certs"
	"parley/realnet/serverdir"
	"parley/realnet/web/internal/httpbase"
	"parley/realnet/web/internal/webapi"
	"parley/realnet/wire"
)

// While the cluster has a domain, each server runs a second site on port 443. That site serves the shared name and the
// server's own name with the cluster's certificates. The site configured by flags stays on loopback.

// ParseDomain builds the command that sets the cluster's domain, or removes it if name is "off". directory is the ACME
// directory URL of a CA, and rootFile contains the root certificates that sign that CA's own TLS certificate. Both may
// be empty. Errors refer to the flags of parleyd.
func ParseDomain(name, directory, rootFile string) (chat.SetDomain, error) {
	name = strings.TrimRight(strings.TrimPrefix(strings.ToLower(strings.TrimSpace(name)), "https://"), "./")
	cmd := chat.SetDomain{Name: name, Directory: directory, AccountKey: certs.NewKey()}
	switch u, err := url.Parse(directory); {
	case name == "off" && directory+rootFile == "":
		cmd.Name = ""
	case name == "" || name == "off":
		return cmd,
			errors.New("specify a domain, such as chat.example.com; --acme-directory and --acme-root also require one")
	case directory == "" && rootFile != "":
		return cmd, errors.New("--acme-root is for a private CA, and requires --acme-directory URL")
	case directory != "" && (err != nil || !isPlainHTTPS(u) || u.String() != directory):
		return cmd, fmt.Errorf("--acme-directory must be a URL such as https://ca.example.com/acme/directory, not %q",
			directory)
	case rootFile != "":
		if cmd.Root, err = readRoots(rootFile); err != nil {
			return cmd, fmt.Errorf("read --acme-root: %w", err)
		}
	}
	return cmd, cmd.Check()
}

// isPlainHTTPS reports whether u is an HTTPS URL with a host and no user information.
func isPlainHTTPS(u *url.URL) bool { return u.Scheme == "https" && u.Hostname() != "" && u.User == nil }

// readRoots returns the certificates in a file as PEM, dropping anything else, such as private keys.
func readRoots(path string) (roots string, err error) {
	data, err := bounded.ReadFile(path, bounded.Config)
	if err != nil {
		return "", err
	}
	file := parseKeyFile(path, data)
	if len(file.certs) == 0 {
		return "", cmp.Or(file.problem, fmt.Errorf("%s contains only a key, and no certificate", path))
	}
	for _, cert := range file.certs {
		roots += string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw}))
	}
	return roots, nil
}

// RequestDomain stores cmd in dir, so that the server submits it to the cluster the next time it starts serving.
func RequestDomain(dir string, cmd chat.SetDomain) error { return certs.SavePendingDomain(dir, cmd) }

// RequestedDomain returns the name passed to RequestDomain, or "" if there is no request or the cluster has already
// applied it.
func RequestedDomain(dir string) string {
	if cmd, err := certs.PendingDomain(dir); cmd != nil && err == nil {
		return cmd.Name
	}
	return ""
}

// DNSRecords returns the DNS records that a server needs under a domain.
func DNSRecords(domain string, server serverdir.Member) []*wire.DNSRecord {
	id := uint64(server.ID)
	return []*wire.DNSRecord{certs.DNSRecord(domain, id, server.Address),
		certs.DNSRecord((&tlsdomain.Domain{Name: domain}).ServerName(id), id, server.Address)}
}

// siteAnnouncer publishes the web app's address in the server's status and to its peers. A server can have two sites.
// The one for the cluster's domain is announced if it exists, and otherwise the one configured by flags.
type siteAnnouncer struct {
	mu                   sync.Mutex
	flagSite, domainSite *handler
}

func (a *siteAnnouncer) set(which **handler, h *handler) {
	a.mu.Lock()
	defer a.mu.Unlock()
	*which = h
	if h = cmp.Or(a.domainSite, a.flagSite); h != nil {
		h.announceToPeers()
		h.gateway.Announce(h.pageURL)
		h.gateway.SetWebOpen(h.listening.Load())
	}
}

// followDomain serves the cluster's current domain until ctx ends, and restarts the site whenever the domain changes.
func (s *Site) followDomain(ctx context.Context, g *realnet.Gateway, page *siteAnnouncer, previews previewers) {
	name := ""
	stop := func() {}
	for {
		d, changed := g.Certificates().Domain()
		if next := cmp.Or(d, &tlsdomain.Domain{}).Name; next != name {
			stop()
			name = next
			stop = func() {}
			if d != nil {
				stop = s.startDomain(ctx, g, d, page, previews)
			} else {
				page.set(&page.domainSite, nil)
			}
		}
		select {
		case <-changed:
		case <-ctx.Done():
			stop()
			return
		}
	}
}

func (s *Site) startDomain(
	ctx context.Context, g *realnet.Gateway, d *tlsdomain.Domain, page *siteAnnouncer, previews previewers,
) (stop func()) {
	if s.cert != nil || len(s.proxies) > 0 {
		g.Warn("domain",
			fmt.Sprintf("this server doesn't serve the domain %s, because it uses --web-cert or --web-proxy: start it once with --web-cert off, and without --web-proxy. Or run parleyd domain off", d.Name))
		return func() { g.Warn("domain", "") }
	}
	ctx, cancel := context.WithCancel(ctx)
	site := &Site{cfg: s.cfg, ownName: "https://" + d.ServerName(g.Hello().GetId())}
	site.cfg.URL = "https://" + d.Name
	h := newHandler(site, g, site.cfg.URL)
	h.previewers = previews
	keeper := certs.NewRenewer(g.Certificates(), d)
	address := cmp.Or(s.cfg.DomainListen, ":443")
	page.set(&page.domainSite, h)
	g.Logger().Info("serving the cluster's domain",
		"domain", d.Name, "acme-directory", d.Directory, "domain-listen", address, "to_disable", "parleyd domain off")

	var work sync.WaitGroup
	work.Go(func() { keeper.Run(ctx) })
	work.Go(func() { h.rotateTicketKeys(ctx) })
	work.Go(func() {
		l := listenForDomain(ctx, g, address, d.Name)
		if l == nil {
			return
		}
		keeper.MarkListening()
		h.listening.Store(true)
		page.set(&page.domainSite, h)
		if host, port, _ := net.SplitHostPort(address); port == "443" {
			work.Go(func() { site.redirectPort80(ctx, g, net.JoinHostPort(host, "80")) })
		}
		g.Logger().Info("serving the web app", "url", site.cfg.URL, "listen", l.Addr().String())
		h.serve(ctx, tls.NewListener(g.LimitListener(l, site.isProxy), keeper.TLSConfig()))
	})
	return func() {
		cancel()
		work.Wait()
	}
}

// recordNameUse records the TLS server name of r, so that the status can show who still uses a previous domain.
func (h *handler) recordNameUse(r *http.Request) {
	if r.TLS != nil {
		h.gateway.Certificates().RecordOldNameUse(r.TLS.ServerName, clientKindOf(r))
	}
}

func clientKindOf(r *http.Request) certs.ClientKind {
	switch at := r.URL.Path; {
	case r.Method == http.MethodPost && strings.HasPrefix(at, webapi.HooksPath),
		slices.Contains(webapi.MethodNames, strings.TrimPrefix(at, "/api/")):
		return certs.IntegrationClient
	case at == "/api/socket":
		return certs.BrowserClient
	}
	return certs.OtherClient
}

// listenForDomain retries until it can listen on address. It returns nil if ctx ends first.
func listenForDomain(ctx context.Context, g *realnet.Gateway, address, domain string) net.Listener {
	defer g.Warn("domain", "")
	for {
		l, err := host.Listen(ctx, address)
		if err == nil {
			return l
		}
		remedy := "Start the server with another --domain-listen HOST:PORT"
		switch {
		case errors.Is(err, syscall.EADDRINUSE):
			remedy = "Stop the program that uses the port (see ss -ltnp), and the server will take it over. Or start the server with --domain-listen HOST:PORT"
		case errors.Is(err, os.ErrPermission):
			remedy = "Run the server with the package's systemd unit, or let it bind the port: run sudo setcap cap_net_bind_service=+ep on the program, and start it again"
		}
		g.Warn("domain", fmt.Sprintf("this server cannot serve https://%s: %v. %s", domain, err, remedy))
		if !httpbase.Sleep(ctx, time.Second) {
			return nil
		}
	}
}

// redirectPort80 redirects plain HTTP visitors to the web app. It tries to bind the port only once, so that it never
// takes the port from another program that is restarting.
func (s *Site) redirectPort80(ctx context.Context, g *realnet.Gateway, address string) {
	l, err := host.Listen(ctx, address)
	if err != nil {
		g.Logger().Info("cannot redirect from port 80 to the web app", "err", err)
		return
	}
	serveHTTP(ctx, g, g.LimitListener(l, s.isProxy), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Connection", "close")
		http.Redirect(w, r, s.cfg.URL+"/"+strings.TrimPrefix(r.URL.EscapedPath(), "/"), http.StatusTemporaryRedirect)
	}))
}
