package chat

import (
	"fmt"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// Messages are stored in the order of the log, so that they are appended. Where those of one
// conversation are is kept in blocks, as feeds are (feed_block.go): an index with an entry for each message
// cost as much as all else about it, and more with every conversation.
//
// Block b of a conversation has the places of its messages b·threadBlock+1 … (b+1)·threadBlock. The
// conversation's own row has those behind the stored blocks: all, or at least threadBlock and fewer
// than twice as many, so that the end of a history is always at hand. A place is a number: the index
// of the message's entry, counted from that of the conversation's first.
const threadBlock = 16

// placesStart is how many of a conversation's messages have their places in stored blocks.
func placesStart(last uint64) uint64 { return max(last/threadBlock, 1)*threadBlock - threadBlock }

// place notes where the last message of c is, and gives the block that has become whole by it, if any.
func (s *State) place(c *conversation, index uint64, out *Outcome) {
	c.places = codec.AppendNumber(c.places, index-uint64(c.id))
	if c.last%threadBlock != 0 || c.last == threadBlock {
		return
	}
	size := 0
	for n := 0; n < threadBlock; size++ {
		if c.places[size] < 0x80 { // the last byte of a number
			n++
		}
	}
	if end := placesStart(c.last); end > c.erasedPart().swept {
		v := s.cut(len(threadTable.Columns))
		v[0].Int, v[1].Int, v[2].Str = int64(c.id), int64(end/threadBlock-1), s.texts.Copy(c.places[:size])
		out.Effects = append(out.Effects, row.Effect{Op: row.Insert, Row: row.Row{Table: threadTable, Values: v}})
	}
	c.places = append(c.places[:0], c.places[size:]...)
}

// decodePlaces gives the indexes of the entries of n messages.
func decodePlaces(id ConversationID, n int, bytes []byte) ([]uint64, error) {
	r := codec.Reader{Rest: bytes}
	list := make([]uint64, n)
	for i := range list {
		list[i] = uint64(id) + r.Number()
	}
	if err := r.End(); err != nil {
		return nil, fmt.Errorf("places of conversation %d: %w", id, err)
	}
	return list, nil
}

func (c *conversation) decodePlaces() ([]uint64, error) {
	return decodePlaces(c.id, int(c.last-placesStart(c.last)), c.places)
}

// lastIndex is the position of the last message. There must be one.
func (c *conversation) lastIndex() uint64 {
	start := len(c.places) - 1
	for start > 0 && c.places[start-1] >= 0x80 {
		start--
	}
	r := codec.Reader{Rest: c.places[start:]}
	return uint64(c.id) + r.Number()
}

// placesColumn is the places of a direct conversation, then authors and edited as one number, unless that is 0.
func (c *conversation) placesColumn() string {
	more := c.authors<<1 | bit(c.edited)
	if more == 0 {
		return string(c.places)
	}
	b := codec.AppendNumber(c.places, more)
	c.places = b[:len(c.places)] // keep the capacity
	return string(b)
}

// loadPlaces reads what placesColumn wrote. c.last is set.
func (c *conversation) loadPlaces(column string) error {
	r := codec.Reader{Rest: []byte(column)}
	for range c.last - placesStart(c.last) {
		r.Number()
	}
	c.places = []byte(column[:len(column)-len(r.Rest)])
	if len(r.Rest) > 0 {
		more := r.Number()
		c.authors, c.edited = more>>1, more&1 != 0
		if n := c.notedAuthors(); more == 0 || c.authors == 1 || n >= maxAuthors || n > c.last {
			r.Fail(codec.ErrTrailing)
		}
	}
	if err := r.End(); err != nil {
		return fmt.Errorf("places of conversation %d: %w", c.id, err)
	}
	return nil
}

// Places gives the entries of those of the messages from…to of a conversation whose places are in no
// stored block: the last of them, perhaps all.
func (s *State) Places(id ConversationID, from, to uint64) []uint64 {
	c := s.threadOf(id)
	start := placesStart(c.last)
	if to <= start {
		return nil
	}
	list, err := c.decodePlaces()
	if err != nil {
		panic("chat: " + err.Error()) // Load looks at what a store says
	}
	return list[max(from, start+1)-start-1 : to-start]
}

// ThreadRange asks for the blocks with the places of the messages from…to of a conversation.
func ThreadRange(id ConversationID, from, to uint64) row.Range {
	return row.Range{Table: threadTable, Eq: int64(id), From: int64((from - 1) / threadBlock), To: int64((to - 1) / threadBlock)}
}

// PlacesOf gives the entries of the messages from…to of a conversation, from the rows of a ThreadRange.
func PlacesOf(rows []row.Row, id ConversationID, from, to uint64) ([]uint64, error) {
	asked := ThreadRange(id, from, to)
	if want := asked.To - asked.From + 1; int64(len(rows)) != want {
		return nil, fmt.Errorf("%d of %d rows from block %d on", len(rows), want, asked.From)
	}
	var list []uint64
	for i, r := range rows {
		if err := fits(r, threadTable); err != nil {
			return nil, err
		}
		if r.Values[0].Int != int64(id) || r.Values[1].Int != asked.From+int64(i) {
			return nil, fmt.Errorf("block %d of %d where %d of %d belongs", r.Values[1].Int, r.Values[0].Int, asked.From+int64(i), id)
		}
		places, err := decodePlaces(id, threadBlock, []byte(r.Values[2].Str))
		if err != nil {
			return nil, err
		}
		list = append(list, places...)
	}
	skipped := uint64(asked.From) * threadBlock
	return list[from-skipped-1 : to-skipped], nil
}
