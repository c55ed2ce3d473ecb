package chatfuzz

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// This file exercises buttons, slash commands and the events that only bots receive.

const buttonBot = "approver"

func (s *swarm) interactionTopic() topic {
	return topic{
		name: "buttons and slash commands",
		moves: []func(){s.click, s.click, s.clickDuringEdit, s.clickAfterLeaving, s.runSlashCommand, s.claimInteraction,
			s.claimInteraction, s.postButtons, s.changeButtons, s.registerCommand, s.reactForBot, s.mentionBotByEdit,
			s.skipToInteractionDeadline, s.openSocket, s.postFile},
		prepare: s.inviteButtonBot,
		scenarios: append(ignoringUser(s.openSocket, s.postFile, s.reactForBot, s.mentionBotByEdit, s.postAtRateLimit),
			s.approvalScenario),
		stateQueries: func() []replica.Query {
			return []replica.Query{replica.ListSlashCommands{}, replica.ListAccounts{},
				replica.History{Conversation: s.room.ID, Latest: true, Limit: 8}}
		},
	}
}

// inviteButtonBot adds a bot with a device and a slash command to the episode's room, where it posts buttons.
func (s *swarm) inviteButtonBot() {
	if bot := s.account(buttonBot); bot == nil {
		s.commitAsOperator(chat.CreateBot{Name: buttonBot, Hash: chatmodel.HashOf(s.nextSerial())})
	} else if !bot.HasToken(chatmodel.Now) {
		s.commitAsOperator(chat.SetBotToken{Name: buttonBot, Hash: chatmodel.HashOf(s.nextSerial())})
	}
	if s.pickDevice(buttonBot) == nil {
		s.login(buttonBot, true)
	}
	s.sendAs(s.user, chat.ChangeRoom{Op: chat.InviteMember, Room: chat.Where{ID: s.room.ID}, User: buttonBot})
	s.commitAsOperator(chat.SetSlashCommand{Command: chat.SlashCommand{Name: "/deploy", Bot: buttonBot}})
	s.drainFeeds(buttonBot)
	s.postButtons()
}

// sendAsButtonBot sends a command from the bot's device or, as the Web API does, with its token.
func (s *swarm) sendAsButtonBot(cmd chat.Command) {
	token := s.model.TokenOf(s.account(buttonBot))
	if s.oneIn(3) || token == (chat.InviteHash{}) {
		s.sendAs(buttonBot, cmd)
		return
	}
	s.addCommand(Request{Query: replica.Post{Hash: token, Key: chat.DeriveIdempotencyKey(s.nextSerial(), 0, 0), Command: cmd}})
}

// openSocket signs the bot in twice as Socket Mode does. Only the first sign-in starts its backlog.
func (s *swarm) openSocket() {
	for range 2 {
		id := s.newDeviceID()
		s.addCommand(Request{Device: id,
			Command: chat.Login{Name: buttonBot, Token: TokenOf(id), Label: chat.SocketModeLabel, Takeover: true}})
		s.commitRound()
	}
}

// postFile has the bot upload a file, which is then attached to two posts. One may have another sender's token.
func (s *swarm) postFile() {
	s.uploadAs(buttonBot)
	bot := s.account(buttonBot)
	token := s.model.TokenOf(bot)
	for _, f := range s.jobs.filesWhere(func(f *chatmodel.File) bool { return f.Owner == bot && f.IsPending(chatmodel.Now) }) {
		file := f.At(chatmodel.Now)
		for _, hash := range []chat.InviteHash{pick(s.fuzzer, token, s.recentToken()), token} {
			s.addCommand(Request{Query: replica.Post{Hash: hash, Key: chat.DeriveIdempotencyKey(s.nextSerial(), 0, 0), To: s.room.Name,
				Body: chat.WithFiles(s.uniqueText(), file.Name), Files: chat.FileIDsOf(file.ID)}})
		}
	}
}

// postAtRateLimit has the bot send commands in one round while a send rate applies.
func (s *swarm) postAtRateLimit() {
	s.commitAsOperator(chat.Set{Name: "send-rate", Value: pick(s.fuzzer, "1", "1000")})
	for range 4 {
		s.postButtons()
	}
}

func (s *swarm) postButtons() {
	text := s.uniqueText()
	s.sendAsButtonBot(chat.Send{To: s.room.Name, Body: text, Blocks: chatmodel.SampleButtons(text)})
}

// buttonMessage returns the bot's last message in the episode's room, or else the episode's own message.
func (s *swarm) buttonMessage() chat.Message {
	for _, msg := range slices.Backward(s.room.Messages) {
		if msg.Blocks != "" {
			return msg.At(chatmodel.Now)
		}
	}
	return chat.Message{Conversation: s.conversation.ID, Seq: max(s.messageSeq, 1)}
}

func (s *swarm) changeButtons() {
	msg := s.buttonMessage()
	in := chat.Where{ID: msg.Conversation}
	edit := s.randomEdit(in, msg.Seq)
	edit.Blocks = chatmodel.SampleButtons(edit.Body)
	s.sendAsButtonBot(pick[chat.Command](s.fuzzer, edit, edit, edit, s.randomEdit(in, msg.Seq),
		chat.Unsend{In: in, Seq: msg.Seq}))
}

// interactionDate usually returns the current date, and otherwise one near the limits of what is accepted.
func (s *swarm) interactionDate() int64 {
	if s.oneIn(4) {
		return s.cluster.Date() + pick[int64](s.fuzzer, -61_000, -59_990, -59_990, 6000)
	}
	return s.cluster.Date()
}

func (s *swarm) clickCommand(msg chat.Message) chat.Interact {
	return chat.Interact{In: chat.Where{ID: msg.Conversation}, Seq: msg.Seq, Version: msg.Version(),
		Button: pick[uint64](s.fuzzer, 0, 0, 0, 1, 1, 1, 2, 3), Date: s.interactionDate()}
}

// click clicks once or twice. The user may not be a member, and may have seen only the message's first version.
func (s *swarm) click() {
	msg := s.buttonMessage()
	if s.oneIn(4) {
		msg.Edited = 0
	}
	name := pick(s.fuzzer, s.user, s.user, s.otherUser, s.anyUserName(), s.anyUserName())
	c := s.clickCommand(msg)
	for range 1 + s.randIntn(2) {
		s.sendAs(name, c)
	}
}

// clickDuringEdit sends a click in the same round as an edit, so that the leader may read the button before the edit.
func (s *swarm) clickDuringEdit() {
	s.changeButtons()
	s.sendAs(s.eitherUser(), s.clickCommand(s.buttonMessage()))
}

func (s *swarm) runSlashCommand() {
	in := pick(s.fuzzer, s.messageLocation(), chat.Where{ID: s.room.ID}, chat.Where{Name: buttonBot},
		chat.Where{Name: chat.General})
	s.sendAs(pick(s.fuzzer, s.user, s.anyUserName(), s.eitherUser(), s.eitherUser(), buttonBot), chat.Interact{In: in,
		Command: pick(s.fuzzer, "/deploy", "/deploy", "/status"), Text: s.uniqueText(), Date: s.interactionDate()})
}

// claimInteraction has the bot's sockets race for a recent interaction. They usually acknowledge it.
func (s *swarm) claimInteraction() {
	s.commitRound()
	list := s.model.Interactions()
	if len(list) == 0 {
		s.click()
		return
	}
	s.watchBotFeed()
	id := pick(s.fuzzer, list[len(list)-1], pick(s.fuzzer, list...)).ID()
	for range 1 + s.randIntn(2) {
		s.sendAsButtonBot(chat.HandleInteraction{ID: id, Step: chat.ClaimInteraction})
	}
	if !s.oneIn(3) {
		s.commitRound()
		s.sendAsButtonBot(chat.HandleInteraction{ID: id, Step: chat.AcknowledgeInteraction})
	}
}

// watchBotFeed reopens the bot's feed, usually as a client that knows all events.
func (s *swarm) watchBotFeed() {
	d := s.pickDevice(buttonBot)
	if d == nil || s.oneIn(4) {
		s.reopenFeed(buttonBot)
		return
	}
	if old := s.feeds[buttonBot]; old != nil && old.device.MayRead(chatmodel.Now) {
		old.send(replica.Detach{Sub: old.sub})
	}
	in := replica.Attach{Sub: s.nextSerial(), Device: [16]byte(d.ID), FromCursor: true, Level: chat.NewestLevel}
	s.feeds[buttonBot] = &feed{s.cluster.Attach(s.randIntn(12), in), in.Sub, d}
}

// skipToInteractionDeadline advances time to just before or just after an interaction's deadline, and then tries to
// claim it. It may then advance time until the user must be notified.
func (s *swarm) skipToInteractionDeadline() {
	s.commitRound()
	s.sendAs(s.user, chat.Interact{In: chat.Where{ID: s.room.ID}, Command: "/deploy", Date: s.cluster.Date()})
	s.commitRound()
	s.cluster.AdvanceTime(pick[time.Duration](s.fuzzer, 58, 61, 61) * time.Second)
	s.claimInteraction()
	s.commitRound()
	if !s.oneIn(3) {
		s.cluster.AdvanceTime(chatmodel.InteractionNoticeDelay)
		s.sendAs(s.user, chat.Void{})
		s.commitRound()
		s.sim.Await(10*time.Second, func() bool { return len(s.model.Interactions()) == 0 })
	}
}

func (s *swarm) registerCommand() {
	command := chat.SlashCommand{Name: pick(s.fuzzer, "/deploy", "/status", "/status", "/undo", "undo"),
		Hint: pick(s.fuzzer, "", "NAME"), Bot: pick(s.fuzzer, buttonBot, buttonBot, buttonBot, s.jobs.botName(), s.user)}
	s.sendAdminCommand(s.user, chat.SetSlashCommand{Command: command, Remove: s.oneIn(4)})
}

// reactForBot changes which reactions the bot subscribes to, and adds and removes one.
func (s *swarm) reactForBot() {
	const both = chat.ReactionsAdded | chat.ReactionsRemoved
	events := pick(s.fuzzer, 0, chat.ReactionsAdded, chat.ReactionsRemoved, both, both)
	s.commitAsOperator(chat.SetBotOption{Name: buttonBot, Option: chat.BotEvents, Value: uint64(events)})
	s.watchBotFeed()
	msg := s.buttonMessage()
	for range 3 {
		s.sendAs(pick(s.fuzzer, s.user, s.user, s.otherUser, buttonBot),
			chat.React{In: chat.Where{ID: msg.Conversation}, Seq: msg.Seq, Emoji: "👍", Remove: s.oneIn(3)})
	}
}

// mentionBotByEdit adds a mention of the bot to a message and keeps it. A socket then reports some skipped events.
func (s *swarm) mentionBotByEdit() {
	seq := s.sendTexts(s.user, s.room.Name, 1)
	for range 2 {
		s.sendAs(s.user, chat.Edit{In: chat.Where{ID: s.room.ID}, Seq: seq, Body: s.uniqueText() + " @" + buttonBot})
	}
	if bot := s.account(buttonBot); bot != nil {
		last := bot.Length(chatmodel.Now) + uint64(s.randIntn(4)/3)
		s.commitAsOperator(chat.NoteSkipped{Hash: s.model.TokenOf(bot), First: last - min(last, 1), Last: last, Count: 2})
	}
}

// clickAfterLeaving has a user leave the room, click a button in it, and then rejoin.
func (s *swarm) clickAfterLeaving() {
	in := chat.Where{ID: s.room.ID}
	s.sendAs(s.otherUser, chat.ChangeRoom{Op: chat.LeaveRoom, Room: in}, s.clickCommand(s.buttonMessage()))
	s.commitRound()
	s.sendAs(s.user, chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: s.otherUser})
}

// approvalScenario simulates a bot's approval workflow. A user double-clicks a button, two sockets claim the click, and
// the bot edits its message. Further clicks are too old, refer to an old version or come from a former member.
func (s *swarm) approvalScenario(name string) {
	s.commitRound()
	msg := s.buttonMessage()
	c := chat.Interact{In: chat.Where{ID: msg.Conversation}, Seq: msg.Seq, Version: msg.Version(), Date: s.cluster.Date()}
	old := c
	old.Date -= 61_000
	s.sendAs(name, old, c, c)
	s.claimInteraction()
	s.claimInteraction()
	s.clickDuringEdit()
	s.commitRound()
	s.sendAs(s.otherUser, c)
	s.clickAfterLeaving()
	s.skipToInteractionDeadline()
}

// maybeRunApproval runs approvalScenario and incidentScenario in a third of the runs, because random actions rarely
// reach an interaction's deadline.
func (s *swarm) maybeRunApproval() {
	if c := s.jobs.fuzzer; c.beginSegment("swarm approval", 0) && c.oneIn(3) && s.createEpisodeTarget() {
		s.inviteButtonBot()
		pick(c, s.reactForBot, s.mentionBotByEdit, s.openSocket, s.postFile)()
		s.approvalScenario(s.user)
		s.incidentScenario(s.user)
	}
}
