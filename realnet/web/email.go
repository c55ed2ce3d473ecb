package web

// The email routes that need no sign-in: requesting a password reset link, and unsubscribing.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet"
	"parley/realnet/web/internal/httpbase"
)

// requestReset responds identically whether or not the account exists. Clients display "why" verbatim.
func (h *handler) requestReset(w http.ResponseWriter, r *http.Request) {
	fail := func(status int, code any, why string) { writeJSON(w, status, object{"code": code, "why": why}) }
	var body struct{ Name string }
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxSignInStepBytes)).Decode(&body)
	name := strings.TrimPrefix(strings.TrimSpace(body.Name), "@")
	switch {
	case err != nil || (!accountName.MatchString(name) && chat.CheckEmail(name) != nil):
		fail(http.StatusBadRequest, codeBadRequest, "Enter your account name, such as ada, or your email address.")
	case !h.gateway.Ready(r.Context()): // the request would be lost, so let the client try another server
		fail(http.StatusServiceUnavailable, replica.Unavailable, "Not enough servers are responding. Try again later.")
	case !h.gateway.Hello().GetPolicy().GetMailResets():
		fail(http.StatusForbidden, chat.MailOff, "Password resets by email are turned off.")
	case !h.gateway.RequestReset(h.clientAddr(r), name):
		fail(http.StatusTooManyRequests, chat.TooManyEmails, "Too many reset links were requested. Try again later.")
	default:
		writeJSON(w, http.StatusOK, object{})
	}
}

// unsubscribeForm posts to the URL of its page, so the token is never written into HTML.
const unsubscribeForm = `<form method="post">` +
	`<button class="primary" name="List-Unsubscribe" value="One-Click">Unsubscribe</button></form>`

// offerUnsubscribe changes nothing, because mail scanners open links.
func offerUnsubscribe(w http.ResponseWriter, _ *http.Request) {
	writeStandalonePage(w, http.StatusOK, "Unsubscribe?",
		`<p class="hint">You will no longer get emails about missed messages.</p>`+unsubscribeForm)
}

// unsubscribe implements RFC 8058. Mail providers send neither a cookie nor an origin and must not be redirected, so
// the token is the only credential.
func (h *handler) unsubscribe(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), httpbase.CallTimeout)
	defer cancel()
	switch err := h.gateway.Unsubscribe(ctx, r.URL.Query().Get("t")); {
	case err == nil:
		writeStandalonePage(w, http.StatusOK, "You are unsubscribed",
			`<p class="hint">To get emails about missed messages again, turn them on in Settings &gt; Email.</p>`)
	case errors.Is(err, realnet.ErrBadUnsubscribe):
		writeStandalonePage(w, http.StatusBadRequest, "This link does not work",
			`<p class="hint">Copy the whole link from the latest email, or turn emails off in Settings &gt; Email.</p>`)
	default:
		w.Header().Set("Retry-After", "60")
		writeStandalonePage(w, http.StatusServiceUnavailable, "Could not unsubscribe",
			`<p class="hint">The servers are unavailable. Try again in a minute.</p>`+unsubscribeForm)
	}
}

// trustedHTML is HTML that contains no user input.
type trustedHTML string

// writeStandalonePage writes a page that looks like the sign-in form, but needs no scripts, cookies or storage.
func writeStandalonePage(w http.ResponseWriter, status int, title, content trustedHTML) {
	var styles string
	for path := range currentWebApp().texts {
		if strings.HasSuffix(path, "/page.css") {
			styles = path
		}
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Security-Policy",
		"default-src 'none'; style-src 'self'; img-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'")
	w.WriteHeader(status)
	fmt.Fprintf(w, `<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>%[1]s · Parley</title>
<link rel="icon" href="/icon.svg">
<link rel="stylesheet" href="%[2]s">
<main id="signin"><div class="card">
<img src="/icon.svg" alt="" width="40" height="40">
<h1>%[1]s</h1>
%[3]s
<p class="hint"><a href="/">Open Parley</a></p>
</div></main>
</html>
`, title, styles, content)
}
