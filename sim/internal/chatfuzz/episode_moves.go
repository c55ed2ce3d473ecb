package chatfuzz

import (
	"cmp"
	"fmt"
	"time"

	"parley/core/chat"
	"parley/sim/internal/chatmodel"
)

// This file lists the actions (moves) from which episodes are built; see episodes.go. Each move can send both a command
// and its inverse, so that an episode can make a change, undo it and make it again.

func (e *episode) accountMoves() []func() {
	name := e.user
	return []func(){
		func() { e.sendWithAdminRights(chat.Suspend{Name: name}, chat.Resume{Name: name}) },
		func() {
			e.sendWithAdminRights(chat.SetRole{Name: name}, chat.SetRole{Name: name, Admin: true},
				chat.SetRole{Name: name, Guest: true})
		},
		func() { e.login(name, !e.oneIn(4)) },
		func() {
			e.addDevice()
			e.sendOneOf(name, chat.Logout{}, chat.Passwd{}, chat.Passwd{CloseOthers: true}, chat.EndDevices{All: true})
		},
		func() {
			e.addDevice()
			e.sendOneOf(e.administrator(), chat.ResetPassword{Name: name}, chat.EndDevices{Name: name, All: true})
		},
		func() {
			e.sendAs(name, chat.SetProfile{Parts: chat.ProfileParts(e.randIntn(8)), DisplayName: e.randomProfileValue(80),
				Status: e.randomProfileValue(140)})
		},
		func() {
			e.sendAs(e.anyUserName(),
				chat.Send{To: pick(e.fuzzer, name, e.otherUser, e.groupDMName(e.names...)), Body: e.uniqueText()})
		},
		func() { e.acknowledge(name) },
		e.setPreference, e.toggleBlock, e.removeAccount, e.createOrUseResetLink, e.createOrUseInvite, e.createOrUseBot,
		e.createOrUseWebhook, e.toggleMembership,
	}
}

func (e *episode) setPreference() {
	e.sendAs(e.user, chat.SetChoice{Key: pick(e.fuzzer, "a", "b", "c"), Value: pick(e.fuzzer, "", "1", "2")})
}

func (e *episode) roomMoves() []func() {
	in := chat.Where{ID: e.room.ID}
	return []func(){
		e.archiveOrReopen,
		func() {
			e.sendOneOf(e.pickOwner(), e.configureCommand(chat.ShareHistory, ""), e.configureCommand(chat.HideHistory, ""))
		},
		e.renameRoom, e.claimRoomName,
		func() {
			e.sendAs(e.pickOwner(),
				chat.ChangeRoom{Op: chat.SetMemberRole, Room: in, User: e.eitherUser(), Owner: e.oneIn(2)})
		},
		func() {
			e.sendAs(e.eitherUser(), chat.ChangeRoom{Op: chat.SetTopic, Room: in, Topic: pick(e.fuzzer, "", "a", "b")})
		},
		func() { e.sendAs(e.pickOwner(), chat.SetRoomOption{Room: in, Option: chat.OwnersOnly, On: e.oneIn(2)}) },
		func() { e.sendAs(e.eitherUser(), chat.SetNotifyLevel{In: in, Level: chat.NotifyLevel(e.randIntn(4))}) },
		e.toggleMembership, e.toggleMembership, e.toggleMembership, e.sendMessage, e.sendMessage, e.markRead,
		e.createOrUseWebhook, e.cleanUpRoom,
	}
}

func (e *episode) configureCommand(op chat.ConfigureOp, name string) chat.Command {
	return chat.ConfigureRoom{Op: op, Room: chat.Where{ID: e.room.ID}, Name: name}
}

func (e *episode) archiveOrReopen() {
	reopen := e.configureCommand(chat.UnarchiveRoom, "")
	e.sendOneOf(e.pickOwner(), chat.ChangeRoom{Op: chat.ArchiveRoom, Room: chat.Where{ID: e.room.ID}}, reopen, reopen)
}

// pickRoomName returns the room's original name or one of two others.
func (e *episode) pickRoomName() string { return e.originalRoomName + pick(e.fuzzer, "", "a", "b") }

func (e *episode) renameRoom() {
	e.sendAs(e.pickOwner(),
		e.configureCommand(pick(e.fuzzer, chat.RenameRoom, chat.RenameRoom, chat.FreeRoomName), e.pickRoomName()))
}

// claimRoomName creates or joins a room under a name that the episode's room may have or have had.
func (e *episode) claimRoomName() {
	e.sendAs(e.eitherUser(),
		chat.ChangeRoom{Op: pick(e.fuzzer, chat.CreateRoom, chat.JoinRoom), Room: chat.Where{Name: e.pickRoomName()}})
}

func (e *episode) messageMoves() []func() {
	in := e.messageLocation()
	seq := e.messageSeq
	return []func(){
		func() {
			e.sendAs(e.anyUserName(), chat.React{In: in, Seq: seq, Emoji: pick(e.fuzzer, chatmodel.Emoji()[:4]...),
				Remove: e.oneIn(3)})
		},
		func() { e.sendAs(e.eitherUser(), chat.Pin{In: in, Seq: seq, Remove: e.oneIn(3)}) },
		func() { e.sendAs(e.eitherUser(), chat.Follow{In: in, Seq: seq, Stop: e.oneIn(2)}) },
		func() {
			e.sendAs(e.eitherUser(), chat.MarkThread{In: in, Root: seq, Seq: e.anySeq(e.otherUser, e.conversation)})
		},
		func() { e.sendAs(e.user, chat.Edit{In: in, Seq: seq, Body: e.mentionText()}) },
		func() { e.cluster.AdvanceTime(pick(e.fuzzer, time.Minute, 13*time.Hour)) },
		e.replyInThread, e.replyInThread, e.editOrDeleteMessage, e.reportOrResolve, e.sendMessage, e.markRead,
		e.toggleMembership, e.toggleBlock,
	}
}

// createInitialState gives the account or message under test some state that commands can remove or replace. An
// episode (a short random sequence of commands on it) has too few kinds of commands to build that state itself.
func (e *episode) createInitialState(focus Focus) {
	in := e.messageLocation()
	room := chat.Where{ID: e.room.ID}
	switch focus {
	case OneAccount:
		e.addDevice()
		e.promoteAndSend(chat.CreateInvite{Hash: e.secrets[0], Uses: 2, LifeNs: hour})
		e.sendWithAdminRights(chat.CreateReset{Name: e.user, Hash: e.pickSecret(), LifeNs: hour})
		e.sendAs(e.user, chat.CreateHook{Room: room, Name: "alerts", Hash: e.secrets[1]})
	case OneMessage:
		for _, emoji := range chatmodel.Emoji()[1:3] {
			e.sendAs(e.eitherUser(), chat.React{In: in, Seq: e.messageSeq, Emoji: emoji})
		}
		e.sendAs(e.eitherUser(), chat.Pin{In: in, Seq: e.messageSeq}, chat.ReportMessage{In: in, Seq: e.messageSeq})
		e.replyInThread()
	}
	e.commitRound()
}

// addDevice usually gives the user a second device. With only one, a command can't reveal which devices it signs out.
func (e *episode) addDevice() {
	if a := e.account(e.user); a != nil && len(a.Devices) < 2 && !e.oneIn(8) {
		e.login(e.user, true)
		e.commitRound()
	}
}

// pickOwner returns a user's name, usually that of an owner of the room.
func (e *episode) pickOwner() string {
	for _, m := range e.room.Members {
		if m.Owner() && !e.oneIn(6) {
			return m.Account.Name
		}
	}
	return e.anyUserName()
}

func (e *episode) mentionText() string {
	return fmt.Sprint("c", e.nextSerial(),
		pick(e.fuzzer, "", "", " @"+e.otherUser, " @"+e.eitherUser(), " @channel", " @here"))
}

func (e *episode) sendMessage() {
	name := e.eitherUser()
	e.sendAs(name, chat.Send{To: e.conversationAddress(name, e.conversation), Body: e.mentionText(),
		ReplyTo: pick(e.fuzzer, 0, 0, e.messageSeq)})
}

func (e *episode) replyInThread() {
	name := e.eitherUser()
	e.sendAs(name, e.randomReply(e.conversationAddress(name, e.conversation), e.messageSeq))
}

// editOrDeleteMessage edits or deletes the episode's message, or a later one such as a reply.
func (e *episode) editOrDeleteMessage() {
	name := e.eitherUser()
	seq := e.ownSeq(name, e.conversation)
	e.sendOneOf(name, chat.Unsend{In: e.messageLocation(), Seq: seq},
		chat.Edit{In: e.messageLocation(), Seq: seq, Body: e.mentionText()})
}

func (e *episode) reportOrResolve() {
	if in := e.messageLocation(); e.oneIn(2) {
		e.sendAs(e.anyUserName(), chat.ReportMessage{In: in, Seq: e.messageSeq})
	} else {
		dismiss := chat.DismissReport{In: in, Seq: e.messageSeq}
		e.sendOneOf(e.administrator(), dismiss, dismiss, chat.RemoveMessage{In: in, Seq: e.messageSeq})
	}
}

func (e *episode) markRead() {
	name := e.eitherUser()
	e.sendAs(name, chat.MarkRead{In: e.messageLocation(), Seq: e.anySeq(name, e.conversation), Back: e.oneIn(2)})
}

func (e *episode) toggleBlock() {
	by := e.otherUser
	whom := e.user
	if e.oneIn(3) {
		by, whom = whom, by
	}
	e.sendOneOf(by, chat.Block{Name: whom}, chat.Unblock{Name: whom}, chat.Unblock{Name: whom})
}

// toggleMembership usually removes a member from the room or adds a non-member. Occasionally it tries the opposite.
func (e *episode) toggleMembership() {
	name := pick(e.fuzzer, e.otherUser, e.otherUser, e.user, e.anyUserName())
	in := chat.Where{ID: e.room.ID}
	own := chat.JoinRoom
	owners := chat.InviteMember
	if isMember := e.room.Member(e.account(name), chatmodel.Now) != nil; isMember != e.oneIn(8) {
		own = chat.LeaveRoom
		owners = chat.RemoveMember
	}
	if e.oneIn(3) {
		e.sendAs(name, chat.ChangeRoom{Op: own, Room: in})
	} else {
		e.sendAs(e.pickOwner(), chat.ChangeRoom{Op: owners, Room: in, User: name})
	}
}

func (e *episode) cleanUpRoom() {
	switch id := e.room.ID; {
	case e.fuzzesErasure && e.oneIn(2):
		e.sendWithAdminRights(chat.SetRetention{Room: id, Seconds: e.anyRetention()}, chat.SetRetention{Room: id},
			chat.DeleteRoom{Room: id, Name: e.room.Name})
	case e.oneIn(3):
		e.cleanUpRooms(e.otherUser)
	default:
		e.commitAsOperator(chat.ManageRoom{Room: id, Owner: e.eitherUser()})
	}
}

func (e *episode) removeAccount() {
	switch a := e.account(e.user); {
	case a == nil:
		e.signup(e.varyCase(e.user), chat.InviteHash{})
	case e.oneIn(2):
		e.sendWithAdminRights(chat.Offboard{Name: a.Name, UID: a.UID, To: e.otherUser, EndHooks: e.oneIn(3),
			KeepTokens:   e.oneIn(3),
			ArchiveRooms: e.oneIn(4)})
	case e.oneIn(2):
		e.commitAsOperator(chat.DeleteUser{Name: a.Name, UID: a.UID, Date: int64(e.nextSerial())})
	default:
		e.sendAs(a.Name, chat.DeleteAccount{Erase: e.fuzzesErasure && e.oneIn(2)})
	}
}

func (e *episode) createOrUseResetLink() {
	if id := e.newDeviceID(); e.oneIn(2) {
		e.addCommand(Request{Device: id, Command: chat.UseReset{Name: e.user, Token: TokenOf(id), Label: e.newDeviceLabel()},
			Invite: e.pickSecret()})
	} else {
		e.sendWithAdminRights(chat.CreateReset{Name: e.user, Hash: e.pickSecret(), LifeNs: hour})
	}
}

// promoteAndSend has the episode's user send one of the commands, usually after becoming an administrator.
func (e *episode) promoteAndSend(commands ...chat.Command) {
	if a := e.account(e.user); a != nil && !a.Admin() && !e.oneIn(4) {
		e.commitAsOperator(chat.SetRole{Name: a.Name, Admin: true})
	}
	e.sendOneOf(e.user, commands...)
}

func (e *episode) createOrUseInvite() {
	if e.oneIn(3) {
		e.signup(fmt.Sprint("n", e.nextSerial()), e.pickSecret())
		return
	}
	create := chat.CreateInvite{Hash: e.pickSecret(), Uses: uint64(1 + e.randIntn(2)), LifeNs: hour, Admin: e.oneIn(3)}
	e.promoteAndSend(create, chat.RevokeInvite{Hash: e.pickSecret()})
}

func (e *episode) createOrUseBot() {
	const name = "ivy"
	switch {
	case e.account(name) == nil:
		e.promoteAndSend(chat.CreateBot{Name: name, Hash: e.pickSecret()})
	case e.oneIn(2):
		e.postTwice(e.pickSecret())
	default:
		e.promoteAndSend(chat.SetBotToken{Name: name, Hash: pick(e.fuzzer, e.pickSecret(), e.pickSecret(), chat.InviteHash{})})
	}
}

func (e *episode) createOrUseWebhook() {
	switch p := cmp.Or(e.model.TokenOwner(e.pickSecret(), chatmodel.Now),
		e.model.TokenOwner(e.pickSecret(), chatmodel.Now)); {
	case p == nil && !e.oneIn(4):
		e.sendAs(e.pickOwner(), chat.CreateHook{Room: chat.Where{ID: e.room.ID}, Name: "alerts", Hash: e.pickSecret()})
	case p == nil || e.oneIn(2):
		e.postTwice(e.pickSecret())
	default:
		id := p.Account.UID
		e.sendOneOf(pick(e.fuzzer, e.pickOwner(), e.administrator()), chat.RevokeHook{ID: id}, chat.TakeHook{ID: id},
			chat.TakeHook{ID: id, Hash: e.pickSecret()})
	}
}
