package wire

import (
	"errors"
	"fmt"
	"reflect"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
)

// A callCodec describes how one type of command or query is encoded in a Call, decoded and validated.
type callCodec struct {
	coreType  reflect.Type   // the command or query type, such as chat.Send
	wireTypes []reflect.Type // the matching oneof types, such as *Call_Send
	encode    func(any) isCall_What
	decode    func(*Call) (any, error)
	check     func(any) error
}

// newCallCodec builds the codec for the command or query type C. check rejects strings that no well-behaved client
// sends (see Check).
func newCallCodec[C any, W isCall_What](encode func(C) W, decode func(*Call) (C, error), check func(C) error) *callCodec {
	return &callCodec{
		coreType: reflect.TypeFor[C](), wireTypes: []reflect.Type{reflect.TypeFor[W]()},
		encode: func(c any) isCall_What { return encode(c.(C)) },
		decode: func(w *Call) (any, error) { return decode(w) },
		check:  func(c any) error { return check(c.(C)) },
	}
}

// withWireTypes lists the oneof types of a command that can be encoded as any of several.
func (r *callCodec) withWireTypes(fields ...reflect.Type) *callCodec {
	r.wireTypes = fields
	return r
}

// callCodecs has one codec for each command and query that clients can send.
var callCodecs = slices.Concat([]*callCodec{
	// Accounts.
	newCallCodec(
		func(c chat.Signup) *Call_Signup { return &Call_Signup{&Signup{Name: c.Name, Label: c.Label}} },
		func(w *Call) (chat.Signup, error) {
			m := w.GetSignup()
			return chat.Signup{Name: m.GetName(), Token: callerToken(w), Label: m.GetLabel()}, nil
		},
		func(c chat.Signup) error { return errors.Join(text("name", c.Name), text("label", c.Label)) },
	),
	newCallCodec(
		func(c chat.Login) *Call_Login {
			return &Call_Login{&Login{Name: c.Name, Label: c.Label, Takeover: c.Takeover}}
		},
		func(w *Call) (chat.Login, error) {
			m := w.GetLogin()
			return chat.Login{Name: m.GetName(), Token: callerToken(w), Label: m.GetLabel(),
				Takeover: m.GetTakeover()}, nil
		},
		func(c chat.Login) error { return errors.Join(text("name", c.Name), text("label", c.Label)) },
	),
	newCallCodec(
		func(chat.Logout) *Call_Logout { return &Call_Logout{&Logout{}} },
		func(*Call) (chat.Logout, error) { return chat.Logout{}, nil },
		noTextToCheck[chat.Logout],
	),
	newCallCodec(
		func(c chat.Passwd) *Call_Passwd {
			return &Call_Passwd{&Passwd{CloseOthers: c.CloseOthers, KeepOthers: !c.CloseOthers, Keep: uint32(c.Keep)}}
		},
		func(w *Call) (chat.Passwd, error) {
			m := w.GetPasswd()
			return chat.Passwd{CloseOthers: m.GetCloseOthers() || !m.GetKeepOthers(), Keep: decodeKeepFlags(m.GetKeep())}, nil
		},
		noTextToCheck[chat.Passwd],
	),
	newCallCodec(
		func(c chat.DeleteAccount) isCall_What {
			if c.Erase {
				return &Call_EraseAccount{&EraseAccount{}}
			}
			return &Call_DeleteAccount{&DeleteAccount{}}
		},
		func(w *Call) (chat.DeleteAccount, error) {
			_, erase := w.GetWhat().(*Call_EraseAccount)
			return chat.DeleteAccount{Erase: erase}, nil
		},
		noTextToCheck[chat.DeleteAccount],
	).withWireTypes(reflect.TypeFor[*Call_DeleteAccount](), reflect.TypeFor[*Call_EraseAccount]()),
	newCallCodec(
		func(replica.Whoami) *Call_Whoami { return &Call_Whoami{&Whoami{}} },
		func(*Call) (replica.Whoami, error) { return replica.Whoami{}, nil },
		noTextToCheck[replica.Whoami],
	),
	newCallCodec(
		func(q replica.List) *Call_List {
			return &Call_List{&List{Prefix: q.Prefix, After: q.After, Limit: encodeLimit(q.Limit)}}
		},
		func(w *Call) (replica.List, error) {
			m := w.GetList()
			return replica.List{Prefix: m.GetPrefix(), After: m.GetAfter(), Limit: limit(m.GetLimit())}, nil
		},
		func(q replica.List) error { return errors.Join(text("prefix", q.Prefix), text("after", q.After)) },
	),

	// Devices and reset links.
	newCallCodec(
		func(q replica.ListDevices) *Call_ListDevices { return &Call_ListDevices{&ListDevices{Name: q.Name}} },
		func(w *Call) (replica.ListDevices, error) {
			return replica.ListDevices{Name: w.GetListDevices().GetName()}, nil
		},
		func(q replica.ListDevices) error { return text("name", q.Name) },
	),
	newCallCodec(
		func(c chat.EndDevices) *Call_EndDevices {
			return &Call_EndDevices{&EndDevices{Name: c.Name, Device: short(chat.Chain(c.Device)), All: c.All,
				Keep: uint32(c.Keep)}}
		},
		func(w *Call) (chat.EndDevices, error) {
			m := w.GetEndDevices()
			c := chat.EndDevices{Name: m.GetName(), All: m.GetAll(), Keep: decodeKeepFlags(m.GetKeep())}
			err := fill("device to end", c.Device[:], m.GetDevice())
			return c, err
		},
		func(c chat.EndDevices) error { return text("name", c.Name) },
	),
	newCallCodec(
		func(c chat.CreateReset) *Call_CreateReset {
			return &Call_CreateReset{&CreateReset{Name: c.Name, Hash: clone(c.Hash[:]), LifeNs: c.LifeNs}}
		},
		func(w *Call) (chat.CreateReset, error) {
			m := w.GetCreateReset()
			c := chat.CreateReset{Name: m.GetName(), LifeNs: m.GetLifeNs()}
			err := fillAll("hash of a reset link", c.Hash[:], m.GetHash())
			return c, err
		},
		func(c chat.CreateReset) error { return text("name", c.Name) },
	),
	newCallCodec(
		func(c chat.UseReset) *Call_UseReset { return &Call_UseReset{&UseReset{Name: c.Name, Label: c.Label}} },
		func(w *Call) (chat.UseReset, error) {
			m := w.GetUseReset()
			return chat.UseReset{Name: m.GetName(), Token: callerToken(w), Label: m.GetLabel()}, nil
		},
		func(c chat.UseReset) error { return errors.Join(text("name", c.Name), text("label", c.Label)) },
	),

	// Messages.
	newCallCodec(
		func(c chat.Send) *Call_Send {
			return &Call_Send{&Send{
				To: c.To, ToUid: uint64(c.ToUID), Body: []byte(c.Body), ReplyTo: c.ReplyTo,
				Placement: Placement(c.Placement),
				Files:     convertNumbers[uint64](c.Files.List()),
				Blocks:    []byte(c.Blocks),
			}}
		},
		func(w *Call) (chat.Send, error) {
			m := w.GetSend()
			return chat.Send{
				To: NormalizeRoomName(m.GetTo()), ToUID: chat.UID(m.GetToUid()), Body: string(m.GetBody()),
				ReplyTo:   m.GetReplyTo(),
				Placement: chat.Placement(enumByte(m.GetPlacement())),
				Files:     chat.FileIDsOf(convertNumbers[chat.FileID](m.GetFiles())...),
				Blocks:    chat.EncodedBlocks(m.GetBlocks()),
			}, nil
		},
		func(c chat.Send) error {
			if len(c.Body) > MaxBody {
				return fmt.Errorf("body: %d bytes, at most %d", len(c.Body), MaxBody)
			}
			if !c.Placement.Known() {
				return unknown("send: placement %d is not known", c.Placement)
			}
			return errors.Join(text("recipient", c.To), atMost("bytes of the list of files", len(c.Files), MaxText),
				atMost("bytes of the blocks", len(c.Blocks), MaxBody))
		},
	),
	newCallCodec(
		func(chat.Void) *Call_Void { return &Call_Void{&Void{}} },
		func(*Call) (chat.Void, error) { return chat.Void{}, nil },
		noTextToCheck[chat.Void],
	),
	newCallCodec(
		func(c chat.Edit) *Call_Edit {
			return &Call_Edit{&Edit{In: encodeWhere(c.In), Seq: c.Seq, Body: []byte(c.Body), Blocks: []byte(c.Blocks)}}
		},
		func(w *Call) (chat.Edit, error) {
			m := w.GetEdit()
			return chat.Edit{In: decodeWhere(m.GetIn()), Seq: m.GetSeq(), Body: string(m.GetBody()),
				Blocks: chat.EncodedBlocks(m.GetBlocks())}, nil
		},
		func(c chat.Edit) error {
			return errors.Join(text("conversation", c.In.Name), atMost("bytes of the body", len(c.Body), MaxBody),
				atMost("bytes of the blocks", len(c.Blocks), MaxBody))
		},
	),
	newCallCodec(
		func(c chat.Unsend) *Call_Unsend { return &Call_Unsend{&Unsend{In: encodeWhere(c.In), Seq: c.Seq}} },
		func(w *Call) (chat.Unsend, error) {
			m := w.GetUnsend()
			return chat.Unsend{In: decodeWhere(m.GetIn()), Seq: m.GetSeq()}, nil
		},
		func(c chat.Unsend) error { return text("conversation", c.In.Name) },
	),
	newCallCodec(
		func(c chat.MarkRead) *Call_MarkRead {
			return &Call_MarkRead{&MarkRead{In: encodeWhere(c.In), Seq: c.Seq, Back: c.Back}}
		},
		func(w *Call) (chat.MarkRead, error) {
			m := w.GetMarkRead()
			return chat.MarkRead{In: decodeWhere(m.GetIn()), Seq: m.GetSeq(), Back: m.GetBack()}, nil
		},
		func(c chat.MarkRead) error { return text("conversation", c.In.Name) },
	),
	newCallCodec(
		func(q replica.History) *Call_History {
			return &Call_History{&History{
				With: q.With, MemberA: uint64(q.Members[0]), MemberB: uint64(q.Members[1]),
				Conversation: uint64(q.Conversation),
				After:        q.After, Before: q.Before, Latest: q.Latest, Limit: encodeLimit(q.Limit), Root: q.Root,
				WithoutReplies: q.WithoutReplies, AllReactors: q.AllReactors,
			}}
		},
		func(w *Call) (replica.History, error) {
			m := w.GetHistory()
			return replica.History{
				With: NormalizeRoomName(m.GetWith()), Members: members(m.GetMemberA(), m.GetMemberB()),
				Conversation: chat.ConversationID(m.GetConversation()),
				After:        m.GetAfter(), Before: m.GetBefore(), Latest: m.GetLatest(), Limit: limit(m.GetLimit()),
				Root: m.GetRoot(), WithoutReplies: m.GetWithoutReplies(), AllReactors: m.GetAllReactors(),
			}, nil
		},
		func(q replica.History) error { return text("with", q.With) },
	),
	newCallCodec(
		func(q replica.Search) *Call_Search {
			return &Call_Search{&Search{
				Words: q.Words, In: q.In, Before: q.Before, Limit: encodeLimit(q.Limit), From: q.From,
				Since: q.Since, Until: q.Until,
				Forgiving: q.Forgiving, With: uint32(q.With), Without: uint32(q.Without),
				NotFrom: q.NotFrom, NotIn: q.NotIn, Aliases: q.Aliases, ExcludeForms: q.ExcludeForms, Partial: q.Partial,
			}}
		},
		func(w *Call) (replica.Search, error) {
			m := w.GetSearch()
			return replica.Search{
				Words: m.GetWords(), In: NormalizeRoomName(m.GetIn()), Before: m.GetBefore(), Limit: limit(m.GetLimit()),
				From: m.GetFrom(), Since: m.GetSince(), Until: m.GetUntil(),
				Forgiving: m.GetForgiving(), With: replica.MessageTraits(m.GetWith()), Without: replica.MessageTraits(m.GetWithout()),
				NotFrom: m.GetNotFrom(), NotIn: normalizeRoomLines(m.GetNotIn()), Aliases: m.GetAliases(),
				ExcludeForms: m.GetExcludeForms(), Partial: m.GetPartial(),
			}, nil
		},
		func(q replica.Search) error {
			return errors.Join(text("words", q.Words), text("in", q.In), text("from", q.From),
				text("not_from", q.NotFrom), text("not_in", q.NotIn), text("aliases", q.Aliases))
		},
	),

	// Blocking.
	newCallCodec(
		func(c chat.Block) *Call_Block { return &Call_Block{&Block{Name: c.Name}} },
		func(w *Call) (chat.Block, error) { return chat.Block{Name: w.GetBlock().GetName()}, nil },
		func(c chat.Block) error { return text("name", c.Name) },
	),
	newCallCodec(
		func(c chat.Unblock) *Call_Unblock { return &Call_Unblock{&Unblock{Name: c.Name}} },
		func(w *Call) (chat.Unblock, error) { return chat.Unblock{Name: w.GetUnblock().GetName()}, nil },
		func(c chat.Unblock) error { return text("name", c.Name) },
	),
	newCallCodec(
		func(replica.ListBlocked) *Call_ListBlocked { return &Call_ListBlocked{&ListBlocked{}} },
		func(*Call) (replica.ListBlocked, error) { return replica.ListBlocked{}, nil },
		noTextToCheck[replica.ListBlocked],
	),

	// Rooms.
	newCallCodec(
		func(c chat.ChangeRoom) *Call_ChangeRoom {
			return &Call_ChangeRoom{&ChangeRoom{
				Op: RoomOp(c.Op), Room: encodeWhere(c.Room), User: c.User, Topic: []byte(c.Topic),
				Private: c.Private, Owner: c.Owner,
			}}
		},
		func(w *Call) (chat.ChangeRoom, error) {
			m := w.GetChangeRoom()
			return chat.ChangeRoom{
				Op: chat.RoomOp(enumByte(m.GetOp())), Room: decodeWhere(m.GetRoom()), User: m.GetUser(),
				Topic:   string(m.GetTopic()),
				Private: m.GetPrivate(), Owner: m.GetOwner(),
			}, nil
		},
		func(c chat.ChangeRoom) error {
			if !c.Op.IsValid() {
				return unknown("change of a room: operation %d is not known", c.Op)
			}
			return errors.Join(text("room", c.Room.Name), text("user", c.User),
				atMost("bytes of the topic", len(c.Topic), MaxBody))
		},
	),
	newCallCodec(
		func(q replica.ListConversations) *Call_ListConversations {
			return &Call_ListConversations{&ListConversations{Only: encodeWhere(q.Only), After: uint64(q.After),
				Limit: encodeLimit(q.Limit), Groups: q.Groups}}
		},
		func(w *Call) (replica.ListConversations, error) {
			m := w.GetListConversations()
			return replica.ListConversations{
				Only: decodeWhere(m.GetOnly()), After: chat.ConversationID(m.GetAfter()), Limit: limit(m.GetLimit()),
				Groups: m.GetGroups(),
			}, nil
		},
		func(q replica.ListConversations) error { return text("conversation", q.Only.Name) },
	),
	newCallCodec(
		func(q replica.ListRooms) *Call_ListRooms {
			return &Call_ListRooms{&ListRooms{After: q.After, Limit: encodeLimit(q.Limit), Archived: q.Archived}}
		},
		func(w *Call) (replica.ListRooms, error) {
			m := w.GetListRooms()
			return replica.ListRooms{After: m.GetAfter(), Limit: limit(m.GetLimit()), Archived: m.GetArchived()}, nil
		},
		func(q replica.ListRooms) error { return text("after", q.After) },
	),
	newCallCodec(
		func(q replica.ListMembers) *Call_ListMembers {
			return &Call_ListMembers{&ListMembers{Room: encodeWhere(q.Room)}}
		},
		func(w *Call) (replica.ListMembers, error) {
			return replica.ListMembers{Room: decodeWhere(w.GetListMembers().GetRoom())}, nil
		},
		func(q replica.ListMembers) error { return text("room", q.Room.Name) },
	),

	// Administrators.
	newCallCodec(
		func(q replica.ListAccounts) *Call_ListAccounts {
			return &Call_ListAccounts{&AccountsRequest{From: q.From}}
		},
		func(w *Call) (replica.ListAccounts, error) {
			return replica.ListAccounts{From: w.GetListAccounts().GetFrom()}, nil
		},
		func(q replica.ListAccounts) error { return text("from", q.From) },
	),
	newCallCodec(
		func(q replica.ListAllRooms) *Call_ListAllRooms {
			return &Call_ListAllRooms{&ListAllRooms{After: uint64(q.After)}}
		},
		func(w *Call) (replica.ListAllRooms, error) {
			return replica.ListAllRooms{After: chat.ConversationID(w.GetListAllRooms().GetAfter())}, nil
		},
		noTextToCheck[replica.ListAllRooms],
	),
	newCallCodec(
		func(replica.ListSettings) *Call_ListSettings { return &Call_ListSettings{&SettingsRequest{}} },
		func(*Call) (replica.ListSettings, error) { return replica.ListSettings{}, nil },
		noTextToCheck[replica.ListSettings],
	),
	newCallCodec(
		func(c chat.CreateInvite) *Call_CreateInvite {
			return &Call_CreateInvite{
				&CreateInvite{Hash: clone(c.Hash[:]), Uses: c.Uses, LifeNs: c.LifeNs, Admin: c.Admin, Guest: c.Guest,
					Rooms: c.Rooms},
			}
		},
		func(w *Call) (chat.CreateInvite, error) {
			m := w.GetCreateInvite()
			c := chat.CreateInvite{Uses: m.GetUses(), LifeNs: m.GetLifeNs(), Admin: m.GetAdmin(), Guest: m.GetGuest(),
				Rooms: normalizeRoomList(m.GetRooms())}
			err := fillAll("invite hash", c.Hash[:], m.GetHash())
			return c, err
		},
		func(c chat.CreateInvite) error { return checkInviteRooms(c.Rooms) },
	),
	newCallCodec(
		func(c chat.RevokeInvite) *Call_RevokeInvite {
			return &Call_RevokeInvite{&RevokeInvite{Hash: clone(c.Hash[:])}}
		},
		func(w *Call) (c chat.RevokeInvite, err error) {
			err = fillAll("invite hash", c.Hash[:], w.GetRevokeInvite().GetHash())
			return c, err
		},
		noTextToCheck[chat.RevokeInvite],
	),
	newCallCodec(
		func(replica.ListInvites) *Call_ListInvites { return &Call_ListInvites{&ListInvites{}} },
		func(*Call) (replica.ListInvites, error) { return replica.ListInvites{}, nil },
		noTextToCheck[replica.ListInvites],
	),
	newCallCodec(
		func(c chat.SetRole) *Call_SetRole {
			return &Call_SetRole{&SetRole{Name: c.Name, Admin: c.Admin, Guest: c.Guest, Rooms: c.Rooms}}
		},
		func(w *Call) (chat.SetRole, error) {
			m := w.GetSetRole()
			return chat.SetRole{Name: m.GetName(), Admin: m.GetAdmin(), Guest: m.GetGuest(),
				Rooms: normalizeRoomList(m.GetRooms())}, nil
		},
		func(c chat.SetRole) error { return errors.Join(text("name", c.Name), longText("rooms", c.Rooms)) },
	),
	newCallCodec(
		func(c chat.Suspend) *Call_Suspend { return &Call_Suspend{&Suspend{Name: c.Name}} },
		func(w *Call) (chat.Suspend, error) { return chat.Suspend{Name: w.GetSuspend().GetName()}, nil },
		func(c chat.Suspend) error { return text("name", c.Name) },
	),
	newCallCodec(
		func(c chat.CleanRooms) *Call_CleanRooms {
			return &Call_CleanRooms{&CleanRooms{Name: c.Name, Deleted: c.Deleted, Spam: c.Spam}}
		},
		func(w *Call) (chat.CleanRooms, error) {
			m := w.GetCleanRooms()
			return chat.CleanRooms{Name: m.GetName(), Deleted: m.GetDeleted(), Spam: m.GetSpam()}, nil
		},
		func(c chat.CleanRooms) error { return text("name", c.Name) },
	),
	newCallCodec(
		func(c chat.LeaveRooms) *Call_LeaveRooms { return &Call_LeaveRooms{&LeaveRooms{InvitedBy: c.InvitedBy}} },
		func(w *Call) (chat.LeaveRooms, error) {
			return chat.LeaveRooms{InvitedBy: w.GetLeaveRooms().GetInvitedBy()}, nil
		},
		func(c chat.LeaveRooms) error { return text("name", c.InvitedBy) },
	),
	newCallCodec(
		func(c chat.Resume) *Call_Resume { return &Call_Resume{&Resume{Name: c.Name}} },
		func(w *Call) (chat.Resume, error) { return chat.Resume{Name: w.GetResume().GetName()}, nil },
		func(c chat.Resume) error { return text("name", c.Name) },
	),
	newCallCodec(
		func(c chat.ResetPassword) *Call_ResetPassword {
			return &Call_ResetPassword{&ResetPassword{Name: c.Name, Keep: uint32(c.Keep)}}
		},
		func(w *Call) (chat.ResetPassword, error) {
			m := w.GetResetPassword()
			return chat.ResetPassword{Name: m.GetName(), Keep: decodeKeepFlags(m.GetKeep())}, nil
		},
		func(c chat.ResetPassword) error { return text("name", c.Name) },
	),
	newCallCodec(
		func(c chat.Set) *Call_Set { return &Call_Set{&Set{Name: c.Name, Value: c.Value}} },
		func(w *Call) (chat.Set, error) {
			m := w.GetSet()
			return chat.Set{Name: m.GetName(), Value: m.GetValue()}, nil
		},
		func(c chat.Set) error { return errors.Join(text("name", c.Name), text("value", c.Value)) },
	),
}, activityCodecs, preferenceCodecs, fileCodecs, emojiCodecs, notifyCodecs, erasureCodecs,
	botAndHookCodecs, offboardingCodecs,
	signInCodecs, factorCodecs,
	scheduledCodecs, userGroupCodecs, emailCodecs, interactionCodecs, privateItemCodecs)

// codecsByType finds the codec of a command or query by its core type or by any of its protobuf oneof types.
var codecsByType = func() map[reflect.Type]*callCodec {
	rows := map[reflect.Type]*callCodec{}
	for _, row := range callCodecs {
		rows[row.coreType] = row
		for _, field := range row.wireTypes {
			rows[field] = row
		}
	}
	return rows
}()

// rowOf returns the codec for cmd, or for query q if cmd is nil, together with that value. The codec is nil if
// clients can't send the type.
func rowOf(cmd chat.Command, q replica.Query) (*callCodec, any) {
	var what any = q
	if cmd != nil {
		what = cmd
	}
	return codecsByType[reflect.TypeOf(what)], what
}

// decodeWhat decodes the command or query in a call.
func decodeWhat(w *Call) (chat.Command, replica.Query, error) {
	row := codecsByType[reflect.TypeOf(w.GetWhat())]
	if row == nil {
		return nil, nil, unknown("neither a command nor a query that this server knows")
	}
	what, err := row.decode(w)
	if cmd, ok := what.(chat.Command); ok {
		return cmd, nil, err
	}
	return nil, what.(replica.Query), err
}

// LevelOf returns the feature level that a server must support to understand a call. An older server would
// ignore a new field, so a client first compares this with ServerHello.Level.
func LevelOf(w *Call) uint8 {
	cmd, _, _ := decodeWhat(w)
	return chat.LevelOf(cmd)
}

func noTextToCheck[C any](C) error { return nil }

// callerToken returns the token of the calling device. DecodeCall checks the length of its secret.
func callerToken(w *Call) chat.Token {
	var secret [SecretLen]byte
	copy(secret[:], w.GetSecret())
	return chat.Token(TokenOf(secret))
}

// enumByte converts a protobuf enum to the core's one-byte form. Out-of-range values become 255, which no core enum
// uses.
func enumByte[E ~int32 | ~uint32](e E) uint8 { return uint8(min(uint32(e), 255)) }

// decodeKeepFlags ignores the flags that this version does not know, which errs on the side of revoking.
func decodeKeepFlags(keep uint32) chat.Keep { return chat.Keep(keep) & chat.KeepAll }

func encodeLimit(n int) uint32 { return uint32(max(n, 0)) }
