package web

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet"
	"parley/realnet/web/internal/httpbase"
)

// linkKinds maps the path of a link to its kind, and to the error that using a dead link returns.
var linkKinds = map[string]struct {
	kind chat.LinkKind
	dead chat.Code
}{
	"join":   {chat.InviteLink, chat.NoSuchInvite},
	"reset":  {chat.ResetLink, chat.NoSuchReset},
	"rescue": {chat.RescueLink, chat.NoSuchReset},
}

// checkLink tells a client that isn't signed in whether a link still works, so that its user doesn't fill in a form in
// vain. It responds with 410 Gone for a dead link. The request contains only the hash of the link's code.
func (h *handler) checkLink(w http.ResponseWriter, r *http.Request) {
	var body struct {
		Kind, Name string
		Hash       []byte
	}
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxSignInStepBytes)).Decode(&body)
	link, isKnown := linkKinds[body.Kind]
	if err != nil || !isKnown || len(body.Hash) != len(chat.InviteHash{}) {
		writeJSON(w, http.StatusBadRequest, badRequest(errors.New("expected JSON with the kind and hash of a link")))
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), httpbase.RequestTimeout)
	defer cancel()
	isOpen, err := h.gateway.IsLinkOpen(ctx, h.clientAddr(r),
		chat.Link{Kind: link.kind, Name: body.Name, Hash: chat.InviteHash(body.Hash)})
	switch {
	case errors.Is(err, realnet.ErrTooManyLinkChecks):
		writeJSON(w, http.StatusTooManyRequests, object{"code": replica.Guesses})
	case err != nil:
		writeJSON(w, http.StatusServiceUnavailable, object{"code": replica.Unavailable})
	case !isOpen:
		writeJSON(w, http.StatusGone, object{"code": link.dead})
	default:
		writeJSON(w, http.StatusOK, object{})
	}
}
