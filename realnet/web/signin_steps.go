package web

// What a page asks for on its way to a proof: the provider's address, a challenge for a passkey, or the seed for an
// authenticator app. Strangers may ask too, because these routes store nothing and tell nothing about an account.

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"regexp"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/onetime"
	"parley/realnet/internal/pages"
	"parley/realnet/web/internal/httpbase"
)

const maxStepRequest = 1 << 10 // bytes

var (
	base64Of32Bytes = regexp.MustCompile(`^[\w-]{43}$`)
	accountName     = regexp.MustCompile(`^[\w.-]{1,64}$`)
)

// providerAddress tells a page where to go for a company sign-in.
func (h *handler) providerAddress(w http.ResponseWriter, r *http.Request) {
	var asked struct {
		State, Challenge string
		Fresh            bool // the provider is to ask for the person's credentials again
	}
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxStepRequest)).Decode(&asked)
	if err != nil || !base64Of32Bytes.MatchString(asked.State) || !base64Of32Bytes.MatchString(asked.Challenge) {
		writeJSON(w, http.StatusBadRequest,
			badRequest(errors.New("want JSON with a state and a challenge, each 32 bytes in base64url")))
		return
	}
	if h.gateway.SignInPage() == "" {
		writeJSON(w, http.StatusForbidden, object{"code": chat.NoProvider})
		return
	}
	address, err := h.gateway.SignInAddress(r.Context(), asked.State, asked.Challenge, asked.Fresh)
	if err != nil { // the cause is for the operator, and is in the log
		// after a 503, a proxy might stop using this server
		writeJSON(w, http.StatusFailedDependency, object{"code": chat.ProviderAway})
		return
	}
	writeJSON(w, http.StatusOK, object{"address": address})
}

// passkeyChallenge binds a challenge to the asking page. Its host is the relying party's ID. Under a domain that is the
// shared name, because a server's own name serves no page.
func (h *handler) passkeyChallenge(w http.ResponseWriter, r *http.Request) {
	origin := strings.ToLower(r.Header.Get("Origin"))
	host := pages.Host(origin)
	if !isName(host) && host != "localhost" {
		writeJSON(w, http.StatusBadRequest,
			badRequest(errors.New("passkeys do not work at an IP address: open the page by its name, or as localhost")))
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), httpbase.RequestWithin)
	defer cancel()
	challenge, err := h.gateway.PasskeyChallenge(ctx, httpbase.ConnOf(r), origin, host)
	if err != nil {
		writeJSON(w, http.StatusServiceUnavailable, object{"code": replica.Unavailable})
		return
	}
	writeJSON(w, http.StatusOK, object{"challenge": challenge})
}

// authenticatorSeed draws a seed, and encodes it for an app's camera. It belongs to no account until a
// command enrols it.
func (h *handler) authenticatorSeed(w http.ResponseWriter, r *http.Request) {
	var asked struct{ Name string }
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxStepRequest)).Decode(&asked)
	if err != nil || !accountName.MatchString(asked.Name) {
		writeJSON(w, http.StatusBadRequest, badRequest(errors.New("want JSON with the name of an account")))
		return
	}
	label := onetime.Label(asked.Name, r.Header.Get("Origin"))
	enrolment := onetime.New(h.gateway.Hello().GetPolicy().GetTeamName(), label)
	select {
	case h.drawing <- struct{}{}:
	case <-r.Context().Done():
		return
	}
	qr, err := onetime.QR(enrolment.URI)
	<-h.drawing
	if err != nil {
		writeJSON(w, http.StatusBadRequest, badRequest(err))
		return
	}
	writeJSON(w, http.StatusOK, object{"seed": enrolment.Seed, "uri": enrolment.URI, "qr": qr})
}
