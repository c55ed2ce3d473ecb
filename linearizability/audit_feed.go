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
	var unacknowledged []push
	for p := range k.pushes {
		at := feeds[p.feed]
		inOrder := p.isMessage() || p.Kind == PushRoomCatchUp // a DM's catch-up may follow later messages
		switch {
		case p.E == Sub:
			feeds[p.feed] = feedProgress{number: p.feed.after}
			isWatched := k.hasAllClients && p.uid != 0 && !k.integrations[p.uid] // Socket Mode is not recorded
			if isWatched && p.feed.after > max(highest[p.uid], highest[0], p.feed.storedThrough) {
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
			if !k.auditPushedMessage(p) {
				p.Event = new(*p.Event)
				unacknowledged = append(unacknowledged, p)
			}
		}
		feeds[p.feed] = at
	}
	sends := k.sendsOfTexts(unacknowledged)
	for _, p := range unacknowledged {
		k.auditUnacknowledged(p, slices.Concat(sends[conversationText{p.in, p.Body}], sends[conversationText{in: p.in}]))
	}
}

// auditPushedMessage compares a pushed message with the send that received its sequence number. It returns false if
// no response accounts for that number.
func (k *checker) auditPushedMessage(p push) bool {
	conversation := k.all.byObject[p.in]
	shown := p.message()
	sent := conversation.ackedSend(p.Seq)
	switch {
	case sent == nil:
		return conversation == nil || p.Edited || conversation.ackedBySeq[p.Seq] != nil
	case p.Edited && p.Body == "": // an erased message may have lost its author too
	case !shown.mayBeVersionOf(sent.messages[0]):
		k.pushViolation(RuleFeed, p, sent, "message %d of %s is %s, but %s",
			p.Seq, k.objectName(p.in), k.describeMessage(shown), k.describeCall(sent))
	case int64(p.T+k.history.Meta.Skew) < sent.from:
		k.pushViolation(RuleFeed, p, sent, "message %d of %s arrived before %s", p.Seq, k.objectName(p.in), k.describeCall(sent))
	case p.Pos != 0 && sent.call.answer.Pos != 0 && p.Pos != sent.call.answer.Pos:
		k.pushViolation(RuleFeed, p, sent, "message %d of %s has log position %d, but its send had %d",
			p.Seq, k.objectName(p.in), p.Pos, sent.call.answer.Pos)
	}
	return true
}

// auditUnacknowledged checks a pushed message that no acknowledged send accounts for. Some other call must have been
// able to post it.
func (k *checker) auditUnacknowledged(p push, candidates []*entry) {
	shown := p.message()
	conversation := k.all.byObject[p.in]
	var original *entry
	for _, e := range candidates {
		switch {
		case !shown.matches(e.messages[0]):
		case e.optional:
			return
		case e.call.isSend():
			original = e
		}
	}
	switch {
	case conversation.mayRepeat[shown.author], conversation.mayBeScheduled(shown), k.unrecordedAccountText != "":
	case original != nil:
		k.pushViolation(RuleFeed, p, original, "message %d of %s is %s, which was stored as message %d",
			p.Seq, k.objectName(p.in), k.describeMessage(shown), original.seq)
	case k.hasAllClients && !k.unrecordedFilterFor(p.in)(shown):
		k.pushViolation(RuleFeed, p, nil, "message %d of %s is %s, which nobody sent there",
			p.Seq, k.objectName(p.in), k.describeMessage(shown))
	}
}

// conversationText is a text in a conversation. The empty text stands for notices.
type conversationText struct {
	in   object
	text string
}

// sendsOfTexts returns, by conversation and text, the calls that may have sent a pushed text or posted a notice.
func (k *checker) sendsOfTexts(pushes []push) map[conversationText][]*entry {
	sends := map[conversationText][]*entry{}
	for _, p := range pushes {
		sends[conversationText{p.in, p.Body}] = nil
		sends[conversationText{in: p.in}] = nil
	}
	for _, p := range k.all.list {
		if _, isWanted := sends[conversationText{in: p.object}]; !isWanted {
			continue
		}
		for _, e := range p.entries {
			key := conversationText{in: p.object}
			if e.call.isSend() {
				key.text = e.call.Body
			}
			if known, isWanted := sends[key]; isWanted && e.kind == send && (e.call.isSend() || e.optional) {
				sends[key] = append(known, e)
			}
		}
	}
	return sends
}
