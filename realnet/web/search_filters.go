package web

import (
	"encoding/json"
	"net/http"
	"time"

	"parley/realnet/internal/searchtext"
)

// parseSearchFilters parses the filters of a search for the web app, so that the rules aren't duplicated in JavaScript.
// Only the browser knows its time zone, so it sends its local time as if it were UTC and interprets the dates in the
// response in the same way.
func (h *handler) parseSearchFilters(w http.ResponseWriter, r *http.Request) {
	_, who := h.authenticate(r)
	if who.GetCode() != "" {
		writeJSON(w, statusOf(who), replyJSON(who))
		return
	}
	var asked struct {
		Words     string
		Now       int64
		Forgiving bool
	}
	var f searchtext.Filters
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 4<<10)).Decode(&asked)
	if err == nil {
		f, err = searchtext.ExtractFilters(asked.Words, who.GetIdentity().GetName(),
			time.UnixMilli(asked.Now).UTC(), asked.Forgiving)
	}
	if err != nil {
		writeJSON(w, http.StatusBadRequest, badRequest(err))
		return
	}
	search := object{"words": f.Words, "from": f.From, "in": f.In, "since": f.Since, "until": f.Until}
	if f.With|f.Without != 0 {
		search["with"] = f.With
		search["without"] = f.Without
	}
	if f.NotFrom+f.NotIn != "" {
		search["notFrom"] = f.NotFrom
		search["notIn"] = f.NotIn
	}
	writeJSON(w, http.StatusOK, object{"search": search})
}
