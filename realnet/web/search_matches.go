package web

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"unicode/utf16"

	"parley/realnet/internal/searchtext"
	"parley/realnet/web/internal/httpbase"
)

// maxMatchesRequest limits the size of a highlighting request in bytes. It allows for 20 search results of maximum
// length.
const maxMatchesRequest = 2 << 20

// serveMatches returns the ranges to highlight in search results, so that the matching rules aren't duplicated in
// JavaScript. The ranges are pairs of UTF-16 offsets, which is how JavaScript indexes strings.
func (h *handler) serveMatches(w http.ResponseWriter, r *http.Request) {
	if _, who := h.authenticate(r); who.GetCode() != "" {
		writeJSON(w, statusOf(who), replyJSON(who))
		return
	}
	held := &httpbase.HeldBytes{Conn: httpbase.ConnOf(r)}
	defer held.Release()
	request, err := io.ReadAll(io.TeeReader(http.MaxBytesReader(w, r.Body, maxMatchesRequest), held))
	var answer []byte
	if err == nil {
		answer, err = h.findMatches(r.Context(), request)
	}
	if err != nil {
		writeJSON(w, http.StatusBadRequest, badRequest(err))
		return
	}
	held.Add(len(answer))
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(answer) // fails only if the browser has disconnected
}

// findMatches computes the response to a highlighting request. Only one request runs at a time, and the others wait
// until their ctx ends. JSON decoding and encoding are serialised too, because they use many times the request's size
// in memory.
func (h *handler) findMatches(ctx context.Context, request []byte) ([]byte, error) {
	select {
	case h.matchSlot <- struct{}{}:
		defer func() { <-h.matchSlot }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	var asked struct {
		Words     string
		Texts     []string
		Forgiving bool
	}
	if err := json.Unmarshal(request, &asked); err != nil {
		return nil, err
	}
	query, err := searchtext.ParseQuery(asked.Words, asked.Forgiving)
	if err != nil {
		return nil, err
	}
	matches := [][][2]int{}
	for _, text := range asked.Texts[:min(len(asked.Texts), 100)] {
		matches = append(matches, utf16Offsets(text, query.Matches(text)))
	}
	return json.Marshal(object{"matches": matches})
}

func utf16Offsets(text string, spans []searchtext.Span) [][2]int {
	pairs := [][2]int{}
	offset := 0
	units := 0
	advance := func(to int) int {
		for _, r := range text[offset:to] {
			units += utf16.RuneLen(r)
		}
		offset = to
		return units
	}
	for _, s := range spans {
		pairs = append(pairs, [2]int{advance(s.Start), advance(s.End)})
	}
	return pairs
}
