package chatfuzz

import (
	"fmt"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/proofs"
)

// This file plays a thief. The thief signs in as a user and creates everything that could
// outlast that access. The access then ends in one of many ways, and the thief tries all of it again.

// theft is what a thief has obtained from one account.
type theft struct {
	*fuzzer
	victim, other     string
	room              *chatmodel.Conversation // the victim's room, which other is in too
	device, botDevice chat.DeviceID

	bot, newcomer string // the names of the thief's bot, and of the user who joined with the thief's invite
	botToken      chat.InviteHash
	// tokens holds the other tokens: of webhooks, and of what the thief's bot has created.
	tokens                            []chat.InviteHash
	invite, resetLink, singlePassword chat.InviteHash
	emailedLink                       chat.InviteHash
	due                               int64 // when the thief's scheduled messages are due
}

// stealAccount runs a theft from start to end, and often lets someone keep part of what was stopped.
func (c *fuzzer) stealAccount(victim string) {
	t := c.beginTheft(victim)
	if t == nil {
		return
	}
	t.endAccess()
	t.tryLoot()
	for range c.upTo(3) {
		pick(c, t.keepSomething, t.keepSomething, t.endAccess)()
		t.tryTokens()
	}
	t.commitAsOperator(chat.Resume{Name: victim})
}

// beginTheft signs a thief in as a user, who is made an administrator. It returns nil if that fails.
func (c *fuzzer) beginTheft(victim string) *theft {
	t := &theft{fuzzer: c, victim: victim, other: c.names[0], device: c.newDeviceID()}
	if t.other == victim {
		t.other = c.names[1]
	}
	for _, name := range []string{t.other, victim} {
		if a := c.account(name); a != nil && !a.Admin() {
			c.commitAsOperator(chat.SetRole{Name: name, Admin: true})
		}
	}
	if c.model.MailRelay(chatmodel.Now).Server == "" {
		c.commitAsOperator(chat.SetMailRelay{Relay: MailRelay(), Epoch: 1})
	}
	t.room = c.newRoom(victim, !c.oneIn(4), t.other)
	c.order(Request{Device: t.device, Command: chat.Login{Name: victim, Token: TokenOf(t.device), Label: c.label(), Takeover: true}})
	c.commit()
	if t.room == nil || c.model.Device(t.device) == nil {
		return nil
	}
	t.createLoot()
	return t
}

func (t *theft) newSecret() chat.InviteHash { return chatmodel.HashOf(t.next()) }

func (t *theft) newHook() chat.CreateHook {
	t.tokens = append(t.tokens, t.newSecret())
	return chat.CreateHook{Room: chat.Where{ID: t.room.ID}, Name: "alerts", Hash: t.tokens[len(t.tokens)-1]}
}

func (t *theft) asThief(commands ...chat.Command) {
	for _, cmd := range commands {
		t.order(Request{Device: t.device, Command: cmd})
	}
	t.commit()
}

func (t *theft) createLoot() {
	t.bot = fmt.Sprint("spy", t.next())
	t.botToken = t.newSecret()
	t.invite = t.newSecret()
	t.resetLink = t.newSecret()
	t.singlePassword = t.newSecret()
	t.due = t.cluster.Date() + 20*soonMs
	message := chat.Schedule{Kind: chat.ScheduledMessage, To: t.other, Due: t.due, Body: t.text()}
	confirmation := MailLink(t.next())
	t.asThief(chat.Prove{})
	t.asThief(t.newHook(), message, chat.CreateBot{Name: t.bot, Hash: t.botToken},
		chat.CreateInvite{Hash: t.invite, Uses: 3, LifeNs: hour}, chat.CreateReset{Name: t.other, Hash: t.resetLink, LifeNs: hour},
		chat.CreateSinglePassword{Hash: t.singlePassword}, chat.SetEmail{Address: thiefAddress, Link: confirmation},
		chat.ConfirmEmail{Hash: confirmation.Hash})
	t.requestLink()
	message.Body = t.text()
	t.post(t.botToken, message)
	t.botDevice = t.newDeviceID()
	t.order(Request{Device: t.botDevice, Command: chat.Login{Name: t.bot, Token: TokenOf(t.botDevice)}})
	if t.oneIn(3) {
		t.newcomer = fmt.Sprint("n", t.next())
		t.signup(t.newcomer, t.invite)
	}
	if t.oneIn(3) {
		t.createLootAsBot()
	}
	t.commit()
}

const thiefAddress = "home@example.org"

// requestLink requests a reset link for the thief's address, even if the model says that it has been removed.
func (t *theft) requestLink() {
	if a := t.account(t.victim); a != nil {
		link := MailLink(t.next())
		t.commitAsOperator(chat.RequestReset{Account: a.UID, Address: thiefAddress, Link: link})
		t.emailedLink = link.Hash
	}
}

// createLootAsBot has the thief's bot create a webhook and another bot.
func (t *theft) createLootAsBot() {
	t.asThief(chat.SetRole{Name: t.bot, Admin: true},
		chat.ChangeRoom{Op: chat.InviteMember, Room: chat.Where{ID: t.room.ID}, User: t.bot},
		chat.ChangeRoom{Op: chat.SetMemberRole, Room: chat.Where{ID: t.room.ID}, User: t.bot, Owner: true})
	token := t.newSecret()
	t.tokens = append(t.tokens, token)
	t.do(t.bot, t.newHook(), chat.CreateBot{Name: t.bot + "b", Hash: token})
}

// post adds a post with a new idempotency key to the round. cmd may be nil.
func (t *theft) post(token chat.InviteHash, cmd chat.Command) {
	n := t.next()
	q := replica.Post{Hash: token, Key: chat.PostKey{byte(n), byte(n >> 8), 4}, Command: cmd}
	if cmd == nil {
		q.To = t.other
		q.Body = t.text()
	}
	t.order(Request{Query: q})
}

// anyKeep returns what a revocation keeps, which is usually nothing.
func (c *fuzzer) anyKeep() chat.Keep {
	return pick(c, 0, 0, 0, 0, chat.KeepCreated, chat.KeepAddress, chat.KeepCreated|chat.KeepAddress)
}

// endAccess ends the access of the thief, or of the victim and therefore of the thief.
func (t *theft) endAccess() {
	t.commit()
	if a := t.account(t.victim); a != nil {
		pick(t.fuzzer, t.victimReacts, t.victimReacts, t.administratorReacts, t.administratorReacts, t.victimLeaves,
			t.victimLeaves, t.partOfAccessEnds)(a)
	}
	t.commit()
	t.ask(t.other, replica.ListBelongings{Name: t.victim}, replica.ListHooks{}, replica.ListAccounts{})
	t.ask(t.victim, replica.ListBelongings{Name: t.victim}, replica.ListHooks{Room: chat.Where{ID: t.room.ID}})
}

func (t *theft) victimReacts(a *chatmodel.Account) {
	id := t.newDeviceID()
	if t.oneIn(6) {
		code := t.newSecret()
		t.commitAsOperator(chat.CreateReset{Name: a.Name, Hash: code, LifeNs: hour})
		t.order(Request{Device: id, Command: chat.UseReset{Name: a.Name, Token: TokenOf(id)}, Invite: code})
		return
	}
	t.order(Request{Device: id, Command: chat.Login{Name: a.Name, Token: TokenOf(id), Label: t.label(), Takeover: true}})
	t.commit()
	keep := t.anyKeep()
	t.order(Request{Device: id, Command: pick[chat.Command](t.fuzzer, chat.Passwd{CloseOthers: !t.oneIn(6), Keep: keep},
		chat.Passwd{CloseOthers: true, Keep: keep}, chat.EndDevices{All: true, Keep: keep},
		chat.EndDevices{Device: t.device, Keep: keep})})
}

func (t *theft) administratorReacts(a *chatmodel.Account) {
	keep := t.anyKeep()
	switch t.upTo(5) {
	case 0:
		t.commitAsOperator(chat.SetPassword{Name: a.Name, Hash: fmt.Sprint("0$", t.next()), Keep: keep})
	case 1:
		t.do(t.other, chat.ResetPassword{Name: a.Name, Keep: keep})
	case 2, 3:
		t.byOther(chat.EndDevices{Name: a.Name, All: true, Keep: keep})
	default:
		t.byOther(chat.Suspend{Name: a.Name})
	}
}

func (t *theft) victimLeaves(a *chatmodel.Account) {
	switch t.upTo(6) {
	case 0:
		t.commitAsOperator(chat.DeleteUser{Name: a.Name, UID: a.UID, Date: int64(t.next())})
	case 1:
		t.do(a.Name, chat.DeleteAccount{})
	case 2, 3:
		guest := chat.SetRole{Name: a.Name, Guest: true, Rooms: t.room.Name + ",#nowhere"}
		t.byOther(guest)
		guest.Rooms = pick(t.fuzzer, "", t.room.Name, t.room.Name+","+chat.General)
		t.byOther(guest)
	default:
		t.byOther(chat.Offboard{Name: a.Name, UID: a.UID, To: pick(t.fuzzer, t.other, t.other, ""),
			KeepTokens: t.oneIn(4), KeepHooks: t.oneIn(3)})
	}
}

// partOfAccessEnds takes away a room, a role or a bot, or the account of someone who knows the thief's invite.
func (t *theft) partOfAccessEnds(a *chatmodel.Account) {
	switch n := t.upTo(5); {
	case n < 3 && t.account(t.newcomer) != nil:
		t.byOther(pick[chat.Command](t.fuzzer, chat.Suspend{Name: t.newcomer},
			chat.Offboard{Name: t.newcomer, UID: t.account(t.newcomer).UID}))
	case n < 2:
		t.do(a.Name, chat.ChangeRoom{Op: chat.LeaveRoom, Room: chat.Where{ID: t.room.ID}})
	default:
		t.byOther(pick[chat.Command](t.fuzzer, chat.SetRole{Name: a.Name}, chat.Suspend{Name: t.bot},
			chat.SetBotToken{Name: t.bot, Hash: t.newSecret(), Keep: t.anyKeep()}))
	}
}

// byOther sends a command as an operator or as the administrator who is not the victim.
func (t *theft) byOther(cmd chat.Command) {
	if t.oneIn(2) {
		t.commitAsOperator(cmd)
	} else {
		t.do(t.other, cmd)
	}
}

// tryTokens posts and reads with all the thief's tokens.
func (t *theft) tryTokens() {
	t.commit()
	for _, token := range append([]chat.InviteHash{t.botToken}, t.tokens...) {
		t.post(token, nil)
	}
	t.queries = append(t.queries, Request{Bot: t.botToken, Query: replica.ListConversations{}},
		Request{Device: t.botDevice, Query: replica.ListConversations{}})
	if t.oneIn(3) {
		t.login(t.bot, true)
	}
	t.commit()
}

// tryLoot uses everything that the thief has obtained. The attempts that would change a password come last.
func (t *theft) tryLoot() {
	t.tryTokens()
	t.queries = append(t.queries, Request{Device: t.device, Query: replica.History{Conversation: t.room.ID, Latest: true}})
	t.signup(fmt.Sprint("n", t.next()), t.invite)
	t.asThief(chat.Send{To: t.other, Body: t.text()})
	t.cluster.AwaitDate(t.due)
	if t.oneIn(2) {
		t.requestLink()
	}
	id := t.newDeviceID()
	t.order(Request{Device: id, Command: chat.Login{Name: t.victim, Token: TokenOf(id), Takeover: true},
		Proof: &proofs.Proof{Method: chat.BySinglePassword, Secret: t.singlePassword}})
	t.tryResetLink(t.victim, t.emailedLink)
	t.tryResetLink(t.other, t.resetLink)
	t.commit()
	t.signInAll()
}

func (t *theft) tryResetLink(name string, code chat.InviteHash) {
	id := t.newDeviceID()
	t.order(Request{Device: id, Command: chat.UseReset{Name: name, Token: TokenOf(id)}, Invite: code})
}

// keepSomething makes one of the choices that let a stopped bot, webhook or scheduled message work again.
func (t *theft) keepSomething() {
	if t.oneIn(4) {
		t.byOther(chat.Resume{Name: pick(t.fuzzer, t.victim, t.victim, t.bot)})
	} else {
		t.resumePaused(t.victim)
	}
}

// resumePaused tries to resume a recently paused bot or webhook, often as someone who may not.
func (c *fuzzer) resumePaused(name string) {
	c.commit()
	id := c.anyAccount().UID
	if paused := c.model.Paused(); len(paused) > 0 && !c.oneIn(8) {
		id = pick(c, paused[max(0, len(paused)-3):]...).Account.UID
	}
	c.do(pick(c, name, c.somebody(), c.anyAccount().Name), pick[chat.Command](c, chat.ResumeProgram{ID: id},
		chat.ResumeProgram{ID: id}, chat.TakeHook{ID: id}))
	c.administer(name, chat.ResumeProgram{ID: id})
}
