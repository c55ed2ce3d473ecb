package realnet

import (
	"context"
	"net/url"

	"parley/core/chat"
)

// SignInPage returns the origin to which the company's provider sends browsers back. It is empty while
// company sign-in is off.
func (g *Gateway) SignInPage() string { return g.server.provider.Page() }

// SignInAddress returns where a browser goes to sign in at the company's provider. challenge is that of its PKCE
// verifier, by S256. With fresh, the provider is asked not to rely on an earlier sign-in. Only the server's log has the
// cause of an error.
func (g *Gateway) SignInAddress(ctx context.Context, state, challenge string, fresh bool) (string, error) {
	return g.server.provider.SignInAddress(ctx, state, challenge, fresh)
}

// SignOutAddress returns where a browser ends its session at the company's provider. It is empty if the provider
// names no such page, or does not answer. It stays for older programs: the page uses BeginSignOut, because many
// providers want an ID token there.
func (g *Gateway) SignOutAddress(ctx context.Context) string {
	return g.server.provider.SignOutAddress(ctx)
}

// BeginSignOut returns where a browser gets a code for FinishSignOut. With silent, the provider is to ask no question.
// It is empty if SignOutAddress is, or if this server lacks the client secret.
func (g *Gateway) BeginSignOut(ctx context.Context, state, challenge string, silent bool) string {
	return g.server.provider.BeginSignOut(ctx, state, challenge, silent)
}

// FinishSignOut spends the code of a proof, and returns SignOutAddress with the ID token that it has brought. That is
// a secret, and only for the browser's navigation. After a failure it returns nil, and the server's log has the cause.
func (g *Gateway) FinishSignOut(ctx context.Context, proofJSON string) *url.URL {
	return g.server.provider.FinishSignOut(ctx, proofJSON)
}

// EndProviderSession ends the devices that a provider's logout token names, and returns chat.OK once that is committed.
// After chat.ProviderAway the token may work later. Any other code is final.
func (g *Gateway) EndProviderSession(ctx context.Context, conn *GatewayConn, token string) chat.Code {
	return g.server.provider.EndProviderSession(ctx, token, func(ctx context.Context) { conn.guest.keepPace(ctx, 1) })
}
