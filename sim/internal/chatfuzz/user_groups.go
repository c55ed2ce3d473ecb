package chatfuzz

import (
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// This file exercises the rules of docs/internals/rules/user-groups.md.

func (c *fuzzer) userGroupName() string {
	return c.varyCase(pick(c, "oncall", "oncall", "dev", "dev."))
}

// nameList returns a comma-separated list of random names, possibly with duplicates.
func (c *fuzzer) nameList() string {
	var names []string
	for range c.randIntn(5) {
		names = append(names, c.anyName())
	}
	return strings.Join(names, ",")
}

// setUserGroup has an operator set a group's members, creating the group if necessary.
func (c *fuzzer) setUserGroup(group, people string) {
	c.commitAsOperator(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: group})
	c.commitAsOperator(chat.ChangeUserGroup{Op: chat.SetUserGroupMembers, Name: group, People: people})
}

// randomUserGroupChange returns a random user group command. It sets every field, because servers must ignore the
// fields of other operations.
func (c *fuzzer) randomUserGroupChange() chat.ChangeUserGroup {
	cmd := chat.ChangeUserGroup{Op: chat.UserGroupOp(1 + c.randIntn(8)), Name: c.userGroupName(), People: c.nameList(),
		MembersManage: c.oneIn(2),
		NewName:       pick(c, c.userGroupName(), c.userGroupName(), "Here", "channel.", "system", "-x", ""),
		Description:   pick(c, "", "", "", "wakes up", "wakes up", "a\nb", strings.Repeat("é", 140+c.randIntn(2)))}
	if groups := c.model.UserGroups(chatmodel.Now); len(groups) > 0 && c.oneIn(3) {
		cmd.ID = pick(c, groups...).ID + chat.UserGroupID(c.randIntn(8)/7)
	}
	return cmd
}

// manageUserGroup has administrators, managers, guests, a bot and ordinary users change groups while a live feed is
// open.
func (c *fuzzer) manageUserGroup(name string) {
	if d := c.pickDevice(name); d != nil {
		in := replica.Attach{Sub: c.nextSerial(), Device: [16]byte(d.ID), FromCursor: true,
			Level: chat.NewestLevel, Live: true}
		send := c.cluster.Attach(c.randIntn(12), in)
		defer send(replica.Detach{Sub: in.Sub})
	}
	c.commitAsOperator(chat.CreateBot{Name: "robo", Hash: c.newToken()})
	token := c.model.TokenOf(c.account("robo"))
	c.setUserGroup("oncall", c.nameList())
	c.commitAsOperator(chat.ChangeUserGroup{Op: chat.SetUserGroupManagers, Name: "oncall", People: "robo," + name,
		MembersManage: c.oneIn(2)})
	c.commitAsOperator(chat.SetRole{Name: c.names[2], Guest: c.oneIn(2)})
	// Most random changes are invalid, so start with one that a manager may make.
	valid := chat.ChangeUserGroup{Op: chat.SetUserGroupMembers, Name: "oncall", People: name + "," + c.anyUserName()}
	c.sendAs(name, valid)
	c.addCommand(Request{Query: replica.Post{Hash: token, Command: valid}})
	c.commitRound()
	for range 5 {
		c.sendAdminCommand(name, c.randomUserGroupChange())
		c.sendAs(pick(c, name, c.anyUserName()), c.randomUserGroupChange())
		c.addCommand(Request{
			Query: replica.Post{Hash: token, Key: chat.PostKey{byte(c.randIntn(64)), 0, 2},
				Command: c.randomUserGroupChange()},
		})
		c.queryAs(c.anyUserName(),
			replica.ListUserGroups{After: pick(c, "", "", "DEV"), Only: pick(c, "", "", c.userGroupName())})
		c.commitRound()
	}
	if token != (chat.InviteHash{}) {
		c.pendingQueries = append(c.pendingQueries, Request{Bot: token, Query: replica.ListUserGroups{}})
	}
}

// mentionChangingGroups mentions user groups in every kind of conversation. Their members then change, and the messages are
// edited, replied to and read.
func (c *fuzzer) mentionChangingGroups(third string) {
	writer, reader := c.twoUsers()
	c.setUserGroup("oncall", reader+","+c.anyUserName()+","+c.anyUserName())
	c.setUserGroup("dev", c.nameList())
	c.newRoom(writer, c.oneIn(2), reader, third)
	to := pick(c, reader, reader+","+third, c.conversationAddress(writer, c.pickConversation(writer, false)),
		c.conversationAddress(writer, c.pickConversation(writer, false)))
	calling := func() string {
		return c.uniqueText() + pick(c, "", " @oncall", " @oncall", " @OnCall.", " @dev. @oncall", " @dev",
			" `@oncall`", " @oncall @here")
	}
	c.sendAs(writer, chat.Send{To: to, Body: c.uniqueText() + " @oncall"}, chat.Send{To: to, Body: calling()})
	c.commitRound()
	v, _ := c.model.Find(c.account(writer), chat.Where{Name: to}, chatmodel.Now)
	if v == nil || v.Last() < 2 {
		return
	}
	in := chat.Where{ID: v.ID}
	seq := v.Last() - 1
	c.commitAsOperator(pick[chat.Command](c, c.randomUserGroupChange(), chat.Suspend{Name: third},
		chat.SetRole{Name: writer, Guest: true}))
	c.setUserGroup("oncall", c.nameList())
	c.sendAs(reader, pick[chat.Command](c, chat.Void{}, chat.Void{}, chat.Block{Name: writer}))
	for range 4 {
		at := seq + uint64(c.randIntn(2))
		c.sendAs(writer, pick[chat.Command](c, chat.Edit{In: in, Seq: at, Body: calling()},
			chat.Edit{In: in, Seq: at, Body: calling()},
			chat.Send{To: to, Body: calling(), ReplyTo: at, Placement: chat.Placement(c.randIntn(3))}))
		c.queryAs(reader, c.listQuery(replica.Mentions, in, v),
			replica.History{Conversation: v.ID, Latest: true, Limit: 8})
		if c.oneIn(2) {
			c.commitRound()
		}
	}
	c.readEveryWay(reader, in)
	c.sendAs(reader, chat.Unblock{Name: writer})
}

// requestSameName has user groups and all kinds of new accounts request the same name.
func (c *fuzzer) requestSameName(person string) {
	const name = "gia"
	for range 5 {
		switch c.randIntn(7) {
		case 0:
			c.signup(c.varyCase(name), c.someInvite())
			c.commitRound()
		case 1:
			c.commitAsOperator(chat.CreateBot{Name: c.varyCase(name), Hash: c.newToken()})
		case 2:
			c.commitAsOperator(chat.ImportAccount{Source: c.exportID(), Name: c.varyCase(name),
				Role: pick(c, chat.AsMember, chat.AsBot, chat.AsLabel)})
		case 3:
			c.commitAsOperator(chat.ChangeUserGroup{Op: chat.RenameUserGroup, Name: c.userGroupName(), NewName: c.varyCase(name)})
		default:
			c.commitAsOperator(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: c.varyCase(name), People: person})
		}
	}
	c.commitAsOperator(chat.ChangeUserGroup{Op: chat.DeleteUserGroup, Name: name})
	if a := c.account(name); a != nil {
		c.commitAsOperator(chat.DeleteUser{Name: name, UID: a.UID, Date: int64(c.nextSerial())})
	}
}

// leaveUserGroup removes a user who is both a member and a manager of a group, after a guest who shares no room with
// that user has listed the group.
func (c *fuzzer) leaveUserGroup(string) {
	const leaver = "lea"
	guest := c.names[2]
	c.commitAsOperator(chat.ImportAccount{Source: c.exportID(), Name: leaver, Role: chat.AsGuest})
	a := c.account(leaver)
	if a == nil {
		return
	}
	c.commitAsOperator(chat.SetRole{Name: leaver})
	c.setUserGroup("dev", leaver+pick(c, "", ","+guest))
	c.commitAsOperator(chat.ChangeUserGroup{Op: chat.SetUserGroupManagers, Name: "dev", People: leaver})
	c.commitAsOperator(chat.SetRole{Name: guest, Guest: true})
	c.sendAs(guest, chat.Send{To: c.anyUserName(), Body: c.uniqueText() + " @dev"})
	c.queryAs(guest, replica.ListUserGroups{}, replica.ListBelongings{Name: guest})
	c.queryAs(c.administrator(), replica.ListBelongings{Name: leaver})
	c.commitRound()
	c.commitAsOperator(pick[chat.Command](c, chat.Offboard{Name: leaver, UID: a.UID}, chat.Suspend{Name: leaver}))
	c.queryAs(c.anyUserName(), replica.ListUserGroups{})
	c.commitRound()
	c.commitAsOperator(chat.DeleteUser{Name: leaver, UID: a.UID, Date: int64(c.nextSerial())})
	c.queryAs(c.anyUserName(), replica.ListUserGroups{})
}
