//go:build slow || nightly

package browser

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/storage"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/realnettest"
)

// Two people sign up and talk while the leader is killed. Both see each message once, in order.
func TestTalkWhileTheLeaderIsKilled(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "firefox")
	tier.Again(t, "webkit")
	c := startCluster(t, 3)
	ada := open(t, c.url).signUp("ada")
	bob := open(t, c.url).signUp("bob")
	ada.say("before")
	bob.shows("before")
	leader := c.leader()
	bob.say("just before")
	c.kill(leader)
	bob.say("<b>during</b>")
	ada.shows("before", "just before", "<b>during</b>")
	ada.say("after")
	bob.shows("before", "just before", "<b>during</b>", "after")
}

// What is written without a majority survives a reload, shows in a second tab, and is sent once.
func TestReloadAndSecondTab(t *testing.T) {
	tier.Slow(t)
	c := startCluster(t, 3)
	ada := open(t, c.url).signUp("ada")
	second := ada.another(c.url)
	second.sees("#title", "#general")
	realnettest.Until(t, "ada's account on n3", func() bool {
		keys, _ := realnet.ReadKeys(c.dir(3))
		status, _ := keys.AskStatus(t.Context(), c.addresses[2])
		return status.GetAccounts() == 1
	})
	c.kill(1)
	c.kill(2)
	ada.say("one")
	second.sees("#pending", "one")
	second.say("two")
	second.say("never")
	pane{second, "#talk"}.pressOn("never", "Delete")
	second.click("Delete")
	second.seesNo("form [aria-busy]")
	ada.write("textarea", "a draft")
	ada.do(chromedp.Reload())
	ada.until("texts('.pending p').join() === 'one,two'")
	ada.sees("#banner", "will be sent when you reconnect")
	c.restart(2)
	ada.shows("one", "two")
	ada.until("all('textarea')[0].value === 'a draft'")
	second.say("three")
	second.shows("one", "two", "three")
}

// A page that has slept through a restart of its server shows what was said and changed meanwhile.
func TestSleepAndWake(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	serveAgain := c.serveAlone()
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	first := bob.say("#general", "frist")
	ada.shows("frist")
	devtools(ada, page.SetWebLifecycleState, `{"state":"frozen"}`)
	c.Interrupt()
	serveAgain()
	bob.do(chat.Edit{In: chat.Where{ID: first.Conversation}, Seq: first.Seq, Body: "first"})
	bob.say("#general", "second")
	devtools(ada, page.SetWebLifecycleState, `{"state":"active"}`)
	ada.shows("first", "second")
	ada.say("awake")
	ada.shows("first", "second", "awake")
}

// allAnswered waits until the outbox holds no text. The feed may show a message before that.
func (p *tab) allAnswered() {
	p.t.Helper()
	p.until("(await (await importFile('net/sender.js')).unsentTexts()).length === 0")
}

// A browser that has lost its storage, but not its cookie, finds its next number.
func TestLostStorage(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	ada.say("same")
	ada.shows("same")
	ada.allAnswered()
	ada.do(chromedp.Navigate(c.url + "/icon.svg"))
	devtools(ada, storage.ClearDataForOrigin, `{"origin":%q,"storageTypes":"indexeddb,local_storage"}`, c.url)
	ada.do(chromedp.Navigate(c.url))
	ada.say("same")
	ada.shows("same", "same")
}

// A damaged address opens the last conversation.
func TestDamagedAddress(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	open(t, c.url+"/#/c/-1").signUp("ada")
}

const markup = `<img src=x onerror="alert(1)"><script>alert(2)</script>&amp;`

// Markup stays text in names, messages, quotes, topics, search results and the labels of devices.
func TestMarkupStaysText(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "firefox")
	tier.Again(t, "webkit")
	c := startCluster(t, 1)
	ada := open(t, c.url)
	asText := func(css string) {
		t.Helper()
		ada.sees(css, markup)
		ada.until("!document.querySelector('body script, img[src=x]')")
	}
	ada.submit("name", markup, "account", markup, "password", password)
	ada.sees(".error", "not valid")
	ada.signUp("ada").click("Find or create a room")
	ada.click("Create a room")
	ada.submit("name", "markup", "topic", markup)
	asText("#topic")
	ada.click("Details")
	asText("p")
	ada.click("Set topic")
	ada.submit("topic", markup+"!")
	asText(".notice")
	ada.say(markup)
	asText(".body")
	ada.act(markup, "Quote")
	asText(".context")
	ada.say("> " + markup + "\n`" + markup + "`\n```go\n" + markup +
		"\n```\n**so** [a](javascript:alert(3)) (https://a.example/?b=c). " + strings.Repeat("{", 500))
	for _, css := range []string{"a.quote", "blockquote", "code", "pre"} {
		asText(css)
	}
	ada.sees(".body", "so [a](javascript:alert(3))")
	ada.until("all('.body a').map((a) => a.href + ' ' + a.rel).join() === 'https://a.example/?b=c noopener noreferrer'")
	if _, err := evaluate[string](ada,
		"document.body.innerHTML = 'x'"); !regexp.MustCompile("TrustedHTML|Sink type mismatch").
		MatchString(fmt.Sprint(err)) {
		t.Errorf("a script can write markup: %v", err)
	}
	ada.until("document.cookie === ''")
	ada.search("onerror", markup)
	asText(".rows")
	c.person(chat.Login{Name: "ada", Label: markup, Takeover: true})
	asText("#signin")
}

// search asks until the index has a message with the given text.
func (p *tab) search(words, text string) {
	p.t.Helper()
	p.click("Search")
	p.submit("words", words)
	p.findsInTheEnd("texts('.rows bdi').includes($[0])", text)
}

// findsInTheEnd repeats a search until an expression is true. It waits for each answer: a search that is still to begin
// would clear the hits.
func (p *tab) findsInTheEnd(expression string, args ...any) {
	p.t.Helper()
	p.until("!all('[aria-busy]').length && texts('.results .hint, .error').join('') && ("+expression+
		" || all('.switcher button')[0].click())", args...)
}

// Counts, mentions, notifications and the line for new messages follow what was read, and what is muted.
func TestUnreadAndNotifications(t *testing.T) {
	tier.Slow(t)
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	title := func(want string) { t.Helper(); ada.until("document.title === $[0] + ' · Parley'", want) }
	ada.until(recordNotifications)
	bob.say("ada", "psst")
	ada.until("shown.length === 1")
	title("(1, @1) #general")
	ada.openConversation("bob")
	title("bob")
	bob.say("#general", "one")
	bob.say("#general", "two, @ada.")
	title("(2, @1) bob")
	ada.click("#general, 2 unread, 1 mention")
	ada.sees(".new + article", "one")
	ada.sees(".mentioned", "two")
	title("#general")
	ada.act("two, @ada.", "Mark unread")
	ada.sees(".new + article", "two")
	title("(1, @1) #general")
	ada.click("Details")
	ada.click("Mute")
	title("#general")
	ada.click("Mentions only")
	ada.click("Close")
	ada.openConversation("bob")
	bob.say("#general", "not for @adam")
	bob.say("#general", "@ada again")
	title("(2, @2) bob")
	ada.until("shown.join('|') === 'bob: psst|bob in #general: two, @ada.|bob in #general: @ada again'")
	ada.click("Details")
	ada.click("Block")
	ada.sees("button", "Unblock")
	bob.say("#general", "@ada, blocked")
	c.person(chat.Signup{Name: "eve"}).say("#general", "@ada last")
	ada.until("shown.slice(3).join('|') === 'eve in #general: @ada last'")
}

// A private room from its creation to a member's removal, with edits; then a public one that is read
// before it is joined.
func TestRoomsAndEdits(t *testing.T) {
	tier.Slow(t)
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := open(t, c.url).signUp("bob")
	ada.click("Find or create a room")
	ada.click("Create a room")
	ada.click("Private")
	ada.submit("name", "#ops")
	ada.sees("#title", "#ops")
	ada.say("before bob")
	for _, label := range []string{"Details", "Add people", "bob", "Make owner"} {
		ada.click(label)
	}
	ada.until("texts('.rows small').join() === 'owner,owner'")
	ada.click("Close")
	bob.openConversation("#ops")
	ada.say("helo")
	bob.shows("helo")
	ada.act("helo", "Edit")
	ada.say("hello")
	bob.act("hello", "Quote")
	bob.say("hi")
	ada.sees("a.quote", "hello")
	ada.act("hello", "Delete")
	ada.click("Delete")
	bob.sees("a.quote", "was deleted")
	bob.shows("hi")
	ada.click("Details")
	ada.click("Remove")
	ada.click("Remove")
	bob.sees(".readonly", "no longer")
	bob.shows()
	ada.sees("h3", "1 member")
	ada.click("Archive")
	ada.click("Archive")
	ada.sees(".readonly", "archived")

	c.person(chat.Signup{Name: "carl"}).do(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#lunch"}})
	bob.click("Find or create a room")
	bob.openConversation("#lunch")
	bob.sees(".notice", "carl created the room")
	bob.click("Join")
	bob.say("pizza?")
	bob.shows("pizza?")
}

// A long room is read from end to end through a window without gaps. Search leads into its middle.
func TestLongRoom(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	ada.do(chromedp.Navigate(c.url + "/icon.svg"))
	bob := c.person(chat.Signup{Name: "bob"})
	bob.fill("#general", 700)
	ada.do(chromedp.Navigate(c.url))
	ada.until("texts('.new + article .body')[0] === 'message 1'")
	const window = "texts('.body').length === 300 && texts('.body').every((t, i) => t === 'message ' + ($[0] + i))"
	ada.until("all('.scroller')[0].scrollTop = 1e9, "+window, 401)
	ada.until("all('.scroller')[0].scrollTop = 1e9, document.title.startsWith('#')")
	ada.until("all('.scroller')[0].scrollTop = 0, "+window, 1)
	ada.search("350", "message 350")
	ada.click("message 350")
	ada.until("texts('article:focus .body')[0] === 'message 350'")
	ada.click("Jump to latest")
	ada.sees(".body", "message 700")
	bob.fill("#general", 400) // more than a feed takes of a room
	ada.until("all('.scroller')[0].scrollTop = 1e9, "+window, 101)
}

// Signing up, finding somebody, writing, replying and editing need no mouse.
func TestKeyboardAlone(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	c.person(chat.Signup{Name: "bob"})
	ada := open(t, c.url)
	backTo := func(css string) {
		for n := 0; n < 20 && !value[bool](ada, "document.activeElement.matches($[0])", css); n++ {
			ada.do(chromedp.KeyEvent("\t", chromedp.KeyModifiers(kb.ModifierShift)))
		}
	}
	ada.sees("h1", "Create your account")
	ada.keys("ada\tsecret\r")
	ada.sees("#title", "#general")
	backTo("#add-person")
	ada.keys("\rb")
	ada.until("all('dialog li').length === 1")
	ada.keys("\r")
	ada.sees(".chips", "bob")
	ada.keys("\r")
	ada.sees("#title", "bob")
	ada.keys("one\r")
	ada.shows("one")
	backTo(".scroller")
	ada.keys(kb.ArrowUp)
	ada.tabTo("More actions")
	ada.keys("\r")
	ada.tabTo("Quote")
	ada.keys("\r")
	ada.hasFocusOn("textarea")
	ada.keys("two\r")
	ada.sees("a.quote", "one")
	ada.keys(kb.ArrowUp + " @b\t")
	ada.until("all('textarea')[0].value === 'two @bob '")
	ada.keys("\r")
	ada.shows("one", "two @bob")
	ada.do(chromedp.KeyEvent(kb.ArrowUp, chromedp.KeyModifiers(kb.ModifierAlt)))
	ada.sees("#title", "#general")
}
