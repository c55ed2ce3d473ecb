package web

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"testing"
	"time"

	"parley/core/chat"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// A link check tells an open link from a dead one without using it. After a few dead links, a client learns nothing
// about any link.
func TestLinkCheckRoute(t *testing.T) {
	t.Parallel()
	c := start(t, behindProxy, realnettest.Options{})
	visit(t, c, 0).signUp("ada")
	const hour = int64(time.Hour)
	for _, cmd := range []chat.Command{
		chat.CreateInvite{Hash: chat.InviteHash{1}, Uses: 1, LifeNs: hour},
		chat.CreateReset{Name: "ada", Hash: chat.InviteHash{2}, LifeNs: hour},
		chat.CreateRescue{Name: "ada", Hash: chat.InviteHash{3}, LifeNs: hour},
		chat.CreateInvite{Hash: chat.InviteHash{4}, Uses: 1, LifeNs: 1}, // no later entry removes it
	} {
		_, err := operator.Operate(t.Context(), c.Dir(0), cmd)
		check(t, err)
	}
	ask := func(v *visitor, status int, kind, name string, hash chat.InviteHash) string {
		t.Helper()
		return v.want(status, "POST", "/api/link",
			fmt.Sprintf(`{"kind":%q,"name":%q,"hash":%q}`, kind, name, base64.StdEncoding.EncodeToString(hash[:])))
	}
	v := visit(t, c, 0).from("192.0.2.1")
	for range 11 {
		ask(v, http.StatusOK, "join", "", chat.InviteHash{1})
		ask(v, http.StatusOK, "reset", "Ada", chat.InviteHash{2})
		ask(v, http.StatusOK, "rescue", "ada", chat.InviteHash{3})
	}
	ask(v, http.StatusBadRequest, "other", "", chat.InviteHash{1})
	v.want(http.StatusBadRequest, "POST", "/api/link", `{"kind":"join","hash":"AQ=="}`)
	ask(v.with("Origin", "https://other.test"), http.StatusForbidden, "join", "", chat.InviteHash{1})

	for range 2 {
		contains(t, ask(v, http.StatusGone, "join", "", chat.InviteHash{4}), "E_NO_SUCH_INVITE")
		contains(t, ask(v, http.StatusGone, "join", "", chat.InviteHash{2}), "E_NO_SUCH_INVITE")
		contains(t, ask(v, http.StatusGone, "reset", "ada", chat.InviteHash{3}), "E_NO_SUCH_RESET")
		contains(t, ask(v, http.StatusGone, "reset", "nobody", chat.InviteHash{2}), "E_NO_SUCH_RESET")
		contains(t, ask(v, http.StatusGone, "rescue", "ada", chat.InviteHash{2}), "E_NO_SUCH_RESET")
	}
	ask(v, http.StatusTooManyRequests, "join", "", chat.InviteHash{1})
	ask(v, http.StatusTooManyRequests, "join", "", chat.InviteHash{4})
	ask(visit(t, c, 0).from("198.51.100.1"), http.StatusOK, "join", "", chat.InviteHash{1})
}
