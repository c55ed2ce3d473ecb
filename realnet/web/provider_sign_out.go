package web

// This file signs a user out at the identity provider (OpenID Connect RP-Initiated Logout).
//
// Many providers require an ID token for the browser's session, but Parley stores none. The sign-out link therefore
// requests an authorization code without prompting, and the server that receives the code exchanges it and passes the
// token straight to the provider. As a result, the token is fresh, belongs to the session being ended, and never
// appears in a log, in storage or in the web app's scripts.

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"html/template"
	"net/http"
	"net/url"
	"strings"
	"time"

	"parley/internal/auth/openid"
)

// These are the prefixes of the OAuth state parameter. "out." tells the web app to pass the provider's response to
// finishSignOut.
const (
	silentSignOut   = "out.silent."
	promptedSignOut = "out.prompted."
)

// signOutKey is a random key stored in a cookie. PKCE verifiers are derived from it, so only this browser can finish
// the sign-out, and it can do so on any server.
type signOutKey string

func (h *handler) signOutCookie(r *http.Request) string { return h.cookieName(r) + "-out" }

func (h *handler) signOutKeyOf(r *http.Request) signOutKey {
	if c, err := r.Cookie(h.signOutCookie(r)); err == nil {
		return signOutKey(c.Value)
	}
	return ""
}

func (k signOutKey) derive(purpose, text string) string {
	mac := hmac.New(sha256.New, []byte(k))
	mac.Write([]byte(purpose + " " + text))
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

// sign appends a MAC to a state parameter, so that other sites can't forge one to sign users out.
func (k signOutKey) sign(text string) string { return text + "." + k.derive("state", text) }

func (k signOutKey) hasSigned(state string) bool {
	text := state[:max(0, strings.LastIndex(state, "."))]
	return k != "" && hmac.Equal([]byte(state), []byte(k.sign(text)))
}

func (k signOutKey) proof(state, code string) openid.Proof {
	return openid.Proof{Code: code, Verifier: k.derive("verifier", state)}
}

func (h *handler) beginSignOut(r *http.Request, key signOutKey, kind string) string {
	state := key.sign(kind + rand.Text())
	return h.gateway.BeginSignOut(r.Context(), state, key.proof(state, "").Challenge(), kind == silentSignOut)
}

// signOutAddress serves the URL for the web app's sign-out link. The URL is empty if the link couldn't work, because
// the provider has no sign-out endpoint or would redirect back to a different origin.
func (h *handler) signOutAddress(w http.ResponseWriter, r *http.Request) {
	// Reuse an existing key, because another tab may already be showing a link.
	key := h.signOutKeyOf(r)
	if key == "" {
		key = signOutKey(rand.Text())
	}
	address := ""
	if strings.EqualFold(r.Header.Get("Origin"), h.gateway.SignInOrigin()) {
		address = h.beginSignOut(r, key, silentSignOut)
	}
	if address != "" {
		http.SetCookie(w, &http.Cookie{Name: h.signOutCookie(r), Value: string(key), Path: "/",
			HttpOnly: true, SameSite: http.SameSiteStrictMode, Secure: h.isEncrypted(r)})
	}
	writeJSON(w, http.StatusOK, object{"address": address})
}

// finishSignOut handles the provider's authorization response, which the web app forwards by navigating here.
func (h *handler) finishSignOut(w http.ResponseWriter, r *http.Request) {
	answer := r.URL.Query()
	state := answer.Get("state")
	key := h.signOutKeyOf(r)
	target := r.Header.Get("Sec-Fetch-Dest")
	byScript := target != "" && target != "document"
	outcome := "failed"
	switch refusal := answer.Get("error"); {
	case byScript || !key.hasSigned(state):
	case answer.Get("code") != "":
		select {
		case <-time.After(h.ssoSignIns.reserve(time.Now())):
		case <-r.Context().Done():
		}
		if to := h.gateway.FinishSignOut(r.Context(), key.proof(state, answer.Get("code")).JSON()); to != nil {
			sendToSignOut(w, to)
			return
		}
	case refusal == "login_required":
		outcome = "nobody"
	case refusal != "access_denied" && strings.HasPrefix(state, silentSignOut):
		// The provider needs user interaction or doesn't support prompt=none, so retry with a prompt.
		if address := h.beginSignOut(r, key, promptedSignOut); address != "" {
			http.Redirect(w, r, address, http.StatusSeeOther)
			return
		}
	}
	http.Redirect(w, r, openid.RedirectPath+"?state=out.&outcome="+outcome, http.StatusSeeOther)
}

// maxURLLength is roughly the longest request line that web servers accept. If the sign-out URL would be longer, its
// parameters are posted in a form instead.
const maxURLLength = 8000

var signOutPage = template.Must(template.New("").Parse(`<!doctype html><html lang="en"><meta charset="utf-8">
<meta name="viewport" content="width=device-width"><meta name="color-scheme" content="light dark"><title>Signing out</title>
{{if .Fields}}<form method="post" action="{{.Address}}">
{{range $name, $values := .Fields}}{{range $values}}<input type="hidden" name="{{$name}}" value="{{.}}">{{end}}{{end}}
<button autofocus>Sign out at your company</button></form>
{{else}}<meta http-equiv="refresh" content="0;url={{.Address}}"><p>Signing out at your company…{{end}}
`))

// sendToSignOut writes an HTML page that sends the browser to the provider's sign-out URL. It doesn't use an HTTP
// redirect, because proxies reject a header that contains a token of several kilobytes.
func sendToSignOut(w http.ResponseWriter, to *url.URL) {
	var fields url.Values
	if len(to.String()) > maxURLLength {
		fields = to.Query()
		to.RawQuery = ""
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Security-Policy", "default-src 'none'; base-uri 'none'; frame-ancestors 'none'")
	// This opener policy differs from the web app's, so a script that opens this document can't read it.
	w.Header().Set("Cross-Origin-Opener-Policy", "unsafe-none")
	// This fails only if the browser has disconnected.
	_ = signOutPage.Execute(w, object{"Address": to.String(), "Fields": fields})
}
