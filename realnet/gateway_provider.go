package realnet

import (
	"context"
	"errors"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/openid"
)

// What any server does for company sign-in. None of it needs the client secret.

var errNoProvider = errors.New("company sign-in is off")

// SignInPage returns the origin to which the company's provider sends browsers back. It is empty while company sign-in is off.
func (g *Gateway) SignInPage() string { return g.server.provider.page() }

// SignInAddress returns where a browser goes to sign in at the company's provider. challenge is that of its PKCE verifier, by S256.
// With fresh, the provider is asked not to rely on an earlier sign-in. Only the server's log has the cause of an error.
func (g *Gateway) SignInAddress(ctx context.Context, state, challenge string, fresh bool) (string, error) {
	w := g.server.provider
	if w.current().Issuer == "" {
		return "", errNoProvider
	}
	ctx, cancel := context.WithTimeout(ctx, signInWithin)
	defer cancel()
	address, err := w.client.Load().Address(ctx, state, challenge, fresh)
	if err != nil {
		w.log(signInFailed, "reason", err)
		return "", errors.New("the company's provider gives no usable answer")
	}
	return address, nil
}

// SignOutAddress returns where a browser ends its session at the company's provider. It is empty if the provider
// names no such page, or does not answer.
func (g *Gateway) SignOutAddress(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, signInWithin)
	defer cancel()
	return g.server.provider.client.Load().SignOutAddress(ctx)
}

// EndProviderSession ends the devices that a provider's logout token names, and returns chat.OK once that is committed.
// After chat.ProviderAway the token may work later. Any other code is final.
func (g *Gateway) EndProviderSession(ctx context.Context, conn *GatewayConn, token string) chat.Code {
	w := g.server.provider
	if w.current().Issuer == "" {
		return chat.NoProvider
	}
	refuse := func(code chat.Code, reason any) chat.Code {
		w.log("a logout token was refused", "reason", reason)
		return code
	}
	ctx, cancel := context.WithTimeout(ctx, signInWithin)
	defer cancel()
	conn.guest.keepPace(ctx, 1)
	logout, err := w.client.Load().VerifyLogout(ctx, token)
	if err != nil {
		return refuse(openid.CodeOf(err), err)
	}
	if w.knowsLogout(logout.ID) {
		return refuse(chat.ProofSpent, "it is a replay")
	}
	switch r, err := g.server.askUntilDecided(ctx, replica.Operate{Command: logout.Command}); {
	case err != nil:
		return refuse(chat.ProviderAway, errNoMajority)
	case r.Code == string(chat.BadProof):
		return refuse(chat.BadProof, "it names no valid subject or session")
	case r.Code != "": // a disk is full, or the configuration has changed meanwhile
		return refuse(chat.ProviderAway, r.Code)
	}
	w.rememberLogout(logout.ID)
	return chat.OK
}

// maxLogouts may be small. A replay that a server does not know costs an entry, but ends no device that is newer than the token.
const maxLogouts = 1024

func (w *providerWorkers) knowsLogout(id string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Contains(w.logouts, id)
}

func (w *providerWorkers) rememberLogout(id string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.logouts = append(w.logouts[max(0, len(w.logouts)+1-maxLogouts):], id)
}
