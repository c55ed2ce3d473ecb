package realnet

import (
	"context"
	"net"
	"net/netip"
	"net/url"

	"parley/core/chat"
	"parley/realnet/internal/mailworker"
	"parley/realnet/internal/transfer"
)

// MayUpload returns nil if an upload would currently be accepted. As with Upload and OpenFile, its error is a
// *transfer.Rejection.
func (g *Gateway) MayUpload(ctx context.Context, conn *GatewayConn, who transfer.Caller, key uint64, size int64) error {
	return g.server.files.MayUpload(ctx, transferConn{conn.limited}, who, key, size)
}

// Upload receives an attachment and returns once it is stored. It performs the checks of MayUpload before it reads any
// data.
func (g *Gateway) Upload(
	ctx context.Context, conn *GatewayConn, who transfer.Caller, u transfer.Upload,
) (chat.File, error) {
	return g.server.files.Upload(ctx, transferConn{conn.limited}, who, u)
}

// OpenFile opens an attachment that the caller is allowed to read. If this server has no copy, the first read fetches
// one. ctx also applies to the reads.
func (g *Gateway) OpenFile(
	ctx context.Context, conn *GatewayConn, who transfer.Caller, id chat.FileID,
) (*transfer.Download, error) {
	return g.server.files.OpenFile(ctx, transferConn{conn.limited}, who, id)
}

// ErrBadUnsubscribe means that this cluster didn't issue an unsubscribe token for the account's current address.
var ErrBadUnsubscribe = mailworker.ErrBadUnsubscribe

// Unsubscribe turns off missed-message emails for the address that received the token. It is safe to retry.
func (g *Gateway) Unsubscribe(ctx context.Context, token string) error {
	return g.server.mailer.Unsubscribe(ctx, token)
}

// RequestReset emails a password reset link to the eligible accounts with that name or address, and returns false if
// the client is rate-limited. The work happens in the background, so neither the result nor the response time depends
// on the name.
func (g *Gateway) RequestReset(from netip.Addr, nameOrAddress string) (allowed bool) {
	network := networkOf(net.TCPAddrFromAddrPort(netip.AddrPortFrom(from, 0)))
	return g.server.mailer.RequestReset(network, nameOrAddress)
}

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
	return g.server.provider.EndProviderSession(ctx, token, func(ctx context.Context) { conn.limited.keepPace(ctx, 1) })
}
