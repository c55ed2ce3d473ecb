package workload

import (
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/client"
	"parley/sim/internal/fault"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// Operations that create webhooks and bots, and post with their tokens. Package world simulates the senders.

const (
	doHook plan.OpKind = "hook" // create, revoke or list webhooks
	doBot  plan.OpKind = "bot"  // create or invite a bot, replace or revoke its token, or sign in as it for a while
	doPost plan.OpKind = "post" // post with any current or former token, or resend a post with its key
)

// There are only a few bot names, so that some collide.
const (
	firstBotNumber = 3000
	botNameCount   = 2
)

func botsFeature() world.Feature {
	return world.Feature{
		Name:  "programs",
		Mix:   addBotOps,
		Marks: client.PostMarks(),
		Ops: []world.Operation{
			{Kind: doHook, Do: manageWebhook},
			{Kind: doBot, Do: manageBot},
			{Kind: doPost, Do: postWithToken},
		},
	}
}

// addBotOps replaces a quarter of the operations in a third of the plans with rooms.
func addBotOps(p *plan.Plan, r *plan.Roll) {
	if !p.HasRooms() || r.UpTo(3) > 0 {
		return
	}
	for i := range p.Ops {
		if r.UpTo(4) == 0 && !isRareOp(p.Ops[i]) {
			p.Ops[i].Kind = pick(r, doHook, doBot, doPost, doPost, doPost, doPost)
		}
	}
	fault.AddPostFaults(p, r)
}

// drawToken returns the hash of a new token, or occasionally the zero hash.
func drawToken(c *client.Client, r *plan.Roll) (hash chat.InviteHash) {
	if r.UpTo(16) > 0 {
		hash = chatmodel.HashOf(c.Cluster.Identifier(r.Next() | 1))
	}
	return hash
}

func manageWebhook(c *client.Client, r *plan.Roll, op plan.Op) {
	hooks := chatModel(c).Hooks(chatmodel.Now)
	if len(hooks) == 0 || r.UpTo(3) == 0 {
		createWebhook(c, r, op)
		return
	}
	h := pick(r, hooks...)
	if paused := chatModel(c).PausedIntegrations(); len(paused) > 0 {
		c.Pool.AskServer(r, chat.ResumeProgram{ID: pick(r, paused...).Account.UID})
	}
	if r.UpTo(2) == 0 {
		c.Send(chat.RevokeHook{ID: h.Account.UID})
	}
	c.QueryAsync(r, replica.ListHooks{Room: pick(r, chat.Where{}, referTo(c, r, h.Room), referTo(c, r, h.Room))})
}

// createWebhook creates a webhook, usually in a room that the user manages. A user who manages none creates one first.
func createWebhook(c *client.Client, r *plan.Roll, op plan.Op) {
	managed := slices.DeleteFunc(allConversations(c), func(v *chatmodel.Conversation) bool {
		return !v.Active(chatmodel.Now) || clientMembership(c, v) == nil || !v.ManagedBy(clientAccount(c), chatmodel.Now)
	})
	in := referTo(c, r, someConversation(c, r, r.UpTo(8) == 0))
	switch {
	case r.UpTo(8) == 0:
	case len(managed) > 0:
		in = referToByAnyName(c, r, pick(r, managed...))
	default:
		in = chat.Where{Name: drawNewName(r)}
		c.Send(chat.ChangeRoom{Op: chat.CreateRoom, Room: in, Private: r.UpTo(3) == 0})
		if c.Cluster.Plan.Knobs.Window == 1 {
			return
		}
	}
	c.Send(chat.CreateHook{Room: in, Name: pick(r, "alerts", "alerts", "webhook", client.AccountName(op.To)),
		Hash: drawToken(c, r)})
}

func manageBot(c *client.Client, r *plan.Roll, op plan.Op) {
	number := firstBotNumber + r.UpTo(botNameCount)
	name := client.AccountName(number)
	recordBotDeliveries(c, c.Roll("note deliveries", op.ID))
	var cmd chat.Command = chat.CreateBot{Name: name, Hash: drawToken(c, r)}
	switch kind := r.UpTo(8); {
	case chatModel(c).AccountNamed(name, chatmodel.Now) == nil:
	case kind < 2:
		c.Send(chat.ChangeRoom{Op: chat.InviteMember, Room: referTo(c, r, someConversation(c, r, false)), User: name})
		return
	case kind < 4 && c.Account == c.Number:
		c.SwitchAccount(number, false, true)
		return
	case kind == 4:
		cmd = pick[chat.Command](r, cmd, chat.Suspend{Name: name}, chat.Resume{Name: name},
			chat.CreateReset{Name: name, Hash: drawResetCode(r), LifeNs: 1},
			chat.SetBotToken{Name: client.AccountName(op.To), Hash: drawToken(c, r)})
	default:
		cmd = chat.SetBotToken{Name: name, Hash: pick(r, drawToken(c, r), drawToken(c, r), chat.InviteHash{})}
	}
	if isAdmin(c) {
		c.Send(cmd)
	} else {
		c.Pool.AskServer(r, cmd)
	}
}

func postWithToken(c *client.Client, r *plan.Roll, op plan.Op) {
	tokens := chatModel(c).Tokens()
	if len(tokens) == 0 {
		pick(r, createWebhook, manageBot)(c, r, op)
		return
	}
	if r.UpTo(5) == 0 && c.PostAgain(r) {
		return
	}
	if r.UpTo(2) == 0 {
		sendBotCommands(c, r, op)
		readAsBot(c, c.Roll("read by token", op.ID), tokens)
		postWithDedupWindow(c, c.Roll("repeat window", op.ID), op)
	}
	for i := range r.LogUpTo(3) {
		q := replica.Post{Hash: tokens[len(tokens)-r.LogUpTo(len(tokens))],
			To: pick(r, someConversation(c, r, false).Name, client.AccountName(op.To)),
			Body: fmt.Sprintf("p%d.%d.%d;", c.Number, op.ID, i) + pick(r, "", "",
				" @"+client.AccountName(op.To), " @here")}
		if r.UpTo(32) == 0 {
			q.Body = pick(r, "", "\x00")
		}
		c.Post(r, q, i > 0 || r.UpTo(3) > 0)
	}
}

// sendBotCommands makes each bot send commands with its token instead of a device, targeting a message that users also
// target.
func sendBotCommands(c *client.Client, r *plan.Roll, op plan.Op) {
	v, seq := pickHotMessage(c, r)
	in := chat.Where{ID: v.ID}
	if name := client.AccountName(firstBotNumber); chatModel(c).AccountNamed(name, chatmodel.Now) == nil {
		c.Pool.AskServer(r, chat.CreateBot{Name: name, Hash: drawToken(c, r)})
	}
	for _, bot := range chatModel(c).Accounts() {
		token := chatModel(c).TokenOf(bot)
		if !bot.Exists() || token == (chat.InviteHash{}) || v.IsDirect() {
			continue
		}
		switch {
		case v.Member(bot, chatmodel.Now) != nil:
		case r.UpTo(2) == 0:
			c.Send(chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: bot.Name})
		default:
			c.Post(r, replica.Post{Hash: token, Command: chat.ChangeRoom{Op: chat.JoinRoom, Room: in}}, true)
		}
		for i := range 3 {
			body := fmt.Sprintf("p%d.%d.%d.%d;", c.Number, op.ID, bot.UID, i)
			recent := v.Last() + uint64(r.UpTo(2))
			c.Post(r, replica.Post{Hash: token, AttachmentsLine: uint64(i), Command: pick[chat.Command](r,
				chat.Send{To: v.Name, Body: body},
				chat.Send{To: v.Name, Body: body, ReplyTo: seq, Placement: chat.InThread},
				chat.React{In: in, Seq: seq, Emoji: pick(r, chatmodel.Emoji()[:5]...), Remove: r.UpTo(3) == 0},
				chat.Edit{In: in, Seq: recent, Body: "e" + body}, chat.Unsend{In: in, Seq: recent})}, true)
		}
		manageRoomAsBot(c, r, token, v, seq)
	}
}

// manageRoomAsBot makes a bot pin a message or change a room, and query where a message's attachments begin.
func manageRoomAsBot(c *client.Client, r *plan.Roll, token chat.InviteHash, v *chatmodel.Conversation, seq uint64) {
	in := chat.Where{ID: v.ID}
	own := chat.Where{Name: drawRoomName(r)}
	c.Post(r, replica.Post{Hash: token, Command: pick[chat.Command](r,
		chat.Pin{In: in, Seq: seq, Remove: r.UpTo(3) == 0},
		chat.ChangeRoom{Op: chat.CreateRoom, Room: own, Private: r.UpTo(2) == 0},
		chat.ChangeRoom{Op: chat.InviteMember, Room: pick(r, in, own),
			User: client.AccountName(r.UpTo(c.Cluster.Plan.Clients))},
		chat.ChangeRoom{Op: pick(r, chat.SetTopic, chat.ArchiveRoom, chat.LeaveRoom), Room: pick(r, in, own)})}, true)
	if n := len(v.Messages); n > 0 && !tokensMayChangeOwner(c.Pool) {
		c.AskByToken(r, token, v.Messages[n-r.LogUpTo(n)].AttachmentsQuery())
	}
}

// postWithDedupWindow gives a bot a deduplication window, and makes it post to several servers with derived keys.
func postWithDedupWindow(c *client.Client, r *plan.Roll, op plan.Op) {
	name := client.AccountName(firstBotNumber)
	token := chatModel(c).TokenOf(chatModel(c).AccountNamed(name, chatmodel.Now))
	if token == (chat.InviteHash{}) {
		return
	}
	c.Pool.AskServer(r, chat.SetBotOption{Name: name, Option: chat.BotRepeatWindow, Value: uint64(r.UpTo(3))})
	c.Pool.AskServer(r, chat.NoteRefusal{Hash: token, Refusal: chat.BotRefusal{Error: "no_text", Date: int64(op.ID)}})
	recordBotDeliveries(c, c.Roll("note deliveries", op.ID))
	sum := r.Next()
	for i := range 3 { // the texts differ, so that checkers can tell which is stored
		send := chat.Send{To: client.AccountName(op.To), Body: fmt.Sprintf("p%d.%d.w%d;", c.Number, op.ID, i)}
		c.PostWithKey(r, replica.Post{Hash: token, Key: chat.DeriveIdempotencyKey(sum, r.Next(), int64(1+r.UpTo(3))*1000),
			Command: send})
	}
}

// recordBotDeliveries makes servers record the events that each bot's device has not acknowledged. It sends two records
// concurrently, as two sockets would.
func recordBotDeliveries(c *client.Client, r *plan.Roll) {
	for _, a := range chatModel(c).Accounts() {
		for i := 0; i < 2 && a.IsIntegration() && len(a.Devices) > 0; i++ {
			c.Pool.AskServer(r, chatmodel.DrawDelivery(pick(r, a.Devices...), r.Next()))
		}
	}
}

// tokensMayChangeOwner reports whether a token can move to another bot during a read. Real tokens are random and
// cannot, so such runs make no reads with tokens.
func tokensMayChangeOwner(pool *client.Pool) bool {
	return pool.SharesIdentifiers() || pool.ReusesValues() || client.HasMoves(&pool.Plan)
}

// readAsBot reads with the newest tokens, which may be revoked or belong to a webhook.
func readAsBot(c *client.Client, r *plan.Roll, tokens []chat.InviteHash) {
	if tokensMayChangeOwner(c.Pool) {
		return
	}
	v, root := pickHotMessage(c, r)
	for _, token := range tokens[max(0, len(tokens)-3):] {
		c.AskByToken(r, token, pick[replica.Query](r, replica.History{Conversation: v.ID, Latest: true},
			replica.History{Conversation: v.ID, Root: root},
			replica.History{Conversation: someConversation(c, r, false).ID},
			replica.ListMembers{Room: chat.Where{ID: v.ID}}, replica.ListConversations{}))
	}
}
