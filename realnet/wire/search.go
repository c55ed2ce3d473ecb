package wire

import (
	"errors"
	"strings"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
)

// searchLevel returns the feature level that a search needs, so that it isn't sent to an older server that would ignore
// some of its filters or require search words.
func searchLevel(query any) uint8 {
	switch q := query.(replica.Search); {
	case q.NotFrom != "" || q.NotIn != "":
		return chat.Everyday
	case q.Forgiving || q.With|q.Without != 0:
		return chat.Continuity
	case q.From != "" || q.Since != 0 || q.Until != 0: // an older server would ignore these
		return chat.Teams
	case q.Words == "" && q.In != "": // an older server would require words
		return chat.Teams
	}
	return chat.Rooms
}

// normalRoomNames applies NormalRoomName to each line.
func normalRoomNames(lines string) string {
	names := strings.Split(lines, "\n")
	for i := range names {
		names[i] = NormalRoomName(names[i])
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
