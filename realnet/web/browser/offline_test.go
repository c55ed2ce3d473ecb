//go:build slow || nightly

package browser

import (
	"testing"

	"github.com/chromedp/cdproto/page"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// canResume waits until the page could start without a connection, with a conversation in its list.
func (p *tab) canResume(conversation string) {
	p.t.Helper()
	p.hasKept()
	p.until("localStorage['last visit']?.includes($[0])", conversation)
}

// A page that starts without a connection has its list, drafts and pending texts, and no text of other people.
// What is written there is sent once. Signing out leaves nothing to start from.
func TestPageStartsOffline(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	serveAgain := c.serveAlone()
	bob := c.named("bob", "Bob Berg")
	c.named("cleo", "Cleo Chen")
	ada := pane{open(t, c.url).signUp("ada"), "#talk"}
	bob.createRoom("#ops", "ada")
	bob.do(chat.ChangeRoom{Op: chat.SetTopic, Room: chat.Where{Name: "#ops"}, Topic: "bob's topic"})
	bob.say("ada", "bob's note")
	bob.say("#general", "bob's question")
	ada.act("bob's question", "Quote")
	ada.draft("an answer")
	ada.click("Star")
	ada.visit("#/to/cleo")
	ada.sees("#title", "Cleo")
	ada.draft("a first word")
	ada.openConversation("#ops")
	ada.canResume("star:")
	c.Interrupt()
	ada.say("late")
	ada.sees("#pending", "late")

	devtools(ada.tab, page.AddScriptToEvaluateOnNewDocument, `{"source":%q}`,
		"Object.defineProperty(navigator, 'onLine', {value: false})")
	ada.reloadAnew()
	ada.sees("#banner", "You are offline.")
	ada.sees("#pending", "late")
	ada.sees("#people .unread", "Bob Berg")
	ada.sees("#starred", "general")
	ada.hasNoCopyOf("bob's")
	ada.openConversation("Cleo")
	ada.composes("a first word", "")
	ada.openConversation("#general")
	ada.composes("an answer", "Replying to Bob Berg")
	ada.look("offline-start")
	ada.click("Send")
	ada.sees("#pending", "an answer")

	serveAgain()
	ada.shows("bob's question", "an answer")
	ada.sees("article .quote", "bob's question")
	ada.openConversation("#ops")
	ada.shows("late")
	ada.sees("#topic", "bob's topic")
	ada.clicks("Settings", "Sign out")
	ada.until("texts('.card').join().includes('Welcome back')")
	for _, text := range []string{"#ops", "Bob Berg", "a first word"} {
		ada.hasNoCopyOf(text)
	}
}

// The page also starts if its requests hang, or if it gets no socket.
func TestPageStartsOnABadLine(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	ada.canResume("#general")
	check(t, ada.window.navigate("about:blank"))
	for name, fault := range map[string]string{
		"hanging":   "((real) => window.fetch = (...all) => window.healed ? real(...all) : new Promise(() => {}))(fetch)",
		"no socket": "window.WebSocket = class extends WebSocket { constructor(url) { super(url); window.healed || this.close(); } }",
	} {
		p := ada.another("about:blank")
		devtools(p, page.AddScriptToEvaluateOnNewDocument, `{"source":%q}`, fault)
		check(t, p.window.navigate(c.url))
		p.say(name)
		p.sees("#pending", name)
		p.is("window.healed = true")
		p.sees(".body", name)
		check(t, p.window.navigate("about:blank"))
	}
}

// A page that has started without a connection learns what has happened to the cluster, or to its device.
func TestOfflineStartMeetsAnotherCluster(t *testing.T) {
	tier.Nightly(t, "page")
	for _, told := range []string{"restored from a backup", "was rolled back", "Sign in"} {
		t.Run(told, func(t *testing.T) {
			c := startCluster(t, 1)
			serveAgain := c.serveAlone()
			ada := open(t, c.url).signUp("ada")
			bob := c.person(chat.Signup{Name: "bob"})
			restore := c.backUp()
			image := t.TempDir()
			c.Interrupt()
			run(t, "cp", "-a", c.dir(1), image)
			serveAgain()
			bob.createRoom("#vanishing", "ada")
			ada.canResume("#vanishing")
			check(t, ada.window.navigate("about:blank"))
			if told == "Sign in" {
				c.operate("user", "suspend", "ada")
			}
			c.Interrupt()
			check(t, ada.window.navigate(c.url))
			ada.sees("#rooms", "vanishing")
			switch told {
			case "restored from a backup":
				restore()
			case "was rolled back":
				c.data = image
			}
			serveAgain()
			ada.sees("#notice, #signin", told)
			ada.hasNoCopyOf("vanishing")
		})
	}
}

// What has reached a tab can be read without a connection, as it was last edited.
func TestArrivedMessagesAreReadableOffline(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	room, thread := ada.roomAndThread()
	bob.createRoom("#ops", "ada")
	counted := bob.say("ada", "before the reload")
	ada.sees("#people .unread", "bob")
	ada.reloadAnew()
	ada.until("(await import('/chat/cache.js')).offlineSpan({id: $[0], first: 1}, 0, 1)", counted.Conversation)
	ada.hasKept()
	root := bob.say("#ops", "a rot")
	bob.do(chat.Edit{In: chat.Where{Name: "#ops"}, Seq: root.Seq, Body: "a root"})
	bob.reply("#ops", root, "a reply")
	bob.takeBack(bob.say("#ops", "a slip"))
	bob.say("ada", "after it")
	bob.say("#general", "the last")
	ada.sees(".body", "the last")
	c.Interrupt()
	ada.isOnline(false)

	ada.openConversation("bob")
	room.holds("before the reload", "after it")
	ada.openConversation("#ops")
	room.holds("a root")
	ada.look("offline-arrived")
	ada.act("a root", "Reply in thread")
	thread.holds("a root", "a reply")
	ada.hasNoCopyOf("a slip")
}
