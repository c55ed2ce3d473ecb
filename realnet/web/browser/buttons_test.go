//go:build slow || nightly

package browser

import (
	"crypto/sha256"
	"strings"
	"testing"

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
	ada.clicks("<i>Deny</i>", "Do it")
	receives("no")

	ada.say("/ship-3 secret")
	ada.sees("dialog p", "Did you mean /ship-2?")
}
