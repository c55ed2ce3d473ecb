package chatfuzz

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// This file has the swarm's small random actions for the features that otherwise have only scripted scenarios. Each
// sends one command about an object that the episode's user already has.

// ---- Rooms, group DMs and guests.

// createRoom creates a room, and may invite a user, leave the room or archive it.
func (s *swarm) createRoom() {
	in := chat.Where{Name: fmt.Sprint("#r", s.nextSerial())}
	s.sendAs(s.user, chat.ChangeRoom{Op: chat.CreateRoom, Room: in, Private: s.oneIn(3)})
	if !s.oneIn(4) {
		s.sendAs(s.user, chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: s.otherUser})
	}
	if s.oneIn(2) {
		s.sendAs(s.user, chat.ChangeRoom{Op: pick(s.fuzzer, chat.LeaveRoom, chat.LeaveRoom, chat.ArchiveRoom), Room: in})
	}
}

func (s *swarm) writeToGroup() {
	s.sendAs(s.user, chat.Send{To: s.groupDMName(s.names...), Body: s.mentionText()})
}

// inviteAndRemoveGuest adds a guest to the episode's room and removes it again, as a user who may not manage the room.
func (s *swarm) inviteAndRemoveGuest() {
	guests := slices.DeleteFunc(slices.Clone(s.model.Accounts()), func(a *chatmodel.Account) bool {
		return !a.Exists() || !a.Guest()
	})
	if len(guests) == 0 {
		s.makeGuest(s.names[2])
		return
	}
	change := chat.ChangeRoom{Op: chat.InviteMember, Room: chat.Where{ID: s.room.ID}, User: pick(s.fuzzer, guests...).Name}
	by := s.eitherUser()
	s.sendAs(by, change)
	change.Op = chat.RemoveMember
	s.sendAs(by, change)
}

// adoptAbandonedRoom has the only member of a private room leave it. An operator then appoints an owner, and retries.
func (s *swarm) adoptAbandonedRoom(name string) {
	v := s.newRoom(name, true)
	if v == nil {
		return
	}
	s.sendTexts(name, v.Name, 1)
	s.sendAs(name, chat.ChangeRoom{Op: chat.LeaveRoom, Room: chat.Where{ID: v.ID}})
	s.commitRound()
	for _, owner := range []string{"nobody", s.otherUser, s.otherUser} {
		s.commitAsOperator(chat.ManageRoom{Room: v.ID, Owner: owner})
	}
	s.readEveryWay(s.otherUser, chat.Where{ID: v.ID})
}

// ---- The sidebar.

// pickSidebarSection usually returns one of the user's custom sections.
func (s *swarm) pickSidebarSection() chat.SectionID {
	s.commitRound()
	a := s.account(s.user)
	if a == nil {
		return 0
	}
	all := a.Sidebar(chatmodel.Now)
	custom := slices.DeleteFunc(slices.Clone(all), func(section chat.Section) bool { return section.ID.IsBuiltIn() })
	if len(custom) == 0 || s.oneIn(8) {
		return pick(s.fuzzer, all...).ID
	}
	return pick(s.fuzzer, custom[0], pick(s.fuzzer, custom...)).ID
}

func (s *swarm) createSection() {
	s.sendAs(s.user, chat.ChangeSidebar{Op: chat.CreateSection, Name: s.newDeviceLabel(),
		Before:       pick(s.fuzzer, 0, s.pickSidebarSection()),
		Conversation: chat.ConversationID(s.randIntn(6))})
}

func (s *swarm) fillSection() {
	section := s.pickSidebarSection()
	if section.IsBuiltIn() && !s.oneIn(4) {
		s.createSection()
		return
	}
	s.sendAs(s.user, chat.ChangeSidebar{Op: chat.MoveToSection, Section: section,
		Conversation: chat.ConversationID(1 + s.randIntn(5))})
}

func (s *swarm) deleteSection() {
	s.sendAs(s.user, chat.ChangeSidebar{Op: chat.DeleteSection, Section: s.pickSidebarSection()})
}

// changeSection changes one section several times, because one change may wrongly undo another.
func (s *swarm) changeSection() {
	section := s.pickSidebarSection()
	if section.IsBuiltIn() && !s.oneIn(4) {
		s.createSection()
		section = s.pickSidebarSection()
	}
	for range 2 + s.randIntn(4) {
		op := pick(s.fuzzer, chat.RenameSection, chat.MoveSection, chat.CollapseSection, chat.CollapseSection,
			chat.ExpandSection)
		s.sendAs(s.user, chat.ChangeSidebar{Op: op, Section: section,
			Name:   pick(s.fuzzer, s.newDeviceLabel(), s.newDeviceLabel(), s.randomProfileValue(80)),
			Before: s.pickSidebarSection()})
	}
}

// ---- Scheduled messages, reminders and expiring statuses.

// futureDueDate returns a due date that is usually far enough ahead for scheduled messages to accumulate, in any order.
func (s *swarm) futureDueDate() int64 {
	if s.oneIn(4) {
		return s.nearDueDate()
	}
	return s.cluster.Date() + s.nearExpiryPeriod().Milliseconds()
}

func (s *swarm) schedule() {
	to := pick(s.fuzzer, s.room.Name, s.otherUser)
	cmd := pick(s.fuzzer,
		chat.Schedule{Kind: chat.StatusExpiry},
		chat.Schedule{Kind: chat.ScheduledMessage, To: to},
		chat.Schedule{Kind: chat.Reminder, About: s.messageLocation(), AboutSeq: s.messageSeq, Repeat: s.anyRepeat()},
		chat.Schedule{Kind: chat.Reminder, To: s.room.Name, Repeat: s.model.DrawRepeat(s.randIntn)})
	cmd.Due = s.futureDueDate()
	cmd.Body = s.mentionText()
	s.sendAs(s.user, cmd)
}

// pendingScheduledItem returns a scheduled message or reminder that has not ended, or nil.
func (s *swarm) pendingScheduledItem() *chatmodel.ScheduledItem {
	s.commitRound()
	if items := s.model.ScheduledItems(); len(items) > 0 {
		return pick(s.fuzzer, items[max(0, len(items)-6):]...)
	}
	return nil
}

func (s *swarm) changeScheduledItem() {
	if it := s.pendingScheduledItem(); it != nil {
		s.sendAs(pick(s.fuzzer, it.Author.Name, it.Author.Name, s.eitherUser()), s.anyScheduleChange(it.ID))
	}
}

// remindRoom sets a repeating reminder and lets it post once, after which it belongs to the room.
func (s *swarm) remindRoom() {
	s.sendAs(s.user, chat.Schedule{Kind: chat.Reminder, To: s.room.Name, Repeat: s.model.DrawRepeat(s.randIntn),
		Due: s.nearDueDate(), Body: s.uniqueText()})
	s.awaitScheduledItems()
}

func (s *swarm) manageReminder() {
	s.commitRound()
	items := slices.DeleteFunc(slices.Clone(s.model.ScheduledItems()),
		func(it *chatmodel.ScheduledItem) bool { return it.Room != s.room })
	if len(items) == 0 {
		s.remindRoom()
		return
	}
	it := pick(s.fuzzer, items[0], pick(s.fuzzer, items...))
	s.sendAs(pick(s.fuzzer, s.pickOwner(), s.administrator()), chat.ManageReminder{ID: it.ID, Room: s.room.Name,
		Op:  pick(s.fuzzer, chat.TakeOverReminder, chat.CancelReminder, chat.SkipReminder),
		Due: max(it.At(chatmodel.Now).Due, s.nearDueDate()) + dayMs, Body: s.uniqueText()})
}

func (s *swarm) jumpClocksAhead() {
	s.commitRound()
	s.sim.VisitFuture(pick[time.Duration](s.fuzzer, 11, 13, 24*40, 24*400) * time.Hour)
}

func (s *swarm) holdScheduledItems() { s.sendWithAdminRights(chat.HoldScheduled{Name: s.user}) }

// awaitScheduledItem advances the wall clocks to just before or just after a scheduled message or reminder is due.
func (s *swarm) awaitScheduledItem() {
	if it := s.pendingScheduledItem(); it != nil {
		due := it.At(chatmodel.Now).Due + pick[int64](s.fuzzer, -2000, 0, 0, dayMs)
		s.cluster.AwaitDate(max(due, s.nearDueDate()))
	}
}

// ---- Email.

// addAddress turns email on and gives the user a confirmed address.
func (s *swarm) addAddress() {
	s.commitAsOperator(chat.SetMailRelay{Relay: MailRelay(), Epoch: 1})
	s.commitAsOperator(chat.ResumeMail{}) // an earlier episode may have left the address bounced
	s.requestAddress()
	s.confirmAddress()
}

func (s *swarm) requestAddress() {
	if !s.oneIn(8) {
		s.sendAs(s.user, chat.Prove{})
		s.commitRound()
	}
	s.sendAs(s.user, chat.SetEmail{Address: s.someAddress(), Link: MailLink(s.nextSerial())})
}

// emailedCodes returns the codes of the last confirmation link and the last reset link that the user was sent.
func (s *swarm) emailedCodes() (confirm, reset chat.InviteHash) {
	s.commitRound()
	if a := s.account(s.user); a != nil {
		return a.EmailedCodes()
	}
	return confirm, reset
}

func (s *swarm) confirmAddress() {
	code, _ := s.emailedCodes()
	s.sendAs(s.user, chat.ConfirmEmail{Hash: code})
}

func (s *swarm) emailMoves() []func() {
	name := s.user
	withAccount := func(move func(a *chatmodel.Account)) func() {
		return func() {
			if a := s.account(name); a != nil {
				move(a)
			}
		}
	}
	return []func(){
		s.requestAddress, s.confirmAddress, s.setMailRelay,
		func() { s.sendAs(name, chat.SetEmailNotify{On: !s.oneIn(3)}) },
		func() {
			s.sendAs(pick(s.fuzzer, name, s.administrator()), chat.RemoveEmail{Name: pick(s.fuzzer, "", name)})
		},
		withAccount(func(a *chatmodel.Account) { s.requestReset(a) }),
		withAccount(func(a *chatmodel.Account) {
			s.commitAsOperator(chat.StopMail{Account: a.UID, Version: a.Email(chatmodel.Now).Version})
			s.commitAsOperator(chat.ResumeMail{}) // this must not undo the StopMail
		}),
		func() {
			_, code := s.emailedCodes()
			id := s.newDeviceID()
			s.addCommand(Request{Device: id,
				Command: chat.UseReset{Name: name, Token: TokenOf(id), Label: s.newDeviceLabel()}, Invite: code})
		},
		func() {
			s.sendWithAdminRights(chat.MailInvite{Address: s.someAddress(),
				LifeNs: int64(pick(s.fuzzer, time.Minute, time.Hour)),
				Guest:  s.oneIn(3), KeepOpen: s.oneIn(2), Link: MailLink(s.nextSerial())})
		},
	}
}

// ---- Custom emoji.

// addEmoji uploads and uses a few files, until one of them has become a custom emoji.
func (s *swarm) addEmoji() {
	for tries := 0; tries < 8 && len(s.model.CustomEmoji(chatmodel.Now)) == 0; tries++ {
		s.shareFile()
		s.commitRound()
	}
}

// changeEmoji adds a pending file as a custom emoji, or removes an emoji.
func (s *swarm) changeEmoji() {
	if emoji := s.jobs.filesWhere(func(f *chatmodel.File) bool { return f.IsEmoji(chatmodel.Now) }); len(emoji) > 0 &&
		s.oneIn(2) {
		s.sendAs(s.eitherUser(), chat.RemoveEmoji{Name: pick(s.fuzzer, emoji...).At(chatmodel.Now).Name})
		return
	}
	s.shareFile()
}

// removeEmoji has the owner of each custom emoji remove it, so that it stops counting against the limit.
func (s *swarm) removeEmoji() {
	for _, f := range s.model.CustomEmoji(chatmodel.Now) {
		s.sendAs(f.Owner.Name, chat.RemoveEmoji{Name: f.At(chatmodel.Now).Name})
	}
}

// reactWithEmoji reacts with a custom emoji, which may not exist.
func (s *swarm) reactWithEmoji() {
	name := "absent"
	if all := s.model.CustomEmoji(chatmodel.Now); len(all) > 0 && !s.oneIn(8) {
		name = pick(s.fuzzer, all...).At(chatmodel.Now).Name
	}
	s.sendAs(s.eitherUser(),
		chat.React{In: s.messageLocation(), Seq: s.messageSeq, Emoji: ":" + name + ":", Remove: s.oneIn(4)})
}

func (s *swarm) changeEmojiPolicy() {
	s.commitAsOperator(chat.Set{Name: "add-emoji", Value: pick(s.fuzzer, "members", "members", "admins")})
}

// ---- Moderation.

// resolveReport reports the episode's message if no report is open. An administrator then resolves an open report.
func (s *swarm) resolveReport() {
	if len(s.model.ReportedMessages()) == 0 {
		s.sendAs(s.otherUser, chat.ReportMessage{In: s.messageLocation(), Seq: s.ownSeq(s.user, s.conversation)})
		s.commitRound()
	}
	if reported := s.model.ReportedMessages(); len(reported) > 0 {
		msg := pick(s.fuzzer, reported...)
		dismiss := chat.DismissReport{In: chat.Where{ID: msg.Conversation}, Seq: msg.Seq}
		s.sendOneOf(s.administrator(), dismiss, dismiss, chat.RemoveMessage{In: dismiss.In, Seq: msg.Seq})
	}
}

// ---- Bots and webhooks.

func (s *swarm) changeWebhook() {
	s.commitRound()
	hooks := s.model.Hooks(chatmodel.Now)
	if len(hooks) == 0 {
		s.sendAs(s.pickOwner(), chat.CreateHook{Room: chat.Where{ID: s.room.ID}, Name: "alerts", Hash: s.newToken()})
		return
	}
	id := pick(s.fuzzer, hooks...).Account.UID
	option := chat.SetHookOption{ID: id, Option: chat.BotLegacyMentions, Value: uint64(s.randIntn(2))}
	s.sendOneOf(pick(s.fuzzer, s.pickOwner(), s.administrator()), option, option, chat.RevokeHook{ID: id},
		chat.TakeHook{ID: id}, chat.TakeHook{ID: id, Hash: s.newToken()})
}

// botName is the name of the bot that the swarm signs in as.
const botName = "robo"

func (s *swarm) signInBot() {
	if s.pickDevice(botName) == nil {
		s.commitAsOperator(chat.CreateBot{Name: botName, Hash: s.newToken()})
		s.login(botName, true)
	}
}

// setAllBotOptions turns each of a bot's options on and off.
func (s *swarm) setAllBotOptions(string) {
	s.signInBot()
	for _, value := range []uint64{1, 0} {
		for _, option := range []chat.BotOption{chat.BotRepeatWindow, chat.BotBacklog, chat.BotEditEvents, chat.BotEvents,
			chat.BotRetryForever} {
			s.commitAsOperator(chat.SetBotOption{Name: botName, Option: option, Value: value})
		}
		s.queryAs(s.administrator(), replica.ListAccounts{})
	}
}

func (s *swarm) deliverToBot() {
	s.signInBot()
	s.recordBotDeliveries(s.user, botName)
}
