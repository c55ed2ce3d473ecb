package wire

import (
	"errors"
	"fmt"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
)

// EncodeReply makes an answer ready to be sent; leader is the address of r.Leader, if known.
func EncodeReply(r *replica.Reply, leader string) *Reply {
	w := &Reply{
		Id: r.ID, Class: Class(r.Class), Code: r.Code, Epoch: r.Pos.Epoch, Index: uint64(r.Pos.Index),
		Leader: uint64(r.Leader), LeaderAddress: leader,
		AfterMs: r.AfterMs, Expected: r.Expected, Replayed: r.Replayed, Why: r.Why, Name: r.Name, Check: r.Check,
	}
	if r.Result != (chat.Result{}) {
		w.Result = encodeResult(&r.Result)
	}
	if r.Page != nil {
		w.Page = &Page{Names: clone(r.Page.Names), More: r.Page.More}
	}
	if r.Found != nil {
		w.Found = encodeFound(r.Found)
	}
	if r.Listing != nil {
		w.Listing = encodeListing(r.Listing)
	}
	if r.Invites != nil {
		w.Invites = EncodeInviteList(*r.Invites)
	}
	w.Devices, w.Accounts = encodeDevices(r.Devices), EncodeAccounts(r.Accounts)
	w.Rooms, w.Settings = EncodeRooms(r.Rooms), EncodeSettings(r.Settings)
	w.People, w.Notify = encodePeople(r.People), encodeNotifyState(r.Notify)
	w.Erased, w.Preview = encodeErased(r.Erased), encodePreview(r.Preview)
	w.Choices = encodeChoices(r.Choices)
	w.Emoji = encodeEmojiList(r.Emoji)
	w.SlashCommands = EncodeSlashCommands(r.SlashCommands)
	w.PrivateItems = encodePrivateList(r.PrivateItems)
	w.Email = encodeEmailState(r.Email)
	w.MailFailures = EncodeMailFailures(r.MailFailures)
	w.Factors = encodeFactors(r.Factors)
	w.Reports, w.Actions = encodeReports(r.Reports), encodeActions(r.Actions)
	w.UserGroups = encodeUserGroups(r.UserGroups)
	w.Hooks = encodeHooks(r.Hooks)
	w.Belongings = encodeBelongings(r.Belongings)
	w.Stopped = encodeStopList(r.Stopped)
	w.Scheduled = encodeScheduledList(r.Scheduled)
	if r.Thread != nil {
		w.Thread = encodeThread(r.Thread)
	}
	if id := r.Identity; id != nil {
		w.Identity = &Identity{
			Linked: id.Linked, MustLink: id.MustLink, NoPassword: id.NoPassword, MustEnrol: id.MustEnrol,
			Uid: uint64(id.UID), Name: id.Name, Epoch: id.Epoch, Label: id.Label,
			Cursor: id.Cursor, Queued: id.Queued, Admin: id.Admin, Guest: id.Guest, Bot: id.Bot,
		}
	}
	return w
}

// DecodeReply reads an answer, and the address of the leader it names.
func DecodeReply(w *Reply) (r replica.Reply, leader string, err error) {
	r = replica.Reply{
		ID: w.GetId(), Class: session.Class(w.GetClass()), Code: w.GetCode(),
		Pos: pos(w.GetEpoch(), w.GetIndex()), Leader: raft.ID(w.GetLeader()),
		AfterMs: w.GetAfterMs(), Expected: w.GetExpected(), Replayed: w.GetReplayed(), Why: w.GetWhy(),
		Name: w.GetName(), Check: w.GetCheck(),
	}
	if w.GetClass() < Class_CLASS_UNKNOWN || w.GetClass() > Class_CLASS_NOT_APPLIED {
		return replica.Reply{}, "", fmt.Errorf("reply %d: class %d is not known", r.ID, w.GetClass())
	}
	if err = code(r.Code); err == nil {
		err = text("leader address", w.GetLeaderAddress())
	}
	if err == nil {
		err = errors.Join(text("reason", r.Why), text("name", r.Name))
	}
	if err == nil && w.Result != nil {
		r.Result, err = decodeResult(w.Result)
	}
	if err == nil && w.Page != nil {
		r.Page, err = decodePage(w.Page)
	}
	if err == nil && w.Found != nil {
		r.Found, err = decodeFound(w.Found)
	}
	if err == nil && w.Listing != nil {
		r.Listing, err = decodeListing(w.Listing)
	}
	if err == nil && w.Invites != nil {
		r.Invites = &replica.InviteList{}
		*r.Invites, err = DecodeInviteList(w.Invites)
	}
	if err == nil {
		err = decodeLists(w, &r)
	}
	if err == nil && w.Stopped != nil {
		r.Stopped, err = decodeStopList(w.Stopped)
	}
	if err == nil && w.Notify != nil {
		r.Notify, err = decodeNotifyState(w.Notify)
	}
	if err == nil && w.SlashCommands != nil {
		r.SlashCommands, err = DecodeSlashCommands(w.SlashCommands)
	}
	if err == nil && w.PrivateItems != nil {
		r.PrivateItems, err = decodePrivateList(w.PrivateItems)
	}
	if err == nil && w.Thread != nil {
		r.Thread, err = decodeThread(w.Thread)
	}
	if err == nil && w.Identity != nil {
		r.Identity, err = decodeIdentity(w.Identity)
	}
	if err != nil {
		return replica.Reply{}, "", fmt.Errorf("reply %d: %w", w.GetId(), err)
	}
	return r, w.GetLeaderAddress(), nil
}

// code refuses what no error code looks like: codes are shown to people as they are.
func code(s string) error {
	if len(s) > 64 {
		return fmt.Errorf("code: %d bytes, at most 64", len(s))
	}
	for i := range len(s) {
		if c := s[i]; (c < 'A' || c > 'Z') && c != '_' {
			return fmt.Errorf("code: byte %#x in it", c)
		}
	}
	return nil
}

func encodeResult(r *chat.Result) *Result {
	return &Result{
		Code: string(r.Code), Uid: uint64(r.UID), Recreated: r.Recreated, Epoch: r.Epoch, Cursor: r.Cursor,
		Queued: r.Queued, Label: r.Label, Since: r.Since, Conversation: uint64(r.Conversation),
		MemberA: uint64(r.Members[0]), MemberB: uint64(r.Members[1]), Seq: r.Seq, Date: r.Date,
		Chain: short(r.Chain), Sent: r.Sent, Discarded: r.Discarded, Unreached: r.Unreached, UnreachedCount: r.UnreachedCount,
	}
}

func decodeResult(w *Result) (chat.Result, error) {
	r := chat.Result{
		Code: chat.Code(w.GetCode()), UID: chat.UID(w.GetUid()), Recreated: w.GetRecreated(),
		Epoch: w.GetEpoch(), Cursor: w.GetCursor(), Queued: w.GetQueued(), Label: w.GetLabel(),
		Since: w.GetSince(), Conversation: chat.ConversationID(w.GetConversation()),
		Members: members(w.GetMemberA(), w.GetMemberB()), Seq: w.GetSeq(), Date: w.GetDate(),
		Sent: w.GetSent(), Discarded: w.GetDiscarded(), Unreached: w.GetUnreached(), UnreachedCount: w.GetUnreachedCount(),
	}
	if err := code(w.GetCode()); err != nil {
		return chat.Result{}, fmt.Errorf("result: %w", err)
	}
	if err := errors.Join(text("label", r.Label), text("who is not reached", r.Unreached)); err != nil {
		return chat.Result{}, err
	}
	if err := fill("result chain", r.Chain[:], w.GetChain()); err != nil {
		return chat.Result{}, err
	}
	return r, nil
}

func decodePage(w *Page) (*replica.Page, error) {
	if err := atMost("names", len(w.GetNames()), MaxPage); err != nil {
		return nil, err
	}
	for _, name := range w.GetNames() {
		if err := text("name", name); err != nil {
			return nil, err
		}
	}
	return &replica.Page{Names: clone(w.GetNames()), More: w.GetMore()}, nil
}

func encodeThread(t *replica.Thread) *Thread {
	w := &Thread{
		Conversation: uint64(t.Conversation), MemberA: uint64(t.Members[0]), MemberB: uint64(t.Members[1]),
		NameA: t.Names[0], NameB: t.Names[1], Last: t.Last, Messages: make([]*Message, len(t.Messages)),
		Room: t.Room, First: t.First, Authors: clone(t.Authors), Namesake: t.Namesake, More: t.More,
	}
	if t.Room != "" && t.Names == [2]string{} {
		w.NameA, w.NameB = upgradeName, upgradeName
	}
	for i := range t.Messages {
		w.Messages[i] = encodeMessage(&t.Messages[i])
	}
	return w
}

func decodeThread(w *Thread) (*replica.Thread, error) {
	t := &replica.Thread{
		Conversation: chat.ConversationID(w.GetConversation()), Members: members(w.GetMemberA(), w.GetMemberB()),
		Names: [2]string{w.GetNameA(), w.GetNameB()}, Last: w.GetLast(),
		Room: w.GetRoom(), First: w.GetFirst(), Authors: clone(w.GetAuthors()), Namesake: w.GetNamesake(), More: w.GetMore(),
	}
	if t.Room != "" && t.Names == [2]string{upgradeName, upgradeName} {
		t.Names = [2]string{}
	}
	if err := atMost("messages", len(w.GetMessages()), MaxPage); err != nil {
		return nil, err
	}
	if err := errors.Join(names(t.Names), checkAuthors(w)); err != nil {
		return nil, err
	}
	for _, m := range w.GetMessages() {
		message, err := decodeMessage(m)
		if err != nil {
			return nil, err
		}
		t.Messages = append(t.Messages, message)
	}
	return t, nil
}

func names(pair [2]string) error {
	for _, name := range pair {
		if err := text("member name", name); err != nil {
			return err
		}
	}
	return nil
}

func decodeIdentity(w *Identity) (*chat.Identity, error) {
	id := &chat.Identity{
		Linked: w.GetLinked(), MustLink: w.GetMustLink(), NoPassword: w.GetNoPassword(), MustEnrol: w.GetMustEnrol(),
		UID: chat.UID(w.GetUid()), Name: w.GetName(), Epoch: w.GetEpoch(), Label: w.GetLabel(),
		Cursor: w.GetCursor(), Queued: w.GetQueued(), Admin: w.GetAdmin(), Guest: w.GetGuest(), Bot: w.GetBot(),
	}
	if err := text("name", id.Name); err != nil {
		return nil, err
	}
	return id, text("label", id.Label)
}

func encodeMessage(m *chat.Message) *Message {
	return &Message{
		Index: m.Index, Conversation: uint64(m.Conversation), Seq: m.Seq, Author: uint64(m.Author),
		Time: m.Time, Date: m.Date, Body: []byte(shownBody(m)), ReplyTo: m.ReplyTo, Chain: short(m.Chain),
		Notice: m.Notice, Edited: m.Edited, Unsent: m.Unsent(), Placement: Placement(m.Placement), Activity: encodeActivity(m.Activity),
		Files: encodeAttachments(m.Files), RemovedBy: m.RemovedBy, AuthorErased: m.AuthorErased, Program: m.Program,
		Mention: Mention(m.Mention), MentionedAs: m.MentionedAs, Blocks: encodeBlocks(m.Blocks),
	}
}

// shownBody is what a client shows that does not know Message.unsent.
func shownBody(m *chat.Message) string {
	switch {
	case m.Body != "":
		return m.Body
	case m.RemovedBy != "":
		return "[removed by " + m.RemovedBy + "]"
	case m.AuthorErased:
		return "[erased]"
	}
	return "[taken back]"
}

func decodeMessage(w *Message) (chat.Message, error) {
	m := chat.Message{
		Index: w.GetIndex(), Conversation: chat.ConversationID(w.GetConversation()), Seq: w.GetSeq(),
		Author: chat.UID(w.GetAuthor()), Time: w.GetTime(), Date: w.GetDate(), Body: string(w.GetBody()),
		ReplyTo: w.GetReplyTo(), Notice: w.GetNotice(), Edited: w.GetEdited(), Placement: chat.Placement(enumByte(w.GetPlacement())),
		RemovedBy: w.GetRemovedBy(), AuthorErased: w.GetAuthorErased(), Program: w.GetProgram(),
		Mention: decodeMention(w.GetMention()), MentionedAs: w.GetMentionedAs(),
	}
	if w.GetUnsent() {
		m.Body = ""
	}
	var err, bad, badBlocks error
	m.Blocks, badBlocks = decodeBlocks(w.GetBlocks())
	m.Activity, err = decodeActivity(w.GetActivity())
	m.Files, bad = decodeAttachments(w.GetFiles())
	badText := errors.Join(text("who removed it", m.RemovedBy), text("user groups", m.MentionedAs))
	return m, errors.Join(err, bad, badBlocks, badText, fill("message chain", m.Chain[:], w.GetChain()))
}

// EncodeAttached makes the grant of a feed ready to be sent.
func EncodeAttached(a *replica.Attached) *Attached {
	return &Attached{
		Sub: a.Sub, Uid: uint64(a.UID), DeviceEpoch: a.Epoch, After: a.After,
		Epoch: a.Pos.Epoch, Index: uint64(a.Pos.Index), Check: a.Check,
	}
}

// DecodeAttached reads the grant of a feed.
func DecodeAttached(w *Attached) replica.Attached {
	return replica.Attached{
		Sub: w.GetSub(), UID: chat.UID(w.GetUid()), Epoch: w.GetDeviceEpoch(), After: w.GetAfter(),
		Pos: pos(w.GetEpoch(), w.GetIndex()), Check: w.GetCheck(),
	}
}

// EncodePush makes an event of a feed ready to be sent.
func EncodePush(p *replica.Push) *Push { return new(PushEncoder).Encode(p) }

// decodeMention takes an answer of a later version as none, so that the reader goes by the text.
func decodeMention(w Mention) chat.Mention {
	if w != Mention_MENTION_NO && w != Mention_MENTION_YES {
		return chat.MentionUntold
	}
	return chat.Mention(w)
}

// PushEncoder is EncodePush for many: pushes that share a message also share its copy. It keeps the last few, because the readers of
// one message take turns with their copies: mentioned or not, and through which user groups.
type PushEncoder struct {
	recent [4]struct {
		message *chat.Message
		encoded *Message
	}
}

func (enc *PushEncoder) message(m *chat.Message) *Message {
	for _, known := range enc.recent {
		if known.message == m {
			return known.encoded
		}
	}
	copy(enc.recent[1:], enc.recent[:])
	newest := &enc.recent[0]
	newest.message = m
	newest.encoded = encodeMessage(m)
	return newest.encoded
}

// Encode makes p ready to be sent. Its message must not change afterwards.
func (enc *PushEncoder) Encode(p *replica.Push) *Push {
	if !p.IsEvent() {
		return encodeLivePush(p)
	}
	e := p.Event
	w := &Push{
		Sub: p.Sub, Epoch: p.Pos.Epoch, Index: uint64(p.Pos.Index), Check: p.Check,
		MemberA: uint64(p.Members[0]), MemberB: uint64(p.Members[1]),
		NameA: p.Names[0], NameB: p.Names[1], Recreated: p.Recreated, Room: p.Room, Author: p.Author,
		Event: &Event{
			Account: uint64(e.Account), N: e.N, Kind: EventKind(e.Kind), Index: e.Index,
			Conversation: uint64(e.Conversation), From: e.From, To: e.To, Said: e.Said,
			Actor: uint64(e.Actor), Emoji: e.Emoji, NewMention: e.NewMention, Date: e.Date,
		},
		Interaction: encodeInteraction(p.Interaction),
	}
	if p.Message != nil {
		w.Message = enc.message(p.Message)
	}
	return w
}

// DecodePush reads an event of a feed. With ErrUnknown it gives only its place: an event of kind 0, whose number is 0 too if the
// push is no event.
func DecodePush(w *Push) (replica.Push, error) {
	isSignal := w.GetNotifyChanged() || w.GetErased() || w.GetUserGroupsChanged()
	if w.GetRead() != nil || w.GetActivity() != nil || w.GetTypist() != nil || isSignal {
		return decodeLivePush(w)
	}
	e := w.GetEvent()
	p := replica.Push{
		Sub: w.GetSub(), Pos: pos(w.GetEpoch(), w.GetIndex()), Check: w.GetCheck(),
		Members: members(w.GetMemberA(), w.GetMemberB()), Names: [2]string{w.GetNameA(), w.GetNameB()},
		Recreated: w.GetRecreated(), Room: w.GetRoom(), Author: w.GetAuthor(),
		Event: chat.Event{
			Account: chat.UID(e.GetAccount()), N: e.GetN(), Kind: chat.EventKind(e.GetKind()), Index: e.GetIndex(),
			Conversation: chat.ConversationID(e.GetConversation()), From: e.GetFrom(), To: e.GetTo(), Said: e.GetSaid(),
			Actor: chat.UID(e.GetActor()), Emoji: e.GetEmoji(), NewMention: e.GetNewMention(), Date: e.GetDate(),
		},
		Interaction: decodeInteraction(w.GetInteraction()),
	}
	if err := checkPush(w); err != nil {
		place := replica.Push{}
		if errors.Is(err, ErrUnknown) {
			place = replica.Push{Sub: p.Sub, Pos: p.Pos, Check: p.Check, Event: chat.Event{Account: p.Event.Account, N: p.Event.N, Index: p.Event.Index}}
		}
		return place, fmt.Errorf("event %d of feed %d: %w", e.GetN(), w.GetSub(), err)
	}
	if w.Message != nil {
		m, err := decodeMessage(w.Message)
		if err != nil {
			return replica.Push{}, err
		}
		p.Message = &m
	}
	return p, nil
}

func checkPush(w *Push) error {
	kind := w.GetEvent().GetKind()
	switch {
	case uint32(kind) > 255 || chat.EventKind(kind).Level() == 0:
		return unknown("kind %d is not known", kind)
	case (kind == EventKind_EVENT_KIND_MESSAGE || kind == EventKind_EVENT_KIND_EDIT) != (w.Message != nil):
		return fmt.Errorf("kind %d with a message: %t", kind, w.Message != nil)
	}
	return errors.Join(names([2]string{w.GetNameA(), w.GetNameB()}), names([2]string{w.GetRoom(), w.GetAuthor()}))
}

// EncodeClosing makes the end of a feed ready to be sent.
func EncodeClosing(c *replica.Closing) *Closing {
	return &Closing{
		Sub: c.Sub, Why: Why(c.Why), By: c.By, Epoch: c.Pos.Epoch, Index: uint64(c.Pos.Index), WentBack: c.WentBack,
		Moved: c.Moved,
	}
}

// DecodeClosing reads the end of a feed. With ErrUnknown it gives one whose reason is 0.
func DecodeClosing(w *Closing) (replica.Closing, error) {
	if w.GetWhy() <= Why_WHY_UNSPECIFIED || w.GetWhy() > Why_WHY_OTHER_HISTORY {
		return replica.Closing{Sub: w.GetSub()}, unknown("end of feed %d: reason %d is not known", w.GetSub(), w.GetWhy())
	}
	c := replica.Closing{
		Sub: w.GetSub(), Why: replica.Why(w.GetWhy()), By: w.GetBy(), Pos: pos(w.GetEpoch(), w.GetIndex()), WentBack: w.GetWentBack(),
		Moved: w.GetMoved(),
	}
	return c, text("label", c.By)
}
