//go:build unix && (slow || nightly)

package browser

import (
	"crypto/sha256"
	"os/exec"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"parley/core/chat"
	"parley/internal/testing/formbot"
	"parley/internal/testing/tier"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// incidentBot starts formbot on the server with this web address, as a member of #general.
func (c *cluster) incidentBot(url string) *formbot.Bot {
	token := strings.Repeat("i", 32)
	for _, cmd := range []chat.Command{
		chat.CreateBot{Name: "pager", Hash: sha256.Sum256([]byte(token))},
		chat.SetSlashCommand{Command: chat.SlashCommand{Name: "/incident", Bot: "pager"}},
	} {
		// A new cluster rejects these until it has raised its feature level.
		realnettest.Until(c.t, "the bot's setup", func() bool {
			_, err := operator.Operate(c.t.Context(), c.dir(1), cmd)
			return err == nil
		})
	}
	member := c.signIn(chat.Login{Name: "pager"}, token)
	member.do(chat.ChangeRoom{Op: chat.JoinRoom, Room: chat.Where{Name: "#general"}})
	member.do(chat.Logout{})
	return formbot.Start(c.t, url, token)
}

// isAt waits until the control with this label has the focus.
func (p *tab) isAt(label string) {
	p.t.Helper()
	p.until("document.activeElement.labels[0].textContent.startsWith($[0])", label)
}

// A form is filled in by keyboard alone. Its answers survive a rejection, a reload, Escape and an update by the bot.
func TestFormKeepsItsAnswers(t *testing.T) {
	tier.Slow(t)
	c, ada := startTeam(t, 1)
	bot := c.incidentBot(c.url)
	ada.say("/incident ")
	ada.sees("#dialog-title", "New <i>incident</i>")
	ada.sees("[aria-disabled]", "Service")
	ada.isAt("Title")
	ada.keys("a title that is longer than the bot allows\tH\tfirst\rsecond")
	ada.tabTo("Create")
	ada.keys("\r")
	ada.sees(".invalid .bot-error", "Enter at most 30 characters.")
	ada.isAt("Title")
	ada.write(".invalid input", "bad disk")
	ada.keys("\r")
	bot.Receives("submit details=first\nsecond severity=high title=bad disk")
	ada.sees(".invalid .bot-error", "Say what is <broken>.")
	ada.isAt("Title")
	ada.look("form-rejected")

	ada.write(".invalid input", "Disk full")
	ada.reloadAndWait()
	ada.isAt("Title")
	ada.keys(kb.Escape)
	ada.sees(".private", "Unfinished form: New <i>incident</i>")
	ada.look("form-unfinished")
	ada.clicks("Continue", "Customers", "Add an owner")
	ada.write("[list]", "nobody")
	ada.keys("\r")
	ada.sees(".invalid .bot-error", "No user is named")
	ada.write("[list]", "ada")
	ada.keys("\r")
	bot.Receives("submit details=first\nsecond owner=U severity=high tell=+customers title=Disk full")
	ada.sees("#toast", "has accepted your form")
	ada.seesNo(".private")
	ada.until("!JSON.stringify(sessionStorage).includes('Disk full')")

	// Escape closes a form that has no answers. If another device closes a form, its answers can still be copied.
	ada.say("/incident ")
	ada.isAt("Title")
	ada.keys(kb.Escape)
	other := c.person(chat.Login{Name: "ada"})
	ada.say("/incident ")
	ada.isAt("Title")
	ada.keys("keep me")
	items, err := other.PrivateItems(t.Context())
	check(t, err)
	if len(items) != 2 {
		t.Fatalf("%d forms are listed, want the accepted one and the open one", len(items))
	}
	other.do(chat.MarkPrivate{ID: items[1].ID, Dismiss: true})
	ada.sees(".bot-error", "expired or was closed")
	ada.sees(".bot-earlier", "keep me")
	ada.click("Discard")
	ada.seesNo("dialog[open], .bot-form, .private")

	// A form that arrives while the user is writing their next message doesn't take the keyboard.
	ada.write("textarea", "/incident ")
	ada.until(`((field) => (field.form.requestSubmit(), document.execCommand('insertText', false, 'next')))(all('textarea')[0])`)
	ada.sees("#toast", "needs your answer")
	ada.until("document.activeElement.value === 'next'")
}

// An unfinished form can be continued after its user has left the room that it came from.
func TestFormOutlivesItsRoom(t *testing.T) {
	tier.Slow(t)
	c, ada := startTeam(t, 1)
	c.incidentBot(c.url)
	ada.say("/incident ")
	ada.isAt("Title")
	ada.keys("keep me" + kb.Escape)
	ada.sees(".private", "Unfinished form")
	other := c.person(chat.Login{Name: "ada"})
	other.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#ops"}})
	ada.openConversation("#ops")
	ada.seesNo(".private")
	other.do(chat.ChangeRoom{Op: chat.LeaveRoom, Room: chat.Where{Name: chat.General}})
	ada.until("!texts('#sidebar a').some((text) => text.includes('general'))")
	ada.say("hello")
	ada.click("Continue")
	ada.until("document.activeElement.value === 'keep me'")
}

// A form works even if the tab has no space left to keep its answers.
func TestFormWithFullStorage(t *testing.T) {
	tier.Slow(t)
	c, ada := startTeam(t, 1)
	bot := c.incidentBot(c.url)
	ada.until(`((setItem) => (Storage.prototype.setItem = function (key, value) {
		if (key.endsWith('/forms')) throw new DOMException('full', 'QuotaExceededError');
		setItem.call(this, key, value);
	}, true))(Storage.prototype.setItem)`)
	ada.say("/incident ")
	ada.isAt("Title")
	ada.keys("Disk full\tH")
	ada.click("Create")
	bot.Receives("submit severity=high title=Disk full")
	ada.sees("#toast", "has accepted your form")
	ada.seesNo(".bot-form")
}

// A private reply appears where its command was typed. A menu sends only the choice that the user ends on.
func TestPrivateReplyAndMenu(t *testing.T) {
	tier.Slow(t)
	c, ada := startTeam(t, 1)
	bot := c.incidentBot(c.url)
	ada.say("before")
	ada.shows("before")
	ada.say("/incident preview")
	ada.sees(".private", "Only you can see this")
	ada.say("after")
	ada.until("texts('.messages .body').join('|') === $[0]", "before|Publish incident 7? <b>Everyone</b> will see it.|after")
	ada.look("private-reply")
	ada.reloadAndWait()
	ada.until("all('.private select')[0].focus(), true")
	ada.keys(kb.ArrowDown + kb.ArrowDown + "\r")
	bot.Receives("status status=mitigated")
	ada.sees(".bot-buttons small", "Sent “Mitigated”")
	ada.click("Publish")
	bot.Receives("publish status=mitigated")
	ada.click("Dismiss")
	ada.seesNo(".private")

	bot.Post("#general")
	ada.until("((menu) => (menu.value = 'resolved', menu.dispatchEvent(new Event('input', { bubbles: true }))))(all('select')[0])")
	bot.Receives("status status=resolved")
	ada.sees(".bot-buttons small", "Sent “Resolved”")
	ada.look("menu")

	ada.act("before", "Reply in thread")
	ada.write("#thread textarea", "/incident preview")
	ada.keys("\r")
	ada.sees("#thread .private", "Publish")
	ada.seesNo("#talk .private")
}

// A private reply appears in a new tab even if nothing else there needs the code for bots.
func TestPrivateReplyLoadsItsPart(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.incidentBot(c.url)
	ada.say("/incident preview")
	ada.sees(".private", "Only you can see this")
	c.give(chat.SetSlashCommand{Command: chat.SlashCommand{Name: "/incident"}, Remove: true})
	ada.is("sessionStorage.clear(), true")
	ada.reloadAndWait()
	ada.sees(".private", "Only you can see this")
}

// The leader dies with a submission that no other server has confirmed. The bot receives it once.
func TestSubmissionWhileLeaderIsKilled(t *testing.T) {
	tier.Nightly(t, "page")
	c := startMortalCluster(t)
	leader := c.leader()
	ada := open(t, c.pageOf(leader)).signUp("ada")
	bot := c.incidentBot(c.pageOf(leader%3 + 1))
	ada.say("/incident ")
	ada.isAt("Title")
	ada.keys("Disk full\tH")
	c.killLeaderDuring("a submission", exec.Command("true"), func() {
		ada.click("Create")
		ada.until("(await Shared.readBox()).lines.some((line) => line.command.interact?.submit && line.tries)")
	})
	bot.Receives("submit severity=high title=Disk full")
	ada.seesNo(".bot-form")
	ada.say("/incident preview")
	ada.click("Publish")
	bot.Receives("publish")
}
