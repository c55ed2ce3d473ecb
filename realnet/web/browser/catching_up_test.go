//go:build slow || nightly

package browser

import (
	"fmt"
	"slices"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

func (p *tab) hasTitle(want string) {
	p.t.Helper()
	p.until("document.title === $[0] + ' · Parley'", want)
}

func (p *tab) listsConversations(want string) {
	p.t.Helper()
	p.until("all('.lists a').map((a) => a.title).join(' ') === $[0]", want)
}

func (p *tab) nextUnread() {
	p.do(chromedp.KeyEvent(kb.ArrowDown, chromedp.KeyModifiers(kb.ModifierAlt, kb.ModifierShift)))
}

func (p person) takeBack(m chat.Result) {
	p.do(chat.Unsend{In: chat.Where{ID: m.Conversation}, Seq: m.Seq})
}

// What waits has a sign in sight, the sign leads there, and it goes when the message is read or taken back.
func TestSignsLeadToWhatWaits(t *testing.T) {
	tier.Slow(t)
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	for i := range 25 {
		bob.createRoom(fmt.Sprint("#team-", 10+i), "ada")
	}
	ada.until("all('.added').length === 25 && document.getElementById('tab-icon').href.startsWith('blob:')")
	ada.clicks("Mark all as read", "Mark as read")
	ada.until("!document.querySelector('dialog[open], .waits') && document.getElementById('tab-icon').href.endsWith('/icon.svg')")

	bob.say("#team-34", "@ada down here")
	ada.click("1 unread below, 1 for you")
	ada.keys("\r")
	ada.hasTitle("#team-34")
	root := bob.say("ada", "the budget")
	ada.openConversation("bob")
	ada.hasTitle("bob")
	ada.write("textarea", "half an answer")
	ada.openConversation("#general")
	ada.sees("#people a", "draft")

	bob.reply("ada", root, "any news?")
	wrong := []chat.Result{bob.say("#team-10", "wrong room"), bob.reply("ada", root, "wrong thread")}
	ada.hasTitle("(3, @2) #general")
	for _, m := range wrong {
		bob.takeBack(m)
	}
	ada.hasTitle("(1, @1) #general")
	ada.reloadAnew()
	ada.until("all('a.unread').map((a) => a.title).join() === 'bob' && document.title.startsWith('(1, @1)')")
	ada.openConversation("bob")
	ada.sees("#leads", "New replies in a thread")
	ada.nextUnread()
	ada.sees("#thread .body", "any news?")
	ada.hasTitle("bob")

	// A reply that was also sent to the conversation is read once, even where the thread covers the conversation.
	check(t, ada.window.resize(360, 760))
	bob.do(chat.Send{To: "ada", Body: "in both", ReplyTo: root.Seq, Placement: chat.InBoth})
	ada.sees("#thread .body", "in both")
	bob.say("#team-11", "@ada elsewhere")
	ada.hasTitle("(1, @1) bob")
	ada.until("all('#thread .close.dot')[0].dataset.count === '1'")
}

// A mention of which only the upper edge is on the screen stays unread.
func TestEdgeOfAMessageIsNotRead(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	bob.createRoom("#ops", "ada")
	bob.fill("#ops", 30)
	bob.say("#ops", "@ada please\nread\nthis")
	ada.hasTitle("(31, @1) #general")
	ada.openConversation("#ops")
	ada.until("all('.scroller')[0].scrollBy(0, all('.mentioned')[0].getBoundingClientRect().top + 8 - all('.scroller')[0].getBoundingClientRect().bottom), true")
	ada.hasTitle("(1, @1) #ops")
}

// Stars, closed conversations, the filter and saved messages hold on the account's other devices.
func TestChoicesFollowTheAccount(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	bob := c.person(chat.Signup{Name: "bob"})
	bob.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#ops"}, Private: true})
	bob.do(chat.ChangeRoom{Op: chat.InviteMember, Room: chat.Where{Name: "#ops"}, User: "ada"})
	bob.say("#ops", "for members")
	bob.say("ada", "to keep")
	regretted := bob.say("ada", "regretted")
	ada.openConversation("#ops")
	ada.click("Star")
	ada.act("for members", "Save message")
	ada.hasTitle("(2, @2) #ops")
	ada.openConversation("bob")
	ada.act("to keep", "Save message")
	ada.act("regretted", "Save message")
	ada.hasTitle("bob")
	ada.clicks("Details", "Close conversation")
	ada.listsConversations("#ops #general")

	other := open(t, c.url).signIn("ada", password)
	other.listsConversations("#ops #general")
	other.openConversation("#general")
	ada.click("Show unreads only")
	other.listsConversations("#general")
	bob.say("ada", "news")
	other.listsConversations("#general bob")

	other.click("Saved")
	other.until("texts('.excerpt').join() === 'regretted,to keep,for members'")
	other.look("saved")
	bob.takeBack(regretted)
	bob.do(chat.ChangeRoom{Op: chat.RemoveMember, Room: chat.Where{Name: "#ops"}, User: "ada"})
	ada.click("Saved")
	for _, p := range []*tab{ada, other} {
		p.until("texts('.excerpt').join() === 'to keep'")
	}
	ada.click("Done")
	other.sees(".hint", "No saved messages")
	other.until("(await import('/chat/choices.js')).savedMessages().length === 0")
}

// An account without room for another choice opens a room to which it was added. The sign stays, and the
// page shows no error.
func TestAddedRoomOpensWhenChoicesAreFull(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	c.awaitLevel()
	other := c.person(chat.Signup{Name: "ada"})
	other.submit(1000, func(i int) chat.Command { return chat.SetChoice{Key: fmt.Sprint("saved:1:", i+1), Value: "1"} })
	other.do(chat.Logout{})
	ada := open(t, c.url).signIn("ada", password)
	ada.sees("#title", "#general")
	c.person(chat.Signup{Name: "bob"}).createRoom("#ops", "ada")
	ada.sees(".added", "new")
	ada.openConversation("#ops")
	ada.outboxIsEmpty()
	ada.sees(".added", "new")
	ada.is("!all('#toast p').length")
}

// Threads shows the new replies, marks them as read, and takes answers and files.
func TestThreadsViewTakesAnswers(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	first := bob.say("ada", "first")
	second := bob.say("#general", "second")
	one := bob.reply("ada", first, "one")
	bob.reply("#general", second, "@ada two")
	ada.sees("#threads .badge", "2")
	ada.click("Threads")
	ada.shows("@ada two", "one")
	ada.seesNo("#threads .badge, #mentions .badge")
	ada.say("to the second")
	ada.shows("@ada two", "to the second", "one")
	ada.look("threads-view")
	ada.tabTo("Reply…")
	ada.keys("\rto the first\r")
	bob.takeBack(one)
	ada.shows("@ada two", "to the second", "to the first")
	ada.until("all('.followed .attach').length === 1")
	ada.write("textarea", "unfinished")
	bob.reply("#general", bob.say("#general", "third"), "@ada three")
	ada.shows("@ada three", "@ada two", "to the second", "to the first")
	ada.is("document.activeElement.value === 'unfinished'")
	ada.openConversation("bob")
	ada.click("Your draft in a thread")
	ada.until("all('#thread textarea')[0].value === 'unfinished'")
}

// A group says that it is one before any name can be cut off. After a forced sign-out, nothing of it
// stays in the document.
func TestGroupHeaderAndForcedSignOut(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := c.named("bob", "Secret Bob")
	c.named("cy", "Cy")
	root := bob.say("ada,cy", "secret plan")
	ada.visit("#/c/%d/t/%d", root.Conversation, root.Seq)
	ada.sees("#topic", "Group of 3")
	ada.sees("#thread-title", "Group of 3")
	bob.say("ada,cy", "@ada secret news")
	ada.sees(".body", "secret news")
	ada.click("Mentions")
	ada.sees(".excerpt", "secret news")
	run(t, program(t, "parleyd"), "user", "suspend", "ada", "--data", c.dir(1))
	ada.sees(".card", "Sign in")
	// The card shows its own errors. A toast can only come late from the account, so it stays out.
	ada.is("await import('/lib/dom.js').then((dom) => { dom.toast('secret late answer'); dom.showError(new Error('You are offline')); return true; })")
	ada.sees("#signin .error", "You are offline")
	ada.is("!/secret|#general/i.test(document.documentElement.outerHTML)")
}

// A forced sign-out leads to the form for signing in, even if the unsent messages cannot be read.
func TestForcedSignOutWithoutStorage(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	ada.is("IDBDatabase.prototype.transaction = () => { throw new Error('broken'); }")
	run(t, program(t, "parleyd"), "user", "suspend", "ada", "--data", c.dir(1))
	ada.sees(".card", "Sign in")
}

// timeCounting notes the time from each summary's arrival until the list has its count and is laid out, and how many
// frames begin meanwhile.
const timeCounting = `await (async () => {
	const { on } = await import('/lib/state.js');
	let frames = 0, arrived = null;
	(function tick() { frames++; requestAnimationFrame(tick); })();
	on('summary', (c) => { arrived = { c, frames, at: window.event.timeStamp }; });
	on('counted', () => {
		const badge = arrived && document.querySelector('#c' + arrived.c.id + ' .badge');
		if (badge?.textContent !== String(arrived?.c.unread) || !badge.offsetWidth) return;
		timings.push([performance.now() - arrived.at, frames - arrived.frames + 1]);
		arrived = null;
	});
	return window.timings = [];
})()`

// 400 rooms and 100 direct conversations are all unread. 101 further messages arrive, one at a time.
func BenchmarkLongList(b *testing.B) {
	c := startCluster(b, 1, "--auth", "open")
	ada := open(b, c.url)
	ada.submit("name", "ada")
	ada.sees("#title", "#general")
	var people []person
	for i := range 100 {
		p := c.person(chat.Signup{Name: fmt.Sprint("person", i)})
		people = append(people, p)
		p.say("ada", "hello")
		for j := range 4 {
			p.createRoom(fmt.Sprintf("#room-%d-%d", i, j), "ada")
			p.say(fmt.Sprintf("#room-%d-%d", i, j), "hello")
		}
	}
	ada.until("document.title.startsWith('(500)')")
	ada.until(timeCounting)
	for i := range 101 {
		people[i%100].say([]string{"ada", fmt.Sprintf("#room-%d-0", i)}[i%2], "news")
		ada.until("timings.length > $[0]", i)
	}
	for i, unit := range []string{"ms", "frames"} {
		values := value[[]float64](ada, "timings.map((t) => t[$[0]])", i)
		slices.Sort(values)
		b.ReportMetric(values[50], "p50-"+unit)
		b.ReportMetric(values[95], "p95-"+unit)
	}
}
