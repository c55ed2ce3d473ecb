// Package transcribe converts Parley's calls, replies and pushes into history events. The simulator and the recorder
// for real clients both use it, but the linearizability checker does not. The caller fills in IDs, devices and times.
package transcribe

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	lin "parley/linearizability"
)

// Command returns the call event for a command. Its Op is empty if histories can't represent the command. A device that
// the command signs out is identified in hexadecimal.
func Command(cmd chat.Command) lin.Event {
	switch c := cmd.(type) {
	case chat.Signup:
		return lin.Event{Op: lin.OpSignup, Name: c.Name}
	case chat.Login:
		if strings.Contains(c.Name, "@") { // an email address: the checker takes the account from the response
			c.Name = ""
		}
		return lin.Event{Op: lin.OpLogin, Name: c.Name, Takeover: c.Takeover}
	case chat.SignIn:
		return Command(chat.Login(c))
	case chat.UseReset:
		return lin.Event{Op: lin.OpLogin, Name: c.Name, Takeover: true, CloseOthers: true}
	case chat.Logout:
		return lin.Event{Op: lin.OpLogout}
	case chat.DeleteAccount:
		return lin.Event{Op: lin.OpDelete, Erase: c.Erase}
	case chat.Passwd:
		return lin.Event{Op: lin.OpPasswd, CloseOthers: c.CloseOthers}
	case chat.Void:
		return lin.Event{Op: lin.OpVoid}
	case chat.Block:
		return lin.Event{Op: lin.OpBlock, Name: c.Name}
	case chat.Unblock:
		return lin.Event{Op: lin.OpUnblock, Name: c.Name}
	case chat.Send:
		return send(c)
	case chat.ChangeRoom:
		return changeRoom(c)
	case chat.ConfigureRoom:
		return configureRoom(c)
	case chat.SetRoomOption:
		if c.Option == chat.OwnersOnly {
			return roomCall(c.Room, lin.Event{Kind: either(c.On, lin.RoomOwnersOnly, lin.RoomAllWrite)})
		}
		// An unknown option is rejected in the same way as auto-join.
		return roomCall(c.Room, lin.Event{Kind: either(c.On, lin.RoomAutoJoin, lin.RoomNoAutoJoin)})
	case chat.SetChoice:
		return otherCommand("set-choice")
	case chat.ChangeSidebar:
		return otherCommand("change-sidebar")
	case chat.React:
		return roomCall(c.In, lin.Event{Kind: either(c.Remove, lin.RoomUnreact, lin.RoomReact), Seq: c.Seq, Body: c.Emoji})
	case chat.Pin:
		return roomCall(c.In, lin.Event{Kind: either(c.Remove, lin.RoomUnpin, lin.RoomPin), Seq: c.Seq})
	case chat.Follow:
		return roomCall(c.In, lin.Event{Kind: either(c.Stop, lin.RoomUnfollow, lin.RoomFollow), Root: threadRoot(c.Seq)})
	case chat.MarkThread:
		return roomCall(c.In, lin.Event{Kind: lin.RoomMarkThread, Root: threadRoot(c.Root), Seq: c.Seq})
	case chat.SetProfile, chat.SetPhoto:
		return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminProfile}
	case chat.DropFile:
		return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminDropFile}
	case chat.SetNotify, chat.AskPushKey, chat.Subscribe: // histories contain no endpoints or keys
		return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminNotify}
	case chat.Unsubscribe:
		return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminUnsubscribe}
	case chat.SetNotifyLevel:
		return roomCall(c.In, lin.Event{Kind: lin.RoomNotifyLevel})
	case chat.Edit:
		return roomCall(c.In, lin.Event{Kind: lin.RoomEdit, Seq: c.Seq, Body: RecordedText(c.Body)})
	case chat.Unsend:
		return roomCall(c.In, lin.Event{Kind: lin.RoomUnsend, Seq: c.Seq})
	case chat.RemoveMessage:
		return roomCall(c.In, lin.Event{Kind: lin.RoomRemoveMessage, Seq: c.Seq})
	case chat.ReportMessage:
		return roomCall(c.In, lin.Event{Kind: lin.RoomReport, Seq: c.Seq})
	case chat.DismissReport:
		return roomCall(c.In, lin.Event{Kind: lin.RoomDismiss, Seq: c.Seq})
	case chat.MarkRead:
		return roomCall(c.In, lin.Event{Kind: either(c.Back, lin.RoomMarkUnread, lin.RoomMarkRead), Seq: c.Seq})
	}
	return adminCommand(cmd)
}

func adminCommand(cmd chat.Command) lin.Event {
	switch c := cmd.(type) {
	case chat.CreateInvite:
		return lin.Event{Op: lin.OpAdmin, Kind: either(c.Guest, lin.AdminInviteGuest, lin.AdminInvite), Body: c.Rooms}
	case chat.RevokeInvite:
		return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminRevoke}
	case chat.SetRole:
		return lin.Event{Op: lin.OpAdmin,
			Kind: either(c.Admin, lin.AdminPromote, either(c.Guest, lin.AdminMakeGuest, lin.AdminDemote)), Name: c.Name}
	case chat.Suspend:
		return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminSuspend, Name: c.Name}
	case chat.Set:
		return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminSet, Name: c.Name + "=" + c.Value}
	case chat.CleanRooms:
		return lin.Event{Op: lin.OpAdmin, Kind: either(c.Deleted, lin.AdminCleanDeleted, lin.AdminClean), Name: c.Name,
			Body: either(c.Spam, "spam", "")}
	case chat.LeaveRooms:
		return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminLeaveRooms, Name: c.InvitedBy}
	case chat.Resume:
		return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminResume, Name: c.Name}
	case chat.ResetPassword:
		return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminReset, Name: c.Name}
	case chat.CreateReset:
		return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminResetLink, Name: c.Name}
	case chat.EndDevices:
		if c.All {
			return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminEndDevices, Name: c.Name}
		}
		return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminEndDevice, Name: c.Name, To: fmt.Sprintf("%x", c.Device[:])}
	case chat.ManageRoom:
		return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminManageRoom, Name: c.Owner,
			Room: min(uint64(c.Room), maxNumber)}
	case chat.DeleteRoom:
		return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminDeleteRoom, To: c.Name, Room: min(uint64(c.Room), maxNumber)}
	case chat.EraseUser:
		return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminErase, Name: c.Name, UID: min(uint64(c.UID), maxNumber)}
	case chat.ReleaseName:
		return otherCommand("release-name")
	case chat.SetRetention:
		return setRetention(c)
	case chat.AgeImports:
		return lin.Event{Op: lin.OpAdmin, Kind: either(c.DateMs != 0, lin.AdminAgeByDate, lin.AdminAgeFromImport)}
	}
	return signInCommand(cmd)
}

// otherCommand returns the event for a command that the checker knows only by name.
func otherCommand(name string) lin.Event {
	return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminOther, To: name}
}

// signInCommand converts the SSO, 2FA and device approval commands, omitting all codes and hashes. It passes other
// commands to integrationCommand.
func signInCommand(cmd chat.Command) lin.Event {
	switch c := cmd.(type) {
	case chat.LinkProvider:
		return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminLink}
	case chat.Unlink:
		return lin.Event{Op: lin.OpAdmin, Kind: lin.AdminUnlink, Name: c.Name}
	case chat.Prove:
		return otherCommand("prove")
	case chat.ApproveDevice:
		return otherCommand("approve-device")
	case chat.CreateSinglePassword:
		return otherCommand("create-single-password")
	case chat.AddFactor:
		return otherCommand("add-factor")
	case chat.RemoveFactor:
		return otherCommand("remove-factor")
	case chat.ResetFactors:
		return otherCommand("reset-factors")
	}
	return integrationCommand(cmd)
}

// setRetention converts a SetRetention. An invalid command is recorded with an excessive period, which is rejected with
// the same error.
func setRetention(c chat.SetRetention) lin.Event {
	e := lin.Event{Op: lin.OpAdmin, Kind: either(c.Cluster, lin.AdminRetention, lin.AdminRoomRetention),
		Room: min(uint64(c.Room), maxNumber), Seconds: min(uint64(c.Seconds), maxNumber)}
	switch {
	case c.Cluster == (c.Room != 0):
		e.Seconds = maxNumber
	case c.Seconds == chat.KeepForever && !c.Cluster:
		e.Kind = lin.AdminKeepForever
		e.Seconds = 0
	}
	return e
}

func send(c chat.Send) lin.Event {
	e := lin.Event{Op: lin.OpSend, To: c.To, Body: RecordedText(c.Body)}
	if c.Placement != chat.InConversation {
		e.Root = threadRoot(c.ReplyTo)
		e.Both = c.Placement == chat.InBoth
	}
	if chat.IsRoom(c.To) || chat.IsGroup(c.To) {
		e.Op = lin.OpRoom
		e.Kind = lin.RoomSend
		e.Room = min(uint64(c.ToUID), maxNumber)
	}
	return e
}

// threadRoot returns the Root for a thread's first message. In a history, 0 means no thread, so a seq of 0 is mapped to
// a number that no message has.
func threadRoot(seq uint64) uint64 { return min(cmp.Or(seq, maxNumber), maxNumber) }

func configureRoom(c chat.ConfigureRoom) lin.Event {
	switch c.Op {
	case chat.RenameRoom:
		return roomCall(c.Room, lin.Event{Kind: lin.RoomRename, Name: c.Name})
	case chat.FreeRoomName:
		return roomCall(c.Room, lin.Event{Kind: lin.RoomFreeName, Name: c.Name})
	case chat.UnarchiveRoom:
		return roomCall(c.Room, lin.Event{Kind: lin.RoomUnarchive})
	case chat.ShareHistory:
		return roomCall(c.Room, lin.Event{Kind: lin.RoomShare})
	case chat.HideHistory:
		return roomCall(c.Room, lin.Event{Kind: lin.RoomHide})
	}
	return lin.Event{}
}

func changeRoom(c chat.ChangeRoom) lin.Event {
	switch c.Op {
	case chat.CreateRoom:
		return roomCall(chat.Where{Name: c.Room.Name},
			lin.Event{Kind: either(c.Private, lin.RoomCreatePrivate, lin.RoomCreate), Body: c.Topic})
	case chat.SetTopic:
		return roomCall(c.Room, lin.Event{Kind: lin.RoomTopic, Body: c.Topic})
	case chat.ArchiveRoom:
		return roomCall(c.Room, lin.Event{Kind: lin.RoomArchive})
	case chat.JoinRoom:
		return roomCall(c.Room, lin.Event{Kind: lin.RoomJoin})
	case chat.LeaveRoom:
		return roomCall(c.Room, lin.Event{Kind: lin.RoomLeave})
	case chat.InviteMember:
		return roomCall(c.Room, lin.Event{Kind: lin.RoomInvite, Name: c.User})
	case chat.RemoveMember:
		return roomCall(c.Room, lin.Event{Kind: lin.RoomRemove, Name: c.User})
	case chat.SetMemberRole:
		return roomCall(c.Room, lin.Event{Kind: either(c.Owner, lin.RoomPromote, lin.RoomDemote), Name: c.User})
	}
	return lin.Event{}
}

// maxNumber is the largest number that a history can hold. No conversation reaches it, so larger numbers can be clamped
// to it.
const maxNumber = 1<<53 - 1

// roomCall turns e into an OpRoom call for the given conversation.
func roomCall(where chat.Where, e lin.Event) lin.Event {
	e.Op = lin.OpRoom
	e.Room = min(uint64(where.ID), maxNumber)
	e.Seq = min(e.Seq, maxNumber)
	e.After = min(e.After, maxNumber)
	if where.ID == 0 {
		e.To = where.Name
	}
	return e
}

func either(first bool, a, b string) string {
	if first {
		return a
	}
	return b
}

// Query returns the call event for a read. Its Op is empty if histories can't represent the read. That applies to
// unfiltered pages that go backwards or name the other participant; filtered pages requested by uids; lists of
// conversations, rooms, messages and users; searches; typing; whoami; and notification and erasure queries.
func Query(query replica.Query) lin.Event {
	switch q := query.(type) {
	case replica.List:
		return lin.Event{Op: lin.OpList, Prefix: q.Prefix, AfterKey: q.After, Limit: uint64(q.Limit)}
	case replica.History:
		switch {
		case q.Root != 0 || q.WithoutReplies:
			return filteredPage(q)
		case q.Before != 0 || q.Latest:
		case q.Conversation != 0 || chat.IsRoom(q.With) || chat.IsGroup(q.With):
			return roomCall(chat.Where{Name: q.With, ID: q.Conversation},
				lin.Event{Kind: lin.RoomMessages, After: q.After, Limit: uint64(q.Limit)})
		case q.With == "":
			return lin.Event{Op: lin.OpHistory, Conv: uids(q.Members), After: q.After, Limit: uint64(q.Limit)}
		}
	case replica.ListConversations:
		if q.Only != (chat.Where{}) {
			return roomCall(q.Only, lin.Event{Kind: lin.RoomSummary})
		}
	case replica.ListMembers:
		return roomCall(q.Room, lin.Event{Kind: lin.RoomMembers})
	}
	return lin.Event{}
}

func filteredPage(q replica.History) lin.Event {
	if q.Conversation == 0 && q.Members != [2]chat.UID{} {
		return lin.Event{}
	}
	e := lin.Event{Kind: either(q.Root != 0, lin.RoomThread, lin.RoomWithoutReplies),
		Root: min(q.Root, maxNumber), After: q.After,
		Before: min(q.Before, maxNumber), Limit: uint64(q.Limit)}
	if q.Latest && q.Before == 0 {
		e.Before = maxNumber
	}
	return roomCall(chat.Where{Name: q.With, ID: q.Conversation}, e)
}

// uids returns the sorted uids that identify a DM. A DM with oneself has a single uid.
func uids(members [2]chat.UID) []uint64 {
	return slices.Compact([]uint64{uint64(min(members[0], members[1])), uint64(max(members[0], members[1]))})
}

// Answer returns the OK or Err event for the reply to a call of op.
func Answer(op lin.Op, reply *replica.Reply) lin.Event {
	e := lin.Event{E: lin.OK, Pos: uint64(reply.Pos.Index), Code: reply.Code}
	switch res := &reply.Result; {
	case reply.Code == string(chat.IsReply):
		e.E = lin.Err
		e.Seq = res.Seq
	case reply.Code == string(chat.NameTaken) && res.Label == chat.DeletedNameLabel:
		// The checker would look for a live account with that name, so record a reason that it does not model.
		e.E = lin.Err
		e.Code = "E_NAME_RESERVED"
	case reply.Code != "":
		e.E = lin.Err
	case reply.Page != nil:
		e.Names = reply.Page.Names
		e.More = reply.Page.More
	case reply.Thread != nil:
		fillPage(&e, op, reply.Thread)
	case reply.Listing != nil && len(reply.Listing.Conversations) == 1:
		fillListing(&e, reply.Listing)
	case op == lin.OpSignup || op == lin.OpBlock || op == lin.OpUnblock:
		e.UID = uint64(res.UID)
	case op == lin.OpLogin:
		e.UID = uint64(res.UID)
		e.Epoch = res.Epoch
		e.Cursor = res.Cursor
	case op == lin.OpSend:
		e.Conv = uids(res.Members)
		e.Seq = res.Seq
	case op == lin.OpAdmin && uint64(res.UID) == e.Pos: // a new object's ID is its log position
		e.UID = e.Pos
	case op == lin.OpAdmin && uint64(res.Conversation) == e.Pos:
		e.Room = e.Pos
	case op == lin.OpAdmin && res.Label != "" && res.Seq != 0: // a user group's name and id
		e.Room = res.Seq
	case op == lin.OpAdmin:
		e.Last = res.Queued // the number of rooms that a cleanup spared
	case op == lin.OpRoom:
		e.Room = uint64(res.Conversation)
		e.UID = uint64(res.UID)
		e.Seq = res.Seq
		if res.UID != 0 && res.Date != 0 && e.UID != e.Pos { // a membership change with a notice
			e.Last = res.Seq + 1
		}
	}
	return e
}

func fillPage(e *lin.Event, op lin.Op, t *replica.Thread) {
	e.First = firstSeq(t.First)
	e.Last = t.Last
	if op == lin.OpRoom {
		e.Room = min(uint64(t.Conversation), maxNumber)
		e.More = t.More
	}
	for _, m := range t.Messages {
		row := lin.Row{Seq: m.Seq, Pos: m.Index, From: uint64(m.Author), Body: RecordedText(m.Body), Edited: m.Edited != 0}
		if m.Placement != chat.InConversation {
			row.Root = m.ReplyTo
			row.Both = m.Placement == chat.InBoth
		}
		e.Rows = append(e.Rows, row)
	}
}

// firstSeq returns the value of First for a page or summary, which is 0 if the conversation is readable from message 1.
func firstSeq(seq uint64) uint64 {
	if seq == 1 {
		return 0
	}
	return seq
}

func fillListing(e *lin.Event, l *replica.Listing) {
	c := &l.Conversations[0]
	e.Room = uint64(c.ID)
	if len(l.Members) == 0 {
		e.Seq = c.Read
		e.First = firstSeq(c.First)
		e.Last = c.Last
		e.Unread = c.Unread
	}
	for _, m := range l.Members {
		e.Names = append(e.Names, either(m.Owner, "@", "")+m.Name)
	}
}

// Push returns the history event for a feed event.
func Push(sub uint64, p *replica.Push) lin.Event {
	e := lin.Event{E: lin.Push, Sub: sub, N: p.Event.N, Pos: p.Event.Index, Kind: PushKind(p)}
	switch e.Kind {
	case lin.PushMessage, lin.PushCatchUp, lin.PushErased:
		e.Conv = uids(p.Members)
		e.Seq = p.Event.From
	case lin.PushRoomMessage, lin.PushRoomCatchUp, lin.PushRoomEdit, lin.PushEdit, lin.PushJoined,
		lin.PushLeft, lin.PushRoomErased:
		e.Room = uint64(p.Event.Conversation)
		e.Seq = p.Event.From
	default:
		return e
	}
	if p.Event.Kind == chat.CatchUpEvent {
		e.ToSeq = p.Event.To
	} else if m := p.Message; m != nil {
		e.Seq = m.Seq
		e.From = uint64(m.Author)
		e.Body = RecordedText(m.Body)
		e.Edited = m.Edited != 0
	}
	return e
}

func isNotAccountName(name string) bool {
	return chat.IsRoom(name) || chat.IsGroup(name) || name == "system"
}

// PushKind returns the kind under which a feed event is recorded in a history.
func PushKind(p *replica.Push) string {
	if p.Room == chat.WarningRoom { // no recorded call causes these, so the checker only counts them
		return "warning"
	}
	switch inRoom := p.Room != ""; p.Event.Kind {
	case chat.MessageEvent:
		if p.Event.Conversation == 0 && slices.ContainsFunc(p.Names[:], isNotAccountName) {
			return lin.PushUpgrade
		}
		return either(inRoom, lin.PushRoomMessage, lin.PushMessage)
	case chat.CatchUpEvent:
		return either(inRoom, lin.PushRoomCatchUp, lin.PushCatchUp)
	case chat.EditEvent:
		return either(inRoom, lin.PushRoomEdit, lin.PushEdit)
	case chat.ErasedEvent:
		return either(inRoom, lin.PushRoomErased, lin.PushErased)
	case chat.JoinedEvent:
		return lin.PushJoined
	case chat.LeftEvent, chat.RemovedEvent:
		return lin.PushLeft
	case chat.OwnerEvent, chat.MemberEvent:
		return "role"
	case chat.InteractionEvent, chat.ReactionAddedEvent, chat.ReactionRemovedEvent:
		return "bot"
	}
	return "undeliverable"
}

// RecordedText returns a body as histories record it: without the lines of a link preview and its image, which an edit
// may drop from the text that its command contains.
func RecordedText(body string) string {
	return strings.Replace(chat.WithoutPreview(body), "\n"+chat.WithFiles("", chat.PreviewImageName), "", 1)
}
