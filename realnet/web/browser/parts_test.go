//go:build slow || nightly

package browser

import (
	"fmt"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// ignoresStylesOf checks that some elements, and all within them, look the same with and without the
// styles of these parts.
func (p *tab) ignoresStylesOf(css string, parts ...string) {
	p.t.Helper()
	p.sees(css, "")
	changed := value[[]string](p, `$[1].flatMap((part) => {
		const sheet = [...document.styleSheets].find((s) => s.href?.includes('/' + part + '.css'));
		const looks = () => all($[0] + ',' + $[0] + ' *').slice(0, 60).flatMap((node) => ['padding', 'margin', 'text-align', 'font-size', 'display', 'flex-wrap', 'overflow', 'width']
			.map((name) => [part, node.localName, node.className, name, getComputedStyle(node).getPropertyValue(name)].join(' ')));
		const before = looks();
		sheet.disabled = true;
		const after = looks();
		sheet.disabled = false;
		return before.filter((look, i) => look !== after[i]).slice(0, 3);
	})`, css, parts)
	if len(changed) > 0 {
		p.t.Errorf("%s has styles of other parts: %q", css, changed)
	}
}

// A part's styles stay once it was opened. They change neither messages, nor the menu of actions, nor the emoji picker.
func TestStylesStayInTheirPart(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	bob := c.person(chat.Signup{Name: "bob"})
	const table = "Step | Owner | Minutes\n--|--|--:\nMigrate | @ada | 4"
	bob.reply("#general", bob.say("#general", table), table)
	ada.until("await (await importFile('chat/people.js')).directory()")
	ada.clicks("Administration", "Create a bot")
	ada.sees("button", "Create bot")
	ada.clickAmong("dialog button", "Close")
	ada.sees(".row", "bob")
	ada.click("Cluster")
	ada.sees("td", "leader")
	ada.look("parts-cluster")
	ada.click("Threads")
	ada.sees("td.end", "4")
	if align := value[string](ada, "getComputedStyle(all('td.end')[0]).textAlign"); align != "end" {
		t.Errorf("in Threads, a column that is aligned to its end has the alignment %s", align)
	}

	parts := []string{"admin", "directory", "signin", "lists"}
	ada.openConversation("#general")
	ada.ignoresStylesOf(".timeline .body", parts...)
	ada.until("all('article').at(-1).focus(), true")
	ada.tabTo("More actions")
	ada.keys("\r")
	ada.ignoresStylesOf(".sheet.choice", parts...)
	ada.look("parts-menu")
	ada.clicks("Close", "Insert an emoji")
	ada.sees(".picker h3", "Smileys")
	ada.ignoresStylesOf(".picker", parts...)
}

// Pasting keeps columns and indentation.
func TestPasteKeepsLayout(t *testing.T) {
	tier.Nightly(t, "page")
	ada := open(t, startCluster(t, 1).url).signUp("ada")
	for _, c := range []struct{ plain, html, want string }{
		{"a\tb\n\t2", `<table><tr><td colspan="1">a</td><td>b</td></tr><tr><td></td><td>2</td></tr></table>`,
			"| a | b |\n| --- | --- |\n| | 2 |"},
		{"a\tb\n\t2", `<table><tr><td rowspan=2>a</td><td>b</td></tr><tr><td>2</td></tr></table>`, "a\tb\n\t2"},
		{"a\t\tc\n1\t2\t3",
			`<table><tr><td colspan="2"><a href="https://a.example">a</a></td><td>c</td></tr><tr><td>1</td><td>2</td><td>3</td></tr></table>`,
			"a\t\tc\n1\t2\t3\nhttps://a.example"},
		{"Try\n  a: 1\n  b: 2", "<p>Try</p><pre>  <span>a</span>: 1\n  <span>b</span>: 2</pre>",
			"Try\n```\n  a: 1\n  b: 2\n```"},
		{"Try\nif a:\n  b", "<p>Try</p><pre><div>if a:</div><div><span>  </span>b</div></pre>",
			"Try\n```\nif a:\n  b\n```"},
		{"Try\na\nb", "<p>Try</p><pre>a</pre><pre>b</pre>", "Try\n`a`\n`b`"},
	} {
		if got := value[string](
			ada, "(await importFile('parts/writing/clipboard.js')).pastedText($[0], $[1])", c.plain, c.html,
		); got != c.want {
			t.Errorf("%s is pasted as %q, want %q", c.html, got, c.want)
		}
	}
}

// A style that is ended after a space still holds. A selection that ends where a line begins leaves that line alone.
func TestFormattingKeysAtEdges(t *testing.T) {
	tier.Nightly(t, "page")
	tier.Again(t, "firefox")
	ada := open(t, startCluster(t, 1).url).signUp("ada")
	ada.write("#text", "so ")
	ada.withCtrl("b", "KeyB", false)
	ada.keys("very ")
	ada.withCtrl("b", "KeyB", false)
	ada.keys("good")
	styled := value[string](ada, "all('#text')[0].value")
	ada.write("#text", "a\nb\nc")
	ada.is("all('#text')[0].setSelectionRange(0, 4) ?? true")
	ada.withCtrl("*", "Digit8", true)
	if listed := value[string](ada, "all('#text')[0].value"); styled != "so *very* good" || listed != "- a\n- b\nc" {
		t.Errorf("the keys wrote %q and %q", styled, listed)
	}
}

// A card that does not show all new replies does not claim to have counted them.
func TestThreadsCardWithManyReplies(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	bob.fillThread("ada", bob.say("ada", "first"), 40)
	ada.sees("#threads .badge", "1")
	ada.click("Threads")
	ada.sees(".followed .badge", "+ new")
	ada.look("parts-threads")
}

// Mentions that leave the open list with their room are not said to wait elsewhere.
func TestMentionsOfLostRoom(t *testing.T) {
	tier.Nightly(t, "page")
	ada, bob := withSecret(t, startCluster(t, 1))
	ada.openConversation("#general")
	bob.say("#secret", "@ada look")
	ada.sees("#mentions .badge", "1")
	ada.click("Mentions")
	ada.sees(".excerpt", "look")
	bob.do(chat.ChangeRoom{Op: chat.RemoveMember, Room: secret, User: "ada"})
	ada.seesNo(".excerpt")
	ada.is("!texts('#panel p').join().includes('more unread')")
}

// A conversation with a draft stays in the list, and Close says so.
func TestClosingConversationWithDraft(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	c.awaitLevel()
	ada := open(t, c.url).signUp("ada")
	c.person(chat.Signup{Name: "bob"}).say("ada", "hello")
	ada.openConversation("bob")
	ada.hasTitle("bob")
	ada.write("#text", "half an answer")
	ada.clicks("Details", "Close conversation")
	ada.sees("#people a", "draft")
	ada.sees("#toast", "while it has a draft")
}

// A star that the servers refuse does not stay ticked.
func TestRefusedStar(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	c.awaitLevel()
	other := c.person(chat.Signup{Name: "ada"})
	other.submit(1000, func(i int) chat.Command { return chat.SetChoice{Key: fmt.Sprint("saved:1:", i+1), Value: "1"} })
	other.do(chat.Logout{})
	ada := open(t, c.url).signIn("ada", password)
	ada.click("Details")
	ada.clickAmong(".check", "Star")
	ada.sees(".error", "1,000 stars")
	ada.is("!all('[name=star]')[0].checked")
}

// Hours that are typed and not yet saved stay when it becomes quiet.
func TestQuietDayKeepsTypedHours(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	c.awaitLevel()
	ada := open(t, c.url).signUp("ada")
	ada.clicks("Settings", "Notifications", "during set hours")
	ada.until("all('#notify-from')[0].value = '19:30'")
	ada.until("all('#notify-day-' + new Date().getDay())[0].click(), true")
	ada.sees("#notify-quiet", "Quiet hours are active now")
	ada.is("all('#notify-from')[0].value === '19:30'")
	ada.look("parts-quiet")
}

// The list of settings cuts a long value off. Its dialog has all of it, also if only operators can change it.
func TestFixedSettingShowsItsValue(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	host := strings.Repeat("push", 12) + ".example"
	c.give(chat.Set{Name: "push-hosts", Value: host})
	ada.visit("#/admin/settings")
	ada.openSetting("Additional push services")
	ada.sees("dialog p", host)
	ada.look("parts-setting")
}

// The settings and the audit log abbreviate a post-quantum key.
func TestPostQuantumKeyIsAbbreviated(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	c.give(chat.Set{Name: "backup-recipient", Value: "age1pq1" + strings.Repeat("q", 1952)})
	const short = "age1pq1qqqqqqqqqqqqqqqq…qqqqqqqq"
	ada.visit("#/admin/settings")
	ada.clickAmong(".settings nav button", "Backups")
	ada.sees(".settings .value", short)
	ada.clicks("Audit log")
	ada.sees(".record li", short)
}

// No link, token or typed password stays in a closed dialog.
func TestClosedDialogKeepsNoSecret(t *testing.T) {
	tier.Nightly(t, "page")
	_, ada := startTeam(t, 1)
	const isEmpty = "!document.querySelector('dialog *')"
	ada.until("await importFile('parts/erasure/erasure.js')")
	ada.clicks("Invite people", "Create a link")
	ada.shownLink()
	ada.until(isEmpty)
	ada.clicks("Settings", "Change password")
	ada.write("[name=password]", password)
	ada.click("Close")
	ada.until(isEmpty)
	ada.clicks("Administration", "Create a bot")
	ada.submit("name", "digest")
	ada.click("Done")
	ada.until(isEmpty)
}

// Somebody whose browser has lost its database can still sign out, and their drafts go.
func TestSignOutWithoutStorage(t *testing.T) {
	tier.Nightly(t, "page")
	ada := open(t, startCluster(t, 1).url).signUp("ada")
	ada.write("#text", "half a secret")
	ada.outboxIsEmpty()
	ada.is("IDBDatabase.prototype.transaction = () => { throw new Error('broken'); }")
	ada.clicks("Settings", "Sign out")
	ada.sees("dialog p", "may keep copies")
	ada.look("parts-sign-out")
	ada.click("Sign out")
	ada.sees(".card", "Sign in")
	ada.is("!JSON.stringify(localStorage).includes('secret')")
}
