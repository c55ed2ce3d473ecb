//go:build slow || nightly

package browser

import (
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

const (
	pixelsBelow = "((s) => s.scrollHeight - s.scrollTop - s.clientHeight)(all('.scroller')[0])"
	// topMessage is the first message on the screen, with its position.
	topMessage = `((top) => ((e) => ({ text: e.textContent, px: e.getBoundingClientRect().bottom - top }))
		(all('.body').find((e) => e.getBoundingClientRect().bottom > top)))(all('.scroller')[0].getBoundingClientRect().top)`
	// twoFrames waits until the page has heard of scrolling and of new sizes.
	twoFrames = "await new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(() => done(true))))"
	// recordNotifications lists them in window.shown.
	recordNotifications = `await (await import('/chat/on_demand.js')).notifying(), window.shown = [], window.Notification = class {
		static permission = 'granted';
		constructor(title, { body }) { shown.push(title + ': ' + body); }
		close() {}
	}`
)

func (p person) createRoom(name string, members ...string) {
	p.t.Helper()
	p.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: name}})
	for _, user := range members {
		p.do(chat.ChangeRoom{Op: chat.InviteMember, Room: chat.Where{Name: name}, User: user})
	}
}

// reloadAnew returns once the old document is gone.
func (p *tab) reloadAnew() {
	p.t.Helper()
	value[bool](p, "window.old = true")
	p.do(chromedp.Reload())
	p.until("!window.old && all('#title').length")
}

// readsToTheEnd waits for the read mark itself: the list of rooms also shows nothing unread before it has
// heard of the messages.
func (p *tab) readsToTheEnd(last string) {
	p.t.Helper()
	p.until("all('.scroller')[0].scrollTop = 1e9, "+twoFrames+`, texts('.body').at(-1) === $[0] && !all('a[aria-current].unread').length
		&& (await import('/lib/state.js')).state.open.read >= Number(all('article').at(-1).dataset.seq)`, last)
}

// readingPlace is the value of topMessage.
type readingPlace struct {
	Text string
	Px   float64
}

// scrollsUp returns where the user is reading afterwards.
func (p *tab) scrollsUp(pixels int) readingPlace {
	p.t.Helper()
	return value[readingPlace](p, "all('.scroller')[0].scrollTop -= $[0], "+twoFrames+", "+topMessage, pixels)
}

// readsAt wants the nearest pixel. Rows have fractional heights, and a browser scrolls by whole pixels.
func (p *tab) readsAt(place readingPlace) {
	p.t.Helper()
	p.until("(({ text, px }) => text === $[0] && Math.abs(px - $[1]) <= 0.5)("+topMessage+")", place.Text, place.Px)
}

func (p *tab) isOnline(want bool) {
	p.t.Helper()
	p.until("(await import('/lib/state.js')).state.online === $[0]", want)
}

// The newest message stays in sight, whatever takes room from the list. A window without the focus reads nothing.
func TestNewMessagesAreNotMissed(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	bob.fill("#general", 30)
	ada.do(chromedp.EmulateViewport(360, 600))
	ada.readsToTheEnd("message 30")
	for _, step := range []struct {
		name   string
		change func()
	}{
		{"a draft", func() {
			ada.write("textarea", "one\ntwo\nthree\nfour")
			value[bool](ada, twoFrames)
			ada.keys("!")
		}},
		{"a reply", func() { ada.act("a draft", "Quote") }},
		{"a keyboard", func() { ada.do(chromedp.EmulateViewport(360, 420)) }},
		{"a banner", func() { value[string](ada, "document.getElementById('banner').textContent = 'A banner'") }},
		{"a turned phone", func() { ada.do(chromedp.EmulateViewport(640, 360)) }},
	} {
		step.change()
		value[bool](ada, twoFrames)
		bob.say("#general", step.name)
		ada.until("texts('.body').at(-1) === $[0] && "+pixelsBelow+" < 2", step.name)
	}

	ada.do(chromedp.EmulateViewport(1280, 760))
	ada.readsToTheEnd("a turned phone")
	ada.scrollsUp(50)
	bob.say("#general", "just below")
	ada.click("Jump to latest")
	ada.readsToTheEnd("just below")
	ada.until("document.hasFocus = () => false")
	bob.say("#general", "@ada urgent")
	ada.sees(".new + article", "urgent")
	bob.fill("#general", 60)
	ada.sees(".body", "message 60")
	ada.until("document.title.startsWith('(61, @1)')")
	ada.until("delete document.hasFocus, dispatchEvent(new Event('focus'))")
	// the mention is read, the last ones are not
	ada.until("all('.new')[0].getBoundingClientRect().top > 0 && /^\\(\\d+\\) /.test(document.title)")
}

// Who mentions somebody that is not in the room is told, and can add them.
func TestMentionOfSomebodyElsewhere(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	for _, name := range []string{"Cy", "dan", "eve"} {
		c.person(chat.Signup{Name: name})
	}
	bob.createRoom("#ops", "ada")
	ada.openConversation("#ops")
	ada.say("@bob, @cy and @dan. @channel and @ghost: write to me@eve or `@eve`")
	ada.sees(".absent", "Cy and dan are not in this room. Add them?")
	ada.sees("#toast", "@ghost did not notify anyone")
	ada.openConversation("#general")
	ada.seesNo(".absent p")
	ada.reloadAnew()
	ada.openConversation("#ops")
	ada.click("Add Cy")
	ada.sees(".absent", "dan is not in this room. Add dan?")
	ada.click("Dismiss")
	ada.seesNo(".absent p")
	ada.click("Details")
	ada.sees("h3", "3 members")
}

// Without a connection all that was shown stays, and actions answer at once. Afterwards the page tells
// what it has missed.
func TestWhileTheConnectionIsAway(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	serveAgain := c.serveAlone()
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	for _, room := range []string{"#ops", "#unopened", "#busy"} {
		bob.createRoom(room, "ada")
	}
	ada.openConversation("#busy")
	ada.clicks("Details", "All messages", "Close")
	ada.until(hasLevels, 1)
	bob.say("#unopened", "never shown")
	bob.say("#ops", "the address")
	secret := bob.say("#ops", "a secret")
	ada.openConversation("#ops")
	ada.shows("the address", "a secret")
	ada.openConversation("#general")
	bob.do(chat.Unsend{In: chat.Where{ID: secret.Conversation}, Seq: secret.Seq})
	bob.say("#general", "hello")
	ada.shows("hello")
	ada.until(recordNotifications)
	c.Interrupt()
	ada.isOnline(false)

	ada.openConversation("#ops")
	ada.shows("the address")
	ada.click("Search")
	ada.submit("words", "address")
	ada.until("texts('.error').join('')")
	ada.click("Close")
	ada.until("location.hash = '#/to/bob'")
	ada.sees(".beginning", "You are offline")
	ada.openConversation("#unopened")
	ada.shows("never shown")
	ada.write("textarea", "typing")

	unseen := c.serveUnseen()
	bob.say("ada", "during")
	bob.fill("#busy", 10)
	unseen.Interrupt()
	serveAgain()
	ada.shows("never shown")
	ada.until("shown.join('|') === 'bob: during|10 new messages in #busy: bob: message 10'")
	ada.until("document.activeElement.value === 'typing' && texts('#title')[0] === '#unopened'")
}

// The cache keeps a screen of every conversation before it drops one, and never more than its limit.
func TestCacheIsBounded(t *testing.T) {
	tier.Nightly(t, "page")
	ada := open(t, startCluster(t, 1).url).signUp("ada")
	const fill = `await import('/chat/cache.js').then(({ cache, cached }) => {
		const rooms = Array.from({ length: $[0] }, (_, i) => ({ id: 100 + i, first: 1 }));
		const messages = Array.from({ length: 300 }, (_, i) => ({ seq: i + 1, body: 'x'.repeat(800) }));
		for (const room of rooms) cache(room, 0, { messages, from: 1, to: 300 }, 100);
		const kept = rooms.map((room) => cached(room, 0)?.messages ?? []);
		return [kept.flat().length, kept.filter((k) => k.some((m) => m.seq === 100)).length, kept.at(-1).length];
	})`
	if got := value[[3]int](ada, fill, 100); got[0] > 8000 || got[1] != 100 || got[2] != 300 {
		t.Errorf("of 100 rooms: messages, rooms with their place, messages of the last: %v", got)
	}
	if got := value[[3]int](ada, fill, 400); got[0] > 8000 || got[2] == 0 {
		t.Errorf("of 400 rooms: messages, rooms with their place, messages of the last: %v", got)
	}
}

// Drafts, replies and edits outlast another room and a reload, and all tabs share them. Signing out
// leaves nothing of them.
func TestDraftsAreKept(t *testing.T) {
	tier.Slow(t)
	c := startCluster(t, 1)
	ada := pane{open(t, c.url).signUp("ada"), "#talk"}
	bob := c.person(chat.Signup{Name: "bob"})
	bob.createRoom("#ops", "ada")
	question := bob.say("#general", "question")
	ada.say("mine")
	ada.act("question", "Quote")
	ada.draft("an answer")
	ada.act("mine", "Edit")
	ada.draft("mine, and more")
	ada.act("question", "Quote")
	ada.sees("#toast", "Save or cancel")
	ada.openConversation("#ops")
	ada.composes("", "")
	ada.draft("for ops")
	ada.reloadAnew()
	ada.composes("for ops", "")
	bob.do(chat.ChangeRoom{Op: chat.ArchiveRoom, Room: chat.Where{Name: "#ops"}})
	ada.click("Your draft")
	ada.sees("p", "for ops")
	ada.click("Close")
	ada.openConversation("#general")
	ada.composes("mine, and more", "Editing")

	second := pane{ada.another(c.url), "#talk"}
	second.composes("mine, and more", "Editing")
	second.keys("\r")
	ada.shows("question", "mine, and more")
	ada.composes("an answer", "Replying to bob")
	bob.do(chat.Unsend{In: chat.Where{ID: question.Conversation}, Seq: question.Seq})
	ada.composes("an answer", "")
	ada.act("mine, and more", "Quote")

	bob.say("ada", "private")
	for _, p := range []pane{ada, second} {
		p.openConversation("bob")
		p.click("Search")
		p.write("[name=words]", "words")
		p.click("Close")
	}
	ada.click("Settings")
	ada.click("Sign out")
	for _, p := range []pane{ada, second} {
		p.sees("h1", "Sign in")
		p.until("![localStorage, sessionStorage].flatMap(Object.keys).some((key) => key.includes(':ada/') && !key.endsWith('/open'))")
	}
	second.click("Create an account")
	second.signUp("eve") // its address names ada's conversation with bob
	second.composes("", "")
	second.seesNo("#toast p")
}

// After a restore, a stored reply or edit does not reach the message that has the number of a lost one. Nor does a
// thread's draft.
func TestStoredTargetsAfterARestore(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	serveAgain := c.serveAlone()
	ada := pane{open(t, c.url).signUp("ada"), "#talk"}
	_, thread := ada.roomAndThread()
	bob := c.person(chat.Signup{Name: "bob"})
	kept := bob.say("#general", "kept")
	restore := c.backUp()
	for _, text := range []string{"lost", "lost too"} {
		ada.visit("#/c/%d/t/%d", kept.Conversation, bob.say("#general", text).Seq)
		thread.holds(text)
		thread.draft("under " + text)
	}
	ada.visit("#/c/%d/t/%d", kept.Conversation, kept.Seq)
	thread.holds("kept")
	thread.draft("under kept")
	ada.say("mine")
	ada.act("mine", "Quote")
	ada.draft("a reply")
	ada.act("mine", "Edit")
	ada.draft("an edit")
	ada.allAnswered()
	ada.do(chromedp.Navigate(c.url + "/icon.svg"))
	c.Interrupt()
	restore()
	serveAgain()
	eve := c.person(chat.Signup{Name: "eve"})
	another := eve.fill("#general", 3)
	ada.do(chromedp.Navigate(c.url))
	ada.composes("a reply\nunder lost\nunder lost too\nan edit", "")
	ada.sees("#toast", "no longer exists")
	ada.visit("#/c/%d/t/%d", kept.Conversation, another.Seq-2)
	thread.holds("message 1")
	thread.composes("", "")
	ada.visit("#/c/%d/t/%d", kept.Conversation, kept.Seq)
	thread.composes("under kept", "")
}

// Another room, Back and a reload return to where the user was reading. Search keeps its words and hits. A link leads
// to its message.
func TestPlaceIsKept(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	bob.createRoom("#ops", "ada")
	bob.fill("#general", 120)
	ada.readsToTheEnd("message 120")
	place := ada.scrollsUp(1200)
	ada.openConversation("#ops")
	ada.openConversation("#general")
	ada.readsAt(place)
	ada.reloadAnew()
	ada.readsAt(place)

	ada.search("7", "message 7")
	ada.keys(kb.ArrowDown + "\r")
	ada.sees("article:focus", "message 7")
	ada.until("/^#\\/c\\/\\d+\\/\\d+$/.test(location.hash)")
	ada.click("Close") // the results beside the conversation
	ada.click("Search")
	ada.until("document.activeElement.value === '7' && texts('.rows a > bdi').join() === 'message 7'")
	ada.click("Close")
	ada.until("history.state.visit")
	value[bool](ada, "history.back(), true")
	ada.readsAt(place)

	ada.until("navigator.clipboard.writeText = async (text) => { window.copied = text; }")
	ada.act("message 70", "Copy link")
	ada.sees("#toast", "copied")
	link := value[string](ada, "copied")
	cy := open(t, link).signUp("cy")
	cy.sees("article:focus", "message 70")
	cy.until("location.href === $[0]", link)
	cy.until("location.hash += '000'")
	cy.sees("#toast", "does not exist")
}

// A reload returns to the same pixel although the line "New messages" has moved from above the place to below it.
func TestPlaceIsKeptAmongUnreadMessages(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	ada.sees(".beginning", "Say hello")
	ada.until("document.hasFocus = () => false")
	bob.fill("#general", 120)
	ada.until("all('.scroller')[0].scrollTop = 1e9, " + twoFrames +
		", texts('.body').length === 120 && texts('.new + article .body')[0] === 'message 1'")
	place := ada.scrollsUp(1200)
	ada.until("delete document.hasFocus, all('.scroller')[0].dispatchEvent(new Event('scroll')), (await import('/lib/state.js')).state.open.read > 0")
	ada.reloadAnew()
	ada.until("texts('.body').length === 120")
	ada.readsAt(place)
}

// Shortcuts work wherever the focus is, but not behind a dialog. Keys of an input method do nothing else.
func TestKeysWithTheFocusAnywhere(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := pane{open(t, c.url).signUp("ada"), "#talk"}
	c.person(chat.Signup{Name: "bob"}).createRoom("#ops", "ada")
	const (
		alt  = 1
		ctrl = 2
	)
	press := func(key, code string, keyCode, modifiers int) {
		devtools(ada.tab, input.DispatchKeyEvent,
			`{"type":"rawKeyDown","key":%q,"code":%q,"windowsVirtualKeyCode":%d,"modifiers":%d}`,
			key, code, keyCode, modifiers)
	}
	blur := func() { ada.until("document.activeElement.blur(), document.activeElement === document.body") }
	ada.say("mine")
	ada.act("mine", "Quote")
	ada.keys(kb.ArrowUp)
	ada.composes("", "Replying to ada")
	ada.draft("日本")
	press("Enter", "Enter", 229, 0) // as Safari sends them, after the composition
	press("Escape", "Escape", 229, 0)
	ada.composes("日本", "Replying to ada")
	ada.until("all('.composer .primary')[0].focus(), true")
	ada.keys(kb.Escape + "@bo\t")
	ada.composes("日本@bob ", "")
	blur()
	ada.keys("x")
	ada.composes("日本@bob x", "")

	ada.sees("#rooms", "ops")
	blur()
	press("л", "KeyK", 75, ctrl)
	ada.sees("#dialog-title", "Search")
	press("ArrowDown", "ArrowDown", 40, alt)
	ada.click("Close")
	ada.until(twoFrames + ", texts('#title')[0] === '#general'")
	blur()
	press("ArrowDown", "ArrowDown", 40, alt)
	ada.sees("#title", "#ops")
}

// After a rollback, neither a stored reply nor a pending one reaches the message that has the number of a lost one.
// The texts for a lost room do not reach the room that has its id.
func TestTargetsAfterARollback(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	serveAgain := c.serveAlone()
	ada := pane{open(t, c.url).signUp("ada"), "#talk"}
	bob := c.person(chat.Signup{Name: "bob"})
	eve := c.person(chat.Signup{Name: "eve"})
	ada.say("kept")
	ada.shows("kept")
	ada.allAnswered()
	ada.until("document.hasFocus = () => false") // so the outbox sends nothing that would tell it of the lost entries
	c.Interrupt()
	image := t.TempDir()
	run(t, "cp", "-a", c.dir(1), image)
	serveAgain()
	bob.say("#general", "lost")
	ada.shows("kept", "lost")
	bob.createRoom("#lost", "ada")
	ada.sees("#rooms", "lost")
	ada.allAnswered()
	c.Interrupt()
	ada.openConversation("#lost")
	ada.say("for a lost room")
	ada.sees("#pending", "for a lost room")
	ada.draft("a draft for it")
	ada.openConversation("#general")
	ada.act("lost", "Quote")
	ada.say("pending")
	ada.sees("#pending", "pending")
	ada.act("lost", "Quote")
	ada.draft("stored")

	c.data = image
	unseen := c.serveUnseen()
	eve.say("#general", "another")
	eve.createRoom("#new", "ada")
	unseen.Interrupt()
	serveAgain()
	ada.sees("#notice", "was rolled back")
	ada.composes("stored", "")
	ada.sees(".failed", "Not sent to #lost")
	ada.until("all('.failed').find((e) => e.textContent.includes('pending')).querySelector('button').click(), true")
	ada.until("texts('.body, .pending p').join() === 'kept,another,pending,for a lost room'")
	ada.seesNo(".quote")
	ada.openConversation("#new")
	ada.composes("", "")
	ada.sees(".failed", "Not sent to #lost")
}
