package web

import (
	"io"
	"net/http"
	"net/url"

	"parley/core/chat"
	"parley/realnet/web/internal/httpbase"
)

const maxLogoutRequest = 16 << 10 // bytes

// providerLogout is the OpenID Connect Back-Channel Logout endpoint. The token's signature is the only credential, so
// cookies and the origin are ignored.
func (h *handler) providerLogout(w http.ResponseWriter, r *http.Request) {
	held := &httpbase.HeldBytes{Conn: httpbase.ConnOf(r)}
	defer held.Release()
	body, err := io.ReadAll(io.TeeReader(http.MaxBytesReader(w, r.Body, maxLogoutRequest), held))
	form, _ := url.ParseQuery(string(body))
	w.Header().Set("Cache-Control", "no-store")
	if err != nil || !form.Has("logout_token") {
		writeJSON(w, http.StatusBadRequest,
			object{"error": "invalid_request", "error_description": "expected a form of at most 16 KiB with logout_token"})
		return
	}
	switch code := h.gateway.EndProviderSession(r.Context(), httpbase.ConnOf(r), form.Get("logout_token")); code {
	case chat.OK:
		w.WriteHeader(http.StatusOK)
	case chat.ProviderAway:
		w.Header().Set("Retry-After", "5")
		writeJSON(w, http.StatusServiceUnavailable, object{"error": "temporarily_unavailable"})
	default:
		writeJSON(w, http.StatusBadRequest, object{"error": "invalid_request", "error_description": code})
	}
}
