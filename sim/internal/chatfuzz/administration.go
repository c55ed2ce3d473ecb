package chatfuzz

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// This file exercises the commands for devices, reset links, limits, moderation and ownerless rooms, and the
// administrators' list queries.

// sendAdminCommand sends a command as an operator, as an administrator, or as the named user, who may be neither.
func (c *fuzzer) sendAdminCommand(name string, cmd chat.Command) {
	if c.oneIn(3) {
		c.commitAsOperator(cmd)
	} else {
		c.sendAs(pick(c, name, c.administrator(), c.administrator()), cmd)
	}
}

// signOutDevice tries to sign out a random device of the named user or of another user.
func (c *fuzzer) signOutDevice(name string) {
	whose := pick(c, name, c.anyName(), c.anyName())
	c.login(whose, true)
	c.commitRound()
	cmd := chat.EndDevices{Name: pick(c, whose, whose, ""), All: c.oneIn(3), Keep: c.anyKeepOption()}
	if a := c.account(whose); a != nil && len(a.Devices) > 0 {
		cmd.Device = pick(c, a.Devices...).ID
	}
	c.queryAs(name, replica.ListDevices{Name: cmd.Name})
	c.sendAs(c.anyUserName(), cmd)
	c.sendAdminCommand(name, cmd)
}

// resetPassword creates a reset link and tries it twice. Another command may revoke it first.
func (c *fuzzer) resetPassword(name string) {
	const week = 7 * 24 * time.Hour
	whose := pick(c, c.anyName(), c.anyName(), c.anyAccount().Name)
	code := chatmodel.HashOf(c.nextSerial())
	c.sendAdminCommand(name,
		chat.CreateReset{Name: whose, Hash: code, LifeNs: int64(pick(c, time.Hour, time.Hour, week, week+1, 1, 0))})
	for range 2 {
		c.commitRound()
		if c.oneIn(3) {
			c.addAccountCommand(pick(c, whose, c.names[0]))
		}
		id := c.newDeviceID()
		c.addCommand(Request{Device: id,
			Command: chat.UseReset{Name: whose, Token: TokenOf(id), Label: pick(c, "", c.newDeviceLabel())}, Invite: code})
	}
}

// manageRoom has an operator manage a room whose owner may have just left.
func (c *fuzzer) manageRoom(name string) {
	if v := c.pickConversation(name, c.oneIn(12)); v != nil {
		c.sendAs(name, chat.ChangeRoom{Op: chat.LeaveRoom, Room: chat.Where{ID: v.ID}})
		c.commitAsOperator(chat.ManageRoom{Room: v.ID,
			Owner: pick(c, "", c.pickMemberName(v), c.pickMemberName(v), c.anyName())})
	}
}

// manageAccount changes an account's role, password or suspension, or an invite, and reads the lists that show the
// change.
func (c *fuzzer) manageAccount(name string) {
	whose := pick(c, c.anyName(), c.anyAccount().Name)
	if c.oneIn(4) {
		c.commitAsOperator(chat.SetPassword{Name: whose, Hash: fmt.Sprint("0$", c.nextSerial())})
	} else if c.oneIn(2) {
		c.sendAs(c.administrator(), chat.ResetPassword{Name: whose})
	}
	c.sendAdminCommand(name, pick[chat.Command](c, chat.Suspend{Name: whose}, chat.Resume{Name: whose},
		chat.SetRole{Name: whose, Admin: c.oneIn(2)},
		c.newInvite(), chat.RevokeInvite{Hash: c.someInvite()}))
	c.queryAs(pick(c, name, c.names[0]), replica.ListAccounts{}, replica.ListAllRooms{}, replica.ListInvites{},
		replica.ListSettings{})
}

// eraseUser sends EraseUser commands, most of which must be rejected.
func (c *fuzzer) eraseUser(name string) {
	if admin, a := c.account(c.administrator()), c.anyAccount(); c.fuzzesErasure && admin != nil {
		c.sendAs(admin.Name, chat.EraseUser{Name: admin.Name, UID: admin.UID})
		c.sendAdminCommand(name, chat.EraseUser{Name: pick(c, a.Name, c.anyName(), "nobody"), UID: a.UID})
	}
}

// moderate has a user react to a removed message, and to a message whose author they block. An
// administrator then tries to delete #general.
func (c *fuzzer) moderate(string) {
	author, reader := c.twoUsers()
	in := chat.Where{Name: chat.General}
	seq := c.sendTexts(author, in.Name, 1)
	for _, reason := range []string{"a\nb", strings.Repeat("r", 501), "rude"} {
		c.sendAs(reader, chat.ReportMessage{In: in, Seq: seq, Reason: reason})
	}
	remove := chat.RemoveMessage{In: in, Seq: seq}
	c.sendAs(c.administrator(), pick[chat.Command](c, remove, chat.DismissReport{In: in, Seq: seq}), remove)
	c.sendAs(reader, chat.React{In: in, Seq: seq, Emoji: c.randomEmoji()}, chat.ReportMessage{In: in, Seq: seq})
	c.sendAs(reader, chat.React{In: chat.Where{Name: "nobody"}, Seq: seq, Emoji: chatmodel.Emoji()[0]})
	in = chat.Where{Name: author}
	seq = c.sendTexts(author, reader, 1)
	c.sendAs(reader, chat.Block{Name: author}, chat.React{In: in, Seq: seq, Emoji: c.randomEmoji()},
		chat.Unblock{Name: author})
	if v, _ := c.model.Find(c.account(reader), chat.Where{Name: chat.General}, chatmodel.Now); v != nil {
		c.sendAs(c.administrator(), chat.DeleteRoom{Room: v.ID, Name: chat.General})
	}
}

// reachLimits sets several room limits in turn to a user's current usage, or one more. That user then invites a member
// and creates a room.
func (c *fuzzer) reachLimits(string) {
	order := slices.Concat(c.names, c.names)[c.randIntn(len(c.names)):]
	name := order[0]
	owner := order[1]
	guest := order[2]
	for _, member := range c.names[1:] { // administrators are exempt from max-added-room, and guests can't invite
		c.commitAsOperator(chat.SetRole{Name: member})
	}
	v := c.newRoom(owner, c.oneIn(2), name)
	own := c.newRoom(name, false, guest)
	if v == nil || own == nil || c.account(name) == nil || c.account(guest) == nil {
		return
	}
	change := func(op chat.RoomOp, user string) chat.Command {
		return chat.ChangeRoom{Op: op, Room: chat.Where{ID: v.ID}, User: user}
	}
	for _, owns := range []bool{true, c.oneIn(4)} { // owners are exempt from max-added-room
		c.sendAs(owner, chat.ChangeRoom{Op: chat.SetMemberRole, Room: chat.Where{ID: v.ID}, User: name, Owner: owns})
	}
	fourth := fmt.Sprint("fourth", c.nextSerial()) // an earlier scenario may have deleted or suspended an account with a fixed name
	c.commitAsOperator(chat.ImportAccount{Source: fourth, Name: fourth, Role: chat.AsMember})
	c.sendAs(name, change(chat.InviteMember, fourth))
	c.changeSettings("send-rate", pick(c, "0", "1000", "1000", "1000", "1000"))
	for _, limit := range []string{"max-added-room", "max-added-room", pick(c, roomLimits...), pick(c, roomLimits...), pick(c, roomLimits...)} {
		c.changeSettings(limit,
			fmt.Sprint(max(1, c.model.LimitUsage(limit, c.account(name), c.account(guest), v)+pick(c, 0, 0, 1))))
		c.sendAs(name, change(chat.InviteMember, guest))
		c.newRoom(name, false)
		c.sendAs(guest, change(chat.LeaveRoom, ""))
		c.changeSettings(limit, "1000")
	}
}

// anyAccount usually returns the account of one of the fuzzer's users. Otherwise it may return a deleted, imported, bot
// or webhook account.
func (c *fuzzer) anyAccount() *chatmodel.Account {
	if a := c.account(c.anyUserName()); a != nil && !c.oneIn(3) {
		return a
	}
	return pick(c, c.model.Accounts()...)
}
