//go:build slow || nightly

package browser

import (
	"crypto/sha256"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/client"
)

// bot creates a bot and signs it in.
func (c *cluster) bot(name string) person {
	token := strings.Repeat("b", 32)
	c.give(chat.CreateBot{Name: name, Hash: sha256.Sum256([]byte(token))})
	return c.signIn(chat.Login{Name: name}, token)
}

// An administrator registers a slash command, sends it and clicks the bot's buttons. The bot gets each of these once, and
// nothing that was cancelled, unavailable or mistyped.
func TestButtonsAndBotCommands(t *testing.T) {
	tier.Slow(t)
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	bot := c.bot("deploy")
	bot.do(chat.ChangeRoom{Op: chat.JoinRoom, Room: chat.Where{Name: "#general"}})
	feed, err := bot.Watch(t.Context(), client.WatchFrom{Cursor: true, Level: chat.NewestLevel})
	check(t, err)
	defer feed.Close()
	receives := func(want string) {
		t.Helper()
		for {
			push, err := feed.Next(t.Context())
			check(t, err)
			if in := push.Interaction; in != nil {
				if got := in.Button.Value + in.Command + in.Text; got != want {
					t.Fatalf("the bot received %q, want %q", got, want)
				}
				return
			}
		}
	}

	ada.clicks("Administration", "deploy", "Add a slash command")
	ada.submit("name", "poll")
	ada.sees("dialog .error", "built-in")
	ada.submit("name", "/ship-2", "description", "<b>Deploy</b>")
	ada.sees("dialog li", "<b>Deploy</b>")
	ada.lookIfAsked("bot-commands")
	ada.click("Close")
	ada.openConversation("#general")
	ada.keys("/ship-")
	ada.sees("[role=option]", "<b>Deploy</b>")
	ada.keys("\rapi\r")
	ada.sees("#toast", "Sent /ship-2 to deploy")
	receives("/ship-2api")

	blocks := chat.Blocks{Buttons: []chat.Button{
		{Label: "Approve", Value: "yes", Style: chat.PrimaryButton},
		{Label: "<i>Deny</i>", Value: "no", Style: chat.DangerButton, Confirm: chat.Confirmation{Text: "Why?", Yes: "Do it", No: "Back"}},
		{Label: "Logs", URL: "https://example.com/logs"},
		{BlockID: "2", Label: "Region", Style: chat.UnavailableControl},
	}}.Encode()
	asked := bot.do(chat.Send{To: "#general", Body: "Deploy api?", Blocks: blocks})
	ada.sees(".bot-buttons [aria-disabled]", "Region")
	ada.look("buttons")
	ada.clicks("<i>Deny</i>", "Back")
	ada.click("<i>Deny</i>")
	ada.sees(".bot-question", "Why?")
	ada.lookIfAsked("button-confirmation")
	ada.keys("\r" + kb.Escape) // the title has the focus, so Enter confirms nothing
	ada.seesNo(".bot-question")
	ada.until("all('.bot-buttons .primary').map((b) => [b.click(), b.click()])")
	ada.sees(".bot-buttons small", "Sent “Approve” to deploy")
	ada.click("Approve")
	ada.sees(".bot-buttons small", "Already sent")
	receives("yes")

	ada.click("<i>Deny</i>")
	bot.do(chat.Edit{In: chat.Where{Name: "#general"}, Seq: asked.Seq, Body: "Deploy everything?", Blocks: blocks})
	ada.click("Do it")
	ada.sees("#toast", "The message has changed")
	ada.sees(".body", "Deploy everything?")

	// A wrong clock doesn't prevent a click.
	ada.until("(Date.now = ((now) => () => now() - 3600000)(Date.now))")
	ada.click("<i>Deny</i>")
	ada.tabTo("Do it")
	ada.keys("\r")
	receives("no")
	ada.sees(".bot-buttons small", "Sent “<i>Deny</i>” to deploy")

	ada.say("/ship-3 secret")
	ada.sees("dialog p", "Did you mean /ship-2?")
}

// When a bot is down, a notice appears below its button and its command comes back, also in a conversation that the user
// has left in the meantime. The notices count as unread until they have been on screen, and then stay.
func TestDroppedClickAndCommandAreShown(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	bot := c.bot("deploy")
	c.give(chat.SetSlashCommand{Command: chat.SlashCommand{Name: "/ship", Bot: "deploy"}})
	bot.do(chat.ChangeRoom{Op: chat.JoinRoom, Room: chat.Where{Name: "#general"}})
	bot.do(chat.Send{To: "#general", Body: "Deploy?", Blocks: chat.Blocks{Buttons: []chat.Button{{Label: "Approve"}}}.Encode()})
	ada.click("Approve")
	ada.sees(".bot-buttons small", "Sent “Approve”")
	ada.say("/ship v2")
	ada.sees("#toast", "Sent /ship")
	ada.visit("#/to/ada")

	defer func(usual time.Duration) { *patience = usual }(*patience)
	*patience += chat.InteractionLifeMs * time.Millisecond
	ada.until("document.title.startsWith('(2)')")
	ada.openConversation("#general")
	ada.sees("li:has(.bot-buttons button) + li .private", "Your click in #general did not reach deploy")
	ada.seesNo("article[id] .bot-buttons small:not(:empty)")
	ada.until("!document.title.startsWith('(')")
	ada.sees(".returned", "/ship v2Your command /ship in #general did not reach deploy")
	ada.look("dropped-click")
	ada.reloadAndWait()
	ada.until("all('.private').length === 2 && !document.title.startsWith('(')")
}
