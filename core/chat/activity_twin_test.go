package chat

import (
	"maps"
	"slices"
	"strings"
)

// The part of teamTwin that is about messages: mentions, reactions, pins and threads.

type teamMessage struct {
	in         *teamConv
	index, seq uint64
	time, date int64
	author     *teamPerson
	text       string // as it is now; empty for a notice
	edited     uint64
	removedBy  *teamPerson
	replyTo    uint64
	placement  Placement
	notice     bool
	unsent     bool
	mentions   map[*teamPerson]bool

	changed   uint64
	emoji     []string // in the order of their first use
	reactors  map[string][]*teamPerson
	pinnedBy  *teamPerson
	replies   []*teamMessage
	followers map[*teamPerson]uint64 // with their marks
	stopped   map[*teamPerson]bool   // before the first reply
}

// twinReactions is the value of max-reactions in the twin's worlds.
const twinReactions = 2

func (tw *teamTwin) say(c *teamConv, p *teamPerson, s Send) *teamMessage {
	msg := &teamMessage{in: c, index: tw.at.Index, seq: c.last() + 1, time: tw.at.Time, date: tw.at.Date, author: p, text: s.Body, replyTo: s.ReplyTo,
		placement: s.Placement, mentions: map[*teamPerson]bool{}, reactors: map[string][]*teamPerson{},
		followers: map[*teamPerson]uint64{}, stopped: map[*teamPerson]bool{}}
	c.messages = append(c.messages, msg)
	if m := c.members[p]; m != nil {
		if own := c.writtenBy(p, m.read); len(own) > 32 {
			m.read = own[0].seq
		}
	}
	return msg
}

func (c *teamConv) writtenBy(p *teamPerson, after uint64) []*teamMessage {
	return slices.DeleteFunc(slices.Clone(c.messages[after:]), func(msg *teamMessage) bool { return msg.author != p })
}

func (tw *teamTwin) notice(c *teamConv, p *teamPerson) { tw.say(c, p, Send{}).notice = true }

func hasWord(text, word string) bool { return slices.Contains(strings.Fields(text), word) }

func reachesAll(text string) bool { return hasWord(text, "@channel") || hasWord(text, "@everyone") }

func addresses(text string, p *teamPerson) bool {
	return hasWord(text, "@"+p.Name) || reachesAll(text) || hasWord(text, "@here") && p.Online
}

// mention counts unless p is the author, or blocks the author. A direct conversation has no mentions.
func (msg *teamMessage) mention(p *teamPerson) {
	if msg.in.pair == nil && msg.in.members[p] != nil && p != msg.author && !p.blocks[msg.author] {
		msg.mentions[p] = true
	}
}

func (msg *teamMessage) mentionAddressed() {
	for other := range msg.in.members {
		if addresses(msg.text, other) {
			msg.mention(other)
		}
	}
}

func (tw *teamTwin) send(p *teamPerson, s Send) Code {
	var root *teamMessage
	if s.Placement != InConversation {
		var code Code
		if root, code = tw.root(p, Where{Name: s.To}, s.ReplyTo); code != OK {
			return code
		}
	}
	c, code := tw.findOwn(p, Where{Name: s.To})
	if code == NoSuchMessage {
		c, code = tw.begin(p, s)
	}
	switch {
	case code != OK:
		return code
	case c.pair != nil && p.blocks[c.partner(p)]:
		return Blocked
	case s.Body == "":
		return Empty
	case s.ReplyTo != 0 && (s.ReplyTo < c.first(p) || s.ReplyTo > c.last()):
		return NoSuchMessage
	}
	msg := tw.say(c, p, s)
	if msg.mentionAddressed(); root != nil {
		tw.reply(root, msg)
	} else if s.ReplyTo != 0 && !c.messages[s.ReplyTo-1].notice && !tw.blind {
		msg.mention(c.messages[s.ReplyTo-1].author)
	}
	return OK
}

// begin makes the direct conversation or the group of a first message.
func (tw *teamTwin) begin(p *teamPerson, s Send) (*teamConv, Code) {
	people, _ := tw.addressees(p, s.To)
	switch {
	case slices.ContainsFunc(people, func(other *teamPerson) bool { return p.blocks[other] }):
		return nil, Blocked
	case len(people) > 2 && slices.ContainsFunc(people, func(other *teamPerson) bool { return other.blocks[p] }):
		return nil, NotAllowed
	case s.Body == "":
		return nil, Empty
	case s.ReplyTo != 0:
		return nil, NoSuchMessage
	}
	var names []string
	for _, member := range people {
		names = append(names, member.Name)
	}
	c := tw.open(strings.Join(names, ","), people...)
	if c.group, c.private = len(people) > 2, len(people) > 2; !c.group {
		c.pair = []*teamPerson{people[0], people[len(people)-1]}
	}
	return c, OK
}

func (tw *teamTwin) reply(root, msg *teamMessage) {
	c := root.in
	start := func(p *teamPerson, mark uint64) {
		if _, follows := root.followers[p]; !follows {
			root.followers[p] = mark
		}
	}
	names := func(said *teamMessage, p *teamPerson) bool {
		return c.pair == nil && hasWord(said.text, "@"+p.Name) && !p.blocks[said.author]
	}
	for p := range c.members {
		if len(root.replies) == 0 && !root.stopped[p] && (c.pair != nil || p == root.author || names(root, p)) {
			start(p, root.seq)
		}
		if p == msg.author {
			start(p, msg.seq)
		} else if names(msg, p) {
			start(p, msg.seq-1)
		}
	}
	maps.DeleteFunc(root.followers, func(p *teamPerson, _ uint64) bool { return p.gone || c.members[p] == nil || c.first(p) > root.seq })
	root.replies = append(root.replies, msg)
	tw.touch(root)
}

func (tw *teamTwin) revise(p *teamPerson, e Edit, unsend bool) Code {
	c, code := tw.findOwn(p, e.In)
	if code == OK && !unsend {
		if code = c.refuseWriting(p); code == OK && e.Body == "" {
			code = Empty
		}
	}
	if code != OK {
		return code
	}
	msg, code := tw.subject(p, e.In, e.Seq)
	switch {
	case code != OK:
		return code
	case msg.author != p || msg.notice:
		return NotAllowed
	case tw.at.Time-msg.time >= 24*3600*second && !(unsend && tw.unsendAlways):
		return TooLate
	case msg.unsent:
		return Unsent
	case unsend:
		tw.takeBack(msg)
		return OK
	}
	tw.setText(msg, e.Body)
	msg.edited = tw.at.Index
	keeps := msg.replyTo != 0 && msg.placement == InConversation || hasWord(e.Body, "@here") && !reachesAll(e.Body)
	for other, m := range c.members {
		switch {
		case m.joined >= msg.seq: // an edit concerns only those who have been members since the message
		case addresses(e.Body, other):
			msg.mention(other)
		case !keeps:
			delete(msg.mentions, other)
		}
	}
	return OK
}

func (c *teamConv) refuseWriting(p *teamPerson) Code {
	switch {
	case c.archived:
		return NoSuchRoom
	case c.pair != nil && p.blocks[c.partner(p)]:
		return Blocked
	}
	return OK
}

func (tw *teamTwin) subject(p *teamPerson, in Where, seq uint64) (*teamMessage, Code) {
	switch c, code := tw.findOwn(p, in); {
	case code != OK:
		return nil, code
	case seq < c.first(p) || seq > c.last():
		return nil, NoSuchMessage
	case tw.blind:
		return nil, Retry
	default:
		return c.messages[seq-1], OK
	}
}

func (tw *teamTwin) publicSubject(p *teamPerson, in Where, seq uint64) (*teamMessage, Code) {
	msg, code := tw.subject(p, in, seq)
	if code != OK {
		return nil, code
	}
	if code = msg.in.refuseWriting(p); code == OK && !msg.hasText() {
		code = Unsent
	}
	return msg, code
}

func (tw *teamTwin) root(p *teamPerson, in Where, seq uint64) (*teamMessage, Code) {
	msg, code := tw.subject(p, in, seq)
	if code == OK && msg.placement != InConversation {
		return nil, IsReply
	}
	return msg, code
}

func (tw *teamTwin) touch(msg *teamMessage) { msg.changed, tw.changed = tw.at.Index, msg }

// twinEmoji gives each emoji that the twin knows its form without the selector.
var twinEmoji = map[string]string{"👍": "👍", "👍🏽": "👍🏽", "❤": "❤", "❤\ufe0f": "❤", twinCustomEmoji: twinCustomEmoji}

// twinCustomEmoji is one that only an import can put on a message first.
const twinCustomEmoji = ":party:"

func (tw *teamTwin) react(p *teamPerson, c React) Code {
	msg, code := tw.publicSubject(p, c.In, c.Seq)
	if code != OK {
		return code
	}
	key := twinEmoji[c.Emoji]
	switch by := msg.reactors[key]; {
	case key == "", key == twinCustomEmoji && len(by) == 0:
		return BadEmoji
	case slices.Contains(by, p) != c.Remove:
		return OK
	case c.Remove:
		msg.dropReaction(key, p)
	case len(by) > 0:
		msg.reactors[key] = append(by, p)
	case len(msg.emoji) >= twinReactions:
		return TooManyReactions
	default:
		msg.emoji, msg.reactors[key] = append(msg.emoji, c.Emoji), []*teamPerson{p}
	}
	tw.touch(msg)
	return OK
}

func (msg *teamMessage) dropReaction(key string, p *teamPerson) {
	msg.reactors[key] = slices.DeleteFunc(msg.reactors[key], func(other *teamPerson) bool { return other == p })
	msg.emoji = slices.DeleteFunc(msg.emoji, func(emoji string) bool { return len(msg.reactors[twinEmoji[emoji]]) == 0 })
}

func (tw *teamTwin) pin(p *teamPerson, c Pin) Code {
	msg, code := tw.publicSubject(p, c.In, c.Seq)
	if code == OK && c.Remove == (msg.pinnedBy != nil) {
		msg.pinnedBy = map[bool]*teamPerson{false: p}[c.Remove]
		tw.touch(msg)
	}
	return code
}

// end is the last message of a thread, which may be its root.
func (msg *teamMessage) end() *teamMessage {
	if len(msg.replies) == 0 {
		return msg
	}
	return msg.replies[len(msg.replies)-1]
}

func (tw *teamTwin) follow(p *teamPerson, c Follow) Code {
	root, code := tw.root(p, c.In, c.Seq)
	if code != OK {
		return code
	}
	switch _, follows := root.followers[p]; {
	case !c.Stop && !follows:
		root.followers[p], root.stopped[p] = root.end().seq, false
	case c.Stop && (follows || len(root.replies) == 0 && !root.stopped[p]):
		delete(root.followers, p)
		root.stopped[p] = true
	default:
		return OK
	}
	tw.touch(root)
	return OK
}

func (tw *teamTwin) markThread(p *teamPerson, c MarkThread) Code {
	root, code := tw.root(p, c.In, c.Root)
	if code != OK {
		return code
	}
	if mark, follows := root.followers[p]; follows && min(c.Seq, root.end().seq) > mark {
		root.followers[p] = min(c.Seq, root.end().seq)
		tw.touch(root)
	}
	return OK
}

// activity is what p sees of a message.
func (msg *teamMessage) activity(p *teamPerson) *Activity {
	a := &Activity{Changed: msg.changed, Replies: uint64(len(msg.replies))}
	for _, emoji := range msg.emoji {
		by := msg.reactors[twinEmoji[emoji]]
		r := Reaction{Emoji: emoji, Count: len(by), Mine: slices.Contains(by, p)}
		for _, other := range by {
			r.Names = append(r.Names, other.shown())
		}
		a.Reactions = append(a.Reactions, r)
	}
	if msg.pinnedBy != nil {
		a.PinnedBy = msg.pinnedBy.shown()
	}
	if a.Replies > 0 {
		a.LastReply, a.LastReplyDate = msg.end().seq, msg.end().date
	}
	a.Read, a.Following = msg.followers[p]
	listed := map[*teamPerson]bool{}
	for _, reply := range slices.Backward(msg.replies[max(len(msg.replies)-32, 0):]) {
		if !listed[reply.author] && len(listed) < 5 {
			listed[reply.author], a.Repliers = true, append(a.Repliers, reply.author.shown())
		}
		a.Unread += bit(a.Following && reply.seq > a.Read && reply.author != p)
	}
	return a
}

// readers are those who hear of what p does to a message, by uid.
func (msg *teamMessage) readers(p *teamPerson) (list []UID) {
	for other := range msg.in.members {
		if !other.gone && msg.in.first(other) <= msg.seq && (msg.in.pair == nil || !other.blocks[p]) {
			list = append(list, other.UID)
		}
	}
	slices.Sort(list)
	return list
}
