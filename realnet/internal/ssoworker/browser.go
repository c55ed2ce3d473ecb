package ssoworker

import (
	"context"
	"errors"
	"net/url"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/auth/openid"
	"parley/realnet/internal/worker"
)

// This file handles the steps of SSO that any server can perform, not just the leader: redirecting a browser to sign in
// or out, and back-channel logout. Only signing out needs the client secret.

var errNoProvider = errors.New("SSO is off")

// SignInURL returns the provider's URL at which a browser signs in. challenge is the S256 challenge of the
// browser's PKCE verifier. With fresh, the provider is asked to authenticate the user again. The cause of an error
// appears only in the server's log.
func (w *Worker) SignInURL(ctx context.Context, state, challenge string, fresh bool) (string, error) {
	if w.Provider().Issuer == "" {
		return "", errNoProvider
	}
	ctx, cancel := context.WithTimeout(ctx, SignInTimeout)
	defer cancel()
	address, err := w.client.Load().AuthorizationURL(ctx, state, challenge, fresh)
	if err != nil {
		w.logLimited(signInFailed, "reason", err)
		return "", errors.New("the SSO provider returned an unusable response")
	}
	return address, nil
}

// BeginSignOut returns the URL at which a browser gets an authorisation code for FinishSignOut. With silent, the
// provider is asked not to prompt the user. It returns "" if the provider has no sign-out URL, or if this server has
// no client secret.
func (w *Worker) BeginSignOut(ctx context.Context, state, challenge string, silent bool) string {
	if _, err := w.secretFor(w.Provider()); err != nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, SignInTimeout)
	defer cancel()
	return w.client.Load().BeginSignOut(ctx, state, challenge, silent)
}

// FinishSignOut exchanges the proof's code for an ID token, and returns the sign-out URL with that token. The URL is
// secret and must be used only to redirect the browser. On failure, it logs the cause and returns nil.
func (w *Worker) FinishSignOut(ctx context.Context, proofJSON string) *url.URL {
	ctx, cancel := context.WithTimeout(ctx, SignInTimeout)
	defer cancel()
	select {
	case w.exchangeSlots <- struct{}{}:
		defer func() { <-w.exchangeSlots }()
	case <-ctx.Done():
		w.logLimited(signOutFailed, "reason", "the provider has not responded to earlier requests")
		return nil
	}
	var address *url.URL
	client := w.client.Load()
	secret, err := w.secretFor(client.Provider())
	if err == nil {
		address, err = client.FinishSignOut(ctx, secret, proofJSON)
	}
	if err != nil {
		w.logLimited(signOutFailed, "reason", err)
	}
	return address
}

const signOutFailed = "a sign-out at the SSO provider failed"

// EndProviderSession signs out the devices that a back-channel logout token identifies, and returns chat.OK once that
// is committed. After chat.ProviderAway, a retry may succeed. Any other code is final. It calls throttle before
// verifying the token, so that the caller can rate-limit the sender.
func (w *Worker) EndProviderSession(ctx context.Context, token string, throttle func(context.Context)) chat.Code {
	if w.Provider().Issuer == "" {
		return chat.NoProvider
	}
	reject := func(code chat.Code, reason any) chat.Code {
		w.logLimited("rejected a logout token", "reason", reason)
		return code
	}
	ctx, cancel := context.WithTimeout(ctx, SignInTimeout)
	defer cancel()
	throttle(ctx)
	logout, err := w.client.Load().VerifyLogout(ctx, token)
	if err != nil {
		return reject(openid.CodeOf(err), err)
	}
	if w.isReplayedLogout(logout.ID) {
		return reject(chat.ProofSpent, "it is a replay")
	}
	switch r, err := w.host.Ask(ctx, replica.Operate{Command: logout.Command}); {
	case err != nil:
		return reject(chat.ProviderAway, worker.ErrNoMajority)
	case r.Code == string(chat.BadProof):
		return reject(chat.BadProof, "it has no valid subject or session")
	case r.Code != "": // a disk is full, or the configuration has just changed
		return reject(chat.ProviderAway, r.Code)
	}
	w.rememberLogout(logout.ID)
	return chat.OK
}

// maxLogouts is the number of logout token IDs that are kept to detect replays. It can be small, because an undetected
// replay costs one log entry and can't sign out a device that is newer than the token.
const maxLogouts = 1024

func (w *Worker) isReplayedLogout(id string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Contains(w.logoutIDs, id)
}

func (w *Worker) rememberLogout(id string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.logoutIDs = append(w.logoutIDs[max(0, len(w.logoutIDs)+1-maxLogouts):], id)
}
