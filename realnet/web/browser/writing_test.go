//go:build slow || nightly

package browser

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

func (p *tab) hasDraft(text string) {
	p.t.Helper()
	p.until("await ((draft) => draft === $[0] || Promise.reject(new Error('the draft has ' + draft.length + ' characters, and ends with ' + JSON.stringify(draft.slice(-80)))))(all('#text')[0].value)", text)
}

// withCtrl gives the text field a key with Ctrl, as soon as the page takes it.
func (p *tab) withCtrl(key, code string, shift bool) {
	p.t.Helper()
	p.until("!all('#text')[0].dispatchEvent(new KeyboardEvent('keydown', {key: $[0], code: $[1], shiftKey: $[2], ctrlKey: true, bubbles: true, cancelable: true}))",
		key, code, shift)
}

// pasteEvent dispatches a paste of $[0] as text and $[1] as HTML, and is true if the web app inserts it itself. Firefox
// ignores clipboardData in the constructor of a ClipboardEvent.
const pasteEvent = `!all('#text')[0].dispatchEvent(Object.assign(new Event('paste', {bubbles: true, cancelable: true}),
	{clipboardData: ((data) => (data.setData('text/plain', $[0]), data.setData('text/html', $[1]), data))(new DataTransfer())}))`

func (p *tab) pasteText(plain, html string) {
	p.t.Helper()
	p.until(pasteEvent, plain, html)
}

// lookInChromium is look for a test that also runs in other browsers.
func (p *tab) lookInChromium(scene string) {
	p.t.Helper()
	if p.ctx != nil {
		p.look(scene)
	}
}

// Keys, pasting and the emoji button write what the user means. Code, an empty edit and a long text each have their own
// answer to Enter.
func TestWriting(t *testing.T) {
	tier.Nightly(t, "page")
	tier.Again(t, "webkit")
	tier.Again(t, "firefox")
	ada := open(t, startCluster(t, 1).url).signUp("ada")
	ada.write("#text", "one two")
	ada.withCtrl("b", "KeyB", false)
	ada.hasDraft("one *two*")
	ada.withCtrl("и", "KeyB", false)
	ada.hasDraft("one two")
	ada.setDraft("one ‹two›")
	ada.pasteText("https://a.example", "")
	ada.withCtrl("*", "Digit8", true)
	ada.pasteText("see this", `see <a href="https://b.example">this</a>`)
	ada.hasDraft("- one [two](https://a.example)see [this](https://b.example)")
	ada.setDraft("a ‹*b* ›c")
	ada.pasteText("https://a.example", "")
	ada.hasDraft("a *[b](https://a.example)* c")
	ada.setDraft("run `‸`")
	value[bool](ada, pasteEvent, "two\nlines", "")
	ada.hasDraft("run \n```\n\n```") // the browser inserts the text only for a real paste
	ada.withCtrl("/", "Slash", false)
	ada.sees(".help", "Code block")
	ada.lookInChromium("help")
	ada.click("Close")

	ada.write("#text", "so ")
	for _, word := range []string{"thanks", "love", "happy"} {
		ada.click("Insert an emoji")
		ada.write(".picker input", word)
		ada.keys("\r")
		ada.seesNo(".picker")
	}
	ada.hasDraft("so 🙏❤️😂")

	ada.say("```")
	ada.keys("x\r")
	ada.hasDraft("```\nx\n")
	ada.lookInChromium("code-block")
	ada.keys("```\r")
	ada.shows("x")
	ada.act("x", "Edit")
	ada.say(" ")
	ada.click("Delete")
	ada.sees(".notice", "was deleted")
	ada.seesNo("#context *")

	ada.until("all('.attach').length")
	long := strings.Repeat("a long text ", 6000)
	ada.say(long)
	ada.click("Cancel")
	ada.hasDraft(long)
	ada.clicks("Send", "Attach as a file")
	ada.hasDraft("")
	ada.click("Send")
	ada.until("await (await fetch(all('.files a')[0].href)).text() === $[0]", long)
}

// A mention reaches the person whom the writer names, or the writer is told. Only names that lead somewhere are marked.
func TestWriterKnowsWhoReads(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "webkit")
	c := startCluster(t, 1)
	nora := c.named("nora", "Nora Vik")
	c.named("nq", "Nora Quist")
	c.named("eve", "nora please")
	c.named("asa", "Åsa")
	nora.createRoom("#ops")
	ada := open(t, c.url).signUp("ada")
	ada.write("#text", "@Nora Qu")
	ada.offers("*Nora Quist")
	ada.keys("\t")
	ada.hasDraft("@nq ")
	const marked = "[...all('.body').at(-1).querySelectorAll('.named')].map((a) => a.dataset.name).join() === $[0]"
	ada.say("@Nora Quist, @Åsa `@Nora Vik` @all #ff8800 #ops!")
	ada.until(marked, "@nq,@asa,#ops")
	ada.sees("code", "@Nora Vik")
	ada.sees("#toast", "use @channel")
	ada.say("@nora please sign")
	ada.sees("h2", "Who do you mean?")
	ada.click("@nora")
	ada.sees(".body", "@Nora Vik please sign")

	ada.say("/me waves")
	ada.click("Cancel")
	ada.hasDraft("/me waves")
	ada.clicks("Send", "Send as text")
	ada.act("/me waves", "Edit")
	ada.say("/remind @nq!")
	ada.sees("#toast", "Edits do not send notifications")
	ada.visit("#/to/nora")
	ada.sees("#title", "Nora Vik")
	ada.say("/usr/bin is full, @nq!")
	ada.sees("#toast", "Nora Quist cannot read this")
}

// Tables and headings are drawn, long texts fold, and a text looks the same in a quote and in a search.
func TestReading(t *testing.T) {
	tier.Nightly(t, "page")
	tier.Again(t, "webkit")
	ada, bob := withSecret(t, startCluster(t, 1))
	bob.say("#secret", strings.Repeat("a line of the log\n", 60)+"the end")
	ada.until("all('.folded')[0].offsetHeight < 300")
	ada.click("Show more")
	ada.until("all('.body')[0].offsetHeight > 1000 && " + twoFrames)
	ada.is("all('.body')[0].getBoundingClientRect().top > 0")
	ada.click("Show less")
	bob.say("#secret",
		"## Release plan\n| Step | Owner | Environment | Prerequisites | Minutes |\n|---|---|---|---|--:|\n| *Migrate* | @bob | `staging` | <b>none</b> | 4 |\nAsk ops@a.example.")
	ada.until(
		"texts('.body :is(h3, td)').map((t) => t.trim()).join() === 'Release plan,Migrate,@bob,staging,<b>none</b>,4'",
	)
	ada.sees("a[href='mailto:ops@a.example']", "ops@a.example")
	bob.say("#secret", "*shipped* today :tada:")
	ada.act("shipped today 🎉", "Quote")
	ada.sees("#context", "shipped today 🎉")
	ada.until("all('article').at(-1).focus(), all('article:focus .actions button').length === 5")
	ada.lookInChromium("reading")
	ada.search("shipped", "shipped today 🎉")
	ada.sees(".hits mark", "shipped")
	ada.click("Close")
	bob.do(chat.ChangeRoom{Op: chat.SetTopic, Room: secret, Topic: "*out* :tada: www.a.example"})
	ada.sees("#topic:has(a)", "out 🎉 www.a.example")
}

// Where only owners begin messages, others get a text field only in threads.
func TestComposerInRoomOfOwners(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	bob.createRoom("#news", "ada")
	bob.do(chat.SetRoomOption{Room: chat.Where{Name: "#news"}, Option: chat.OwnersOnly, On: true})
	bob.say("#news", "we move")
	ada.openConversation("#news")
	ada.sees(".readonly", "Only owners")
	ada.act("we move", "Reply in thread")
	ada.say("when?")
	ada.sees("#thread .body", "when?")
	ada.seesNo("#text, #thread .check")
	ada.look("owners-only")
}

// A link to a message shows its quote only while the reader may read it, and opens in place. The menu of
// actions works with keys.
func TestLinksToMessages(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada, bob := withSecret(t, c)
	first := bob.say("#secret", "the *plan*")
	second := bob.say("#secret", "a slip")
	note := bob.say("bob", "a note")
	links := ""
	for _, m := range []chat.Result{note, first, second} {
		links += fmt.Sprintf("see %s/#/c/%d/%d\n", c.url, m.Conversation, m.Seq)
	}
	bob.say("#general", links+"https://a.example/#/c/1/1")
	ada.openConversation("#general")
	const quotes = "texts('.linked > :is(.body, .notice)').join() === $[0]"
	ada.until(quotes, "the plan,a slip")
	ada.is("all('.body a').map((a) => a.target).join() === ',,,_blank'")
	ada.until("all('.body a')[1].click(), true")
	ada.sees("article:focus", "the plan")
	ada.openConversation("#general")
	ada.until(quotes, "the plan,a slip")
	ada.look("linked")

	ada.until("all('article').at(-1).focus(), true")
	ada.tabTo("More actions")
	ada.keys("\r" + kb.ArrowDown)
	ada.sees("button:focus", "Quote")
	ada.look("menu")
	ada.keys(kb.Escape)
	ada.until("document.activeElement.closest('article')")

	bob.do(chat.Edit{In: secret, Seq: first.Seq, Body: "another plan"})
	bob.do(chat.Unsend{In: secret, Seq: second.Seq})
	ada.until(quotes, "another plan,This message was deleted.")
	bob.do(chat.ChangeRoom{Op: chat.RemoveMember, Room: secret, User: "ada"})
	ada.until(quotes, "")
}

// Where a clipboard has a text and a file, the page takes what the user has copied.
func TestPasteOfTextWithPicture(t *testing.T) {
	tier.Nightly(t, "page")
	ada := open(t, startCluster(t, 1).url).signUp("ada")
	ada.until("all('.attach').length")
	const address = "https://a.example/7"
	for _, c := range []struct {
		plain, html, file string
		attaches          bool
	}{
		{"09:30\r\n", "<table><tr><td>09:30</td></tr></table>", "image.png", false},
		{`C:\temp`, `<p>C:\temp</p>`, "image.png", false},
		{address, "<td><img src=x>" + address + "</td>", "image.png", false},
		{"16:9", "", "image.png", false},
		{address, `<meta charset="utf-8"><img src="` + address + `">`, "image.png", true},
		{address, "", "image.png", true},
		{"plan.pdf", "", "plan.pdf", true},
	} {
		ada.is(`((clipboardData) => {
			clipboardData.setData('text/plain', $[0]), clipboardData.setData('text/html', $[1]), clipboardData.items.add(new File(['x'], $[2]));
			return all('#text')[0].dispatchEvent(new ClipboardEvent('paste', {clipboardData, bubbles: true, cancelable: true})) !== $[3];
		})(new DataTransfer())`, c.plain, c.html, c.file, c.attaches)
	}
}
