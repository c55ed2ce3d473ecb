package linearizability

import (
	"cmp"
	"math"
	"slices"
)

// seqRange is the sequence numbers from first to last.
type seqRange struct{ first, last uint64 }

// inbox is what the feeds of one account have delivered.
type inbox struct {
	lastEventNumber  uint64                // the highest event number
	hasSkippedEvents bool                  // some events were skipped or replaced, or went to no recorded feed
	deliveredRanges  map[object][]seqRange // each message that was pushed or named in a catch-up
	membershipRanges map[object][]seqRange // for each room, the messages during which the feeds show a membership
}

// auditDelivery checks that every acknowledged message has reached the accounts that were listening when the history
// was drained.
func (k *checker) auditDelivery() {
	if k.drainedAt == 0 {
		return
	}
	inboxes := map[uint64]*inbox{}
	reached := map[*feed]uint64{}
	for p := range k.pushes {
		if inboxes[p.uid] == nil {
			inboxes[p.uid] = &inbox{deliveredRanges: map[object][]seqRange{}, membershipRanges: map[object][]seqRange{}}
		}
		if int64(p.T) <= k.drainedAt {
			inboxes[p.uid].add(p)
			reached[p.feed] = max(p.feed.after, p.N)
		}
	}
	owed := k.findExpectedDeliveries()
	for _, f := range k.feedsOpenAtDrain() {
		listener := push{feed: f, uid: k.uidByDevice[f.device]}
		box := inboxes[listener.uid]
		switch {
		case reached[f] < box.lastEventNumber:
			k.pushViolation(RuleDelivery, listener, nil, "it stopped at event %d, but another feed delivered event %d",
				reached[f], box.lastEventNumber)
		case !box.hasSkippedEvents:
			if e, in := owed.firstMissing(listener.uid, box); e != nil {
				k.pushViolation(RuleDelivery, listener, e, "message %d of %s never arrived, although %s",
					e.seq, k.objectName(in), k.describeCall(e))
			}
		}
	}
}

func (b *inbox) add(p push) {
	if p.E == Sub {
		b.hasSkippedEvents = b.hasSkippedEvents || p.feed.after > b.lastEventNumber
		return
	}
	if p.N <= b.lastEventNumber {
		return
	}
	b.lastEventNumber = p.N
	spans := b.membershipRanges[p.in]
	isMember := len(spans) > 0 && spans[len(spans)-1].last == math.MaxUint64
	switch p.Kind {
	case PushSkipped, PushUpgrade:
		b.hasSkippedEvents = true
	case PushJoined:
		b.membershipRanges[p.in] = append(spans, seqRange{p.Seq + 1, math.MaxUint64})
	case PushLeft:
		if isMember {
			spans[len(spans)-1].last = p.Seq
		}
	case PushRoomMessage, PushRoomCatchUp:
		if !isMember { // a room's first members get no event for joining
			b.membershipRanges[p.in] = append(spans, seqRange{p.Seq, math.MaxUint64})
		}
		fallthrough
	case PushMessage, PushCatchUp, PushErased, PushRoomErased:
		got := b.deliveredRanges[p.in]
		if n := len(got); n > 0 && got[n-1].last+1 == p.Seq {
			got[n-1].last = max(p.Seq, p.ToSeq)
		} else {
			b.deliveredRanges[p.in] = append(got, seqRange{p.Seq, max(p.Seq, p.ToSeq)})
		}
	}
}

// expectedDeliveries holds the acknowledged sends that feeds must deliver.
type expectedDeliveries struct {
	sends          map[object][]*entry // in order of sequence number
	dmsByAccount   map[uint64][]object // the DMs of each account
	rooms          []object
	mayHaveBlocked map[uint64]bool // the accounts that may have blocked someone
	expiringRooms  map[uint64]bool // the IDs of the rooms whose messages may expire; 0 stands for all conversations
}

func (k *checker) findExpectedDeliveries() expectedDeliveries {
	o := expectedDeliveries{sends: map[object][]*entry{}, dmsByAccount: map[uint64][]object{},
		mayHaveBlocked: map[uint64]bool{},
		expiringRooms:  map[uint64]bool{}}
	for _, c := range k.calls {
		if c.Op == OpBlock && !c.isRejected() {
			o.mayHaveBlocked[k.uidByDevice[c.Dev]] = true
		} else if c.setsRetention && !c.isRejected() {
			o.expiringRooms[c.Room] = true
		}
	}
	for _, p := range k.all.list {
		for _, number := range sortedKeys(p.ackedBySeq) {
			if e := p.ackedSend(number); e != nil && e.to < k.drainedAt {
				o.sends[p.object] = append(o.sends[p.object], e)
			}
		}
		if p.isDirect() {
			o.dmsByAccount[p.lowUID] = append(o.dmsByAccount[p.lowUID], p.object)
			o.dmsByAccount[p.highUID] = append(o.dmsByAccount[p.highUID], p.object)
		} else if p.room != 0 && !o.expiringRooms[0] && !o.expiringRooms[p.room] { // an expired message may miss its catch-up
			o.rooms = append(o.rooms, p.object)
		}
	}
	return o
}

// firstMissing returns a send that an account's feeds should have delivered but have not, and its conversation.
func (o expectedDeliveries) firstMissing(uid uint64, box *inbox) (*entry, object) {
	for _, in := range o.dmsByAccount[uid] {
		for e := range undelivered(o.sends[in], seqRange{1, math.MaxUint64}, box.deliveredRanges[in]) {
			isOwn := e.messages[0].author == uid // only an account's own messages wait for a catch-up
			mayBeBlocked := !isOwn && (o.mayHaveBlocked[uid] || o.mayHaveBlocked[0])
			if !mayBeBlocked && (!isOwn || !o.expiringRooms[0]) {
				return e, in
			}
		}
	}
	for _, in := range o.rooms {
		for _, span := range box.membershipRanges[in] {
			for e := range undelivered(o.sends[in], span, box.deliveredRanges[in]) {
				return e, in
			}
		}
	}
	return nil, object{}
}

// undelivered yields the sends within a range of sequence numbers that none of the delivered ranges covers.
func undelivered(sends []*entry, within seqRange, delivered []seqRange) func(yield func(*entry) bool) {
	slices.SortFunc(delivered, func(a, b seqRange) int { return cmp.Compare(a.first, b.first) })
	return func(yield func(*entry) bool) {
		next := within.first
		for _, got := range append(slices.Clip(delivered), seqRange{math.MaxUint64, 0}) {
			i, _ := slices.BinarySearchFunc(sends, next, func(e *entry, n uint64) int { return cmp.Compare(e.seq, n) })
			for ; i < len(sends) && sends[i].seq < got.first && sends[i].seq <= within.last; i++ {
				if !yield(sends[i]) {
					return
				}
			}
			next = max(next, got.last+1)
		}
	}
}
