package workload

import (
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/client"
	"parley/sim/internal/fault"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// doInteract clicks a bot's buttons, runs its slash command and submits its forms, while the bot edits its message and
// claims the interactions at several servers. Leaders fail between an interaction and its claim.

const doInteract plan.OpKind = "interact"

func interactionsFeature() world.Feature {
	return world.Feature{Name: "interactions", Mix: addInteractOps, Ops: []world.Operation{{Kind: doInteract, Do: interact}}}
}

// addInteractOps replaces a third of the operations in a quarter of the plans that have rooms and the newest level.
func addInteractOps(p *plan.Plan, r *plan.Roll) {
	if !p.HasRooms() || !p.Newest || r.UpTo(4) > 0 {
		return
	}
	for i := range p.Ops {
		if r.UpTo(3) == 0 && !isRareOp(p.Ops[i]) {
			p.Ops[i].Kind = doInteract
		}
	}
	fault.AddInteractionFaults(p, r)
}

func interact(c *client.Client, r *plan.Roll, op plan.Op) {
	m := chatModel(c)
	name := client.AccountName(firstBotNumber + botNameCount) // no other operation revokes this bot's token
	bot := m.AccountNamed(name, chatmodel.Now)
	token := m.TokenOf(bot)
	if token == (chat.InviteHash{}) {
		c.Pool.AskServer(r, chat.CreateBot{Name: name, Hash: drawToken(c, r)})
		return
	}
	handleInteractions(c, r, token)
	useForms(c, r)
	msg, found := lastButtonMessage(c, bot)
	text := uniqueText(c, r, op, 0)
	if !found || r.UpTo(8) == 0 {
		send := chat.Send{To: client.AccountName(c.Account), Body: text, Blocks: chatmodel.SampleButtons(text)}
		c.Post(r, replica.Post{Hash: token, Command: send}, true)
		c.Pool.AskServer(r, chat.SetSlashCommand{Command: chat.SlashCommand{Name: "/deploy", Bot: name}})
		c.Send(chat.Interact{In: chat.Where{Name: name}, Command: "/deploy", Text: "now", Date: c.Cluster.Date()})
		return
	}
	in := chat.Where{ID: msg.Conversation}
	if r.UpTo(3) == 0 {
		edit := chat.Edit{In: in, Seq: msg.Seq, Body: text, Blocks: chatmodel.SampleButtons(text)}
		c.Post(r, replica.Post{Hash: token, Command: edit}, true)
	}
	click := chat.Interact{In: in, Seq: msg.Seq, Version: msg.Version(), Button: uint64(r.UpTo(2)), Date: c.Cluster.Date()}
	for range 1 + r.UpTo(2) {
		c.Send(click)
	}
	c.QueryAsync(r, replica.History{Conversation: msg.Conversation, Latest: true})
}

// useForms presses Submit once or twice in the user's oldest open form.
func useForms(c *client.Client, r *plan.Roll) {
	forms := chatModel(c).PrivateItems(func(p *chatmodel.PrivateItem, item chat.PrivateItem) bool {
		return p.User == clientAccount(c) && item.Form != "" && item.State == chat.FormOpen
	})
	if len(forms) == 0 {
		return
	}
	form := forms[0].At(chatmodel.Now)
	for range 1 + r.UpTo(2) {
		c.Send(chat.Interact{Item: form.ID, Version: form.Version, Submit: true,
			Values: chat.Values{nil, {"disk full"}}.Encode(), Date: c.Cluster.Date()})
	}
	c.QueryAsync(r, replica.ListPrivate{})
}

// lastButtonMessage returns the last message with buttons that a bot has sent to the client's user.
func lastButtonMessage(c *client.Client, bot *chatmodel.Account) (_ chat.Message, found bool) {
	v, _ := chatModel(c).Find(clientAccount(c), chat.Where{Name: bot.Name}, chatmodel.Now)
	if v == nil {
		return chat.Message{}, false
	}
	for _, message := range slices.Backward(v.Messages) {
		if msg := message.At(chatmodel.Now); msg.Blocks != "" {
			return msg, true
		}
	}
	return chat.Message{}, false
}

// handleInteractions acts as two sockets of the bot, which race to claim the newest interactions. They open forms, and
// usually acknowledge the interactions.
func handleInteractions(c *client.Client, r *plan.Roll, token chat.InviteHash) {
	list := chatModel(c).Interactions()
	for _, in := range list[max(0, len(list)-2):] {
		steps := []chat.InteractionStep{chat.ClaimInteraction, chat.ClaimInteraction}
		if in.Claimed() {
			steps = []chat.InteractionStep{pick(r, chat.AcknowledgeInteraction, chat.ClaimInteraction)}
		}
		if in.Claimed() && r.UpTo(2) == 0 {
			op := pick(r, chat.OpenForm, chat.OpenForm, chat.AnswerWithUpdate)
			c.Post(r, replica.Post{Hash: token,
				Command: chat.ChangeForm{Op: op, Trigger: in.ID(), Form: chatmodel.SampleForm(true, false)}}, true)
		}
		for _, step := range steps {
			c.Post(r, replica.Post{Hash: token, Command: chat.HandleInteraction{ID: in.ID(), Step: step}}, true)
		}
	}
}
