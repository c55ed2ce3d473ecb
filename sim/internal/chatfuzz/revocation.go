package chatfuzz

import (
	"fmt"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/proofs"
)

// This file simulates the theft of an account. The thief signs in as a user and creates every credential that could
// outlast that session. The thief's access is then revoked in one of many ways, and the thief tries each credential
// again.

// accountTheft holds the credentials that a thief has obtained from one account.
type accountTheft struct {
	*fuzzer
	victim, otherUser string
	room              *chatmodel.Conversation // the victim's room, of which otherUser is also a member
	device, botDevice chat.DeviceID

	bot, invitedUser string // the names of the thief's bot, and of the user who joined with the thief's invite
	botToken         chat.InviteHash
	// tokens holds the tokens of the thief's webhooks, and of the bots and webhooks that the thief's bot has created.
	tokens                            []chat.InviteHash
	invite, resetLink, singlePassword chat.InviteHash
	emailedLink                       chat.InviteHash
	scheduledDue                      int64 // when the thief's scheduled messages are due
}

// stealAccount simulates the theft of an account and its revocation. Afterwards, someone often resumes part of what the
// revocation has stopped.
func (c *fuzzer) stealAccount(victim string) {
	t := c.beginTheft(victim)
	if t == nil {
		return
	}
	t.endAccess()
	t.tryStolenCredentials()
	for range c.randIntn(3) {
		pick(c, t.resumeStoppedItem, t.resumeStoppedItem, t.endAccess)()
		t.tryTokens()
	}
	t.commitAsOperator(chat.Resume{Name: victim})
}

// beginTheft signs a thief in as a user, who is made an administrator. It returns nil if that fails.
func (c *fuzzer) beginTheft(victim string) *accountTheft {
	t := &accountTheft{fuzzer: c, victim: victim, otherUser: c.names[0], device: c.newDeviceID()}
	if t.otherUser == victim {
		t.otherUser = c.names[1]
	}
	for _, name := range []string{t.otherUser, victim} {
		if a := c.account(name); a != nil && !a.Admin() {
			c.commitAsOperator(chat.SetRole{Name: name, Admin: true})
		}
	}
	if c.model.MailRelay(chatmodel.Now).Server == "" {
		c.commitAsOperator(chat.SetMailRelay{Relay: MailRelay(), Epoch: 1})
	}
	t.room = c.newRoom(victim, !c.oneIn(4), t.otherUser)
	c.addCommand(Request{Device: t.device,
		Command: chat.Login{Name: victim, Token: TokenOf(t.device), Label: c.newDeviceLabel(), Takeover: true}})
	c.commitRound()
	if t.room == nil || c.model.Device(t.device) == nil {
		return nil
	}
	t.createCredentials()
	return t
}

func (t *accountTheft) newSecret() chat.InviteHash { return chatmodel.HashOf(t.nextSerial()) }

func (t *accountTheft) newHook() chat.CreateHook {
	t.tokens = append(t.tokens, t.newSecret())
	return chat.CreateHook{Room: chat.Where{ID: t.room.ID}, Name: "alerts", Hash: t.tokens[len(t.tokens)-1]}
}

func (t *accountTheft) sendAsThief(commands ...chat.Command) {
	for _, cmd := range commands {
		t.addCommand(Request{Device: t.device, Command: cmd})
	}
	t.commitRound()
}

func (t *accountTheft) createCredentials() {
	t.bot = fmt.Sprint("spy", t.nextSerial())
	t.botToken = t.newSecret()
	t.invite = t.newSecret()
	t.resetLink = t.newSecret()
	t.singlePassword = t.newSecret()
	t.scheduledDue = t.cluster.Date() + 20*soonMs
	message := chat.Schedule{Kind: chat.ScheduledMessage, To: t.otherUser, Due: t.scheduledDue, Body: t.uniqueText()}
	confirmation := MailLink(t.nextSerial())
	t.sendAsThief(chat.Prove{})
	t.sendAsThief(t.newHook(), message, chat.CreateBot{Name: t.bot, Hash: t.botToken},
		chat.CreateInvite{Hash: t.invite, Uses: 3, LifeNs: hour},
		chat.CreateReset{Name: t.otherUser, Hash: t.resetLink, LifeNs: hour},
		chat.CreateSinglePassword{Hash: t.singlePassword}, chat.SetEmail{Address: thiefAddress, Link: confirmation},
		chat.ConfirmEmail{Hash: confirmation.Hash})
	t.requestLink()
	message.Body = t.uniqueText()
	t.post(t.botToken, message)
	t.botDevice = t.newDeviceID()
	t.addCommand(Request{Device: t.botDevice, Command: chat.Login{Name: t.bot, Token: TokenOf(t.botDevice)}})
	if t.oneIn(3) {
		t.invitedUser = fmt.Sprint("n", t.nextSerial())
		t.signup(t.invitedUser, t.invite)
	}
	if t.oneIn(3) {
		t.createCredentialsAsBot()
	}
	t.commitRound()
}

const thiefAddress = "home@example.org"

// requestLink requests a reset link for the thief's address, even if the model says that it has been removed.
func (t *accountTheft) requestLink() {
	if a := t.account(t.victim); a != nil {
		link := MailLink(t.nextSerial())
		t.commitAsOperator(chat.RequestReset{Account: a.UID, Address: thiefAddress, Link: link})
		t.emailedLink = link.Hash
	}
}

// createCredentialsAsBot has the thief's bot create a webhook and another bot.
func (t *accountTheft) createCredentialsAsBot() {
	t.sendAsThief(chat.SetRole{Name: t.bot, Admin: true},
		chat.ChangeRoom{Op: chat.InviteMember, Room: chat.Where{ID: t.room.ID}, User: t.bot},
		chat.ChangeRoom{Op: chat.SetMemberRole, Room: chat.Where{ID: t.room.ID}, User: t.bot, Owner: true})
	token := t.newSecret()
	t.tokens = append(t.tokens, token)
	t.sendAs(t.bot, t.newHook(), chat.CreateBot{Name: t.bot + "b", Hash: token})
}

// post adds a post with a new idempotency key to the round. cmd may be nil.
func (t *accountTheft) post(token chat.InviteHash, cmd chat.Command) {
	n := t.nextSerial()
	q := replica.Post{Hash: token, Key: chat.PostKey{byte(n), byte(n >> 8), 4}, Command: cmd}
	if cmd == nil {
		q.To = t.otherUser
		q.Body = t.uniqueText()
	}
	t.addCommand(Request{Query: q})
}

// anyKeepOption returns a random choice of what a revocation leaves working, which is usually nothing.
func (c *fuzzer) anyKeepOption() chat.Keep {
	return pick(c, 0, 0, 0, 0, chat.KeepCreated, chat.KeepAddress, chat.KeepCreated|chat.KeepAddress)
}

// endAccess revokes the access of the thief, either directly or by revoking the victim's.
func (t *accountTheft) endAccess() {
	t.commitRound()
	if a := t.account(t.victim); a != nil {
		pick(t.fuzzer, t.revokeAsVictim, t.revokeAsVictim, t.revokeAsAdministrator, t.revokeAsAdministrator,
			t.removeVictim,
			t.removeVictim, t.revokePartOfAccess)(a)
	}
	t.commitRound()
	t.queryAs(t.otherUser, replica.ListBelongings{Name: t.victim}, replica.ListHooks{}, replica.ListAccounts{})
	t.queryAs(t.victim, replica.ListBelongings{Name: t.victim}, replica.ListHooks{Room: chat.Where{ID: t.room.ID}})
}

func (t *accountTheft) revokeAsVictim(a *chatmodel.Account) {
	id := t.newDeviceID()
	if t.oneIn(6) {
		code := t.newSecret()
		t.commitAsOperator(chat.CreateReset{Name: a.Name, Hash: code, LifeNs: hour})
		t.addCommand(Request{Device: id, Command: chat.UseReset{Name: a.Name, Token: TokenOf(id)}, Invite: code})
		return
	}
	t.addCommand(Request{Device: id,
		Command: chat.Login{Name: a.Name, Token: TokenOf(id), Label: t.newDeviceLabel(), Takeover: true}})
	t.commitRound()
	keep := t.anyKeepOption()
	t.addCommand(Request{Device: id, Command: pick[chat.Command](t.fuzzer, chat.Passwd{CloseOthers: !t.oneIn(6), Keep: keep},
		chat.Passwd{CloseOthers: true, Keep: keep}, chat.EndDevices{All: true, Keep: keep},
		chat.EndDevices{Device: t.device, Keep: keep})})
}

func (t *accountTheft) revokeAsAdministrator(a *chatmodel.Account) {
	keep := t.anyKeepOption()
	switch t.randIntn(5) {
	case 0:
		t.commitAsOperator(chat.SetPassword{Name: a.Name, Hash: fmt.Sprint("0$", t.nextSerial()), Keep: keep})
	case 1:
		t.sendAs(t.otherUser, chat.ResetPassword{Name: a.Name, Keep: keep})
	case 2, 3:
		t.sendAsOtherAdmin(chat.EndDevices{Name: a.Name, All: true, Keep: keep})
	default:
		t.sendAsOtherAdmin(chat.Suspend{Name: a.Name})
	}
}

func (t *accountTheft) removeVictim(a *chatmodel.Account) {
	switch t.randIntn(6) {
	case 0:
		t.commitAsOperator(chat.DeleteUser{Name: a.Name, UID: a.UID, Date: int64(t.nextSerial())})
	case 1:
		t.sendAs(a.Name, chat.DeleteAccount{})
	case 2, 3:
		guest := chat.SetRole{Name: a.Name, Guest: true, Rooms: t.room.Name + ",#nowhere"}
		t.sendAsOtherAdmin(guest)
		guest.Rooms = pick(t.fuzzer, "", t.room.Name, t.room.Name+","+chat.General)
		t.sendAsOtherAdmin(guest)
	default:
		t.sendAsOtherAdmin(chat.Offboard{Name: a.Name, UID: a.UID, To: pick(t.fuzzer, t.otherUser, t.otherUser, ""),
			KeepTokens: t.oneIn(4), KeepHooks: t.oneIn(3)})
	}
}

// revokePartOfAccess takes away a room, a role or a bot, or the account of someone who knows the thief's invite.
func (t *accountTheft) revokePartOfAccess(a *chatmodel.Account) {
	switch n := t.randIntn(5); {
	case n < 3 && t.account(t.invitedUser) != nil:
		t.sendAsOtherAdmin(pick[chat.Command](t.fuzzer, chat.Suspend{Name: t.invitedUser},
			chat.Offboard{Name: t.invitedUser, UID: t.account(t.invitedUser).UID}))
	case n < 2:
		t.sendAs(a.Name, chat.ChangeRoom{Op: chat.LeaveRoom, Room: chat.Where{ID: t.room.ID}})
	default:
		t.sendAsOtherAdmin(pick[chat.Command](t.fuzzer, chat.SetRole{Name: a.Name}, chat.Suspend{Name: t.bot},
			chat.SetBotToken{Name: t.bot, Hash: t.newSecret(), Keep: t.anyKeepOption()}))
	}
}

// sendAsOtherAdmin sends a command as an operator or as the administrator who is not the victim.
func (t *accountTheft) sendAsOtherAdmin(cmd chat.Command) {
	if t.oneIn(2) {
		t.commitAsOperator(cmd)
	} else {
		t.sendAs(t.otherUser, cmd)
	}
}

// tryTokens posts and reads with all the thief's tokens.
func (t *accountTheft) tryTokens() {
	t.commitRound()
	for _, token := range append([]chat.InviteHash{t.botToken}, t.tokens...) {
		t.post(token, nil)
	}
	t.pendingQueries = append(t.pendingQueries, Request{Bot: t.botToken, Query: replica.ListConversations{}},
		Request{Device: t.botDevice, Query: replica.ListConversations{}})
	if t.oneIn(3) {
		t.login(t.bot, true)
	}
	t.commitRound()
}

// tryStolenCredentials uses everything that the thief has obtained. The attempts that would change a password come last.
func (t *accountTheft) tryStolenCredentials() {
	t.tryTokens()
	t.pendingQueries = append(t.pendingQueries,
		Request{Device: t.device, Query: replica.History{Conversation: t.room.ID, Latest: true}})
	t.signup(fmt.Sprint("n", t.nextSerial()), t.invite)
	t.sendAsThief(chat.Send{To: t.otherUser, Body: t.uniqueText()})
	t.cluster.AwaitDate(t.scheduledDue)
	if t.oneIn(2) {
		t.requestLink()
	}
	id := t.newDeviceID()
	t.addCommand(Request{Device: id, Command: chat.Login{Name: t.victim, Token: TokenOf(id), Takeover: true},
		Proof: &proofs.Proof{Method: chat.BySinglePassword, Secret: t.singlePassword}})
	t.tryResetLink(t.victim, t.emailedLink)
	t.tryResetLink(t.otherUser, t.resetLink)
	t.commitRound()
	t.signInAll()
}

func (t *accountTheft) tryResetLink(name string, code chat.InviteHash) {
	id := t.newDeviceID()
	t.addCommand(Request{Device: id, Command: chat.UseReset{Name: name, Token: TokenOf(id)}, Invite: code})
}

// resumeStoppedItem sends one of the commands that let a stopped bot, webhook or scheduled message work again.
func (t *accountTheft) resumeStoppedItem() {
	if t.oneIn(4) {
		t.sendAsOtherAdmin(chat.Resume{Name: pick(t.fuzzer, t.victim, t.victim, t.bot)})
	} else {
		t.resumePaused(t.victim)
	}
}

// resumePaused tries to resume a recently paused bot or webhook, often as someone who may not.
func (c *fuzzer) resumePaused(name string) {
	c.commitRound()
	id := c.anyAccount().UID
	if paused := c.model.PausedIntegrations(); len(paused) > 0 && !c.oneIn(8) {
		id = pick(c, paused[max(0, len(paused)-3):]...).Account.UID
	}
	c.sendAs(pick(c, name, c.anyUserName(), c.anyAccount().Name), pick[chat.Command](c, chat.ResumeProgram{ID: id},
		chat.ResumeProgram{ID: id}, chat.TakeHook{ID: id}))
	c.sendAdminCommand(name, chat.ResumeProgram{ID: id})
}
