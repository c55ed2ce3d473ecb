package linearizability

import "slices"

// auditFeeds checks that each feed has no gaps or duplicates, and that its messages agree with the responses.
func (k *checker) auditFeeds() {
	type feedProgress struct{ number, pos uint64 }
	type stream struct {
		feed *feed
		in   object
	}
	feeds := map[*feed]feedProgress{}
	lastSeq := map[stream]uint64{}
	highest := map[uint64]uint64{} // the highest event number of each account
	sends := sendsByText{}
	for p := range k.pushes {
		at := feeds[p.feed]
		inOrder := p.isMessage() || p.Kind == PushRoomCatchUp // a DM's catch-up may follow later messages
		switch {
		case p.E == Sub:
			feeds[p.feed] = feedProgress{number: p.feed.after}
			isWatched := k.hasAllClients && p.uid != 0 && !k.integrations[p.uid] // Socket Mode is not recorded
			if isWatched && p.feed.after > max(highest[p.uid], highest[0], p.feed.had) {
				k.pushViolation(RuleFeed, p, nil, "it starts after event %d, but no feed had delivered more than %d",
					p.feed.after, highest[p.uid])
			}
			continue
		case p.N <= at.number, p.N > at.number+1 && p.Kind != PushSkipped:
			k.pushViolation(RuleFeed, p, nil, "event %d came right after event %d", p.N, at.number)
		case inOrder && p.Seq <= lastSeq[stream{p.feed, p.in}]:
			k.pushViolation(RuleFeed, p, nil, "message %d of %s came after message %d",
				p.Seq, k.objectName(p.in), lastSeq[stream{p.feed, p.in}])
		case p.isMessage() && p.Pos < at.pos:
			k.pushViolation(RuleFeed, p, nil, "event %d has log position %d, but an earlier event has %d", p.N, p.Pos, at.pos)
		}
		highest[p.uid] = max(highest[p.uid], p.N)
		at.number = max(at.number, p.N)
		if inOrder {
			lastSeq[stream{p.feed, p.in}] = max(p.Seq, p.ToSeq)
		}
		if p.isMessage() {
			at.pos = max(at.pos, p.Pos)
			k.auditPushedMessage(p, sends)
		}
		feeds[p.feed] = at
	}
}

// auditPushedMessage compares a pushed message with the send that received its sequence number.
func (k *checker) auditPushedMessage(p push, sends sendsByText) {
	conversation := k.all.byObject[p.in]
	shown := &message{number: p.Seq, author: p.From, text: p.Body, edited: p.Edited}
	sent := conversation.ackedSend(p.Seq)
	switch {
	case sent == nil:
		if conversation != nil && !p.Edited && conversation.acked[p.Seq] == nil {
			k.auditUnacknowledged(p, shown, sends)
		}
	case p.Edited && p.Body == "": // an erased message may have lost its author too
	case !shown.mayBeVersionOf(sent.messages[0]):
		k.pushViolation(RuleFeed, p, sent, "message %d of %s is %s, but %s",
			p.Seq, k.objectName(p.in), k.describeMessage(shown), k.action(sent))
	case int64(p.T+k.history.Meta.Skew) < sent.from:
		k.pushViolation(RuleFeed, p, sent, "message %d of %s arrived before %s", p.Seq, k.objectName(p.in), k.action(sent))
	case p.Pos != 0 && sent.call.answer.Pos != 0 && p.Pos != sent.call.answer.Pos:
		k.pushViolation(RuleFeed, p, sent, "message %d of %s has log position %d, but its send had %d",
			p.Seq, k.objectName(p.in), p.Pos, sent.call.answer.Pos)
	}
}

// auditUnacknowledged checks that something may have posted a pushed message that no response accounts for.
func (k *checker) auditUnacknowledged(p push, shown *message, sends sendsByText) {
	conversation := k.all.byObject[p.in]
	var original *entry
	for _, e := range sends.candidates(conversation, shown.text) {
		switch {
		case !shown.matches(e.messages[0]):
		case e.optional:
			return
		case e.call.isSend():
			original = e
		}
	}
	switch {
	case conversation.mayRepeat[shown.author], conversation.mayBeScheduled(shown), k.stranger != "":
	case original != nil:
		k.pushViolation(RuleFeed, p, original, "message %d of %s is %s, which was stored as message %d",
			p.Seq, k.objectName(p.in), k.describeMessage(shown), original.number)
	case k.hasAllClients && !k.excuseIn(p.in)(shown):
		k.pushViolation(RuleFeed, p, nil, "message %d of %s is %s, which nobody sent there",
			p.Seq, k.objectName(p.in), k.describeMessage(shown))
	}
}

// sendsByText indexes the sends of conversations by their text, when first needed. Notices have the empty text.
type sendsByText map[*partition]map[string][]*entry

// candidates returns a conversation's sends of a text, and the notices that it may have.
func (s sendsByText) candidates(p *partition, text string) []*entry {
	if s[p] == nil {
		s[p] = map[string][]*entry{}
		for _, e := range p.entries {
			switch {
			case e.kind != send:
			case e.call.isSend():
				s[p][e.call.Body] = append(s[p][e.call.Body], e)
			case e.optional:
				s[p][""] = append(s[p][""], e)
			}
		}
	}
	return slices.Concat(s[p][text], s[p][""])
}
