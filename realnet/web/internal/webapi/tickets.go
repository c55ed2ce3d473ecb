package webapi

import (
	"encoding/base64"
	"encoding/json"
	"net/http"
	"time"

	"parley/core/chat"
	"parley/realnet/web/internal/httpbase"
)

// apiTicket is the credential in an upload, socket or response URL, to which libraries don't send the token. It is
// encrypted with a cluster-wide key for one path, so any server accepts it. It becomes invalid when its token is revoked.
type apiTicket struct {
	Hash  []byte // hash of the bot's token
	Until int64  // expiry time in Unix seconds

	Device []byte `json:",omitempty"` // for a socket: the device ID and secret

	Key  uint64 `json:",omitempty"` // for an upload: its key
	Size int64  `json:",omitempty"`
	Name string `json:",omitempty"`

	Origin *responseOrigin `json:",omitempty"` // for a response_url
}

func (t apiTicket) hash() chat.InviteHash { return chat.InviteHash(t.Hash) }

func (t apiTicket) seal(key []byte) string {
	plain, _ := json.Marshal(t) // strings and numbers can't fail to marshal
	return base64.RawURLEncoding.EncodeToString(httpbase.NewAEAD(key).Seal(nil, nil, plain, nil))
}

func openAPITicket(key []byte, text string, now time.Time) (t apiTicket, ok bool) {
	sealed, _ := base64.RawURLEncoding.DecodeString(text) // Open rejects a partially decoded ticket
	plain, err := httpbase.NewAEAD(key).Open(nil, nil, sealed, nil)
	ok = err == nil && json.Unmarshal(plain, &t) == nil && len(t.Hash) == len(chat.InviteHash{}) &&
		now.Unix() <= t.Until
	return t, ok
}

func (c *apiCall) ticketURL(path string, t apiTicket, life time.Duration) string {
	t.Hash = c.tokenHash[:]
	t.Until = time.Now().Add(life).Unix()
	return c.cfg.BaseURL(c.r) + path + "?ticket=" + t.seal(c.cfg.Gateway.DeriveClusterKey(path))
}

// ticketOf returns the ticket in a request's URL. If there is no valid ticket, it responds with status 403 and returns
// false.
func (a *API) ticketOf(w http.ResponseWriter, r *http.Request) (apiTicket, bool) {
	t, ok := openAPITicket(a.cfg.Gateway.DeriveClusterKey(r.URL.Path), r.URL.Query().Get("ticket"), time.Now())
	if !ok {
		httpbase.RespondEarly(w, r, http.StatusForbidden, httpbase.PlainText,
			"this URL is invalid or has expired: request a new one\n")
	}
	return t, ok
}
