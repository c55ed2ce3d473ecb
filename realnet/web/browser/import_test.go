//go:build slow || nightly

package browser

import (
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet"
)

// importer gives the commands of parleyd import.
type importer struct {
	*realnet.Import
	t    *testing.T
	uids map[string]chat.UID
}

// startImport ties the only account, ada, to the import, and makes bob, cy, gone (deleted) and github (bot).
func startImport(t *testing.T, c *cluster) importer {
	c.give(chat.RecordImport{Accounts: 5, Conversations: 4})
	opened, err := realnet.OpenImport(t.Context(), c.dir(1))
	check(t, err)
	t.Cleanup(func() { opened.Close() })
	site, err := opened.Site(t.Context())
	check(t, err)
	i := importer{opened, t, map[string]chat.UID{}}
	for _, a := range []chat.ImportAccount{
		{Name: "ada", Existing: site.Living[0].UID}, {Name: "bob", Role: chat.AsMember, DisplayName: "Bob Okafor"},
		{Name: "cy", Role: chat.AsMember},
		{Name: "gone", Role: chat.AsDeleted}, {Name: "github", Role: chat.AsLabel},
	} {
		a.Source = a.Name
		i.uids[a.Name] = i.do(a).UID
	}
	return i
}

func (i importer) do(cmd chat.Command) chat.Result {
	i.t.Helper()
	r, err := i.Operate(i.t.Context(), cmd)
	check(i.t, err)
	return r
}

// begin imports the messages of a conversation, ten minutes apart in March 2019.
func (i importer) begin(c chat.BeginImport, messages ...chat.ImportMessage) chat.ConversationID {
	i.t.Helper()
	c.Source = c.Name
	id := i.do(c).Conversation
	for n := range messages {
		m := &messages[n]
		m.Conversation = id
		m.Seq = uint64(n + 1)
		m.Date = time.Date(2019, 3, 14, 12, 10*n, 0, 0, time.UTC).UnixMilli()
	}
	_, err := i.Messages(i.t.Context(), messages)
	check(i.t, err)
	return id
}

// importGeneral has all that only an import can bring.
func (i importer) importGeneral() {
	bob := i.uids["bob"]
	cy := i.uids["cy"]
	id := i.begin(chat.BeginImport{Name: "#general"},
		chat.ImportMessage{Author: i.uids["gone"], Body: "We moved the office", Edited: true, Reactions: []chat.ImportedReaction{
			{Emoji: ":partyparrot:", By: []chat.UID{bob, cy}}, {Emoji: "🎉", By: []chat.UID{cy}}}},
		chat.ImportMessage{OpensThread: true},
		chat.ImportMessage{Author: bob, Body: "A reply to a deleted message", Root: 2, Placement: chat.InThread,
			EndsThread: true},
		chat.ImportMessage{Author: i.uids["github"], Body: "1 new commit"},
		chat.ImportMessage{Body: "Nobody wrote this"},
		chat.ImportMessage{Author: bob, Body: "@ada welcome"})
	i.do(chat.FinishImport{Conversation: id, Name: "#general", Members: []chat.UID{bob, cy}})
}

// Imported conversations appear in an open page, with nothing unread. The new #general takes the place of the open one,
// and its draft.
func TestImportAppears(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	ada.write("textarea", "a draft")
	i := startImport(t, c)
	me := i.uids["ada"]
	bob := i.uids["bob"]
	cy := i.uids["cy"]
	hello := chat.ImportMessage{Author: bob, Body: "hello"}
	i.importGeneral()
	ada.shows("We moved the office", "1 new commit", "Nobody wrote this", "@ada welcome")
	ada.hasAuthors("gone (deleted),system,github [bot],system,Bob Okafor")
	ada.until("all('textarea')[0].value === 'a draft' && all('header > button.author').length === 1 && !all('.warning').length")
	ada.sees(".line", "2019")
	ada.sees("article small", "edited")
	ada.sees(".notice", "This message was deleted")

	i.do(chat.FinishImport{
		Conversation: i.begin(chat.BeginImport{Name: "#direct", Private: true, Pair: [2]chat.UID{me, bob}}, hello),
	})
	i.do(chat.FinishImport{Conversation: i.begin(chat.BeginImport{Name: "#group", Private: true}, hello),
		Members: []chat.UID{me, bob, cy}})
	i.do(chat.FinishImport{Conversation: i.begin(chat.BeginImport{Name: "#ops", Private: true}, hello), Name: "#ops",
		Members: []chat.UID{me, bob}})
	ada.until("all('.lists a').map((a) => a.title).join('|') === '#general|#ops|Bob Okafor, cy|Bob Okafor'")
	ada.until("document.title === '#general · Parley' && !all('.badge, .new').length && !document.getElementById('toast').textContent.includes('deleted')")

	ada.click(":partyparrot:")
	ada.sees(".reactions [aria-pressed=true]", ":partyparrot: 3")
	ada.outboxIsEmpty()
	ada.reloadAndWait()
	ada.sees(".reactions [aria-pressed=true]", ":partyparrot: 3")
	ada.until("!(await import('/chat/activity.js')).recentEmoji().includes(':partyparrot:')")
	ada.click("1 reply")
	ada.sees("#thread .body", "A reply to a deleted message")
}

// An administrator sees who has not come yet, and makes a personal invite, which welcomes. An unfinished
// import can be deleted.
func TestPersonalInvite(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	i := startImport(t, c)
	i.begin(chat.BeginImport{Name: "#half"}, chat.ImportMessage{Body: "hello"})
	ada.clicks("Administration", "Rooms")
	ada.sees(".row .tag", "Importing")
	ada.clicks("#half", "Delete room")
	ada.submit("name", "half")
	ada.lists("#general")

	ada.click("Accounts")
	ada.sees(".hint", "2 unclaimed")
	ada.clicks("Bob Okafor", "Create a personal invite")
	link := ada.shownLink()
	bob := open(t, link)
	bob.sees("h1", "Welcome")
	bob.submit("password", password)
	bob.sees("#account", "Bob Okafor")
	ada.until(wakeUp + ", texts('.hint').some((t) => t.includes('1 unclaimed'))")
	late := ada.another(link)
	late.sees(".hint", "This invite has expired")
}

// As TestLooks, for webhooks, bots and what was imported.
func TestLooksOfProgramsAndImports(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	i := startImport(t, c)
	i.importGeneral()
	i.begin(chat.BeginImport{Name: "#half"}, chat.ImportMessage{Body: "hello"})
	ada.sees(".author", "Bob Okafor")
	ada.look("imported")
	ada.clicks("Details", "Manage webhooks", "New webhook")
	ada.submit("name", "prometheus-alertmanager-prod-eu1")
	ada.sees("button", "Copy URL")
	ada.look("hook-url")
	ada.shownSecret()
	ada.lookBehind("hooks", "never used")

	ada.clicks("Administration", "Create a bot")
	ada.submit("name", "deploy")
	ada.sees("button", "Copy token")
	ada.lookIfAsked("bot-token")
	ada.shownSecret()
	ada.sees(".entries", "deploy bot")
	ada.look("admin-unclaimed")
	ada.click("deploy bot")
	ada.sees("button", "New token")
	ada.lookIfAsked("admin-bot")
	ada.clicks("Close", "Webhooks")
	ada.sees(".entries", "never used")
	ada.look("admin-hooks")
	ada.clicks("Accounts", "Bob Okafor")
	ada.sees("button", "Create a personal invite")
	ada.lookIfAsked("admin-invite")
	ada.click("Create a personal invite")
	bob := open(t, ada.shownLink())
	bob.sees("h1", "Welcome")
	bob.look("welcome")
}
