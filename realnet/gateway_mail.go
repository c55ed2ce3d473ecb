package realnet

import (
	"context"
	"net"
	"net/netip"

	"parley/realnet/internal/mailworker"
)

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
