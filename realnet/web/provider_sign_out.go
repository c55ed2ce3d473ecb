package web

// Signing out at the company's provider (OpenID Connect RP-Initiated Logout). Many providers want an ID token of the
// browser's session for that. Parley keeps none. The link asks the provider for a code without a prompt, and the
// server that gets the code exchanges it and passes the token straight on. So the token is recent, it is that of the
// session which is to end, and no log, store or script of the page has it.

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

	"parley/internal/openid"
)

// The first part of a state. The page knows by "out." that the provider's answer is for finishSignOut.
const (
	silentSignOut   = "out.silent."
	promptedSignOut = "out.prompted."
)

// signOutKey is the value of a cookie. Verifiers derive from it, so only this browser can finish, at any server.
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

// sign makes a state that no other site can make up, to sign people out against their will.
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

// signOutAddress gives a page the address of its link. It is empty if the link could not work: the provider has no
// page for signing out, or would return to another origin.
func (h *handler) signOutAddress(w http.ResponseWriter, r *http.Request) {
	key := h.signOutKeyOf(r) // another tab may show a link already
	if key == "" {
		key = signOutKey(rand.Text())
	}
	address := ""
	if strings.EqualFold(r.Header.Get("Origin"), h.gateway.SignInPage()) {
		address = h.beginSignOut(r, key, silentSignOut)
	}
	if address != "" {
		http.SetCookie(w, &http.Cookie{Name: h.signOutCookie(r), Value: string(key), Path: "/",
			HttpOnly: true, SameSite: http.SameSiteStrictMode, Secure: h.encrypted(r)})
	}
	writeJSON(w, http.StatusOK, object{"address": address})
}

// finishSignOut takes the provider's answer, with which the page has sent its tab here.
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
		case <-time.After(h.companySignIns.wait(time.Now())):
		case <-r.Context().Done():
		}
		if to := h.gateway.FinishSignOut(r.Context(), key.proof(state, answer.Get("code")).JSON()); to != nil {
			sendToSignOut(w, to)
			return
		}
	case refusal == "login_required":
		outcome = "nobody"
	case refusal != "access_denied" && strings.HasPrefix(state, silentSignOut):
		// it must ask something, or lacks prompt=none
		if address := h.beginSignOut(r, key, promptedSignOut); address != "" {
			http.Redirect(w, r, address, http.StatusSeeOther)
			return
		}
	}
	http.Redirect(w, r, openid.ReturnPath+"?state=out.&outcome="+outcome, http.StatusSeeOther)
}

// maxAddress is about what web servers take in a request's first line. A longer token goes in a form.
const maxAddress = 8000

var signOutPage = template.Must(template.New("").Parse(`<!doctype html><html lang="en"><meta charset="utf-8">
<meta name="viewport" content="width=device-width"><meta name="color-scheme" content="light dark"><title>Signing out</title>
{{if .Fields}}<form method="post" action="{{.Address}}">
{{range $name, $values := .Fields}}{{range $values}}<input type="hidden" name="{{$name}}" value="{{.}}">{{end}}{{end}}
<button autofocus>Sign out at your company</button></form>
{{else}}<meta http-equiv="refresh" content="0;url={{.Address}}"><p>Signing out at your company…{{end}}
`))

// sendToSignOut is no redirect, because proxies refuse a header with a token of several kilobytes.
func sendToSignOut(w http.ResponseWriter, to *url.URL) {
	var fields url.Values
	if len(to.String()) > maxAddress {
		fields = to.Query()
		to.RawQuery = ""
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Security-Policy", "default-src 'none'; base-uri 'none'; frame-ancestors 'none'")
	// The page has another policy, so a script that opens this document cannot read it.
	w.Header().Set("Cross-Origin-Opener-Policy", "unsafe-none")
	_ = signOutPage.Execute(w, object{"Address": to.String(), "Fields": fields}) // or the browser has gone
}
