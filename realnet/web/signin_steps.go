package web

// These routes provide what the web app needs before it can authenticate: the identity provider's URL, a passkey
// challenge, or the seed for an authenticator app. They need no sign-in, because they store nothing and reveal nothing
// about any account.

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"regexp"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/auth/totp"
	"parley/realnet/internal/pages"
	"parley/realnet/web/internal/httpbase"
)

// maxSignInStepBytes limits the body of a request that prepares a sign-in or a password reset.
const maxSignInStepBytes = 1 << 10

var (
	base64Of32Bytes = regexp.MustCompile(`^[\w-]{43}$`)
	accountName     = regexp.MustCompile(`^[\w.-]{1,64}$`)
)

// providerAddress serves the identity provider's authorization URL for an SSO sign-in.
func (h *handler) providerAddress(w http.ResponseWriter, r *http.Request) {
	var asked struct {
		State, Challenge string
		Fresh            bool // make the provider ask for the user's credentials again
	}
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxSignInStepBytes)).Decode(&asked)
	if err != nil || !base64Of32Bytes.MatchString(asked.State) || !base64Of32Bytes.MatchString(asked.Challenge) {
		writeJSON(w, http.StatusBadRequest,
			badRequest(errors.New("expected JSON with a state and a challenge, each 32 bytes in base64url")))
		return
	}
	if h.gateway.SignInOrigin() == "" {
		writeJSON(w, http.StatusForbidden, object{"code": chat.NoProvider})
		return
	}
	address, err := h.gateway.SignInURL(r.Context(), asked.State, asked.Challenge, asked.Fresh)
	if err != nil { // the cause is logged for the operator
		// Avoid status 503, which might make a proxy stop using this server.
		writeJSON(w, http.StatusFailedDependency, object{"code": chat.ProviderAway})
		return
	}
	writeJSON(w, http.StatusOK, object{"address": address})
}

// passkeyChallenge serves a challenge that is bound to the request's origin, whose host is the relying party ID. Under
// a domain, that host is the shared name, because a server's own name doesn't serve the web app.
func (h *handler) passkeyChallenge(w http.ResponseWriter, r *http.Request) {
	origin := strings.ToLower(r.Header.Get("Origin"))
	host := pages.Host(origin)
	if !isDNSName(host) && host != "localhost" {
		writeJSON(w, http.StatusBadRequest,
			badRequest(errors.New("passkeys do not work at an IP address: open the web app by its host name, or as localhost")))
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), httpbase.RequestTimeout)
	defer cancel()
	challenge, err := h.gateway.PasskeyChallenge(ctx, httpbase.ConnOf(r), origin, host)
	if err != nil {
		writeJSON(w, http.StatusServiceUnavailable, object{"code": replica.Unavailable})
		return
	}
	writeJSON(w, http.StatusOK, object{"challenge": challenge})
}

// authenticatorSeed generates a TOTP seed and its QR code. The seed belongs to no account until a command enrols it.
func (h *handler) authenticatorSeed(w http.ResponseWriter, r *http.Request) {
	var asked struct{ Name string }
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxSignInStepBytes)).Decode(&asked)
	if err != nil || !accountName.MatchString(asked.Name) {
		writeJSON(w, http.StatusBadRequest, badRequest(errors.New("expected JSON with an account name")))
		return
	}
	label := totp.Label(asked.Name, r.Header.Get("Origin"))
	enrolment := totp.New(h.gateway.Hello().GetPolicy().GetTeamName(), label)
	select {
	case h.qrSlot <- struct{}{}:
	case <-r.Context().Done():
		return
	}
	qr, err := totp.QR(enrolment.URI)
	<-h.qrSlot
	if err != nil {
		writeJSON(w, http.StatusBadRequest, badRequest(err))
		return
	}
	writeJSON(w, http.StatusOK, object{"seed": enrolment.Seed, "uri": enrolment.URI, "qr": qr})
}
