//go:build slow || nightly

package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

func (p person) reply(to string, root chat.Result, text string) chat.Result {
	p.t.Helper()
	return p.do(chat.Send{To: to, ReplyTo: root.Seq, Placement: chat.InThread, Body: text})
}

// fillThread replies "reply 1" to "reply n".
func (p person) fillThread(to string, root chat.Result, n int) chat.Result {
	for i := 1; i < n; i++ {
		p.Submit(chat.Send{To: to, ReplyTo: root.Seq, Placement: chat.InThread, Body: fmt.Sprint("reply ", i)})
	}
	return p.reply(to, root, fmt.Sprint("reply ", n))
}

func (p *tab) roomAndThread() (room, thread pane) { return pane{p, "#talk"}, pane{p, "#thread"} }

// holds waits until the pane has exactly these messages, and nothing is pending in it.
func (p pane) holds(bodies ...string) {
	p.t.Helper()
	p.until("JSON.stringify(texts(`${$[0]} :is(.body, .pending li)`)) === JSON.stringify($[1])", p.css, bodies)
}

func (p pane) press(label string) {
	p.t.Helper()
	p.until("all(`${$[0]} :is(button:not([aria-busy]), a)`).find((e) => (e.ariaLabel ?? e.textContent) === $[1] || e.textContent === $[1]).click(), true",
		p.css, label)
}

func (p *tab) hasFocusOn(css string) {
	p.t.Helper()
	p.until("document.activeElement.matches($[0])", css)
}

func (p *tab) visit(format string, args ...any) {
	p.t.Helper()
	p.until("location.hash = $[0]", fmt.Sprintf(format, args...))
}

// hasUnreadReplies asks a server for the account's mark in a thread.
func (p *tab) hasUnreadReplies(root chat.Result, following bool, unread int) {
	p.t.Helper()
	p.until(`await import('/net/connection.js').then(({ ask }) => ask({ history: { conversation: $[0], root: $[1], latest: true, limit: 1 } }))
		.then(({ thread: { messages: [{ activity }] } }) => activity.following === $[2] && activity.unread === $[3])`, root.Conversation, root.Seq, following, unread)
}

// Two people talk in a thread while the leader is killed: one with the keyboard alone, the other on a phone. Each reply
// is there once, and the room has only the one that was also sent to it.
func TestThreadWhileTheLeaderIsKilled(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 3)
	ada := open(t, c.url).signUp("ada")
	bob := open(t, c.url).signUp("bob")
	adasRoom, adasThread := ada.roomAndThread()
	bobsRoom, bobsThread := bob.roomAndThread()
	bob.say("question")
	adasRoom.holds("question")
	bob.becomePhone()

	ada.keys("a draft")
	ada.do(chromedp.KeyEvent("\t", chromedp.KeyModifiers(kb.ModifierShift)))
	ada.hasFocusOn("#talk article")
	ada.keys(kb.ArrowRight)
	ada.hasFocusOn("#thread textarea")
	ada.keys("before\r")
	adasThread.holds("question", "before")

	bob.sees("#talk article", "1 reply")
	bob.tap(bob.middleOfLast("a.replies"), value[float64](bob, "Date.now() / 1000"))
	bobsThread.holds("question", "before")
	bob.is("all('#thread')[0].offsetWidth === innerWidth && !document.getElementById('text').checkVisibility({ visibilityProperty: true })")
	bob.hasFocusOn("#thread-title") // a text field would bring up the keyboard

	leader := c.leader()
	ada.keys("just before\r")
	c.kill(leader)
	adasThread.holds("question", "before", "just before")
	bobsThread.draft("after")
	bobsThread.press("Send")
	adasThread.holds("question", "before", "just before", "after")
	ada.until("all('#thread .attach').length") // a stop of Tab that is loaded on demand
	ada.keys("for all\t ")
	ada.tabTo("Send")
	ada.keys("\r")
	bobsThread.holds("question", "before", "just before", "after", "for all")
	adasThread.endsWith("for all") // or Up would edit an earlier one
	ada.is("!all('#thread input')[0].checked")
	ada.keys(kb.ArrowUp + " @b\t")
	adasThread.composes("for all @bob ", "Editing")
	ada.keys("\r")
	bobsThread.endsWith("for all @bob")
	bob.tap(bob.middleOfLast("#thread li:nth-last-child(2) .body"), value[float64](bob, "Date.now() / 1000 + 1"))
	bob.clicks("Delete", "Delete")
	adasThread.holds("question", "before", "just before", "for all @bob")

	bob.until("!document.querySelector('dialog[open]')") // Back would close only the question
	value[bool](bob, "history.back(), true")
	bob.seesNo("#thread")
	bobsRoom.holds("question", "for all @bob")
	bob.sees("#talk article", "4 replies")
	ada.keys(kb.Escape)
	ada.seesNo("#thread")
	ada.sees("#talk article:focus", "question")
	adasRoom.composes("a draft", "")
	ada.until("!location.hash.includes('/t/') && (await import('/lib/state.js')).state.open.unread === 0")
}

// A long thread opens with one page, at its end or where its unread replies begin. Links, search hits and a reload lead
// into it, and the room shows none of it.
func TestLongThread(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	room, thread := ada.roomAndThread()
	root := bob.say("#general", "root")
	bob.fillThread("#general", root, 150)
	bob.say("#general", "between")
	other := bob.say("#general", "other")
	aside := bob.reply("#general", other, "aside")
	room.holds("root", "between", "other")
	ada.until("(await import('/lib/state.js')).state.open.read === $[0]", aside.Seq)

	ada.until(`window.asked = [], ((send) => WebSocket.prototype.send = function (text) { asked.push(text); send.call(this, text); })(WebSocket.prototype.send)`)
	ada.visit("#/c/%d/t/%d", root.Conversation, root.Seq)
	thread.endsWith("reply 150")
	ada.is(`asked.find((text) => text.includes('"root"')).includes('"latest":true,"limit":50') && texts('#thread .body').length < 150`)
	ada.until("all('#thread .scroller')[0].scrollTop = 0, texts('#thread .body').join() === ['root', ...Array.from({ length: 150 }, (_, i) => `reply ${i + 1}`)].join()")
	ada.sees("#thread .line", "150 replies")

	thread.press("Follow")
	ada.hasUnreadReplies(root, true, 0)
	thread.draft("for the thread")
	thread.press("Jump to latest")
	thread.press("Close thread")
	ada.until("!location.hash.includes('/t/')")
	bob.reply("#general", root, "news")
	ada.hasUnreadReplies(root, true, 1)
	ada.sees("#talk .replies", "1 new") // the page has heard of it, too
	ada.visit("#/c/%d/t/%d", root.Conversation, root.Seq)
	ada.sees("#thread .new + article", "news")
	ada.hasUnreadReplies(root, true, 0)
	thread.press("Unfollow")
	ada.hasUnreadReplies(root, false, 0)

	ada.visit("#/c/%d/%d", root.Conversation, aside.Seq)
	ada.sees("#thread article:focus", "aside")
	thread.composes("", "")
	ada.search("news", "news")
	ada.keys(kb.ArrowDown + "\r")
	ada.sees("#thread article:focus", "news")
	ada.click("Close")
	ada.visit("#/c/%d/t/%d", root.Conversation, root.Seq+7) // a reply is no root
	ada.sees("#thread article:focus", "reply 7")
	ada.reloadAnew()
	ada.sees("#thread .body", "reply 7")
	thread.composes("for the thread", "")
	room.composes("", "")
	room.holds("root", "between", "other")
	ada.visit("#/c/%d/t/9999", root.Conversation)
	ada.sees("#thread .beginning", "is unavailable")
	ada.seesNo("#thread textarea")
}

// A link to a message is looked up before its room opens. What the page learns of the room meanwhile counts.
func TestRoomOpensWithItsNewestSummary(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	in := chat.Where{ID: bob.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#ops"}}).Conversation}
	bob.do(chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: "ada"})
	seq := bob.say("#ops", "linked").Seq
	ada.until("window.known = (await import('/chat/conversations.js')).joined().find((c) => c.id === $[0] && c.last === $[1])",
		in.ID, seq)
	ada.until(`await import('/lib/state.js').then(({ emit }) => {
		addEventListener('hashchange', () => emit('summary', { ...known, topic: 'newer' }, known.index + 1000), { once: true });
		return true;
	})`)
	ada.visit("#/c/%d/%d", in.ID, seq)
	ada.sees(".body", "linked")
	ada.is("(await import('/lib/state.js')).state.open.topic === 'newer'")
}

// What happens in a thread while the page is away is there afterwards. Pending texts and drafts stay with their thread,
// and with a room that gets another name. A newcomer is told that the thread's beginning is not for them. Groups have
// threads too.
func TestThreadOutlastsAnOutageAndARename(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	serveAgain := c.serveAlone()
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	room, thread := ada.roomAndThread()
	in := chat.Where{
		ID: bob.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#old"}, Private: true}).Conversation,
	}
	early := bob.say("#old", "early")
	bob.do(chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: "ada"})
	root := bob.say("#old", "root")
	other := bob.say("#old", "other")
	ada.visit("#/c/%d/%d", in.ID, bob.reply("#old", early, "late").Seq)
	thread.holds("late")
	ada.sees("#thread .beginning", "before you joined")
	ada.seesNo("#thread textarea")

	ada.visit("#/c/%d/t/%d", in.ID, root.Seq)
	thread.holds("root")
	ada.until("!(await import('/lib/state.js')).state.open.unread")
	ada.allAnswered()
	c.Interrupt()
	ada.isOnline(false)
	thread.draft("pending")
	ada.keys("\r")
	ada.sees("#thread .pending", "pending")
	room.draft("a draft")

	unseen := c.serveUnseen()
	bob.reply("#old", root, "missed")
	bob.reply("#old", other, "elsewhere")
	bob.do(chat.ConfigureRoom{Op: chat.RenameRoom, Room: in, Name: "#新しい名前"})
	bob.do(chat.ConfigureRoom{Op: chat.FreeRoomName, Room: in, Name: "#old"})
	bob.createRoom("#old", "ada")
	unseen.Interrupt()
	serveAgain()
	// The text is refused if the outbox tries it before the page has heard of the new name.
	ada.until(`texts('#thread .failed').join().includes('#新しい名前') && all('#thread .failed button')[0].click(), texts('#thread .body').length === 3`)
	thread.holds("root", "missed", "pending")
	room.holds("root", "other")
	ada.until("texts('#talk article').find((t) => t.includes('other')).includes('1 reply')")
	ada.reloadAnew()
	ada.sees("#title", "#新しい名前")
	room.composes("a draft", "")
	ada.until("all('#rooms a').find((a) => a.title === '#old').click(), texts('#title')[0] === '#old'")
	room.composes("", "")

	// The first message makes a group, which then has threads as a room does.
	c.person(chat.Signup{Name: "cy"})
	ada.visit("#/to/cy%%2Cbob")
	ada.sees("#title", "bob, cy")
	ada.say("hello")
	room.holds("hello")
	ada.until("all('#talk article')[0].focus(), true")
	ada.keys(kb.ArrowRight)
	thread.holds("hello")
	ada.keys("in the group\r")
	thread.holds("hello", "in the group")
	room.holds("hello")
}

// A busy room with an open thread fits into 360 pixels, has enough contrast, and names its controls.
func TestLooksOfThreads(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	_, thread := ada.roomAndThread()
	eve := converse(c)
	fay := c.person(chat.Signup{Name: "fay"})
	eve.do(chat.SetProfile{Parts: chat.ProfileName, DisplayName: "Ève Laurent"})
	for _, p := range []person{eve, fay} {
		p.do(chat.ChangeRoom{Op: chat.JoinRoom, Room: chat.Where{Name: "#release"}})
	}
	root := eve.say("#release", "Do we ship the *new importer* on Thursday, or keep it behind its flag?")
	eve.do(chat.React{In: chat.Where{ID: root.Conversation}, Seq: root.Seq, Emoji: "🚀"})
	fay.do(chat.React{In: chat.Where{ID: root.Conversation}, Seq: root.Seq, Emoji: "👀"})
	fay.reply("#release", root, "It has run on staging for a week without an error.")
	fay.reply("#release", root, "The only open point is `--resume` after a crash.")
	eve.reply("#release", root, "@ada you wrote that part. What do you think?")
	fay.do(chat.Send{To: "#release", ReplyTo: root.Seq, Placement: chat.InBoth,
		Body: "Decided: it ships, and the flag stays for one more release."})
	ada.visit("#/c/%d/t/%d", root.Conversation, root.Seq)
	thread.endsWith("Decided: it ships, and the flag stays for one more release.")
	ada.hasUnreadReplies(root, true, 0)
	ada.until("all('#talk .scroller')[0].scrollTop = 1e9, " + twoFrames)
	ada.look("thread")
}

// An unread thread is counted and listed although more than a page of newer threads is fully read.
func TestOldUnreadThread(t *testing.T) {
	tier.Slow(t)
	const newer = 150
	c := startCluster(t, 1)
	bob := c.named("bob", "Bob")
	old := bob.say("#general", "old")
	bob.reply("#general", old, "still unread")
	last := bob.fill("#general", newer).Seq
	in := chat.Where{ID: old.Conversation}
	phone := c.person(chat.Signup{Name: "ada"}) // after the reply, so that her feed does not reveal the thread
	phone.do(chat.MarkThread{In: in, Root: old.Seq, Back: true})
	phone.submit(newer, func(i int) chat.Command { return chat.Follow{In: in, Seq: last - uint64(i)} })
	phone.do(chat.Logout{})
	ada := open(t, c.url).signIn("ada", password)
	ada.sees("#threads .badge", "1")
	ada.click("Threads")
	ada.sees(".followed", "still unread")
}
