package replica

import (
	"time"

	"parley/core/chat"
	"parley/core/replica/internal/part"
	"parley/core/session"
)

// This file identifies whom a call is charged to, and estimates what it costs. The fair queue, the time quotas and the
// rate limits all use these definitions.

// key identifies a client's call by its connection and its ID on that connection.
type key struct {
	conn Conn
	id   uint64
}

// who identifies a user for fair queuing: an account, or the address of an unauthenticated client.
type who struct {
	uid    chat.UID
	origin string // the source address, if uid is 0
}

// who returns the user that a call is charged to.
func (m *Machine) who(c *Call) who {
	if !m.unfit() && m.sessions.Authenticate(c.Device, c.Token) == session.Known {
		if uid, _, open := m.chat.DeviceState(chat.DeviceID(c.Device)); open {
			return who{uid: uid}
		}
	}
	if c.Bot && !m.unfit() {
		if uid, code := m.access(c); code == chat.OK {
			return who{uid: uid}
		}
	}
	return who{origin: c.Origin}
}

// usage identifies a token bucket. Each kind of work has its own, so an account that reads a lot can still send.
type usage struct {
	uid  chat.UID
	kind workKind
}

type workKind uint8

const (
	reading workKind = iota
	writing
	hashing
	loggingIn
	typing
	testingPush
	markingThreads
	// clusterBotCommands counts a bot's commands in the log, whichever server received them. This bucket uses cluster
	// time.
	clusterBotCommands
	broadcasting
	// sendingScheduled limits the rate at which an account's scheduled messages are sent when they are due.
	sendingScheduled
)

// These are the estimated times that each kind of work takes.
const (
	costOfRequest  = 30 * time.Microsecond
	costOfMessage  = 4 * time.Microsecond // per message read
	costOfName     = 200 * time.Nanosecond
	costOfReading  = 20 * time.Nanosecond // per byte read
	costOfWriting  = 80 * time.Nanosecond // per byte written
	costOfPassword = 30 * time.Millisecond
)

const (
	perName    = 64  // the approximate size of a name in a response, in bytes
	perMessage = 128 // the approximate size of a message, excluding its body
)

// maxMessageBytes returns the maximum size of one message in a response.
func (m *Machine) maxMessageBytes() int {
	return m.chat.LongestBody() + m.chat.Bots().MaxBlocksSize() + perMessage
}

// size estimates the size of a response in bytes.
func (r *Reply) size() int {
	n := listItemBytes * r.listItems()
	if r.Found != nil {
		n = r.Found.size()
	}
	if r.Page != nil {
		n = perName * len(r.Page.Names)
	}
	if r.Listing != nil {
		n = r.Listing.size()
	}
	if r.Reports != nil {
		n = r.Reports.size()
	}
	if r.Scheduled != nil {
		n = r.Scheduled.size()
	}
	if r.PrivateItems != nil {
		n = r.PrivateItems.size()
	}
	if r.People != nil {
		n = r.People.size()
	}
	if r.Thread != nil {
		for i := range r.Thread.Messages {
			n += messageSize(&r.Thread.Messages[i])
		}
	}
	return n
}

// listItems returns the number of items in a list response.
func (r *Reply) listItems() int {
	switch {
	case r.Devices != nil:
		return len(r.Devices.Devices)
	case r.Accounts != nil:
		return len(r.Accounts.Accounts)
	case r.Rooms != nil:
		return len(r.Rooms.Rooms)
	case r.Belongings != nil:
		b := r.Belongings
		return len(b.Rooms) + len(b.Hooks) + len(b.Bots) + len(b.OtherBots) + len(b.Invites) + len(b.Devices) +
			len(b.Reminders) + len(b.AtRisk)
	case r.Stopped != nil:
		return len(r.Stopped.Stops)
	case r.Settings != nil:
		return len(r.Settings.Settings)
	case r.Actions != nil:
		return len(r.Actions.Actions)
	case r.Factors != nil:
		return len(r.Factors.List)
	case r.Choices != nil:
		return len(r.Choices.List) + len(r.Choices.Sections)
	case r.MailFailures != nil:
		return len(r.MailFailures.List)
	case r.SlashCommands != nil:
		return len(r.SlashCommands.Commands)
	case r.Emoji != nil:
		return len(r.Emoji.List)
	case r.UserGroups != nil:
		// A user group's size depends on its members, so convert the bytes to an equivalent number of items.
		return r.UserGroups.size()/listItemBytes + 1
	case r.Hooks != nil:
		return len(r.Hooks.Hooks)
	case r.Erased != nil:
		return len(r.Erased.Conversations) + len(r.Erased.Rooms) + len(r.Erased.Accounts)
	}
	return 0
}

// Limits bounds what a replica keeps in memory, has in progress and does in one step. A zero field means its default.
type Limits = part.Limits

// Usage describes something that has a limit: What it is, how much is Used, and the Limit.
type Usage = part.Usage

// Usages is a list of Usage values.
type Usages = part.Usages

// Usage replaces the contents of a list with the replica's usage after the last Step. The list always has the same
// items in the same order. A replica is faulty if it exceeds a limit.
func (m *Machine) Usage(u *Usages) {
	*u = (*u)[:0]
	l := &m.cfg.Limits
	m.turns.addUsage(u, &m.cfg)
	u.Add("rate buckets of accounts", len(m.door.rates), l.RateBuckets)
	u.Add("rate buckets of addresses", len(m.door.origins), l.RateBuckets)
	m.shares.addUsage(u, l)
	m.operators.addUsage(u, l)
	m.relays.addUsage(u, l)
	u.Add("compared digests", len(m.comparing.list), l.ComparedDigests)
	u.Add("waiting feeds", len(m.feeds.waiting), l.WaitingAttaches)
	u.Add("departed feeds", len(m.heard.left), l.DepartedFeeds)
	m.addReadUsage(u)
	m.files.AddUsage(u, l)
	m.notifier.AddUsage(u, l)
	m.mailer.AddUsage(u)
	m.refresher.AddUsage(u, l)
}

// WorkUsage is like Usage, for the things that grow only when the replica starts a read, verifies a password or
// proposes an entry. out is the output of the last Step.
func (m *Machine) WorkUsage(u *Usages, out *Output) {
	*u = (*u)[:0]
	l := &m.cfg.Limits
	u.Add("rate buckets of password guesses", len(m.door.guesses), l.RateBuckets+2) // one guess adds up to three
	m.erasure.addUsage(u, l)
	m.door.addUsage(u, l, m.fetches.lastIDBefore(out))
	m.fetches.addUsage(u, l)
	m.turns.addMemoryUsage(u, &m.cfg)
	m.relays.addProposalUsage(u, l)
	m.scheduler.addUsage(u, l, m.chat.Sizes())
}

// addUsage adds the commands for which the leader has started a read with an ID above after. Older reads don't count,
// because their commands may have moved back in the queue. A Step goes through the queue at most twice.
func (d *door) addUsage(u *Usages, l *Limits, after uint64) {
	var lookups, counts int
	for i := range d.batch {
		if r := &d.batch[i].lookup; r.read.id > after && r.seq != 0 {
			lookups++
		} else if r.read.id > after {
			counts++
		}
	}
	u.Add("new lookups of messages", lookups, 2*l.Lookups)
	u.Add("new counts of own messages", counts, 2*l.OwnMessageCounts)
}

// addUsage adds the reads of messages that are in progress. A feed's read counts for at least one message.
func (f *fetches) addUsage(u *Usages, l *Limits) {
	var reads, firstPiece, piece int
	for i := range f.out {
		r := &f.out[i]
		if !r.messages || r.editing {
			continue
		}
		if r.load != nil {
			reads++
		}
		piece = max(piece, len(r.ranges))
		if len(r.got) == 0 {
			firstPiece = max(firstPiece, len(r.ranges))
		}
	}
	u.Add("reads of messages for feeds", reads, l.Loading)
	u.Add("messages in the first piece of a read", firstPiece, l.LoadingPerUser)
	u.Add("messages in a piece of a read", piece, max(l.LoadingPerUser, l.Loading/2))
}

// addMemoryUsage adds the memory for responses. It omits the largest user's, because one response may exceed the limit.
func (t *turns) addMemoryUsage(u *Usages, cfg *Config) {
	largest := 0
	for i := range t.users {
		largest = max(largest, t.users[i].responseBytes)
	}
	u.Add("bytes of responses", t.responseBytes-largest, cfg.AnswerBytes)
}

// addReadUsage adds the read positions of the busiest feed, and the searches in progress.
func (m *Machine) addReadUsage(u *Usages) {
	var marks, searches int
	for i := range m.feeds.subs {
		marks = max(marks, len(m.feeds.subs[i].marks))
	}
	for i := range m.fetches.out {
		if m.fetches.out[i].at == awaitingIndex {
			searches++
		}
	}
	u.Add("read positions of one feed", marks, m.cfg.Limits.FeedMarks)
	u.Add("searches", searches, m.cfg.Limits.Matches)
}
