package webapi

import (
	"encoding/base64"
	"encoding/json"
	"net/http"
	"time"

	"parley/core/chat"
	"parley/realnet/web/internal/httpbase"
)

// apiTicket is the credential in the URL of an upload or a socket, because libraries send no token there. It is sealed
// for one path with a key of the cluster, so every server takes it. It is worth nothing once its token is revoked.
type apiTicket struct {
	Hash  []byte // of the token
	Until int64  // Unix seconds

	Device []byte `json:",omitempty"` // of a socket, with its secret

	Key  uint64 `json:",omitempty"` // of an upload
	Size int64  `json:",omitempty"`
	Name string `json:",omitempty"`
}

func (t apiTicket) hash() chat.InviteHash { return chat.InviteHash(t.Hash) }

func (t apiTicket) seal(key []byte) string {
	plain, _ := json.Marshal(t) // texts and numbers cannot fail
	return base64.RawURLEncoding.EncodeToString(httpbase.Sealer(key).Seal(nil, nil, plain, nil))
}

func openAPITicket(key []byte, text string, now time.Time) (t apiTicket, ok bool) {
	sealed, _ := base64.RawURLEncoding.DecodeString(text) // Open refuses what is left of a bad text
	plain, err := httpbase.Sealer(key).Open(nil, nil, sealed, nil)
	ok = err == nil && json.Unmarshal(plain, &t) == nil && len(t.Hash) == len(chat.InviteHash{}) &&
		now.Unix() <= t.Until
	return t, ok
}

func (c *apiCall) ticketURL(path string, t apiTicket, life time.Duration) string {
	t.Hash = c.hash[:]
	t.Until = time.Now().Add(life).Unix()
	return c.cfg.BaseURL(c.r) + path + "?ticket=" + t.seal(c.cfg.Gateway.ClusterSecret(path))
}

// ticketOf returns the ticket of a request. If there is no valid one, it answers with 403.
func (a *API) ticketOf(w http.ResponseWriter, r *http.Request) (apiTicket, bool) {
	t, ok := openAPITicket(a.cfg.Gateway.ClusterSecret(r.URL.Path), r.URL.Query().Get("ticket"), time.Now())
	if !ok {
		httpbase.AnswerEarly(w, r, http.StatusForbidden, httpbase.PlainText,
			"this URL is not valid, or has expired: ask for a new one\n")
	}
	return t, ok
}
