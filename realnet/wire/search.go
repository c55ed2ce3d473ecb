package wire

import (
	"errors"
	"strings"

	"parley/core/raft"
	"parley/core/replica"
)

// normalizeRoomLines applies NormalizeRoomName to each line.
func normalizeRoomLines(lines string) string {
	names := strings.Split(lines, "\n")
	for i := range names {
		names[i] = NormalizeRoomName(names[i])
	}
	return strings.Join(names, "\n")
}

func encodeFound(f *replica.Found) *Found {
	w := &Found{Next: f.Next, Indexed: uint64(f.Indexed), Stopped: f.Stopped, Building: f.Building}
	for i := range f.Hits {
		w.Hits = append(w.Hits, encodeHit(&f.Hits[i]))
	}
	return w
}

func decodeFound(w *Found) (*replica.Found, error) {
	hits, err := decodeEach("hits", w.GetHits(), decodeHit)
	return &replica.Found{Hits: hits, Next: w.GetNext(), Indexed: raft.Index(w.GetIndexed()),
		Stopped: w.GetStopped(), Building: w.GetBuilding()}, err
}

func encodeHit(h *replica.Hit) *Hit {
	return &Hit{Message: encodeMessage(&h.Message), In: h.In, Author: h.Author}
}

func decodeHit(w *Hit) (replica.Hit, error) {
	m, err := decodeMessage(w.GetMessage())
	return replica.Hit{Message: m, In: w.GetIn(), Author: w.GetAuthor()},
		errors.Join(err, text("conversation", w.GetIn()), text("author", w.GetAuthor()))
}
