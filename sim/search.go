package sim

import (
	"slices"

	"parley/core/chat"
	"parley/core/replica"
)

// The search index is not simulated. In its place stands the worst one: it names the newest entries, whatever they are and
// whoever may read them. The checker "answers" demands that nobody is shown another's message even so.

// DoSearch searches on any server.
const DoSearch OpKind = "search"

// SearchHit marks a search that has found something.
const SearchHit Mark = "message found by a search"

func (c *client) search(r *roll) {
	c.w.servers[r.upTo(len(c.w.servers))].askAside(replica.Call{ID: r.next(), Device: c.dev.id, Token: c.dev.token, Query: replica.Search{Words: "m"}})
}

// searches plays the index, and takes the answers: no connection does.
func (s *server) searches(out *replica.Output) {
	for i := range out.Replies {
		if r := &out.Replies[i]; r.Found != nil && r.Long {
			taken := replica.Taken{Conn: r.Conn, ID: r.ID}
			s.later(0, "taken", func() { s.take(taken) })
		}
	}
	for _, m := range out.Matches {
		answer := replica.Matched{ID: m.ID, Indexed: m.Through}
		for entry := m.Before - 1; entry > 0 && len(answer.Entries) < m.Limit; entry-- {
			answer.Entries = append(answer.Entries, entry)
		}
		s.later(s.readDelay(), "match", func() { s.take(answer) })
	}
}

// hits looks at the answer to a search of a device.
func (k *checks) hits(s *server, d *deviceRecord, found *replica.Found) {
	for _, h := range found.Hits {
		k.w.mark(SearchHit, s.name)
		pair, direct := k.ledger.chat.Members(h.Message.Conversation)
		in, code := s.machine.Chat().Find(d.uid, chat.Where{ID: h.Message.Conversation})
		if direct && !slices.Contains(pair[:], d.uid) || code != chat.OK || h.Message.Seq < in.First {
			k.fail(ofAnswers, "n%d shows the message of entry %d to a search of account %d, which may not read it", s.id, h.Message.Index, d.uid)
		}
	}
}
