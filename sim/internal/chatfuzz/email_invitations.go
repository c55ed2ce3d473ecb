package chatfuzz

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// This file exercises emailed invitations, from sending them to using or revoking them.

// useInvitation emails an invitation, may change it, and joins with it.
func (c *fuzzer) useInvitation(name string) {
	c.emailInvitation(name)
	c.changeInvitation(name)
	c.queryAs(c.administrator(), replica.ListInvites{})
	c.joinWithInvitation(name)
}

// emailInvitation invites a new user or an imported account.
func (c *fuzzer) emailInvitation(name string) {
	invite := chat.MailInvite{Address: c.someAddress(), LifeNs: int64(pick(c, time.Second, time.Minute, time.Hour)),
		Link: MailLink(c.nextSerial())}
	if c.oneIn(3) {
		invite.Name = fmt.Sprint("invited", c.randIntn(2))
		c.commitAsOperator(chat.ImportAccount{Source: invite.Name, Name: invite.Name, Role: chat.AsMember})
	} else { // all roles are equally likely
		invite.Guest = c.oneIn(3)
		invite.Admin = !invite.Guest && c.oneIn(2)
	}
	if c.oneIn(2) {
		invite.Rooms = c.inviteRooms()
	}
	c.sendAdminCommand(name, invite)
	c.commitRound()
}

// changeInvitation resends or revokes a recent invitation. It sends one first, because most runs have none that is open.
func (c *fuzzer) changeInvitation(name string) {
	c.emailInvitation(name)
	switch l := c.model.RecentInvitation(c.randIntn); {
	case c.oneIn(4):
		c.sendAdminCommand(name, chat.RevokeInvite{Hash: l.Link.Hash})
	default:
		c.sendAdminCommand(name,
			chat.ResendInvite{Hash: l.Link.Hash, Address: pick(c, l.To, l.To, l.To, c.someAddress()),
				Link: MailLink(c.nextSerial())})
	}
	c.commitRound()
}

// joinWithInvitation signs up with a recent emailed invitation, and usually accepts or declines the invitation's
// address for the new account. The named user sometimes does so too, although no address was offered.
func (c *fuzzer) joinWithInvitation(name string) {
	l := c.model.RecentInvitation(c.randIntn)
	id := c.newDeviceID()
	var join chat.Command = chat.Signup{Name: fmt.Sprint("joiner", c.randIntn(4)), Token: TokenOf(id),
		Label: c.newDeviceLabel()}
	if l.Account != nil {
		join = chat.UseReset{Name: l.Account.Name, Token: TokenOf(id), Label: c.newDeviceLabel()}
	}
	c.addCommand(Request{Device: id, Command: join, Invite: l.Link.Hash})
	c.commitRound()
	if c.oneIn(3) {
		c.sendAs(name, chat.AnswerEmailOffer{Accept: true})
	}
	if c.model.Device(id) != nil && !c.oneIn(4) {
		c.addCommand(Request{Device: id, Command: chat.AnswerEmailOffer{Accept: c.oneIn(2)}})
	}
	c.commitRound()
}
