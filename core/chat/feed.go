package chat

import (
	"slices"

	"parley/core/chat/internal/codec"
)

// feedBlock is how many events are dropped at a time: a feed is a queue, not an archive.
const feedBlock = 16 * blockEvents

func (s *State) queueLimit() uint64 { return uint64(max(s.settings.MaxQueue, 0)) }

// tell appends an event to the feed of a.
func (s *State) tell(a *account, e Event, out *Outcome) {
	a.length++
	e.Account, e.N = a.uid, a.length
	a.tail = appendEvent(a.tail, &e)
	s.touchMailbox(a)
	out.Events = append(out.Events, e)
	if a.length%blockEvents == 0 {
		out.Effects = append(out.Effects, s.insertBlock(a))
		a.tail = a.tail[:0]
	}
}

// Heard is the leader's: what attached devices have acknowledged. It renews the leases it names.
type Heard struct{ Items []HeardItem }

// HeardItem is one device's acknowledgement: it has stored the events of its feed up to Cursor, and
// the messages of each conversation in Marks up to the number there.
type HeardItem struct {
	Device DeviceID
	Epoch  uint64
	Cursor uint64
	Marks  []Mark
}

// Mark says how far a conversation is stored at a device.
type Mark struct {
	Conversation ConversationID
	Seq          uint64
}

func (Heard) info() Info {
	return Info{Kind: 64, Name: "heard", Level: FirstLevel, From: FromLeader, Rate: Unlimited}
}

func (c Heard) fields(v *codec.Visitor) Command {
	for i := range v.List(&c.Items, 19) {
		item := &c.Items[i]
		v.Array(item.Device[:])
		v.Number(&item.Epoch, &item.Cursor)
		for j := range v.List(&item.Marks, 2) {
			v.Number(&item.Marks[j].Conversation)
			v.Number(&item.Marks[j].Seq)
		}
	}
	return c
}

func (c Heard) apply(s *State, x execution) {
	for i := range c.Items {
		s.hear(x.at, &c.Items[i], x.out)
	}
}

// hear takes in what a device has acknowledged, and renews its lease; it never takes a free one.
// The client can lie only about itself: what it claims is clamped to what there is.
func (s *State) hear(at Stamp, item *HeardItem, out *Outcome) {
	d := s.heeds(item)
	if d == nil {
		return
	}
	for _, m := range item.Marks {
		if side := s.rising(d.owner, m); side != nil {
			c := s.byID[m.Conversation]
			side.delivered = min(m.Seq, c.last)
			s.touchConversation(c)
		}
	}
	s.acknowledge(at, d, item.Cursor, out)
	if d.lease.held {
		s.grant(d, at.Time+s.settings.LeaseNs)
	}
	s.see(at, d)
}

// heeds gives the device that an item speaks for, nil if it has logged in again since, or another
// did.
func (s *State) heeds(item *HeardItem) *device {
	if d := s.devices[item.Device]; d != nil && d.epoch == item.Epoch && !s.fenced(d) {
		return d
	}
	return nil
}

// rising gives the side whose delivered mark m would move, nil if it moves none.
func (s *State) rising(a *account, m Mark) *side {
	c := s.byID[m.Conversation]
	if c == nil || !c.has(a) || min(m.Seq, c.last) <= c.side(a).delivered {
		return nil
	}
	return c.side(a)
}

func (c *conversation) has(a *account) bool { return c.members[0] == a || c.members[1] == a }

// acknowledge moves the cursor of a device, and with it the account's. Rows that nobody needs any
// longer go, and events that waited for space come.
func (s *State) acknowledge(at Stamp, d *device, n uint64, out *Outcome) {
	a := d.owner
	n = min(n, a.length)
	if n <= s.cursor(d) {
		return
	}
	if s.settings.MultiLogin {
		d.cursor = n
		s.touchDevice(d)
	}
	if n > a.cursor {
		a.cursor = n
		s.touchMailbox(a)
	}
	s.trim(a, out)
	s.catchUp(at, a, out)
}

// trim drops so many events at a time, when all devices have acknowledged which are open and not fenced.
// New ones begin at the account's cursor, and so do fenced ones, as State.cursor says.
func (s *State) trim(a *account, out *Outcome) {
	low := a.cursor
	for _, d := range a.devices {
		low = min(low, s.cursor(d))
	}
	if s.level >= Upkeep { // the feeds of a large room grow in step, and one save must not delete the rows of them all
		low -= min(low, uint64(a.uid)%(s.sizes.trimmedEvents()-1))
	}
	if floor := low - low%s.sizes.trimmedEvents(); floor > a.floor {
		s.drop(a, floor, out)
	}
}

// drop deletes the feed rows of a up to event n.
func (s *State) drop(a *account, n uint64, out *Outcome) {
	for b := a.floor / blockEvents; b < n/blockEvents; b++ {
		out.Effects = append(out.Effects, s.deleteBlock(a.uid, b))
	}
	a.floor = n
	s.touchMailbox(a)
}

// catchUp tells what was deferred, one conversation for each place that has become free.
func (s *State) catchUp(at Stamp, a *account, out *Outcome) {
	for len(a.extras().deferred) > 0 && a.queued() < s.queueLimit() {
		c := a.extras().deferred[0]
		a.editExtras().deferred = slices.Delete(a.extras().deferred, 0, 1)
		side := c.side(a)
		e := Event{Kind: CatchUpEvent, Index: at.Index, Conversation: c.id, From: side.deferred, To: c.last}
		side.deferred = 0
		s.touchConversation(c)
		s.tell(a, e, out)
	}
	s.catchUpRooms(at, a, out)
}
