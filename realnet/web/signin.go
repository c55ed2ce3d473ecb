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
	"parley/realnet/web/internal/httpbase"
	"parley/realnet/wire"
)

// device is what a cookie holds: a device's id, then its secret. Scripts learn only the id.
type device [wire.IDLen + wire.SecretLen]byte

func (d *device) id() []byte     { return d[:wire.IDLen] }
func (d *device) secret() []byte { return d[wire.IDLen:] }

const (
	cookieLife = 90 * 24 * time.Hour // as long as an idle device lasts; each visit renews it
	maxSignIn  = 32 << 10            // bytes of a request
)

// cookieName names the cluster, as all ports of a host share their cookies. A restored cluster keeps the name, and so
// its browsers.
func (h *handler) cookieName(r *http.Request) string {
	hello := h.gateway.Hello()
	cluster := hello.GetOrigin()
	if len(cluster) == 0 {
		cluster = hello.GetCluster()
	}
	if h.encrypted(r) {
		return fmt.Sprintf("__Host-parley-%.8x", cluster) // browsers let no other subdomain set such a one
	}
	return fmt.Sprintf("parley-%.8x", cluster)
}

// setCookie stores a device in the browser; nil removes it.
func (h *handler) setCookie(w http.ResponseWriter, r *http.Request, d *device) {
	var value []byte
	life := -time.Second
	switch {
	case d == nil:
	case h.atOwnName(r):
		value = seal(h.cookieKey, d)
		life = cookieLife
	default:
		value = d[:]
		life = cookieLife
	}
	http.SetCookie(w, &http.Cookie{Name: h.cookieName(r), Value: hex.EncodeToString(value), Path: "/",
		MaxAge:   int(life.Seconds()),
		HttpOnly: true, SameSite: http.SameSiteStrictMode, Secure: h.encrypted(r)})
}

// deviceOf reads the cookie of a request; nil: it has none.
func (h *handler) deviceOf(r *http.Request) *device {
	c, err := r.Cookie(h.cookieName(r))
	if err != nil {
		return nil
	}
	b, err := hex.DecodeString(c.Value)
	if err == nil && len(b) == len(device{}) {
		return (*device)(b)
	}
	return unseal(h.cookieKey, b)
}

// meansDevice says whether the page names the device of its cookie. Another tab may have signed in as somebody else.
func meansDevice(r *http.Request, d *device) bool {
	return d != nil && r.URL.Query().Get("device") == hex.EncodeToString(d.id())
}

// identify asks who has sent a request. This server's own knowledge comes first, so that the page and the cluster view
// open without a majority. It may not have heard of a new device yet, so a refusal needs the majority.
func (h *handler) identify(r *http.Request) (*device, *wire.Reply) {
	d := h.deviceOf(r)
	if d == nil {
		return nil, &wire.Reply{Class: wire.Class_CLASS_NOT_APPLIED, Code: string(session.NoSession)}
	}
	call := &wire.Call{Device: d.id(), Secret: d.secret(), Stale: true, What: &wire.Call_Whoami{Whoami: &wire.Whoami{}}}
	if who := h.decide(r, call); statusOf(who) != http.StatusForbidden {
		return d, who
	}
	if !h.gateway.Ready(r.Context()) {
		return d, &wire.Reply{Class: wire.Class_CLASS_NOT_APPLIED, Code: string(replica.Unavailable)}
	}
	call.Stale = false
	return d, h.decide(r, call)
}

// session tells a page about the cluster, who is signed in, and whether this server is of use.
func (h *handler) session(w http.ResponseWriter, r *http.Request) {
	d, who := h.identify(r)
	ready := statusOf(who) != http.StatusServiceUnavailable && h.gateway.Ready(r.Context())
	answer := object{"hello": json.RawMessage(appendServerHelloJSON(nil, h.gateway.Hello())), "code": who.GetCode(),
		"why": who.GetWhy(), "url": h.cfg.URL,
		"ready": ready, "servers": h.servers(r, h.gateway.Pages().View())}
	if d != nil {
		answer["device"] = hex.EncodeToString(d.id())
	}
	if who.GetCode() == "" {
		answer["identity"] = json.RawMessage(appendIdentityJSON(nil, who.GetIdentity()))
		h.setCookie(w, r, d)
	}
	writeJSON(w, http.StatusOK, answer)
}

// signIn takes a Signup, a Login, a UseReset or a SignIn, and makes it the first command of a new device.
func (h *handler) signIn(w http.ResponseWriter, r *http.Request) {
	var d device
	rand.Read(d[:]) // never fails
	call, err := readSignIn(http.MaxBytesReader(w, r.Body, maxSignIn), &d)
	if err != nil {
		writeJSON(w, http.StatusBadRequest, badRequest(err))
		return
	}
	if call.GetWay() == wire.Way_WAY_PROVIDER {
		select {
		case <-time.After(h.companySignIns.wait(time.Now())):
		case <-r.Context().Done():
		}
	}
	reply := h.decide(r, call)
	answer := object{}
	_ = json.Unmarshal(replyJSON(reply), &answer) // it is an object
	if reply.GetClass() == wire.Class_CLASS_APPLIED {
		answer["device"] = hex.EncodeToString(d.id())
		h.setCookie(w, r, &d)
		if call.GetUseReset() != nil || call.GetSignIn() != nil {
			h.logOut(r, h.deviceOf(r))
		}
	}
	if reply.GetCode() == string(chat.CodeNeeded) {
		answer["onlyPasskeysAt"] = h.onlyPasskeysAt(r, cmp.Or(call.GetLogin().GetName(), call.GetUseReset().GetName()))
	}
	writeJSON(w, statusOf(reply), answer)
}

// onlyPasskeysAt gives the hosts of an account's passkeys, or nil if it has an authenticator app.
func (h *handler) onlyPasskeysAt(r *http.Request, name string) (hosts []string) {
	ctx, cancel := context.WithTimeout(r.Context(), httpbase.RequestWithin)
	defer cancel()
	for _, f := range h.gateway.FactorsOf(ctx, name) {
		if !f.Passkey {
			return nil
		}
		hosts = append(hosts, f.Host)
	}
	return hosts
}

// logOut ends the device whose cookie a link or a return from the provider replaces. It may be another account's, whose
// open tabs would stay signed in. If this fails, its owner can still end it from the list of devices.
func (h *handler) logOut(r *http.Request, d *device) {
	if d == nil {
		return
	}
	const beyondAll = 1 << 52 // a Void with this number is answered with the device's next one
	next := h.decide(r,
		&wire.Call{Device: d.id(), Secret: d.secret(), Dseq: beyondAll, What: &wire.Call_Void{Void: &wire.Void{}}})
	if next.GetCode() == string(session.SeqGap) {
		h.decide(r, &wire.Call{Device: d.id(), Secret: d.secret(), Dseq: next.GetExpected(),
			What: &wire.Call_Logout{Logout: &wire.Logout{}}})
	}
}

func readSignIn(body io.Reader, d *device) (*wire.Call, error) {
	text, err := io.ReadAll(body)
	if err != nil {
		return nil, err
	}
	call := &wire.Call{}
	if protojson.Unmarshal(text, call) != nil || !opensDevice(call) {
		return nil, errors.New("want a signup or a login, or the use of a reset link, or a signIn, as JSON")
	}
	call = &wire.Call{Device: d.id(), Secret: d.secret(), Dseq: 1, Password: call.GetPassword(), Way: call.GetWay(),
		Proof: call.GetProof(), What: call.GetWhat()}
	_, _, err = wire.DecodeCall(call)
	return call, err
}

// forgetDevice removes the cookie. The page closes the device before, with a Logout.
func (h *handler) forgetDevice(w http.ResponseWriter, r *http.Request) {
	h.setCookie(w, r, nil)
	writeJSON(w, http.StatusOK, object{})
}

// decide repeats a call while the cluster cannot answer it, for up to httpbase.DecideWithin. Then its
// outcome is unknown.
func (h *handler) decide(r *http.Request, call *wire.Call) *wire.Reply {
	ctx, cancel := context.WithTimeout(r.Context(), httpbase.DecideWithin)
	defer cancel()
	s := h.gateway.Open(ctx, httpbase.ConnOf(r), h.clientAddr(r))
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
		httpbase.Pause(ctx, time.Duration(max(replies[0].GetAfterMs(), 100))*time.Millisecond)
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
