package web

import (
	"encoding/json"
	"errors"
	"net/http"

	"parley/core/chat"
	"parley/realnet/internal/media"
	"parley/realnet/internal/pages"
	"parley/realnet/web/internal/linkpreview"
)

const maxLinkPreviewRequest = 4 << 10

// previewers make the previews of one server. All of its handlers share them, and therefore their limits.
type previewers struct {
	files *media.Previewer
	links *linkpreview.Fetcher
}

func newPreviewers() previewers {
	files := media.NewPreviewer()
	return previewers{files, linkpreview.NewFetcher(files)}
}

// serveLinkPreview responds with the line and the image that a composer can add to a message as the preview of a link.
// If there is no preview, the response is empty. It gives no reason, which would reveal what the server's network
// contains.
func (h *handler) serveLinkPreview(w http.ResponseWriter, r *http.Request) {
	_, who := h.authenticate(r)
	if who.GetCode() != "" {
		writeJSON(w, statusOf(who), replyJSON(who))
		return
	}
	var asked struct{ URL string }
	if json.NewDecoder(http.MaxBytesReader(w, r.Body, maxLinkPreviewRequest)).Decode(&asked) != nil {
		writeJSON(w, http.StatusBadRequest, badRequest(errors.New("expected at most 4 KiB of JSON with a URL")))
		return
	}
	writeJSON(w, http.StatusOK, h.linkPreview(r, chat.UID(who.GetIdentity().GetUid()), asked.URL))
}

func (h *handler) linkPreview(r *http.Request, user chat.UID, link string) object {
	var isAllowed bool
	err := h.gateway.ReadState(r.Context(), func(s *chat.State) { isAllowed = chat.MayFetchPreviews(s, user) })
	if err != nil || !isAllowed || !chat.IsPreviewURL(link) {
		return object{}
	}
	page, err := h.previewers.links.Fetch(r.Context(), uint64(user), link, h.ownHosts(r))
	line := chat.LinkPreview{URL: link, Title: page.Title, Description: page.Description}.Line()
	if err != nil || line == "" {
		return object{}
	}
	return object{"line": line, "image": page.Image}
}

// ownHosts returns the host names under which the cluster is known to serve the web app.
func (h *handler) ownHosts(r *http.Request) []string {
	hosts := []string{pages.Host(h.origin(r)), pages.Host(h.pageURL)}
	for _, note := range h.gateway.WebAddresses().View().Announcements {
		hosts = append(hosts, pages.Host(note.GetAddress()), pages.Host(note.GetShared()))
	}
	return hosts
}
