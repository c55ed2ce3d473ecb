//go:build slow || nightly

package browser

import (
	"testing"

	"github.com/chromedp/chromedp/kb"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// addSecond puts a second timeline and composer beside the page's own. window.showSecond opens a room in them.
const addSecond = `await (async () => {
	const { Timeline, Composer, joined } = Shared;
	const timeline = new Timeline(), composer = new Composer(timeline), panel = document.createElement('aside');
	panel.style.flex = 1;
	panel.append(timeline.element, composer.element);
	document.getElementById('app').append(panel);
	window.showSecond = async (name) => {
		const room = joined().find((c) => c.name === name);
		composer.show(room);
		await timeline.show(room, { seq: Infinity });
		return true;
	};
	return true;
})()`

// pane is a timeline with its composer, by the selector of what holds both.
type pane struct {
	*tab
	css string
}

func (p pane) endsWith(body string) {
	p.t.Helper()
	p.until("texts($[0] + ' .body').at(-1) === $[1]", p.css, body)
}

// composes waits until the composer has this text, and this line above it.
func (p pane) composes(text, context string) {
	p.t.Helper()
	p.until("all($[0] + ' textarea')[0].value === $[1] && texts($[0] + ' .context b').join() === $[2]",
		p.css, text, context)
}

func (p pane) draft(text string) {
	p.t.Helper()
	p.write(p.css+" textarea", text)
}

func (p pane) focusOn(body string) {
	p.t.Helper()
	p.until("all($[0] + ' .body').find((e) => e.textContent === $[1]).parentNode.focus(), true", p.css, body)
}

func twoPanes(t *testing.T, c *cluster) (first, second pane) {
	ada := open(t, c.url).signUp("ada")
	value[bool](ada, addSecond)
	return pane{ada, "#talk"}, pane{ada, "aside"}
}

// Two timelines have their own rows, scroll position and selection, in the same room and in different ones.
func TestTwoTimelines(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	first, second := twoPanes(t, c)
	ada := first.tab
	bob := c.person(chat.Signup{Name: "bob"})
	side := chat.Where{Name: "#side"}
	last := bob.fill("#general", 40)
	// All is read first. Otherwise the line "New messages" would move later, and the rows below it too.
	ada.until("all('#talk .scroller')[0].scrollTop = 1e9, (await import('/chat/conversations.js')).joined()[0].read === $[0]", last.Seq)
	value[bool](ada, "showSecond('#general')")
	second.endsWith("message 40")
	ada.until("((ids) => new Set(ids).size === ids.length)(all('[id]').map((e) => e.id))")

	// The second is scrolled up and stays there, while the first follows new messages.
	ada.until("all('aside .scroller')[0].scrollTop = 100, all('aside .latest').length === 1")
	bob.say("#general", "new")
	first.endsWith("new")
	second.endsWith("new")
	ada.until("((s) => s.scrollHeight - s.scrollTop - s.clientHeight < 2)(all('#talk .scroller')[0])")
	ada.until("all('aside .scroller')[0].scrollTop === 100 && all('#talk .latest').length === 0")

	// Keys stay in their timeline. An edit changes its row in both, and replaces none; the selection stays.
	second.focusOn("message 39")
	ada.keys(kb.ArrowDown)
	ada.sees("aside article:focus", "message 40")
	ada.until("window.before = new Set(all('article'))")
	bob.do(chat.Edit{In: chat.Where{ID: last.Conversation}, Seq: last.Seq, Body: "changed"})
	ada.until("all('article').every((e) => before.has(e)) && texts('.body').filter((text) => text === 'changed').length === 2")
	ada.sees("aside article:focus", "changed")
	ada.keys(kb.Escape)
	ada.until("document.activeElement.matches('aside textarea')")

	bob.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: side})
	bob.do(chat.ChangeRoom{Op: chat.InviteMember, Room: side, User: "ada"})
	ada.sees("#rooms", "side")
	value[bool](ada, "showSecond('#side')")
	bob.say("#side", "aside")
	bob.say("#general", "in general")
	first.endsWith("in general")
	ada.until("texts('aside .body').join() === 'aside' && !texts('#talk .body').includes('aside')")
	bob.do(chat.ChangeRoom{Op: chat.ArchiveRoom, Room: side})
	ada.sees("aside .readonly", "archived")
	ada.until("all('textarea').length === 1 && all('#talk textarea').length === 1")
}
