package serve

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"net/http"
	"net/http/httputil"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/cmd/parleyd/internal/status"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/web"
)

// devAddresses holds the --web and --metrics flags of parleyd dev.
type devAddresses struct{ web, metrics string }

func (a *devAddresses) add(fl *pflag.FlagSet) {
	fl.StringVar(&a.web, "web", "", "loopback `host:port` for the web app, or off (default: a free port)")
	fl.StringVar(&a.metrics, "metrics", "",
		"`host:port` for the first server's /metrics, /healthz and /readyz, or off; the other servers use the next ports")
}

func isExplicitAddress(value string) bool {
	return value != "" && value != "off" && value != setup.Default
}

func splitAddress(address string) (host string, port int, err error) {
	host, service, err := net.SplitHostPort(address)
	if err != nil {
		return "", 0, err
	}
	port, err = net.LookupPort("tcp", service)
	return host, port, err
}

func isLoopbackHost(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

func (a *devAddresses) check(servers int) error {
	switch host, _, err := splitAddress(a.web); {
	case !isExplicitAddress(a.web):
	case err != nil:
		return cli.Usage("--web must be HOST:PORT or off: %v", err)
	case !isLoopbackHost(host):
		return cli.Usage("dev serves the web app without TLS, so --web must be a loopback address such as 127.0.0.1:8080, not %s",
			a.web)
	}
	switch _, port, err := splitAddress(a.metrics); {
	case !isExplicitAddress(a.metrics):
	case err != nil:
		return cli.Usage("--metrics must be HOST:PORT or off: %v", err)
	case port+servers-1 > math.MaxUint16:
		return cli.Usage("--metrics %s leaves too few consecutive ports for %d servers", a.metrics, servers)
	}
	return nil
}

// flagsOf returns the parleyd serve flags for the server with the given zero-based index.
func (a *devAddresses) flagsOf(place int) (flags []string) {
	if a.web == "off" {
		flags = append(flags, "--web", "off")
	}
	if host, port, err := splitAddress(a.metrics); err == nil && port != 0 {
		return append(flags, "--metrics", net.JoinHostPort(host, strconv.Itoa(port+place)))
	}
	if a.metrics != "" {
		return append(flags, "--metrics", a.metrics)
	}
	return flags
}

// devWebProxy is a reverse proxy that serves the web app of all development servers at one address, as a load balancer
// would. The web app therefore keeps working when any server is killed.
type devWebProxy struct {
	proxy    *http.Server
	url      string
	startErr error // why the proxy isn't running, or nil
}

func (p devWebProxy) close() { _ = p.proxy.Close() }

// servePage starts the proxy. A failure to listen is returned as an error only if --web specified the address.
func (a *devAddresses) servePage(members []serverdir.Member) (devWebProxy, error) {
	servers := addressesOf(members)
	page := devWebProxy{proxy: newDevProxy(servers)}
	l, err := a.listen(servers)
	switch {
	case err == nil:
		go page.proxy.Serve(l) // runs until close is called
		page.url = "http://" + l.Addr().String()
	case isExplicitAddress(a.web):
		return page, cli.Misconfigured(fmt.Errorf("cannot serve the web app: %w", err),
			"choose another --web address, or omit the flag")
	}
	page.startErr = err
	return page, nil
}

func (a *devAddresses) listen(servers []string) (net.Listener, error) {
	switch {
	case a.web == "off":
		return nil, errors.New("--web is off")
	case isExplicitAddress(a.web):
		return net.Listen("tcp", a.web)
	}
	return web.ListenLoopback("dev "+servers[0], servers)
}

func addressesOf(members []serverdir.Member) (addresses []string) {
	for _, m := range members {
		addresses = append(addresses, m.Address)
	}
	return addresses
}

func newDevProxy(servers []string) *http.Server {
	return &http.Server{ReadHeaderTimeout: 10 * time.Second, Handler: &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme = "http"
			r.Out.URL.Host = "localhost"
		},
		Transport: &http.Transport{
			DisableKeepAlives: true, // a reused connection may lead to a frozen server
			DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				return dialAnyWebServer(ctx, servers)
			},
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			http.Error(w, err.Error(), http.StatusBadGateway)
		},
	}}
}

func dialAnyWebServer(ctx context.Context, servers []string) (net.Conn, error) {
	address, ok := strings.CutPrefix(status.FirstWebURL(ctx, trust.ClusterKeys{}, servers, "http://", time.Minute),
		"http://")
	if !ok {
		return nil, errors.New("no server is responding")
	}
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}
