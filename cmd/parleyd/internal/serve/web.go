package serve

import (
	"context"

	"github.com/spf13/pflag"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/cmd/parleyd/internal/status"
	"parley/internal/server/exposure"
	"parley/realnet"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/web"
)

// webFlags holds the flags of parleyd serve that configure the web app.
type webFlags struct {
	cfg   web.Config
	serve func(context.Context, *realnet.Gateway) // set by check; nil if the web app is off

	domain setup.DomainFlags
}

func (f *webFlags) add(fl *pflag.FlagSet) {
	fl.StringVar(&f.cfg.Listen, "web", "",
		"`host:port` for the web app, or off (default: a free loopback port, shown in the log)")
	fl.StringVar(&f.cfg.Cert, "web-cert", "",
		"PEM or DER `FILE` containing the web app's TLS certificate chain; reloaded when it changes")
	fl.StringVar(&f.cfg.Key, "web-key", "", "`FILE` containing the private key, if it is not included in --web-cert")
	fl.StringSliceVar(&f.cfg.Proxies, "web-proxy", nil,
		"`addresses` or networks of reverse proxies whose X-Forwarded-For header is trusted")
	fl.StringVar(&f.cfg.URL, "web-url", "",
		"the web app's public URL (`https://NAME`), used in invites (default: from the certificate)")
	fl.StringVar(&f.cfg.Name, "web-name", "",
		"this server's own `NAME[:PORT]` under the --web-url domain, such as n1.chat.example.com; "+
			"browsers use it for failover")
	f.domain.AddFlags(fl)
	fl.StringVar(&f.cfg.DomainListen, "domain-listen", "",
		"`host:port` to listen on for the cluster's domain (default :443)")
}

// isPublic reports whether the flags let other machines reach the web app.
func (f *webFlags) isPublic() bool {
	if f.cfg.Listen == setup.Off {
		return false
	}
	listensOnNetwork := f.cfg.Listen != "" && !exposure.IsLocal(f.cfg.Listen)
	return listensOnNetwork || len(f.cfg.Proxies) > 0 || exposure.IsPublicURL(f.cfg.URL)
}

func (f *webFlags) check() error {
	if f.cfg.Listen == "off" {
		return nil
	}
	f.cfg.Cluster = func(ctx context.Context, keys trust.ClusterKeys) any {
		return status.AskWithKeys(ctx, keys.Invitation(nil).Servers, keys)
	}
	site, err := web.New(f.cfg)
	if err != nil {
		return cli.Usage("%v", err)
	}
	f.serve = site.Serve
	return nil
}

// expectedURL returns the URL that the web app of a new server will have, for its first invite. It returns "" if
// nobody needs an invite, the web app is off, or the URL can't be known yet.
func (f *webFlags) expectedURL(ctx context.Context, home *serverdir.Home) string {
	site, err := web.New(f.cfg) // fails for --web off
	if err != nil || home.FirstInvite() == nil {
		return ""
	}
	return site.ExpectedURL(ctx, home)
}
