package chat

import (
	"cmp"
	"strings"

	"parley/core/chat/internal/codec"
)

// A slash command works in conversations that its bot isn't in, so the bot's response can't rely on its own membership.
// It relies on that of the user instead. A response may come long after the interaction's record has expired, so the
// server that accepts it vouches for the interaction, which is why a bot's device can't send these commands.

// Respond is a bot's command to show a private reply to a member of a conversation, or to replace or delete one. The ID
// of a new reply is the command's log index.
type Respond struct {
	User   UID
	In     ConversationID
	Thread uint64
	// Trigger is the user's interaction in that conversation. If it is 0, the bot must be a member too.
	Trigger uint64
	// Item is the reply to replace, instead of the fields above. An empty Body deletes it.
	Item   uint64
	Body   string
	Blocks EncodedBlocks
}

func (c Respond) info() Info {
	return Info{Kind: 167, Name: "respond", Level: LevelPrivateItems, From: FromPosts, Rate: Writing,
		Bytes: len(c.Body) + len(c.Blocks), Quiet: true}
}

func (c Respond) fields(v *codec.Visitor) Command {
	v.Number(&c.User)
	v.Number(&c.In)
	v.Number(&c.Thread, &c.Trigger, &c.Item)
	v.Text(&c.Body)
	v.Text(&c.Blocks)
	return c
}

func (c Respond) apply(s *State, x execution) {
	ps := &s.privateItems
	r, code := c.target(s, x)
	if code == OK && c.Item != 0 && c.Body == "" {
		s.interactions.cancelClicksOnReply(r.ID)
		ps.remove(r, x.out)
		return
	}
	if x.out.Result.Code = cmp.Or(code, s.refuseBody(c.Body), c.Blocks.refuseIfInvalid(x.caller())); x.out.Result.Code != OK {
		return
	}
	s.interactions.cancelClicksOnReply(r.ID)
	r.Version = x.at.Index
	r.Text = strings.Clone(c.Body)
	r.Blocks = EncodedBlocks(strings.Clone(string(c.Blocks)))
	r.Seen = false
	ps.put(r, x.out)
}

// target returns the reply that the command changes, or a new one without content.
func (c Respond) target(s *State, x execution) (r privateRecord, code Code) {
	bot := x.caller()
	if c.Item != 0 {
		if r, _ = s.privateItems.findOwn(bot.uid, c.Item); r.Kind != PrivateReply {
			return r, ItemGone
		}
		return r, OK
	}
	v, code := viewOfRecipient(s, c.User, c.In, c.Thread)
	if code != OK {
		return r, code
	} else if c.Trigger == 0 && !s.canReadMessage(bot, c.In, 0) {
		return r, NotMember
	}
	return privateRecord{user: c.User, time: x.at.Time, PrivateItem: PrivateItem{
		ID: x.at.Index, Kind: PrivateReply, Bot: bot.uid, Date: x.at.Date,
		Conversation: c.In, Thread: c.Thread, After: v.thread.last, Trigger: c.Trigger,
	}}, OK
}

// LastReplyTo returns the ID of a bot's newest private reply to an interaction, or 0.
func (ps *PrivateItems) LastReplyTo(bot UID, trigger uint64) uint64 {
	for i := len(ps.records) - 1; i >= 0 && ps.records[i].ID > trigger; i-- {
		if r := &ps.records[i]; r.Kind == PrivateReply && r.Bot == bot && r.Trigger == trigger {
			return r.ID
		}
	}
	return 0
}

// viewOfRecipient returns the conversation of a response, as the user to whom it responds sees it.
func viewOfRecipient(s *State, user UID, in ConversationID, thread uint64) (view, Code) {
	a := s.byUID(user)
	if in == 0 || !s.canReadMessage(a, in, 0) || a.program {
		return view{}, NotMember
	}
	v, _ := s.view(a, Where{ID: in})
	if thread != 0 && !v.canReadSeq(thread) {
		return v, NoSuchMessage
	}
	return v, v.refuseIfReadOnly()
}

// RespondPublicly is a bot's command to post a message in response to an interaction, where its user may post. The bot
// need not be a member of the room, but the conversation can't be a DM.
type RespondPublicly struct {
	User   UID
	In     ConversationID
	Thread uint64
	Body   string
	// EchoOf is a slash command that the bot has claimed but not acknowledged, or 0. If it is set, Body is what the user
	// typed, and is posted as their own message. That also works in a DM.
	EchoOf uint64
}

func (c RespondPublicly) info() Info {
	return Info{Kind: 168, Name: "respondpublicly", Level: LevelPrivateItems, From: FromPosts, Rate: Writing,
		Bytes: len(c.Body), In: Where{ID: c.In}, Seq: c.Thread, NeedsMessage: c.Thread != 0, NeedsActivity: c.Thread != 0}
}

func (c RespondPublicly) fields(v *codec.Visitor) Command {
	v.Number(&c.User)
	v.Number(&c.In)
	v.Number(&c.Thread, &c.EchoOf)
	v.Text(&c.Body)
	return c
}

// AsSend returns the message as its user would send it, or the zero value if the user can't see the conversation.
func (c RespondPublicly) AsSend(s *State) Send {
	sum, code := s.Describe(c.User, Where{ID: c.In})
	if code != OK || c.In == 0 {
		return Send{}
	}
	send := c.message()
	send.To = sum.Name
	return send
}

func (c RespondPublicly) message() Send {
	if c.Thread == 0 {
		return Send{Body: c.Body}
	}
	return Send{Body: c.Body, ReplyTo: c.Thread, Placement: InThread}
}

func (c RespondPublicly) apply(s *State, x execution) {
	bot := x.caller()
	v, code := viewOfRecipient(s, c.User, c.In, c.Thread)
	x.device = &device{owner: v.viewer}
	switch {
	case code != OK:
		x.out.Result.Code = code
	case v.viewer.suspended:
		x.out.Result.Code = NotMember
	case c.EchoOf != 0 && !s.interactions.mayEcho(bot.uid, c):
		x.out.Result.Code = InteractionExpired
	case c.EchoOf != 0:
		c.AsSend(s).apply(s, x)
	case v.room == nil:
		x.out.Result.Code = NotMember
	case c.Thread == 0 && s.rooms.mayOnlyReply(v.viewer, v.room):
		x.out.Result = Result{Code: NotAllowed, Label: OwnersOnlyLabel}
	default:
		c.post(s, x, bot, v.room)
	}
}

// post adds the bot's message to a room. The caller of x is the user.
func (c RespondPublicly) post(s *State, x execution, bot *account, r *room) {
	var root *activityTarget
	x.out.Result.Code = s.refuseBody(c.Body)
	if c.Thread != 0 && x.out.Result.Code == OK {
		root, x.out.Result = s.findRootForReply(x, Where{ID: c.In}, c.Thread)
	}
	if x.out.Result.Code != OK {
		return
	}
	s.postToRoom(x.at, r, bot, Message{Body: c.Body, ReplyTo: c.Thread, Placement: c.message().Placement}, x.out)
	s.recordMentions(x.at, r, bot, x.out)
	if root != nil {
		x.device = &device{owner: bot}
		s.updateFollowers(x, root, x.out.Message)
		s.saveReply(x, root, x.out.Message)
	}
}
