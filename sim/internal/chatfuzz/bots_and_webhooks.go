package chatfuzz

import (
	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// This file exercises the commands of webhooks and bots.

// newToken usually returns a new token. Otherwise it returns zero, or a current or former token of a bot or webhook.
func (c *fuzzer) newToken() chat.InviteHash {
	if c.oneIn(4) {
		return pick(c, c.recentToken(), c.recentToken(), chat.InviteHash{})
	}
	return chatmodel.HashOf(c.nextSerial())
}

func (c *fuzzer) recentToken() chat.InviteHash {
	if tokens := c.model.Tokens(); len(tokens) > 0 {
		return pick(c, tokens[max(0, len(tokens)-3):]...)
	}
	return chatmodel.HashOf(1)
}

// postTwice adds two posts to the current batch of commands, and commits it. They use few idempotency keys, so some
// count as retries.
func (c *fuzzer) postTwice(token chat.InviteHash) {
	for range 2 {
		c.addCommand(Request{Query: replica.Post{Hash: token, Key: chat.PostKey{byte(c.randIntn(8))},
			To:   pick(c, c.anyName(), chat.General, c.roomName()),
			Body: pick(c, c.uniqueText(), c.uniqueText(), c.uniqueText(), ""), AttachmentsLine: 2}})
	}
	c.commitRound()
}

// useWebhook creates a webhook, which posts before and after a change to it, its room or its creator.
func (c *fuzzer) useWebhook(name string) {
	v := c.pickConversation(name, c.oneIn(12))
	token := c.newToken()
	if c.oneIn(2) {
		v = c.newRoom(name, c.oneIn(2), c.anyUserName())
	}
	in := c.referTo(name, v)
	for range 2 {
		c.sendAs(name, chat.CreateHook{Room: in, Name: pick(c, "alerts", c.anyUserName(), c.borderlineName("")), Hash: token})
	}
	c.commitRound()
	c.postTwice(token)
	c.readAsBot(name, token)
	c.configureWebhook(name, token)
	c.queryAs(pick(c, name, c.anyUserName()), replica.ListHooks{Room: in}, replica.ListHooks{})
	switch hook, maker := c.model.TokenOwner(token, chatmodel.Now), c.account(name); {
	case hook == nil || maker == nil:
		c.sendAs(name, chat.RevokeHook{ID: c.anyAccount().UID})
	case c.oneIn(2):
		c.sendAs(c.anyUserName(), chat.RevokeHook{ID: hook.Account.UID})
		c.sendAs(name, chat.RevokeHook{ID: hook.Account.UID})
	case c.oneIn(2):
		c.sendAs(name, chat.ChangeRoom{Op: chat.ArchiveRoom, Room: in})
	default:
		c.commitAsOperator(chat.Suspend{Name: name})
		c.postTwice(token)
		c.commitAsOperator(pick[chat.Command](c, chat.Resume{Name: name},
			chat.DeleteUser{Name: name, UID: maker.UID, Date: int64(c.nextSerial())}))
	}
	c.postTwice(token)
}

func (c *fuzzer) configureWebhook(maker string, token chat.InviteHash) {
	hook := c.model.TokenOwner(token, chatmodel.Now)
	if hook == nil {
		return
	}
	for _, name := range []string{maker, c.anyUserName()} {
		option := pick(c, chat.BotLegacyMentions, chat.BotLegacyMentions, chat.BotLegacyRetries)
		c.sendAs(name, chat.SetHookOption{ID: hook.Account.UID, Option: option, Value: pick[uint64](c, 0, 1, 1, 2)})
	}
	c.commitRound()
}

// useBot creates a bot, which posts and sends the same commands as users. Then its token changes.
func (c *fuzzer) useBot(name string) {
	bot := pick(c, "robo", "robo", "tin")
	c.sendAdminCommand(name, chat.CreateBot{Name: pick(c, bot, bot, bot, c.borderlineName("")), Hash: c.newToken()})
	c.commitRound()
	c.login(bot, true)
	c.commitRound()
	if c.pickDevice(bot) != nil {
		c.sendAs(bot, chat.ChangeRoom{Op: chat.JoinRoom, Room: chat.Where{Name: chat.General}})
		c.addRandomCommand(bot)
		c.commitRound()
		c.sendBotCommands(bot)
	}
	c.postTwice(c.recentToken())
	token := c.model.TokenOf(c.account(bot))
	c.configureBot(name, bot)
	c.readAsBot(name, token)
	if c.oneIn(3) {
		c.commitAsOperator(chat.Suspend{Name: bot})
		c.readAsBot(name, token)
		c.commitAsOperator(chat.Resume{Name: bot})
	}
	c.sendAdminCommand(name, chat.SetBotToken{Name: pick(c, bot, bot, bot, c.anyUserName(), "nobody"),
		Hash: pick(c, c.newToken(), c.recentToken())})
	c.postTwice(c.recentToken())
	c.readAsBot(name, token)
}

// configureBot changes a bot's settings, and has it post with derived keys. Some posts fall within its deduplication
// window.
func (c *fuzzer) configureBot(name, bot string) {
	token := c.model.TokenOf(c.account(bot))
	c.commitAsOperator(chat.SetBotOption{Name: bot, Option: chat.BotRepeatWindow, Value: uint64(c.randIntn(3))})
	c.sendAdminCommand(name, chat.SetBotOption{Name: pick(c, bot, bot, c.anyUserName(), "nobody"),
		Option: chat.BotOption(1 + c.randIntn(9)),
		Value:  pick[uint64](c, 0, 1, 3601)})
	c.commitAsOperator(chat.SetBotOption{Name: bot, Option: chat.BotOption(1 + c.randIntn(9)), Value: uint64(c.randIntn(2))})
	c.commitAsOperator(chat.NoteRefusal{Hash: pick(c, token, c.recentToken(), chat.InviteHash{}),
		Refusal: chat.BotRefusal{Error: pick(c, "", "no_text", "is_archived", chat.PausedRefusal), Method: "m",
			Date: int64(c.nextSerial())}})
	for range 3 {
		for range 2 {
			key := chat.DeriveIdempotencyKey(pick[uint64](c, 100, 100, 101), c.nextSerial(), int64(1+c.randIntn(4))*1000)
			c.addCommand(Request{Query: replica.Post{Hash: token, Key: key, To: name, Body: c.uniqueText()}})
		}
		c.commitRound()
	}
	c.recordBotDeliveries(name, bot)
	c.queryAs(name, replica.ListAccounts{})
}

// recordBotDeliveries records which events a bot has not yet acknowledged, as several independent socket connections
// would.
func (c *fuzzer) recordBotDeliveries(name, bot string) {
	for range 4 {
		c.sendAs(name, chat.Send{To: bot, Body: c.uniqueText()})
		c.commitRound()
		if d := c.pickDevice(pick(c, bot, bot, bot, bot, name)); d != nil {
			c.commitAsOperator(chatmodel.DrawDelivery(d, c.nextSerial()))
		}
	}
}

// readAsBot sends a user's queries with a bot or webhook token, which often lacks permission for them.
func (c *fuzzer) readAsBot(person string, token chat.InviteHash) {
	if token == (chat.InviteHash{}) {
		return
	}
	for _, q := range []replica.Query{c.randomQueryAbout(person, c.pickConversation(person, c.oneIn(4))),
		replica.History{With: chat.General, Latest: true},
		pick[replica.Query](c, replica.ListConversations{}, replica.ListRooms{}, replica.ListPeople{},
			replica.ListAccounts{})} {
		c.pendingQueries = append(c.pendingQueries, Request{Bot: token, Query: q})
	}
}

// sendBotCommands has a bot send commands with its token instead of its device. They use few idempotency keys, so some
// count as retries.
func (c *fuzzer) sendBotCommands(bot string) {
	for i := 0; i < 6 && c.pickDevice(bot) != nil; i++ {
		v := c.pickConversation(bot, c.oneIn(8))
		in := c.referTo(bot, v)
		own := c.ownSeq(bot, v)
		cmd := pick[chat.Command](c, c.randomSend(bot, v), c.randomSend(bot, v), c.randomEdit(in, own),
			chat.Unsend{In: in, Seq: own},
			c.activityCommand(bot, v, c.anySeq(bot, v)), chat.Pin{In: in, Seq: own}, c.randomBotRoomChange(in),
			c.randomBotRoomChange(in))
		c.addCommand(Request{Query: replica.Post{Hash: c.model.TokenOf(c.account(bot)),
			Key: chat.PostKey{byte(c.randIntn(16)), 0, 1}, Command: cmd,
			AttachmentsLine: uint64(c.randIntn(4))}})
		c.commitRound()
		c.findAttachments(bot, v, own)
	}
}

// randomBotRoomChange returns a random room change, including the two that a post must not carry.
func (c *fuzzer) randomBotRoomChange(in chat.Where) chat.ChangeRoom {
	op := pick(c, chat.CreateRoom, chat.SetTopic, chat.ArchiveRoom, chat.JoinRoom, chat.LeaveRoom, chat.InviteMember,
		chat.RemoveMember, chat.SetMemberRole)
	switch op {
	case chat.CreateRoom:
		return chat.ChangeRoom{Op: op, Room: chat.Where{Name: c.roomName()}, Private: c.oneIn(2)}
	case chat.SetTopic:
		return chat.ChangeRoom{Op: op, Room: in, Topic: c.anyText(512)}
	case chat.InviteMember, chat.RemoveMember, chat.SetMemberRole:
		return chat.ChangeRoom{Op: op, Room: in, User: c.anyUserName()}
	}
	return chat.ChangeRoom{Op: op, Room: in}
}

// findAttachments queries the attachments of message seq and of the last message, for both their current and original
// texts.
func (c *fuzzer) findAttachments(bot string, v *chatmodel.Conversation, seq uint64) {
	token := c.model.TokenOf(c.account(bot))
	if v == nil || token == (chat.InviteHash{}) {
		return
	}
	for _, msg := range v.Messages {
		if msg.Seq == seq || msg.Seq == v.Last() {
			first := replica.FindAttachments{Conversation: v.ID, Seq: msg.Seq, Written: msg.Index}
			c.pendingQueries = append(c.pendingQueries, Request{Bot: token, Query: msg.AttachmentsQuery()},
				Request{Bot: token, Query: first})
		}
	}
}
