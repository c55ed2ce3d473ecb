package chat

import (
	"encoding/binary"
	"slices"
	"strings"
	"unicode/utf8"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
	"parley/core/checksum"
)

// Send says something to an account. ToUID, if not 0, is whom the sender means: a namesake
// gets nothing, the sender E_RECREATED. To may be "#room", or a group: "ada,bob". ToUID is then the conversation's id.
type Send struct {
	To      string
	ToUID   UID
	Body    string
	ReplyTo uint64

	Placement Placement // unless it is InConversation, the message is a reply in the thread of message ReplyTo

	Files FileIDs // stored ones that the sender has uploaded. Body must name them: see WithFiles

	Blocks EncodedBlocks // buttons, which only a bot may send
}

func (c Send) info() Info {
	info := Info{
		Kind: 6, Name: "send", Level: FirstLevel, From: FromAccounts, Rate: Writing,
		Bytes: len(c.Body) + len(c.Blocks), In: Where{Name: c.To}, Account: c.To,
	}
	if c.ReplyTo != 0 && (IsRoom(c.To) || IsGroup(c.To)) { // it mentions whom it answers
		info.Seq, info.NeedsMessage = c.ReplyTo, true
	}
	if c.Placement != InConversation {
		info.Level, info.Seq, info.NeedsMessage, info.NeedsActivity = Teams, c.ReplyTo, true, true
	}
	if c.Files != "" {
		info.Level = Teams
	}
	if c.Blocks != "" {
		info.Level = c.Blocks.level()
	}
	if !c.Placement.Known() {
		info.From = 0 // no replica could read it from the log
	}
	return info
}

// These bits are added to the byte of the placement if a list of files, or blocks, follow it.
const (
	filesFollow  = 4
	blocksFollow = 8
)

func (c Send) appendTo(b []byte) []byte {
	b = codec.AppendNumber(codec.AppendText(codec.AppendNumber(codec.AppendText(b, c.To), uint64(c.ToUID)), c.Body), c.ReplyTo)
	b = codec.AppendOptionalByte(b, byte(c.Placement)|byte(filesFollow*bit(c.Files != "")|blocksFollow*bit(c.Blocks != "")))
	if c.Files != "" {
		b = codec.AppendText(b, string(c.Files))
	}
	if c.Blocks != "" {
		b = codec.AppendText(b, string(c.Blocks))
	}
	return b
}

// fields uses the hand-written encoding, which AppendCommand and State.Decode call directly because it allocates nothing.
func (c Send) fields(v *codec.Visitor) Command {
	if v.IsDecoding() {
		return readSend(&v.In)
	}
	v.Out = c.appendTo(v.Out)
	return c
}

func readSend(r *codec.Reader) Send {
	c := Send{To: r.Text(), ToUID: UID(r.Number()), Body: r.Text(), ReplyTo: r.Number()}
	last := r.OptionalByte(byte(InBoth) | filesFollow | blocksFollow)
	c.Placement = Placement(last &^ (filesFollow | blocksFollow))
	if last&filesFollow != 0 {
		c.Files = FileIDs(r.NonEmptyText())
	}
	if last&blocksFollow != 0 {
		c.Blocks = EncodedBlocks(r.NonEmptyText())
	}
	if !c.Placement.Known() {
		r.Fail(codec.ErrNotCanonical)
	}
	return c
}

func (c Send) apply(s *State, x execution) {
	if c.Blocks != "" {
		sendWithBlocks(s, x, c)
		return
	}
	if c.Files != "" {
		s.files.sendFiles(x, c)
		return
	}
	if c.Placement != InConversation {
		s.sendReply(x, &c)
		return
	}
	s.send(x.at, x.device, &c, x.out)
	s.mentionQuoted(x)
}

// conversation is a direct conversation: of two accounts, or of one with itself.
type conversation struct {
	id      ConversationID
	members [2]*account // by uid; the same twice for a conversation with oneself
	last    uint64      // number of its last message
	chain   Chain       // of its last message
	sides   [2]side     // what differs between the members; with oneself only the first counts
	places  []byte      // where its last messages are: see thread.go
	dirty   bool

	// These come with level Rooms.
	edited  bool         // some message has a row in the edit table
	authors uint64       // a 1, then the side that wrote each of the last messages: see noteAuthor. 0: none
	marks   *[2]readMark // by side, without those messages; nil: never written

	active *active     // nil: no message has an activity
	erased *erasedPart // nil: it has its first message
}

// side is one member's part in a conversation.
type side struct {
	// delivered is how far the member's devices have stored the messages. It only grows.
	// Invariant: delivered ≤ last.
	delivered uint64
	// deferred, if not 0, is the first message that found the member's feed full. All from there to
	// the last one wait: whoever has a full feed gets nothing, and only the own messages are not
	// refused.
	deferred uint64
}

func pairOf(a, b UID) [2]UID { return [2]UID{min(a, b), max(a, b)} }

func (c *conversation) side(a *account) *side {
	if c.members[0] == a {
		return &c.sides[0]
	}
	return &c.sides[1]
}

// partner is the other member, a itself in a conversation with oneself.
func (c *conversation) partner(a *account) *account {
	if c.members[0] == a {
		return c.members[1]
	}
	return c.members[0]
}

func (c *conversation) uids() [2]UID { return [2]UID{c.members[0].uid, c.members[1].uid} }

// send says something to an account: a message row, and one event for every member.
func (s *State) send(at Stamp, d *device, c *Send, out *Outcome) {
	if at.Level >= Rooms && IsRoom(c.To) {
		s.sendToRoom(at, d.owner, c, out)
		return
	}
	if at.Level >= Teams && IsGroup(c.To) {
		s.rooms.sendToGroup(at, d.owner, *c, out)
		return
	}
	from, to := d.owner, s.seen(d.owner, c.To)
	if out.Result = s.refuseSend(at, from, to, c); out.Result.Code != OK {
		return
	}
	conv := s.conversation(at, from, to)
	out.said = s.say(at, conv, from, c)
	m := &out.said
	s.place(conv, at.Index, out)
	if s.level >= Rooms {
		s.noteAuthor(conv, from)
	}
	out.Message = m
	out.Effects = append(out.Effects, s.insertMessage(m))
	e := Event{Kind: MessageEvent, Index: at.Index, Conversation: conv.id, From: m.Seq, To: m.Seq}
	if from.queued() < s.queueLimit() {
		s.tell(from, e, out)
	} else {
		s.postpone(conv, from)
	}
	if to != from && !to.blocks(from) {
		s.tell(to, e, out)
	}
	out.Result = Result{
		Conversation: conv.id, Members: conv.uids(), Seq: m.Seq, Date: m.Date, Chain: m.Chain,
		Sent: to.holder() != nil, Recreated: conv.recreated(from, m.Seq),
	}
	noteSuspended(at, to, &out.Result)
	mentionPartner(s, at, view{viewer: from, thread: conv}, m, nil, out)
}

// noteSuspended tells the sender of a message that one of its recipients cannot read it.
func noteSuspended(at Stamp, to *account, r *Result) {
	if !to.suspended || at.Level < Upkeep || r.Code != OK {
		return
	}
	if r.Label != "" {
		r.Label += ","
	}
	r.Label += to.name
}

// recipient is the account now called name, nil if there is none.
func (s *State) recipient(name string) *account { return s.names[chars.Fold(name)] }

func (s *State) refuseSend(at Stamp, from, to *account, c *Send) Result {
	switch {
	case to == nil:
		return Result{Code: NoSuchUser}
	case c.ToUID != 0 && c.ToUID != to.uid:
		return Result{Code: Recreated, Recreated: to.recreated}
	case from.blocks(to):
		return Result{Code: Blocked}
	}
	if code := s.refuseBody(c.Body); code != OK {
		return Result{Code: code}
	}
	conv, room := s.pairs[pairOf(from.uid, to.uid)], s.queueLimit()
	if at.Level >= InboxIsKept {
		if c.ReplyTo != 0 && (conv == nil || c.ReplyTo > conv.last || c.ReplyTo <= conv.erasedPart().through) {
			return Result{Code: NoSuchMessage}
		}
		if conv != nil && conv.last-conv.side(to).delivered > room/little {
			room -= room / reserved
		}
	}
	if share := max(s.queueLimit()/2, leastShare); at.Level >= Teams && s.settings.SendPerSec != 0 &&
		conv != nil && conv.last-conv.side(to).delivered >= share {
		room = min(room, share)
	}
	if to.queued() >= room {
		return Result{Code: QueueFull}
	}
	return Result{}
}

// One part in so many of a queue is reserved for those who have little in it, so that nobody can close it to all others. Little
// is at most one message in so many of its places that are not delivered: a hundred people find room in the reserve.
const (
	reserved = 10
	little   = 1000
)

// One sender may fill half of a queue, so that others can send more than a little. A short queue is not divided: leastShare
// messages always pass this rule.
const leastShare = 1000

func (s *State) refuseBody(body string) Code {
	switch {
	case body == "":
		return Empty
	case !validText(body):
		return BadText
	case len(body) > s.settings.MaxBody:
		return TooLarge
	}
	return OK
}

func validText(text string) bool { return strings.IndexByte(text, 0) < 0 && utf8.ValidString(text) }

// conversation finds or opens the conversation of two accounts.
func (s *State) conversation(at Stamp, a, b *account) *conversation {
	pair := pairOf(a.uid, b.uid)
	if c := s.pairs[pair]; c != nil {
		return c
	}
	c := &conversation{id: ConversationID(at.Index), members: [2]*account{a, b}}
	if a.uid > b.uid {
		c.members = [2]*account{b, a}
	}
	s.addConversation(c)
	return c
}

// addConversation enters c into the indexes. Ids grow, except that an imported one has its id from when its import began.
func (s *State) addConversation(c *conversation) {
	s.conversations = insert(s.conversations, c, c.id, compareConversation)
	s.byID[c.id] = c
	s.pairs[c.uids()] = c
	for i, a := range c.members {
		if i == 1 && a == c.members[0] || a.ended != 0 {
			continue
		}
		a.conversations = insert(a.conversations, c, c.id, compareConversation)
		if c.side(a).deferred != 0 {
			a.editExtras().deferred = append(a.extras().deferred, c)
		}
	}
}

// say numbers a message and chains it.
func (s *State) say(at Stamp, conv *conversation, from *account, c *Send) Message {
	conv.last++
	s.chained = appendLink(s.chained[:0], conv.chain, conv.last, from.uid, c.Body)
	conv.chain = checksum.Of(s.chained).Bytes()
	if side := conv.side(from); at.Level >= OwnIsDelivered && side.delivered == conv.last-1 {
		side.delivered = conv.last
	}
	s.touchConversation(conv)
	return Message{
		Index: at.Index, Conversation: conv.id, Seq: conv.last, Author: from.uid,
		Time: at.Time, Date: at.Date, Body: c.Body, ReplyTo: c.ReplyTo, Chain: conv.chain, Placement: c.Placement, Program: from.program,
	}
}

// Next is the chain after one more message: the checksum of the chain so far (16 bytes, zero at the
// start), seq and author (8 bytes each, big-endian) and the body.
func (c Chain) Next(seq uint64, author UID, body string) Chain {
	return checksum.Of(appendLink(nil, c, seq, author, body)).Bytes()
}

func appendLink(b []byte, c Chain, seq uint64, author UID, body string) []byte {
	b = append(b, c[:]...)
	b = binary.BigEndian.AppendUint64(b, seq)
	b = binary.BigEndian.AppendUint64(b, uint64(author))
	return append(b, body...)
}

// recreated is what is recorded with the first message: the date at which an earlier bearer of the partner's name ended; if
// there is none, of the member's own. Warning leaves that one out.
func (c *conversation) recreated(viewer *account, seq uint64) int64 {
	if seq != 1 {
		return 0
	}
	if p := c.partner(viewer); p.recreated != 0 {
		return p.recreated
	}
	return viewer.recreated
}

// postpone leaves a message out of its author's full feed until there is space.
func (s *State) postpone(c *conversation, a *account) {
	side := c.side(a)
	if side.deferred != 0 {
		return
	}
	side.deferred = c.last
	i, _ := slices.BinarySearchFunc(a.extras().deferred, c.id, compareConversation)
	a.editExtras().deferred = slices.Insert(a.extras().deferred, i, c)
}
