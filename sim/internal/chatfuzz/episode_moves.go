package chatfuzz

import (
	"cmp"
	"fmt"
	"time"

	"parley/core/chat"
	"parley/sim/internal/chatmodel"
)

// This file lists the moves of episodes. A move includes both a command and its inverse, so that an episode can do,
// undo and redo.

func (e *episode) accountMoves() []func() {
	name := e.person
	return []func(){
		func() { e.byAdmin(chat.Suspend{Name: name}, chat.Resume{Name: name}) },
		func() {
			e.byAdmin(chat.SetRole{Name: name}, chat.SetRole{Name: name, Admin: true},
				chat.SetRole{Name: name, Guest: true})
		},
		func() { e.login(name, !e.oneIn(4)) },
		func() {
			e.addDevice()
			e.oneOf(name, chat.Logout{}, chat.Passwd{}, chat.Passwd{CloseOthers: true}, chat.EndDevices{All: true})
		},
		func() {
			e.addDevice()
			e.oneOf(e.administrator(), chat.ResetPassword{Name: name}, chat.EndDevices{Name: name, All: true})
		},
		func() {
			e.do(name, chat.SetProfile{Parts: chat.ProfileParts(e.upTo(8)), DisplayName: e.profileLine(80),
				Status: e.profileLine(140)})
		},
		func() {
			e.do(e.somebody(), chat.Send{To: pick(e.fuzzer, name, e.other, e.groupName(e.names...)), Body: e.text()})
		},
		func() { e.acknowledge(name) },
		e.setChoice, e.block, e.endAccount, e.resetLink, e.invite, e.bot, e.hook, e.toggleMembership,
	}
}

func (e *episode) setChoice() {
	e.do(e.person, chat.SetChoice{Key: pick(e.fuzzer, "a", "b", "c"), Value: pick(e.fuzzer, "", "1", "2")})
}

func (e *episode) roomMoves() []func() {
	in := chat.Where{ID: e.room.ID}
	return []func(){
		e.archiveOrReopen,
		func() { e.oneOf(e.pickOwner(), e.configure(chat.ShareHistory, ""), e.configure(chat.HideHistory, "")) },
		e.renameRoom, e.claimRoomName,
		func() {
			e.do(e.pickOwner(), chat.ChangeRoom{Op: chat.SetMemberRole, Room: in, User: e.either(), Owner: e.oneIn(2)})
		},
		func() {
			e.do(e.either(), chat.ChangeRoom{Op: chat.SetTopic, Room: in, Topic: pick(e.fuzzer, "", "a", "b")})
		},
		func() { e.do(e.pickOwner(), chat.SetRoomOption{Room: in, Option: chat.OwnersOnly, On: e.oneIn(2)}) },
		func() { e.do(e.either(), chat.SetNotifyLevel{In: in, Level: chat.NotifyLevel(e.upTo(4))}) },
		e.toggleMembership, e.toggleMembership, e.toggleMembership, e.write, e.write, e.markRead, e.hook, e.tidyRoom,
	}
}

func (e *episode) configure(op chat.ConfigureOp, name string) chat.Command {
	return chat.ConfigureRoom{Op: op, Room: chat.Where{ID: e.room.ID}, Name: name}
}

func (e *episode) archiveOrReopen() {
	reopen := e.configure(chat.UnarchiveRoom, "")
	e.oneOf(e.pickOwner(), chat.ChangeRoom{Op: chat.ArchiveRoom, Room: chat.Where{ID: e.room.ID}}, reopen, reopen)
}

// alias returns the room's original name or one of two others.
func (e *episode) alias() string { return e.firstRoomName + pick(e.fuzzer, "", "a", "b") }

func (e *episode) renameRoom() {
	e.do(e.pickOwner(), e.configure(pick(e.fuzzer, chat.RenameRoom, chat.RenameRoom, chat.FreeRoomName), e.alias()))
}

// claimRoomName creates or joins a room under a name that the episode's room may have or have had.
func (e *episode) claimRoomName() {
	e.do(e.either(), chat.ChangeRoom{Op: pick(e.fuzzer, chat.CreateRoom, chat.JoinRoom), Room: chat.Where{Name: e.alias()}})
}

func (e *episode) messageMoves() []func() {
	in := e.in()
	seq := e.seq
	return []func(){
		func() {
			e.do(e.somebody(), chat.React{In: in, Seq: seq, Emoji: pick(e.fuzzer, chatmodel.Emoji()[:4]...),
				Remove: e.oneIn(3)})
		},
		func() { e.do(e.either(), chat.Pin{In: in, Seq: seq, Remove: e.oneIn(3)}) },
		func() { e.do(e.either(), chat.Follow{In: in, Seq: seq, Stop: e.oneIn(2)}) },
		func() { e.do(e.either(), chat.MarkThread{In: in, Root: seq, Seq: e.anySeq(e.other, e.place)}) },
		func() { e.do(e.person, chat.Edit{In: in, Seq: seq, Body: e.mention()}) },
		func() { e.cluster.AdvanceTime(pick(e.fuzzer, time.Minute, 13*time.Hour)) },
		e.replyInThread, e.replyInThread, e.editOrDeleteMessage, e.report, e.write, e.markRead, e.toggleMembership, e.block,
	}
}

// populate gives the account, room or message under test some state that commands can remove or replace. An episode (a
// short random sequence of commands on it) has too few kinds of commands to build that state itself.
func (e *episode) populate(focus Focus) {
	in := e.in()
	room := chat.Where{ID: e.room.ID}
	switch focus {
	case OneAccount:
		e.addDevice()
		e.asAdmin(chat.CreateInvite{Hash: e.secrets[0], Uses: 2, LifeNs: hour})
		e.byAdmin(chat.CreateReset{Name: e.person, Hash: e.secret(), LifeNs: hour})
		e.do(e.person, chat.CreateHook{Room: room, Name: "alerts", Hash: e.secrets[1]})
	case OneRoom:
		e.do(e.person, chat.CreateHook{Room: room, Name: "alerts", Hash: e.secret()})
		e.write()
		e.replyInThread()
	case OneMessage:
		for _, emoji := range chatmodel.Emoji()[1:3] {
			e.do(e.either(), chat.React{In: in, Seq: e.seq, Emoji: emoji})
		}
		e.do(e.either(), chat.Pin{In: in, Seq: e.seq}, chat.ReportMessage{In: in, Seq: e.seq})
		e.replyInThread()
	}
	e.commit()
}

// addDevice usually gives the user a second device. With only one, a command can't reveal which devices it signs out.
func (e *episode) addDevice() {
	if a := e.account(e.person); a != nil && len(a.Devices) < 2 && !e.oneIn(8) {
		e.login(e.person, true)
		e.commit()
	}
}

// pickOwner returns a user's name, usually that of an owner of the room.
func (e *episode) pickOwner() string {
	for _, m := range e.room.Members {
		if m.Owner() && !e.oneIn(6) {
			return m.Account.Name
		}
	}
	return e.somebody()
}

func (e *episode) mention() string {
	return fmt.Sprint("c", e.next(), pick(e.fuzzer, "", "", " @"+e.other, " @"+e.either(), " @channel", " @here"))
}

func (e *episode) write() {
	name := e.either()
	e.do(name, chat.Send{To: e.conversationAddress(name, e.place), Body: e.mention(), ReplyTo: pick(e.fuzzer, 0, 0, e.seq)})
}

func (e *episode) replyInThread() {
	name := e.either()
	e.do(name, e.reply(e.conversationAddress(name, e.place), e.seq))
}

// editOrDeleteMessage edits or deletes the episode's message, or a later one such as a reply.
func (e *episode) editOrDeleteMessage() {
	name := e.either()
	seq := e.ownSeq(name, e.place)
	e.oneOf(name, chat.Unsend{In: e.in(), Seq: seq}, chat.Edit{In: e.in(), Seq: seq, Body: e.mention()})
}

func (e *episode) report() {
	if in := e.in(); e.oneIn(2) {
		e.do(e.somebody(), chat.ReportMessage{In: in, Seq: e.seq})
	} else {
		dismiss := chat.DismissReport{In: in, Seq: e.seq}
		e.oneOf(e.administrator(), dismiss, dismiss, chat.RemoveMessage{In: in, Seq: e.seq})
	}
}

func (e *episode) markRead() {
	name := e.either()
	e.do(name, chat.MarkRead{In: e.in(), Seq: e.anySeq(name, e.place), Back: e.oneIn(2)})
}

func (e *episode) block() {
	by := e.other
	whom := e.person
	if e.oneIn(3) {
		by, whom = whom, by
	}
	e.oneOf(by, chat.Block{Name: whom}, chat.Unblock{Name: whom}, chat.Unblock{Name: whom})
}

// toggleMembership usually removes a member from the room or adds a non-member. Occasionally it tries the opposite.
func (e *episode) toggleMembership() {
	name := pick(e.fuzzer, e.other, e.other, e.person, e.somebody())
	in := chat.Where{ID: e.room.ID}
	own := chat.JoinRoom
	owners := chat.InviteMember
	if isMember := e.room.Member(e.account(name), chatmodel.Now) != nil; isMember != e.oneIn(8) {
		own = chat.LeaveRoom
		owners = chat.RemoveMember
	}
	if e.oneIn(3) {
		e.do(name, chat.ChangeRoom{Op: own, Room: in})
	} else {
		e.do(e.pickOwner(), chat.ChangeRoom{Op: owners, Room: in, User: name})
	}
}

func (e *episode) tidyRoom() {
	switch id := e.room.ID; {
	case e.erasing && e.oneIn(2):
		e.byAdmin(chat.SetRetention{Room: id, Seconds: e.anyRetention()}, chat.SetRetention{Room: id},
			chat.DeleteRoom{Room: id, Name: e.room.Name})
	case e.oneIn(3):
		e.clean(e.other)
	default:
		e.commitAsOperator(chat.ManageRoom{Room: id, Owner: e.either()})
	}
}

func (e *episode) endAccount() {
	switch a := e.account(e.person); {
	case a == nil:
		e.signup(e.varyCase(e.person), chat.InviteHash{})
	case e.oneIn(2):
		e.byAdmin(chat.Offboard{Name: a.Name, UID: a.UID, To: e.other, EndHooks: e.oneIn(3), KeepTokens: e.oneIn(3),
			ArchiveRooms: e.oneIn(4)})
	case e.oneIn(2):
		e.commitAsOperator(chat.DeleteUser{Name: a.Name, UID: a.UID, Date: int64(e.next())})
	default:
		e.do(a.Name, chat.DeleteAccount{Erase: e.erasing && e.oneIn(2)})
	}
}

func (e *episode) resetLink() {
	if id := e.newDeviceID(); e.oneIn(2) {
		e.order(Request{Device: id, Command: chat.UseReset{Name: e.person, Token: TokenOf(id), Label: e.label()},
			Invite: e.secret()})
	} else {
		e.byAdmin(chat.CreateReset{Name: e.person, Hash: e.secret(), LifeNs: hour})
	}
}

// asAdmin has the episode's user send one of the commands, usually after becoming an administrator.
func (e *episode) asAdmin(commands ...chat.Command) {
	if a := e.account(e.person); a != nil && !a.Admin() && !e.oneIn(4) {
		e.commitAsOperator(chat.SetRole{Name: a.Name, Admin: true})
	}
	e.oneOf(e.person, commands...)
}

func (e *episode) invite() {
	if e.oneIn(3) {
		e.signup(fmt.Sprint("n", e.next()), e.secret())
		return
	}
	create := chat.CreateInvite{Hash: e.secret(), Uses: uint64(1 + e.upTo(2)), LifeNs: hour, Admin: e.oneIn(3)}
	e.asAdmin(create, chat.RevokeInvite{Hash: e.secret()})
}

func (e *episode) bot() {
	const name = "ivy"
	switch {
	case e.account(name) == nil:
		e.asAdmin(chat.CreateBot{Name: name, Hash: e.secret()})
	case e.oneIn(2):
		e.postTwice(e.secret())
	default:
		e.asAdmin(chat.SetBotToken{Name: name, Hash: pick(e.fuzzer, e.secret(), e.secret(), chat.InviteHash{})})
	}
}

func (e *episode) hook() {
	switch p := cmp.Or(e.model.TokenOwner(e.secret(), chatmodel.Now), e.model.TokenOwner(e.secret(), chatmodel.Now)); {
	case p == nil && !e.oneIn(4):
		e.do(e.pickOwner(), chat.CreateHook{Room: chat.Where{ID: e.room.ID}, Name: "alerts", Hash: e.secret()})
	case p == nil || e.oneIn(2):
		e.postTwice(e.secret())
	default:
		id := p.Account.UID
		e.oneOf(pick(e.fuzzer, e.pickOwner(), e.administrator()), chat.RevokeHook{ID: id}, chat.TakeHook{ID: id},
			chat.TakeHook{ID: id, Hash: e.secret()})
	}
}
