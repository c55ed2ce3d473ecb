package linearizability

// feed is one subscription of a device to its account's events. Each event of an account has a number, and a feed
// delivers those after the number at which it starts.
type feed struct {
	id            uint64
	device        string
	after         uint64 // the number after which the feed starts
	storedThrough uint64 // the number up to which the device says that it has stored the events
	from, to      int64  // when the feed was opened and closed; to is endOfTime if it stayed open
}

// feedsOpenAtDrain returns the feeds that were open when the history was drained, except those whose device may have
// been signed out since it was last heard from.
func (k *checker) feedsOpenAtDrain() (list []*feed) {
	heard := map[string]int64{}     // when each device last started a call that succeeded
	signedOut := map[string]int64{} // when a call may last have signed out a device, by account name; "" stands for all
	for _, c := range k.calls {
		if c.isRejected() {
			continue
		}
		at := c.from
		if c.succeeded() {
			heard[c.Dev] = c.from
			at = c.to
		}
		names := k.deviceNames[c.Dev]
		switch c.Op {
		case OpAdmin:
			names = []string{""}
			fallthrough
		case OpLogin, OpLogout, OpPasswd, OpDelete:
			for _, name := range names {
				signedOut[name] = max(signedOut[name], at)
			}
		}
	}
	for _, id := range sortedKeys(k.feeds) {
		f := k.feeds[id]
		name, isKnown := k.names[k.uidByDevice[f.device]]
		isOpen := f.from <= k.drainedAt && f.to >= k.drainedAt
		if isKnown && isOpen && max(f.from, heard[f.device]) > max(signedOut[""], signedOut[name]) {
			list = append(list, f)
		}
	}
	return list
}

// push is an event on a feed.
type push struct {
	*Event
	feed *feed
	uid  uint64 // of the feed's account, or 0 if the history does not reveal it
	in   object // the conversation that the event concerns, or the zero object
}

// pushes yields the history's pushes in order. It also yields the opening of each feed, as a push whose E is Sub.
func (k *checker) pushes(yield func(push) bool) {
	for e := range k.history.feedEvents {
		f := k.feeds[e.Sub]
		if f == nil {
			continue
		}
		p := push{Event: e, feed: f, uid: k.uidByDevice[f.device], in: dmObject(e.Conv...)}
		if e.Kind == PushEdit {
			p.in = k.byID[e.Room]
		} else if e.Room != 0 {
			p.in = object{room: e.Room}
		}
		if !yield(p) {
			return
		}
	}
}

func (p push) isMessage() bool { return p.Kind == PushMessage || p.Kind == PushRoomMessage }

func (p push) message() *message {
	return &message{seq: p.Seq, author: p.From, text: p.Body, edited: p.Edited}
}

// pushViolation reports that an audit has failed at a push. send is the call that the push contradicts, or nil.
func (k *checker) pushViolation(rule string, p push, send *entry, format string, args ...any) {
	var calls []*call
	if send != nil {
		calls = []*call{send.call}
	}
	k.violation(rule, calls, "feed %d of %s: "+format, append([]any{p.feed.id, k.describeAccount(p.uid)}, args...)...)
}
