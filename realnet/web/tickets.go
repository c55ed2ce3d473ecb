package web

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"sync"
	"time"

	"parley/core/session"
	"parley/realnet/web/internal/httpbase"
	"parley/realnet/wire"
)

// This file transfers a browser's session between the servers' host names.
//
// A cookie for the whole domain would be sent to every host under it, including a removed server whose IP address has a
// new owner. Each name therefore has its own __Host- cookie, and single-use tickets carry the device's credential from
// one name to another:
//
//  1. A server that receives the cookie encrypts the credential for each member, with that member's ticket key.
//  2. The web app passes each ticket to its server. Scripts can't decrypt tickets.
//  3. That server redeems the ticket once and sets a cookie. Under its own name, it encrypts the cookie with a
//     key that no other server has.
//
// Each server generates a new ticket key every minute and keeps the previous one. Tickets therefore expire without a
// shared clock, and none survives a restart.
const (
	ticketKeyLifetime = time.Minute
	maxTicketsRequest = 8 << 10 // bytes
)

// ticketKeys holds the current and previous keys that decrypt tickets for this server. A ticket is a single-use,
// encrypted copy of a browser's session credential.
type ticketKeys struct {
	mu   sync.Mutex
	keys [2]ticketKey // newest first
}

type ticketKey struct {
	key      []byte
	redeemed map[string]bool
}

// rotate generates and returns a new key. It discards the older of the two existing keys, which expires its tickets.
func (t *ticketKeys) rotate() []byte {
	key := make([]byte, 32)
	rand.Read(key) // rand.Read never fails
	t.mu.Lock()
	defer t.mu.Unlock()
	t.keys = [2]ticketKey{{key, map[string]bool{}}, t.keys[0]}
	return key
}

// redeem decrypts a ticket and marks it as used. It returns nil if the ticket is for another server, has expired or was
// already used.
func (t *ticketKeys) redeem(ticket []byte) *device {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, k := range t.keys {
		if d := decryptCredential(k.key, ticket); d != nil && !k.redeemed[string(ticket)] {
			k.redeemed[string(ticket)] = true
			return d
		}
	}
	return nil
}

// encryptCredential encrypts a device's credential. It returns nil if there is no key.
func encryptCredential(key []byte, d *device) []byte {
	if aead := httpbase.NewAEAD(key); aead != nil {
		return aead.Seal(nil, nil, d[:], nil)
	}
	return nil
}

// decryptCredential decrypts a credential. It returns nil unless sealed was encrypted with key.
func decryptCredential(key, sealed []byte) *device {
	if aead := httpbase.NewAEAD(key); aead != nil {
		if b, err := aead.Open(nil, nil, sealed, nil); err == nil && len(b) == len(device{}) {
			return (*device)(b)
		}
	}
	return nil
}

// announceToPeers publishes this server's web addresses to the other servers. If the site has a shared name, it also
// rotates and publishes the ticket key.
func (h *handler) announceToPeers() {
	note := &wire.PageNote{Address: h.address, Shared: h.sharedOrigin()}
	if note.Shared != "" {
		note.TicketKey = h.tickets.rotate()
	}
	h.gateway.WebAddresses().Hear(h.gateway.Hello().GetId(), note)
}

func (h *handler) rotateTicketKeys(ctx context.Context) {
	for h.sharedOrigin() != "" && httpbase.Sleep(ctx, ticketKeyLifetime) {
		h.announceToPeers()
	}
}

type ticket struct {
	Address string `json:"address"` // empty if the server is reachable only under the shared name
	Ticket  []byte `json:"ticket"`
}

// issueTickets serves one single-use ticket per server, with which the browser can obtain a session cookie under that
// server's host name. As for a WebSocket, the request must name its device in the query.
func (h *handler) issueTickets(w http.ResponseWriter, r *http.Request) {
	d, who := h.authenticate(r)
	if who.GetCode() != "" {
		writeJSON(w, statusOf(who), replyJSON(who))
		return
	}
	if !matchesDeviceParam(r, d) {
		writeJSON(w, http.StatusForbidden, object{"code": session.NoSession})
		return
	}
	tickets := []ticket{}
	for _, note := range h.gateway.WebAddresses().View().Announcements {
		if sealed := encryptCredential(note.GetTicketKey(), d); sealed != nil && note.GetShared() == h.sharedOrigin() {
			tickets = append(tickets, ticket{note.GetAddress(), sealed})
		}
	}
	writeJSON(w, http.StatusOK, object{"tickets": tickets})
}

// redeemTicket sets the session cookie from the first valid ticket. It accepts a list, because the web app can't know
// which server it reaches under the shared name.
func (h *handler) redeemTicket(w http.ResponseWriter, r *http.Request) {
	var asked struct{ Tickets []ticket }
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxTicketsRequest)).Decode(&asked); err != nil {
		writeJSON(w, http.StatusBadRequest, badRequest(err))
		return
	}
	for _, t := range asked.Tickets {
		if d := h.tickets.redeem(t.Ticket); d != nil {
			h.setCookie(w, r, d)
			writeJSON(w, http.StatusOK, object{"device": hex.EncodeToString(d.id())})
			return
		}
	}
	writeJSON(w, http.StatusForbidden, object{"code": session.NoSession})
}
