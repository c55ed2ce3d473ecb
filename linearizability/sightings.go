package linearizability

// sightings are all messages that were shown, by place and by body. Only what fails needs them: the
// axioms compare them, and the search asks which places nobody has seen.
type sightings struct {
	shown []shownConv // by number of the conversation
	first []firstPlace
	odd   map[uint32]sighting // of bodies that are not what was first seen at their place

	disputed bool // some place has two bodies or authors, or a body two places

	top    map[convID]uint64 // the highest number known to be taken
	filled map[convID]uint64 // how many places up to there are known
}

// firstPlace is where a body was first seen; its conversation is 0 if nowhere.
type firstPlace struct {
	seq  uint64
	conv uint32
}

// shownConv has the earliest sighting of each place of a conversation.
type shownConv struct {
	dense       []sighting // by number, from 1
	far         map[uint64]sighting
	top, filled uint64
}

// sightings collects them when first asked.
func (ev *evidence) sightings() *sightings {
	if ev.seen != nil {
		return ev.seen
	}
	s := &sightings{
		shown:  make([]shownConv, len(ev.convs)),
		first:  make([]firstPlace, ev.words.len()),
		odd:    map[uint32]sighting{},
		top:    map[convID]uint64{},
		filled: map[convID]uint64{},
	}
	expected := make([]int, len(ev.convs))
	for _, o := range ev.ops {
		switch {
		case o.op == opSend && o.ok():
			expected[o.ans.conv]++
		case o.op == opHistory && o.ok():
			conv := convOf(o.Conv)
			s.top[conv] = max(s.top[conv], o.ans.Last)
		}
	}
	for i := range s.shown {
		s.shown[i].dense = make([]sighting, 0, expected[i])
	}
	ev.eachSighting(s.collect)
	for i, id := range ev.convs {
		if c := &s.shown[i]; c.top > 0 || c.filled > 0 {
			s.top[id], s.filled[id] = max(s.top[id], c.top), c.filled
		}
	}
	ev.seen = s
	return s
}

// at is where a place's sighting is kept. Numbers far beyond what was seen do not make it grow.
func (c *shownConv) at(seq uint64) *sighting {
	if i := seq - 1; i < uint64(len(c.dense)) {
		return &c.dense[i]
	} else if i < uint64(cap(c.dense)) || i < 2*c.filled+64 {
		for uint64(len(c.dense)) <= i {
			c.dense = append(c.dense, c.far[uint64(len(c.dense))+1])
		}
		return &c.dense[i]
	}
	return nil
}

// earliest is the earliest sighting of a place.
func (seen *sightings) earliest(conv uint32, seq uint64) sighting {
	c := &seen.shown[conv]
	if i := seq - 1; i < uint64(len(c.dense)) {
		return c.dense[i]
	}
	return c.far[seq]
}

// firstOf is the earliest sighting of a body, if there is one.
func (seen *sightings) firstOf(body uint32) sighting {
	at := &seen.first[body]
	if at.conv == 0 {
		return sighting{}
	}
	if odd, is := seen.odd[body]; is {
		return odd
	}
	return seen.earliest(at.conv, at.seq)
}

func (seen *sightings) collect(s *sighting) {
	c := &seen.shown[s.conv]
	at := c.at(s.seq)
	old := seen.earliest(s.conv, s.seq)
	first := seen.firstOf(s.body)
	switch {
	case old.conv == 0:
		c.filled++
	case old.body != s.body || old.from != s.from:
		seen.disputed = true
	}
	if first.conv != 0 && (first.conv != s.conv || first.seq != s.seq) {
		seen.disputed = true
	}
	if old.conv == 0 || s.t < old.t {
		seen.displace(&old)
		if at != nil {
			*at = *s
		} else {
			if c.far == nil {
				c.far = map[uint64]sighting{}
			}
			c.far[s.seq] = *s
		}
	}
	if first.conv == 0 || s.t < first.t {
		seen.first[s.body] = firstPlace{s.seq, s.conv}
		if delete(seen.odd, s.body); seen.earliest(s.conv, s.seq) != *s {
			seen.odd[s.body] = *s
		}
	}
	c.top = max(c.top, s.seq)
}

// displace remembers the first sighting of a body, which is about to be no more that of its place.
func (seen *sightings) displace(old *sighting) {
	if at := seen.first[old.body]; old.conv != 0 && at == (firstPlace{old.seq, old.conv}) {
		if _, is := seen.odd[old.body]; !is {
			seen.odd[old.body] = *old
		}
	}
}
