package setup

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/url"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/auth/openid"
	"parley/realnet/operator"
	"parley/realnet/wire"
)

// warnOfRedirect prints instructions if the SSO redirect URI uses a host name other than domain, which may be empty.
func warnOfRedirect(ctx context.Context, w io.Writer, data, domain string) {
	reply, err := operator.QuerySSO(ctx, data, &wire.ProviderRequest{})
	if err != nil { // parleyd status shows the same warning
		return
	}
	cmd, _ := chat.DecodeCommand(reply.GetProvider())
	set, _ := cmd.(chat.SetProvider)
	page, err := url.Parse(openid.OptionsOf(set.Provider).Page)
	if err != nil || page.Host == "" || page.Hostname() == domain {
		return
	}
	next := "https://" + cmp.Or(domain, "NAME")
	fmt.Fprintf(w,
		"parleyd: warning: SSO still redirects to %s, and works only while the web app is served there\n", page)
	fmt.Fprintf(w,
		"To move it, set the provider's redirect URI to %s and its logout URI, if it has one, to %s. Then run: %s\n",
		next+openid.RedirectPath, next+openid.LogoutPath, cli.DirOf(data).Command("parleyd sso set --url "+next))
}
