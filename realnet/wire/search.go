package wire

import (
	"errors"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
)

// searchLevel keeps a search from a server of version 0.2 if that would ignore its filters, or demand words.
func searchLevel(query any) uint8 {
	if q := query.(replica.Search); q.From != "" || q.Since != 0 || q.Until != 0 || q.Words == "" && q.In != "" {
		return chat.Teams
	}
	return chat.Rooms
}

func encodeFound(f *replica.Found) *Found {
	w := &Found{Next: f.Next, Indexed: uint64(f.Indexed)}
	for i := range f.Hits {
		h := &f.Hits[i]
		w.Hits = append(w.Hits, &Hit{Message: encodeMessage(&h.Message), In: h.In, Author: h.Author})
	}
	return w
}

func decodeFound(w *Found) (*replica.Found, error) {
	if err := atMost("hits", len(w.GetHits()), MaxPage); err != nil {
		return nil, err
	}
	f := &replica.Found{Next: w.GetNext(), Indexed: raft.Index(w.GetIndexed())}
	for _, h := range w.GetHits() {
		m, err := decodeMessage(h.GetMessage())
		if err := errors.Join(err, text("conversation", h.GetIn()), text("author", h.GetAuthor())); err != nil {
			return nil, err
		}
		f.Hits = append(f.Hits, replica.Hit{Message: m, In: h.GetIn(), Author: h.GetAuthor()})
	}
	return f, nil
}
