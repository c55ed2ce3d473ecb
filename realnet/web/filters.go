package web

import (
	"encoding/json"
	"net/http"
	"time"

	"parley/realnet/internal/words"
)

// filters takes a search apart for the page, so the page needs no copy of the rules. Only the browser knows its time
// zone. So it sends what its clock shows as if that were UTC, and reads the dates of the answer in the same way.
func (h *handler) filters(w http.ResponseWriter, r *http.Request) {
	_, who := h.identify(r)
	if who.GetCode() != "" {
		writeJSON(w, statusOf(who), replyJSON(who))
		return
	}
	var asked struct {
		Words     string
		Now       int64
		Forgiving bool
	}
	var f words.Filters
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 4<<10)).Decode(&asked)
	if err == nil {
		f, err = words.CutFilters(asked.Words, who.GetIdentity().GetName(),
			time.UnixMilli(asked.Now).UTC(), asked.Forgiving)
	}
	if err != nil {
		writeJSON(w, http.StatusBadRequest, badRequest(err))
		return
	}
	search := object{"words": f.Words, "from": f.From, "in": f.In, "since": f.Since, "until": f.Until}
	if f.With|f.Without != 0 { // a page may pass the search on to an older server
		search["with"] = f.With
		search["without"] = f.Without
	}
	if f.NotFrom+f.NotIn != "" {
		search["notFrom"] = f.NotFrom
		search["notIn"] = f.NotIn
	}
	writeJSON(w, http.StatusOK, object{"search": search})
}
