package chatfuzz

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// This file has the swarm's moves for the features that otherwise have only stories. Each sends one command about an
// object that the episode's user already has.

// ---- Rooms, group DMs and guests.

// createRoom creates a room, and may invite a user, leave the room or archive it.
func (s *swarm) createRoom() {
	in := chat.Where{Name: fmt.Sprint("#r", s.next())}
	s.do(s.person, chat.ChangeRoom{Op: chat.CreateRoom, Room: in, Private: s.oneIn(3)})
	if !s.oneIn(4) {
		s.do(s.person, chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: s.other})
	}
	if s.oneIn(2) {
		s.do(s.person, chat.ChangeRoom{Op: pick(s.fuzzer, chat.LeaveRoom, chat.LeaveRoom, chat.ArchiveRoom), Room: in})
	}
}

func (s *swarm) writeToGroup() {
	s.do(s.person, chat.Send{To: s.groupName(s.names...), Body: s.mention()})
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
	by := s.either()
	s.do(by, change)
	change.Op = chat.RemoveMember
	s.do(by, change)
}

// adoptAbandonedRoom has the only member of a private room leave it. An operator then appoints an owner, and retries.
func (s *swarm) adoptAbandonedRoom(name string) {
	v := s.newRoom(name, true)
	if v == nil {
		return
	}
	s.sendTexts(name, v.Name, 1)
	s.do(name, chat.ChangeRoom{Op: chat.LeaveRoom, Room: chat.Where{ID: v.ID}})
	s.commit()
	for _, owner := range []string{"nobody", s.other, s.other} {
		s.commitAsOperator(chat.ManageRoom{Room: v.ID, Owner: owner})
	}
	s.readAll(s.other, chat.Where{ID: v.ID})
}

// ---- The sidebar.

// section usually returns one of the user's custom sections.
func (s *swarm) section() chat.SectionID {
	s.commit()
	a := s.account(s.person)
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
	s.do(s.person, chat.ChangeSidebar{Op: chat.CreateSection, Name: s.label(), Before: pick(s.fuzzer, 0, s.section()),
		Conversation: chat.ConversationID(s.upTo(6))})
}

func (s *swarm) fillSection() {
	section := s.section()
	if section.IsBuiltIn() && !s.oneIn(4) {
		s.createSection()
		return
	}
	s.do(s.person, chat.ChangeSidebar{Op: chat.MoveToSection, Section: section,
		Conversation: chat.ConversationID(1 + s.upTo(5))})
}

func (s *swarm) deleteSection() {
	s.do(s.person, chat.ChangeSidebar{Op: chat.DeleteSection, Section: s.section()})
}

// changeSection changes one section several times, because one change may wrongly undo another.
func (s *swarm) changeSection() {
	section := s.section()
	if section.IsBuiltIn() && !s.oneIn(4) {
		s.createSection()
		section = s.section()
	}
	for range 2 + s.upTo(4) {
		op := pick(s.fuzzer, chat.RenameSection, chat.MoveSection, chat.CollapseSection, chat.CollapseSection,
			chat.ExpandSection)
		s.do(s.person, chat.ChangeSidebar{Op: op, Section: section,
			Name: pick(s.fuzzer, s.label(), s.label(), s.profileLine(80)), Before: s.section()})
	}
}

// ---- Scheduled messages, reminders and expiring statuses.

// due returns a date that is usually far enough ahead for items to accumulate, in any order.
func (s *swarm) due() int64 {
	if s.oneIn(4) {
		return s.nearDueDate()
	}
	return s.cluster.Date() + s.aroundLifetime().Milliseconds()
}

func (s *swarm) schedule() {
	to := pick(s.fuzzer, s.room.Name, s.other)
	cmd := pick(s.fuzzer,
		chat.Schedule{Kind: chat.StatusExpiry},
		chat.Schedule{Kind: chat.ScheduledMessage, To: to},
		chat.Schedule{Kind: chat.Reminder, About: s.in(), AboutSeq: s.seq, Repeat: s.anyRepeat()},
		chat.Schedule{Kind: chat.Reminder, To: s.room.Name, Repeat: s.model.DrawRepeat(s.upTo)})
	cmd.Due = s.due()
	cmd.Body = s.mention()
	s.do(s.person, cmd)
}

// pendingItem returns one of the items that have not ended, or nil.
func (s *swarm) pendingItem() *chatmodel.ScheduledItem {
	s.commit()
	if items := s.model.Items(); len(items) > 0 {
		return pick(s.fuzzer, items[max(0, len(items)-6):]...)
	}
	return nil
}

func (s *swarm) reviseItem() {
	if it := s.pendingItem(); it != nil {
		s.do(pick(s.fuzzer, it.Writer.Name, it.Writer.Name, s.either()), s.anyRevision(it.ID))
	}
}

// remindRoom sets a repeating reminder and lets it post once, after which it belongs to the room.
func (s *swarm) remindRoom() {
	s.do(s.person, chat.Schedule{Kind: chat.Reminder, To: s.room.Name, Repeat: s.model.DrawRepeat(s.upTo),
		Due: s.nearDueDate(), Body: s.text()})
	s.awaitItems()
}

func (s *swarm) manageReminder() {
	s.commit()
	items := slices.DeleteFunc(slices.Clone(s.model.Items()), func(it *chatmodel.ScheduledItem) bool { return it.Room != s.room })
	if len(items) == 0 {
		s.remindRoom()
		return
	}
	it := pick(s.fuzzer, items[0], pick(s.fuzzer, items...))
	s.do(pick(s.fuzzer, s.pickOwner(), s.administrator()), chat.ManageReminder{ID: it.ID, Room: s.room.Name,
		Op:  pick(s.fuzzer, chat.TakeOverReminder, chat.CancelReminder, chat.SkipReminder),
		Due: max(it.At(chatmodel.Now).Due, s.nearDueDate()) + dayMs, Body: s.text()})
}

func (s *swarm) visitFuture() {
	s.commit()
	s.sim.VisitFuture(pick[time.Duration](s.fuzzer, 11, 13, 24*40, 24*400) * time.Hour)
}

func (s *swarm) holdItems() { s.byAdmin(chat.HoldScheduled{Name: s.person}) }

// awaitItem advances the wall clocks to just before or just after an item is due.
func (s *swarm) awaitItem() {
	if it := s.pendingItem(); it != nil {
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
		s.do(s.person, chat.Prove{})
		s.commit()
	}
	s.do(s.person, chat.SetEmail{Address: s.someAddress(), Link: MailLink(s.next())})
}

// emailedCodes returns the codes of the last confirmation link and the last reset link that the user was sent.
func (s *swarm) emailedCodes() (confirm, reset chat.InviteHash) {
	s.commit()
	if a := s.account(s.person); a != nil {
		return a.EmailedCodes()
	}
	return confirm, reset
}

func (s *swarm) confirmAddress() {
	code, _ := s.emailedCodes()
	s.do(s.person, chat.ConfirmEmail{Hash: code})
}

func (s *swarm) emailMoves() []func() {
	name := s.person
	withAccount := func(move func(a *chatmodel.Account)) func() {
		return func() {
			if a := s.account(name); a != nil {
				move(a)
			}
		}
	}
	return []func(){
		s.requestAddress, s.confirmAddress, s.setMailRelay,
		func() { s.do(name, chat.SetEmailNotify{On: !s.oneIn(3)}) },
		func() {
			s.do(pick(s.fuzzer, name, s.administrator()), chat.RemoveEmail{Name: pick(s.fuzzer, "", name)})
		},
		withAccount(func(a *chatmodel.Account) { s.requestReset(a) }),
		withAccount(func(a *chatmodel.Account) {
			s.commitAsOperator(chat.StopMail{Account: a.UID, Version: a.Email(chatmodel.Now).Version})
			s.commitAsOperator(chat.ResumeMail{}) // it must not undo that
		}),
		func() {
			_, code := s.emailedCodes()
			id := s.newDeviceID()
			s.order(Request{Device: id, Command: chat.UseReset{Name: name, Token: TokenOf(id), Label: s.label()}, Invite: code})
		},
		func() {
			s.byAdmin(chat.MailInvite{Address: s.someAddress(), LifeNs: int64(pick(s.fuzzer, time.Minute, time.Hour)),
				Guest: s.oneIn(3), KeepOpen: s.oneIn(2), Link: MailLink(s.next())})
		},
	}
}

// ---- Custom emoji.

// addEmoji uploads and uses a few files, until one of them has become a custom emoji.
func (s *swarm) addEmoji() {
	for tries := 0; tries < 8 && len(s.model.CustomEmoji(chatmodel.Now)) == 0; tries++ {
		s.shareFile()
		s.commit()
	}
}

// changeEmoji adds a pending file as a custom emoji, or removes an emoji.
func (s *swarm) changeEmoji() {
	if emoji := s.jobs.files(func(f *chatmodel.File) bool { return f.IsEmoji(chatmodel.Now) }); len(emoji) > 0 && s.oneIn(2) {
		s.do(s.either(), chat.RemoveEmoji{Name: pick(s.fuzzer, emoji...).At(chatmodel.Now).Name})
		return
	}
	s.shareFile()
}

// removeEmoji has the owner of each custom emoji remove it, which frees its place under the limit.
func (s *swarm) removeEmoji() {
	for _, f := range s.model.CustomEmoji(chatmodel.Now) {
		s.do(f.Owner.Name, chat.RemoveEmoji{Name: f.At(chatmodel.Now).Name})
	}
}

// reactWithEmoji reacts with a custom emoji, which may not exist.
func (s *swarm) reactWithEmoji() {
	name := "absent"
	if all := s.model.CustomEmoji(chatmodel.Now); len(all) > 0 && !s.oneIn(8) {
		name = pick(s.fuzzer, all...).At(chatmodel.Now).Name
	}
	s.do(s.either(), chat.React{In: s.in(), Seq: s.seq, Emoji: ":" + name + ":", Remove: s.oneIn(4)})
}

func (s *swarm) changeEmojiPolicy() {
	s.commitAsOperator(chat.Set{Name: "add-emoji", Value: pick(s.fuzzer, "members", "members", "admins")})
}

// ---- Moderation.

// resolveReport reports the episode's message if no report is open. An administrator then resolves an open report.
func (s *swarm) resolveReport() {
	if len(s.model.Reported()) == 0 {
		s.do(s.other, chat.ReportMessage{In: s.in(), Seq: s.ownSeq(s.person, s.place)})
		s.commit()
	}
	if reported := s.model.Reported(); len(reported) > 0 {
		msg := pick(s.fuzzer, reported...)
		dismiss := chat.DismissReport{In: chat.Where{ID: msg.Conversation}, Seq: msg.Seq}
		s.oneOf(s.administrator(), dismiss, dismiss, chat.RemoveMessage{In: dismiss.In, Seq: msg.Seq})
	}
}

// ---- Bots and webhooks.

func (s *swarm) changeHook() {
	s.commit()
	hooks := s.model.Hooks(chatmodel.Now)
	if len(hooks) == 0 {
		s.do(s.pickOwner(), chat.CreateHook{Room: chat.Where{ID: s.room.ID}, Name: "alerts", Hash: s.newToken()})
		return
	}
	id := pick(s.fuzzer, hooks...).Account.UID
	option := chat.SetHookOption{ID: id, Option: chat.BotLegacyMentions, Value: uint64(s.upTo(2))}
	s.oneOf(pick(s.fuzzer, s.pickOwner(), s.administrator()), option, option, chat.RevokeHook{ID: id},
		chat.TakeHook{ID: id}, chat.TakeHook{ID: id, Hash: s.newToken()})
}

// botName is the name of the bot that the swarm signs in as.
const botName = "robo"

func (s *swarm) signInBot() {
	if s.device(botName) == nil {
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
		s.ask(s.administrator(), replica.ListAccounts{})
	}
}

func (s *swarm) deliverToBot() {
	s.signInBot()
	s.noteDeliveries(s.person, botName)
}
