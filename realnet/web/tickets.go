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

// A cookie for a whole domain would go to every host under it, also to a removed server whose IP address has a new
// owner. So each name has a __Host- cookie of its own, and tickets carry a device from one name to the next:
//
//  1. A server that gets the device's cookie seals the device for each member, with that member's ticket key.
//  2. The page passes each ticket to its server. Scripts cannot open it.
//  3. That server opens it once, and sets a cookie. At its own name it seals the cookie with a key that
//     no other server has.
//
// A server draws a new ticket key every minute, and keeps the one before. So tickets expire without a shared clock, and
// none outlasts a restart.
const (
	ticketKeyLife = time.Minute
	maxTickets    = 8 << 10 // bytes of a request
)

// ticketKeys are the keys that open tickets for this server.
type ticketKeys struct {
	mu   sync.Mutex
	keys [2]ticketKey // the newer one first
}

type ticketKey struct {
	key  []byte
	used map[string]bool
}

// rotate draws a new key, and ends the tickets of the last but one.
func (t *ticketKeys) rotate() []byte {
	key := make([]byte, 32)
	rand.Read(key) // never fails
	t.mu.Lock()
	defer t.mu.Unlock()
	t.keys = [2]ticketKey{{key, map[string]bool{}}, t.keys[0]}
	return key
}

// redeem opens a ticket; nil: it is for another server, has expired, or was used.
func (t *ticketKeys) redeem(ticket []byte) *device {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, k := range t.keys {
		if d := unseal(k.key, ticket); d != nil && !k.used[string(ticket)] {
			k.used[string(ticket)] = true
			return d
		}
	}
	return nil
}

// seal encrypts a device; nil: there is no key.
func seal(key []byte, d *device) []byte {
	if aead := httpbase.Sealer(key); aead != nil {
		return aead.Seal(nil, nil, d[:], nil)
	}
	return nil
}

// unseal gives nil unless sealed was made with the key.
func unseal(key, sealed []byte) *device {
	if aead := httpbase.Sealer(key); aead != nil {
		if b, err := aead.Open(nil, nil, sealed, nil); err == nil && len(b) == len(device{}) {
			return (*device)(b)
		}
	}
	return nil
}

// tellPeers tells the other servers this one's addresses, and a new ticket key if it has a name that needs tickets.
func (h *handler) tellPeers() {
	note := &wire.PageNote{Address: h.address, Shared: h.shared()}
	if note.Shared != "" {
		note.TicketKey = h.tickets.rotate()
	}
	h.gateway.Pages().Hear(h.gateway.Hello().GetId(), note)
}

func (h *handler) rotateTicketKeys(ctx context.Context) {
	for h.shared() != "" && httpbase.Pause(ctx, ticketKeyLife) {
		h.tellPeers()
	}
}

type ticket struct {
	Address string `json:"address"` // empty: the server is reached only under the shared name
	Ticket  []byte `json:"ticket"`
}

// issueTickets seals the request's device for each server. The page names the device that it means, as for a socket.
func (h *handler) issueTickets(w http.ResponseWriter, r *http.Request) {
	d, who := h.identify(r)
	if who.GetCode() != "" {
		writeJSON(w, statusOf(who), replyJSON(who))
		return
	}
	if !meansDevice(r, d) {
		writeJSON(w, http.StatusForbidden, object{"code": session.NoSession})
		return
	}
	tickets := []ticket{}
	for _, note := range h.gateway.Pages().View().Notes {
		if sealed := seal(note.GetTicketKey(), d); sealed != nil && note.GetShared() == h.shared() {
			tickets = append(tickets, ticket{note.GetAddress(), sealed})
		}
	}
	writeJSON(w, http.StatusOK, object{"tickets": tickets})
}

// redeemTicket sets the cookie. It takes a list, because the page cannot know which server it reaches
// under the shared name.
func (h *handler) redeemTicket(w http.ResponseWriter, r *http.Request) {
	var asked struct{ Tickets []ticket }
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxTickets)).Decode(&asked); err != nil {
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
