package setup

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/url"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/openid"
	"parley/realnet"
	"parley/realnet/wire"
)

// warnOfRedirect prints instructions if the SSO redirect URI uses a host name other than domain, which may be empty.
func warnOfRedirect(ctx context.Context, w io.Writer, data, domain string) {
	reply, err := realnet.AskProvider(ctx, data, &wire.ProviderRequest{})
	if err != nil { // an older server has no SSO, and a newer one also warns in its status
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
		"parleyd: warning: company sign-in still returns to %s, and works only while the page is served there\n", page)
	fmt.Fprintf(w,
		"to move it, give the provider the redirect URI %s and, if it has one, the logout URI %s. Then run: %s\n",
		next+openid.ReturnPath, next+openid.LogoutPath, cli.DirOf(data).Command("parleyd sso set --url "+next))
}
