package realnet

import (
	"context"
	"net/url"

	"parley/core/chat"
)

// SignInOrigin returns the origin to which the identity provider redirects browsers. It is empty while SSO is off.
func (g *Gateway) SignInOrigin() string { return g.server.provider.Page() }

// SignInURL returns the identity provider's URL for signing in. challenge is the S256 challenge of the browser's
// PKCE verifier. If fresh is set, the provider is asked to authenticate the user again. The cause of an error appears
// only in the server's log.
func (g *Gateway) SignInURL(ctx context.Context, state, challenge string, fresh bool) (string, error) {
	return g.server.provider.SignInURL(ctx, state, challenge, fresh)
}

// BeginSignOut returns the URL at which a browser obtains an authorisation code for FinishSignOut. If silent is set,
// the provider is asked not to prompt the user. The result is empty if the provider has no sign-out URL or doesn't
// respond, or if this server doesn't have the client secret.
func (g *Gateway) BeginSignOut(ctx context.Context, state, challenge string, silent bool) string {
	return g.server.provider.BeginSignOut(ctx, state, challenge, silent)
}

// FinishSignOut exchanges the authorisation code in proofJSON for an ID token, and returns the provider's sign-out URL
// with that token added. The URL is secret and must only be used to navigate the browser. On failure it returns nil and
// logs the cause.
func (g *Gateway) FinishSignOut(ctx context.Context, proofJSON string) *url.URL {
	return g.server.provider.FinishSignOut(ctx, proofJSON)
}

// EndProviderSession signs out the devices identified by an identity provider's logout token, and returns chat.OK once
// that is committed. After chat.ProviderAway the call can be retried. Any other code is final.
func (g *Gateway) EndProviderSession(ctx context.Context, conn *GatewayConn, token string) chat.Code {
	return g.server.provider.EndProviderSession(ctx, token, func(ctx context.Context) { conn.guest.keepPace(ctx, 1) })
}
