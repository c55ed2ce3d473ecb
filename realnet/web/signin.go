package web

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/sys/bounded"
	"parley/realnet/web/internal/httpbase"
	"parley/realnet/wire"
)

// device is the credential stored in the session cookie: a device ID followed by its secret. Scripts see only the ID.
type device [wire.IDLen + wire.SecretLen]byte

func (d *device) id() []byte     { return d[:wire.IDLen] }
func (d *device) secret() []byte { return d[wire.IDLen:] }

const (
	cookieLifetime   = 90 * 24 * time.Hour // matches the expiry of an idle device; renewed on each visit
	maxSignInRequest = 32 << 10            // bytes
)

// cookieName returns the name of the session cookie. It includes the cluster's original ID, because all ports of a host
// share cookies. A restored cluster keeps that ID, so its browsers stay signed in.
func (h *handler) cookieName(r *http.Request) string {
	hello := h.gateway.Hello()
	cluster := hello.GetOrigin()
	if len(cluster) == 0 {
		cluster = hello.GetCluster()
	}
	if h.isEncrypted(r) {
		// The __Host- prefix stops other subdomains from setting this cookie.
		return fmt.Sprintf("__Host-parley-%.8x", cluster)
	}
	return fmt.Sprintf("parley-%.8x", cluster)
}

// setCookie stores d in the session cookie, or deletes the cookie if d is nil.
func (h *handler) setCookie(w http.ResponseWriter, r *http.Request, d *device) {
	var value []byte
	life := -time.Second
	switch {
	case d == nil:
	case h.isAtOwnName(r):
		value = encryptCredential(h.cookieKey, d)
		life = cookieLifetime
	default:
		value = d[:]
		life = cookieLifetime
	}
	http.SetCookie(w, &http.Cookie{Name: h.cookieName(r), Value: hex.EncodeToString(value), Path: "/",
		MaxAge:   int(life.Seconds()),
		HttpOnly: true, SameSite: http.SameSiteStrictMode, Secure: h.isEncrypted(r)})
}

// deviceOf returns the device in the session cookie of r, or nil if there is no valid cookie.
func (h *handler) deviceOf(r *http.Request) *device {
	c, err := r.Cookie(h.cookieName(r))
	if err != nil {
		return nil
	}
	b, err := hex.DecodeString(c.Value)
	if err == nil && len(b) == len(device{}) {
		return (*device)(b)
	}
	return decryptCredential(h.cookieKey, b)
}

// matchesDeviceParam reports whether the "device" parameter of r identifies d, the device in its cookie. They differ if
// another tab has since signed in to a different account.
func matchesDeviceParam(r *http.Request, d *device) bool {
	return d != nil && r.URL.Query().Get("device") == hex.EncodeToString(d.id())
}

// authenticate authenticates a request. It tries a stale local read first, so that the web app and the cluster view open
// without a majority. This server may not know a new device yet, so a rejection is confirmed with a linearizable read.
func (h *handler) authenticate(r *http.Request) (*device, *wire.Reply) {
	d := h.deviceOf(r)
	if d == nil {
		return nil, &wire.Reply{Class: wire.Class_CLASS_NOT_APPLIED, Code: string(session.NoSession)}
	}
	call := &wire.Call{Device: d.id(), Secret: d.secret(), Stale: true, What: &wire.Call_Whoami{Whoami: &wire.Whoami{}}}
	if who := h.callWithRetry(r, call); statusOf(who) != http.StatusForbidden {
		return d, who
	}
	if !h.gateway.Ready(r.Context()) {
		return d, &wire.Reply{Class: wire.Class_CLASS_NOT_APPLIED, Code: string(replica.Unavailable)}
	}
	call.Stale = false
	return d, h.callWithRetry(r, call)
}

// serveSession serves the cluster's details, the signed-in user's identity, and whether this server is ready.
func (h *handler) serveSession(w http.ResponseWriter, r *http.Request) {
	d, who := h.authenticate(r)
	ready := statusOf(who) != http.StatusServiceUnavailable && h.gateway.Ready(r.Context())
	hello := h.gateway.Hello()
	hello.Policy.InviteOnly = hello.Policy.InviteOnly || (h.mayBeRemote(r) && h.gateway.NeedsInvite())
	answer := object{"hello": json.RawMessage(appendServerHelloJSON(nil, hello)), "code": who.GetCode(),
		"why": who.GetWhy(), "url": h.cfg.URL,
		"ready": ready, "servers": h.failoverAddresses(r, h.gateway.WebAddresses().View())}
	if d != nil {
		answer["device"] = hex.EncodeToString(d.id())
	}
	if who.GetCode() == "" {
		answer["identity"] = json.RawMessage(appendIdentityJSON(nil, who.GetIdentity()))
		h.setCookie(w, r, d)
	}
	writeJSON(w, http.StatusOK, answer)
}

// signIn submits the request's Signup, Login, UseReset or SignIn as the first command of a new device, and sets the
// cookie if it succeeds.
func (h *handler) signIn(w http.ResponseWriter, r *http.Request) {
	var d device
	rand.Read(d[:]) // rand.Read never fails
	call, err := readSignIn(http.MaxBytesReader(w, r.Body, maxSignInRequest), &d)
	if err != nil {
		writeJSON(w, http.StatusBadRequest, badRequest(err))
		return
	}
	if call.GetWay() == wire.Way_WAY_PROVIDER {
		select {
		case <-time.After(h.ssoSignIns.reserve(time.Now())):
		case <-r.Context().Done():
		}
	}
	reply := h.callWithRetry(r, call)
	answer := object{}
	_ = json.Unmarshal(replyJSON(reply), &answer) // replyJSON always returns a valid object
	if reply.GetClass() == wire.Class_CLASS_APPLIED {
		answer["device"] = hex.EncodeToString(d.id())
		h.setCookie(w, r, &d)
		if call.GetUseReset() != nil || call.GetSignIn() != nil {
			h.logOut(r, h.deviceOf(r))
		}
	}
	if reply.GetCode() == string(chat.CodeNeeded) {
		answer["onlyPasskeysAt"] = h.passkeyOnlyHosts(r, cmp.Or(call.GetLogin().GetName(), call.GetUseReset().GetName()))
	}
	writeJSON(w, statusOf(reply), answer)
}

// passkeyOnlyHosts returns the hosts of an account's passkeys, or nil if the account also has an authenticator app.
func (h *handler) passkeyOnlyHosts(r *http.Request, name string) (hosts []string) {
	ctx, cancel := context.WithTimeout(r.Context(), httpbase.RequestTimeout)
	defer cancel()
	for _, f := range h.gateway.FactorsOf(ctx, name) {
		if !f.Passkey {
			return nil
		}
		hosts = append(hosts, f.Host)
	}
	return hosts
}

// logOut signs out the device whose cookie is being replaced by a reset link or an SSO sign-in. That device may belong
// to another account, whose open tabs would otherwise stay signed in. If this fails, its owner can still sign it out
// from the list of devices.
func (h *handler) logOut(r *http.Request, d *device) {
	if d == nil {
		return
	}
	// The device's next sequence number is unknown here. Send a no-op command (Void) with one that is far too high,
	// because the rejection reports the expected number.
	const beyondAll = 1 << 52
	next := h.callWithRetry(r,
		&wire.Call{Device: d.id(), Secret: d.secret(), Dseq: beyondAll, What: &wire.Call_Void{Void: &wire.Void{}}})
	if next.GetCode() == string(session.SeqGap) {
		h.callWithRetry(r, &wire.Call{Device: d.id(), Secret: d.secret(), Dseq: next.GetExpected(),
			What: &wire.Call_Logout{Logout: &wire.Logout{}}})
	}
}

func readSignIn(body io.Reader, d *device) (*wire.Call, error) {
	text, err := bounded.ReadAll(body, bounded.Config)
	if err != nil {
		return nil, err
	}
	call := &wire.Call{}
	if protojson.Unmarshal(text, call) != nil || !opensDevice(call) {
		return nil, errors.New("expected JSON with a signup, login, useReset or signIn call")
	}
	call = &wire.Call{Device: d.id(), Secret: d.secret(), Dseq: 1, Password: call.GetPassword(), Way: call.GetWay(),
		Proof: call.GetProof(), What: call.GetWhat()}
	_, _, err = wire.DecodeCall(call)
	return call, err
}

// forgetDevice deletes the session cookie. The web app has already signed the device out with a Logout command.
func (h *handler) forgetDevice(w http.ResponseWriter, r *http.Request) {
	h.setCookie(w, r, nil)
	writeJSON(w, http.StatusOK, object{})
}

// callWithRetry sends a call and retries while the cluster is unavailable, for up to httpbase.CallTimeout. If that
// time expires, the outcome is unknown.
func (h *handler) callWithRetry(r *http.Request, call *wire.Call) *wire.Reply {
	ctx, cancel := context.WithTimeout(r.Context(), httpbase.CallTimeout)
	defer cancel()
	s := h.openSession(ctx, r)
	defer s.Close()
	unknown := &wire.Reply{Code: string(replica.Unavailable)}
	for {
		call.Id++
		var replies []*wire.Reply
		err := s.Send(&wire.ClientFrame{Calls: []*wire.Call{call}})
		for err == nil && len(replies) == 0 {
			err = s.Receive(func(f *wire.ServerFrame) error { replies = f.GetReplies(); return nil })
		}
		switch {
		case ctx.Err() != nil:
			return unknown
		case err != nil:
			return &wire.Reply{Code: string(replica.Unavailable), Why: err.Error()}
		case statusOf(replies[0]) != http.StatusServiceUnavailable:
			return replies[0]
		}
		unknown.Code = replies[0].GetCode()
		unknown.Why = replies[0].GetWhy()
		httpbase.Sleep(ctx, time.Duration(max(replies[0].GetAfterMs(), 100))*time.Millisecond)
	}
}

func statusOf(r *wire.Reply) int {
	switch replica.Code(r.GetCode()) {
	case "":
		return http.StatusOK
	case replica.NotLeader, replica.Unavailable, replica.Busy, replica.Rate:
		return http.StatusServiceUnavailable
	case replica.Guesses:
		return http.StatusTooManyRequests
	}
	return http.StatusForbidden
}
