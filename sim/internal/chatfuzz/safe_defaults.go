package chatfuzz

import (
	"fmt"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// This file has the scenarios about reused names, reports of administrators, bots' reads and rooms without members.

// reuseName deletes an account while registration needs an invite. A user, a bot and an import then ask for its name
// or a reserved word, before and after the name is released.
func (c *fuzzer) reuseName(by string) {
	name := fmt.Sprint("n", c.nextSerial())
	c.commitAsOperator(chat.CreateBot{Name: name, Hash: chatmodel.HashOf(c.nextSerial())})
	a := c.account(name)
	if a == nil {
		return
	}
	registration := c.model.Setting("registration")
	invite := chat.CreateInvite{Hash: chatmodel.HashOf(c.nextSerial()), Uses: 2, LifeNs: hour}
	c.commitAsOperator(invite)
	c.commitAsOperator(chat.Set{Name: "registration", Value: "invite"})
	c.commitAsOperator(chat.DeleteUser{Name: name, UID: a.UID, Date: int64(c.nextSerial())})
	for range 2 {
		wantedName := c.varyCase(pick(c, name, name, name, "channel", "here"))
		switch c.randIntn(3) {
		case 0:
			c.sendAdminCommand(by, chat.CreateBot{Name: wantedName, Hash: chatmodel.HashOf(c.nextSerial())})
		case 1:
			c.commitAsOperator(chat.ImportAccount{Source: c.exportID(), Name: wantedName, Role: chat.AsMember})
		default:
			c.signup(wantedName, invite.Hash)
		}
		c.sendAdminCommand(by, chat.ReleaseName{Name: pick(c, name, name, name, c.anyName(), "nobody")})
		c.commitRound()
	}
	c.commitAsOperator(chat.Set{Name: "registration", Value: registration})
}

// reportAdministrator has a user report an administrator, who tries to see the report and to get rid of it.
func (c *fuzzer) reportAdministrator(string) {
	admin := c.administrator()
	reporter := c.names[1]
	v := c.newRoom(admin, c.oneIn(2), reporter)
	if v == nil || !c.fuzzesErasure {
		return
	}
	in := chat.Where{ID: v.ID}
	report := chat.ReportMessage{In: in, Seq: c.sendTexts(admin, v.Name, 1), Reason: "rude"}
	for range 2 {
		c.sendAs(reporter, report)
		c.commitRound()
		c.sendAs(admin, pick[chat.Command](c, c.randomEdit(in, report.Seq), c.randomEdit(in, report.Seq),
			chat.Unsend{In: in, Seq: report.Seq},
			chat.RemoveMessage{In: in, Seq: report.Seq}))
		c.sendAs(admin, pick[chat.Command](c, chat.DismissReport{In: in, Seq: report.Seq},
			chat.DeleteRoom{Room: v.ID, Name: v.Name}))
		c.commitRound()
	}
	if a := c.account(reporter); a != nil && c.oneIn(4) {
		c.sendAs(admin, chat.EraseUser{Name: a.Name, UID: a.UID})
		c.commitRound()
	}
	c.queryAs(admin, replica.ListReports{}, replica.ListBelongings{Name: admin})
	c.addCommand(Request{Query: replica.ReportsForOperator{}})
	c.commitRound()
	c.commitAsOperator(chat.DismissReport{In: in, Seq: report.Seq})
}

// readAsOutsideBot has a bot read a public room before it joins, as a member and after it has left.
func (c *fuzzer) readAsOutsideBot(name string) {
	bot := fmt.Sprint("bot", c.nextSerial())
	c.commitAsOperator(chat.CreateBot{Name: bot, Hash: chatmodel.HashOf(c.nextSerial())})
	c.login(bot, true)
	v := c.newRoom(name, false)
	if v == nil {
		return
	}
	in := chat.Where{ID: v.ID}
	for _, op := range []chat.RoomOp{chat.JoinRoom, chat.LeaveRoom} {
		c.sendAs(bot, chat.ChangeRoom{Op: op, Room: in})
		c.sendAs(name, chat.Send{To: v.Name, Body: c.uniqueText() + " @" + bot})
		c.queryAs(bot, replica.History{With: v.Name}, c.randomSearch(pick(c, "", v.Name)))
		c.commitRound()
	}
	c.readEveryWay(bot, in)
}

// reclaimRoom has an operator give a private room an owner after its last member has left.
func (c *fuzzer) reclaimRoom(name string) {
	v := c.newRoom(name, true)
	if v == nil {
		return
	}
	in := chat.Where{ID: v.ID}
	c.sendAs(name, chat.Send{To: v.Name, Body: c.uniqueText()}, chat.ChangeRoom{Op: chat.LeaveRoom, Room: in})
	if c.oneIn(3) {
		c.sendAs(name, chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: v.Name}})
	}
	c.commitRound()
	owner := c.anyName()
	for range 2 {
		c.commitAsOperator(chat.ManageRoom{Room: v.ID, Owner: owner})
	}
	c.readEveryWay(owner, in)
}
