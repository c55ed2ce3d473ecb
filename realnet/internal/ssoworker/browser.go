package ssoworker

import (
	"context"
	"errors"
	"net/url"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/openid"
	"parley/realnet/internal/worker"
)

// What any server does for company sign-in. Only signing out needs the client secret.

var errNoProvider = errors.New("company sign-in is off")

// SignInAddress returns where a browser goes to sign in at the company's provider. challenge is that of its PKCE
// verifier, by S256. With fresh, the provider is asked not to rely on an earlier sign-in. Only the server's log has the
// cause of an error.
func (w *Worker) SignInAddress(ctx context.Context, state, challenge string, fresh bool) (string, error) {
	if w.Provider().Issuer == "" {
		return "", errNoProvider
	}
	ctx, cancel := context.WithTimeout(ctx, SignInTimeout)
	defer cancel()
	address, err := w.client.Load().Address(ctx, state, challenge, fresh)
	if err != nil {
		w.log(signInFailed, "reason", err)
		return "", errors.New("the company's provider gives no usable answer")
	}
	return address, nil
}

// SignOutAddress returns where a browser ends its session at the company's provider. It is empty if the provider
// names no such page, or does not answer. It stays for older programs: the page uses BeginSignOut, because many
// providers want an ID token there.
func (w *Worker) SignOutAddress(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, SignInTimeout)
	defer cancel()
	return w.client.Load().SignOutAddress(ctx)
}

// BeginSignOut returns where a browser gets a code for FinishSignOut. With silent, the provider is to ask no question.
// It is empty if SignOutAddress is, or if this server lacks the client secret.
func (w *Worker) BeginSignOut(ctx context.Context, state, challenge string, silent bool) string {
	if _, err := w.secret(); err != nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, SignInTimeout)
	defer cancel()
	return w.client.Load().BeginSignOut(ctx, state, challenge, silent)
}

// FinishSignOut spends the code of a proof, and returns SignOutAddress with the ID token that it has brought. That is
// a secret, and only for the browser's navigation. After a failure it returns nil, and the server's log has the cause.
func (w *Worker) FinishSignOut(ctx context.Context, proofJSON string) *url.URL {
	ctx, cancel := context.WithTimeout(ctx, SignInTimeout)
	defer cancel()
	select {
	case w.exchanging <- struct{}{}:
		defer func() { <-w.exchanging }()
	case <-ctx.Done():
		w.log(signOutFailed, "reason", "the provider has not answered earlier requests in time")
		return nil
	}
	var address *url.URL
	secret, err := w.secret()
	if err == nil {
		address, err = w.client.Load().FinishSignOut(ctx, secret, proofJSON)
	}
	if err != nil {
		w.log(signOutFailed, "reason", err)
	}
	return address
}

const signOutFailed = "a sign-out at the provider has failed"

// EndProviderSession ends the devices that a provider's logout token names, and returns chat.OK once that is committed.
// After chat.ProviderAway the token may work later. Any other code is final.
func (w *Worker) EndProviderSession(ctx context.Context, token string, throttle func(context.Context)) chat.Code {
	if w.Provider().Issuer == "" {
		return chat.NoProvider
	}
	refuse := func(code chat.Code, reason any) chat.Code {
		w.log("a logout token was refused", "reason", reason)
		return code
	}
	ctx, cancel := context.WithTimeout(ctx, SignInTimeout)
	defer cancel()
	throttle(ctx)
	logout, err := w.client.Load().VerifyLogout(ctx, token)
	if err != nil {
		return refuse(openid.CodeOf(err), err)
	}
	if w.knowsLogout(logout.ID) {
		return refuse(chat.ProofSpent, "it is a replay")
	}
	switch r, err := w.host.Ask(ctx, replica.Operate{Command: logout.Command}); {
	case err != nil:
		return refuse(chat.ProviderAway, worker.ErrNoMajority)
	case r.Code == string(chat.BadProof):
		return refuse(chat.BadProof, "it names no valid subject or session")
	case r.Code != "": // a disk is full, or the configuration has changed meanwhile
		return refuse(chat.ProviderAway, r.Code)
	}
	w.rememberLogout(logout.ID)
	return chat.OK
}

// maxLogouts may be small. A replay that a server does not know costs an entry, but ends no device that
// is newer than the token.
const maxLogouts = 1024

func (w *Worker) knowsLogout(id string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Contains(w.logouts, id)
}

func (w *Worker) rememberLogout(id string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.logouts = append(w.logouts[max(0, len(w.logouts)+1-maxLogouts):], id)
}
