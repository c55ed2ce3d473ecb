package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/cmd/parleyd/internal/status"
	"parley/realnet"
	"parley/realnet/web"
)

// webFlags are the flags of serve for the page.
type webFlags struct {
	cfg   web.Config
	serve func(context.Context, *realnet.Gateway) // set by check; nil: no page

	domain setup.DomainFlags
}

func (f *webFlags) add(fl *pflag.FlagSet) {
	fl.StringVar(&f.cfg.Listen, "web", "", "`host:port` of the page for browsers, or off (default: a free port on loopback, which the log names)")
	fl.StringVar(&f.cfg.Cert, "web-cert", "", "the page's TLS certificate and its chain, a PEM or DER `FILE`; it is read again when it changes")
	fl.StringVar(&f.cfg.Key, "web-key", "", "the `FILE` with that certificate's key, unless --web-cert has it")
	fl.StringSliceVar(&f.cfg.Proxies, "web-proxy", nil, "`addresses` or networks of proxies in front of the page, whose X-Forwarded-For is believed")
	fl.StringVar(&f.cfg.URL, "web-url", "", "the `https://NAME` under which people open the page, for invites (default: from the certificate)")
	fl.StringVar(&f.cfg.Name, "web-name", "", "this server's own `NAME[:PORT]` under that of --web-url, such as n1.chat.example.com; pages turn to it when their server fails")
	f.domain.AddFlags(fl)
	fl.StringVar(&f.cfg.DomainListen, "domain-listen", "", "`host:port` at which this server serves the cluster's domain (default :443)")
}

func (f *webFlags) check() error {
	if f.cfg.Listen == "off" {
		return nil
	}
	f.cfg.Cluster = func(ctx context.Context, keys realnet.ClusterKeys) any {
		return status.AskWithKeys(ctx, keys.Invitation(nil).Servers, keys)
	}
	site, err := web.New(f.cfg)
	if err != nil {
		return cli.Usage("%v", err)
	}
	f.serve = site.Serve
	return nil
}

// serveDevPage puts the pages of dev's servers behind one address, as a proxy does for a real cluster. So any server may be killed.
// It returns the line that tells people of it. code is the cluster's first invite, if it has one.
func serveDevPage(members []realnet.Member, code []byte) (line string, _ io.Closer) {
	var servers []string
	for _, m := range members {
		servers = append(servers, m.Address)
	}
	server := &http.Server{ReadHeaderTimeout: 10 * time.Second, Handler: &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", "localhost" },
		Transport: &http.Transport{
			DisableKeepAlives: true, // a kept connection may lead to a frozen server
			DialContext:       func(ctx context.Context, _, _ string) (net.Conn, error) { return dialAnyPage(ctx, servers) },
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			http.Error(w, err.Error(), http.StatusBadGateway)
		},
	}}
	l, err := web.ListenLoopback("dev "+servers[0], servers)
	if err != nil {
		return fmt.Sprintf("no page for browsers: %v", err), server
	}
	go server.Serve(l) // ends with Close
	page := "http://" + l.Addr().String()
	if code != nil {
		page = realnet.Invitation{Code: code}.Link(page)
	}
	return "or open    " + page + "   in a browser", server
}

func dialAnyPage(ctx context.Context, servers []string) (net.Conn, error) {
	address, ok := strings.CutPrefix(status.AnyPage(ctx, realnet.ClusterKeys{}, servers, "http://", time.Minute), "http://")
	if !ok {
		return nil, errors.New("no server answers")
	}
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}
