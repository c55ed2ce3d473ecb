//go:build slow || nightly

package browser

import (
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// hasTexts waits until the texts of some elements, with commas between them, are as wanted.
func (p *tab) hasTexts(css, want string) {
	p.t.Helper()
	p.until("texts($[0]).join() === $[1]", css, want)
}

// Results stay beside the conversation while one follows them and writes. A list gains what happens meanwhile.
func TestResultsStandBeside(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startSharing(t, 1)
	bob := c.named("bob", "Bob Okafor")
	general := chat.Where{Name: "#general"}
	bob.createRoom("#ops", "ada")
	plan := bob.say("#general", "the plan")
	bob.reply("#general", plan, "a better plan")
	ada.search("plan", "a better plan")
	ada.keys(kb.ArrowDown + "\r")
	ada.sees("#thread article:focus", "a better plan")
	ada.look("panel-thread")
	ada.hasFocusOn("#panel *")
	ada.tabTo("a better plan")
	ada.keys(kb.F6)
	ada.hasFocusOn("#thread textarea")
	ada.keys(kb.F6 + kb.ArrowDown + "\r")
	ada.sees("#talk article:focus", "the plan")
	ada.keys("agreed\r")
	ada.shows("the plan", "agreed")
	ada.hasTexts("#panel .hits a > bdi", "a better plan,the plan")
	ada.look("panel-search")

	ada.click("Mentions")
	ada.sees("#panel", "No mentions yet")
	mention := bob.say("#ops", "@ada look")
	ada.hasTexts("#panel .excerpt", "@ada look")
	ada.look("panel-mentions")
	bob.takeBack(mention)
	ada.hasNoCopyOf("@ada look")

	ada.click("Saved")
	ada.sees("#panel", "No saved messages")
	ada.act("agreed", "Save message")
	ada.hasTexts("#panel .excerpt", "agreed")

	ada.click("Files")
	ada.sees("#panel", "No files have been shared")
	ada.share("", sample{"notes.pdf", "'x'"})
	ada.sees("#panel .file", "notes.pdf")

	ada.click("Pinned messages")
	ada.sees("#panel", "No pinned messages in #general")
	bob.do(chat.Pin{In: general, Seq: plan.Seq})
	ada.hasTexts("#panel .excerpt", "the plan")
	ada.openConversation("#ops")
	ada.sees("#panel", "No pinned messages in #ops")
	ada.keys(kb.F6 + kb.Escape)
	ada.seesNo("#panel")
	ada.hasFocusOn("#app *")
}

// The day stays in sight, and leads to any date: also to one without messages, and one that is out of order.
func TestJumpToADate(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	i := startImport(t, c)
	id := i.do(chat.BeginImport{Name: "#old", Source: "#old"}).Conversation
	var messages []chat.ImportMessage
	for _, day := range []int{4, 5, 9, 20, 2, 21} {
		midnight := value[int64](ada, "new Date(2019, 2, $[0]).getTime()", day)
		for n := range 50 {
			date := midnight + int64(n)*time.Minute.Milliseconds()
			messages = append(messages, chat.ImportMessage{Conversation: id, Seq: uint64(len(messages) + 1), Date: date,
				Author: i.uids["bob"], Body: fmt.Sprintf("day %d, line %d", day, n)})
		}
	}
	_, err := i.Messages(t.Context(), messages)
	check(t, err)
	i.do(chat.FinishImport{Conversation: id, Name: "#old", Members: []chat.UID{i.uids["ada"], i.uids["bob"]}})
	ada.openConversation("#old")
	ada.search("21 49", "day 21, line 49") // the index has them all
	ada.click("Close")
	ada.sees(".day-in-sight", "March 21, 2019")
	ada.look("day")
	ada.lookBehind("date", "The beginning", "Jump to a date")
	for _, step := range []struct{ asked, day, line int }{{5, 5, 0}, {7, 9, 0}, {2, 2, 0}, {30, 21, 49}, {1, 4, 0}} {
		ada.click("Jump to a date")
		ada.until("all('[name=date]')[0].value = $[0]", fmt.Sprintf("2019-03-%02d", step.asked))
		ada.keys("\r")
		ada.hasTexts("article:focus .body", fmt.Sprintf("day %d, line %d", step.day, step.line))
		ada.sees(".day-in-sight", fmt.Sprintf("March %d, 2019", step.day))
		if step.asked != step.day {
			ada.sees("#toast", fmt.Sprintf("March %d, 2019", step.asked))
		}
	}
}

// A forwarded message is a link with a comment, which a question does not lose. The sheet copies a text.
func TestForwardAndCopyText(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	bob := c.named("bob", "Bob Okafor")
	c.named("cy", "Cy Young")
	bob.createRoom("#ops", "ada")
	plan := bob.say("#general", "the *plan*")
	ada.until("navigator.clipboard.writeText = async (text) => { window.copied = text; }")
	ada.act("the plan", "Copy text")
	ada.until("copied === 'the *plan*'")
	ada.act("the plan", "More actions")
	ada.lookBehind("sheet", "Copy text")

	ada.act("the plan", "Forward")
	ada.submit("to", "nobody")
	ada.sees(".error", "Choose a room")
	ada.write("[name=to]", "op")
	ada.offers("*ops")
	ada.look("forward")
	ada.keys("\r/remind me\r")
	ada.click("Cancel")
	ada.hasValue("comment", "/remind me")
	ada.submit("comment", "for @cy")
	ada.sees("#toast", "Cy Young is not in that room")
	ada.openConversation("#ops")
	ada.sees(".linked", "the plan")
	ada.sees(".absent", "Cy Young")
	ada.look("forwarded")
	bob.takeBack(plan)
	ada.sees(".linked", "was deleted")
}

// A text file opens in its message, up to a limit, as it was written. It goes with its message.
func TestTextFileOpensInPlace(t *testing.T) {
	tier.Nightly(t, "page")
	_, ada := startSharing(t, 1)
	const html = "<b>*bold*</b>\n<script>window.ran = 1</script>"
	for _, file := range []struct{ name, blob, want string }{
		{"page.html", fmt.Sprintf("%q", html), html},
		{"excel.csv", "Uint8Array.of(71, 114, 252, 110)", "Gr\ufffdnThis file is not UTF-8"},
		{"NOTES", "Uint8Array.of(255, 254, 22, 4)", "Ж"},
		{"program", "Uint8Array.of(127, 0, 1)", "not a text file"},
		{"app.log.1", `'€€€\n'.repeat(30000)`, "\n€Showing the first 256"},
	} {
		sent, _ := ada.share("", sample{file.name, file.blob})
		ada.click("Show " + file.name)
		ada.sees(".file-text", file.want)
		ada.is("!window.ran && !all('.file-text pre *').length")
		if file.name == "page.html" {
			ada.look("text-file")
		}
		ada.client.takeBack(sent)
		ada.seesNo(".file-text")
	}
}

// Sections fold but keep what waits, the views stay, long names keep their ends, and a status shows beside its name.
func TestListFoldsAndShowsStatus(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	bob := c.named("bob", "Zed Okafor")
	c.named("zoe", "Ábel")
	bob.do(chat.SetProfile{Parts: chat.ProfileStatus,
		Status: ":palm_tree: Away until Monday, ask Ábel about the release"})
	own := c.person(chat.Login{Name: "ada"})
	for n := range 25 {
		own.createRoom(fmt.Sprintf("#project-offline-maps-for-phones-%d", n), "bob")
	}
	bob.say("ada", "hello")
	ada.openConversation("Zed Okafor")
	ada.sees("article header", "🌴")
	ada.sees("#people .own-status", "🌴 Away")
	ada.is("all('#lists')[0].scrollHeight > innerHeight && all('#threads')[0].getBoundingClientRect().top > 56")
	const isCut = "((node) => node.scrollWidth > node.clientWidth)"
	ada.is("all('.halves > :first-child').every" + isCut + " && !all('.halves > :last-child').some" + isCut)
	ada.look("status")
	ada.until("all('#list-width')[0].focus(), true")
	for range 9 {
		ada.keys(kb.ArrowRight)
	}
	ada.clickAmong(".heading button", "Rooms")
	ada.listsConversations("Zed Okafor")
	bob.say("#project-offline-maps-for-phones-7", "news")
	ada.reloadAnew()
	ada.listsConversations("#project-offline-maps-for-phones-7 Zed Okafor")
	ada.is("!all('.halves > *').some" + isCut)
	ada.until("document.getElementById('open-menu').click(), true")
	ada.look("folded")
	ada.clickAmong(".heading button", "Rooms")
	ada.openConversation("#general")

	ada.click("Details")
	ada.listsPeople("Ábel", "ada", "Zed Okafor")
	ada.look("members")
	ada.do(chromedp.EmulateViewport(900, 760)) // too narrow for the side panel
	ada.sees("dialog h3", "3 members")
	ada.clicks("Add people", "Back to the details")
	ada.seesNo(".back")
	ada.clicks("Close", "Settings")
	for _, page := range []string{"Edit profile", "Notifications", "Devices", "Sign-in methods", "Change password",
		"Blocked people", "Help", "Delete account"} {
		ada.clicks(page, "Back to Settings")
		ada.seesNo(".back")
	}
	ada.lookBehind("way-back", "not blocked", "Blocked people")
	ada.click("Directory")
	ada.seesNo(".back")
}

// A reply that is marked as unread stays so while it is in sight, in its thread and under Threads.
func TestReplyIsMarkedUnread(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	bob := c.person(chat.Signup{Name: "bob"})
	root := bob.say("#general", "question")
	bob.fillThread("#general", root, 3)
	ada.click("3 replies")
	ada.act("reply 2", "Mark unread")
	ada.sees("#thread .new + article", "reply 2")
	ada.sees("#threads .badge", "1")
	ada.look("reply-unread")
	ada.hasUnreadReplies(root, true, 2)
	ada.click("Threads")
	ada.hasUnreadReplies(root, true, 0)
	ada.act("reply 3", "Mark unread")
	ada.sees("#threads .badge", "1")
	ada.hasUnreadReplies(root, true, 1)
}

// Shift+Tab selects the last message in sight. No Tab leads to a link of another message.
func TestShiftTabStaysInSight(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	bob := c.person(chat.Signup{Name: "bob"})
	bob.say("#general", "https://example.com and #general")
	bob.fill("#general", 45)
	ada.readsToTheEnd("message 45")
	back := chromedp.KeyEvent("\t", chromedp.KeyModifiers(kb.ModifierShift))
	ada.do(back)
	ada.sees("article:focus", "message 45")
	ada.keys(kb.Escape)
	place := ada.scrollsUp(250)
	ada.do(back)
	ada.hasFocusOn("li:not(:last-child) > article")
	ada.do(back)
	ada.hasFocusOn(".scroller")
	ada.readsAt(place)
}

// A page that is signed out keeps no results, which a narrower window would show as a dialog.
func TestResultsEndWithTheSession(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	ada.click("Mentions")
	ada.sees("#panel", "No mentions yet")
	c.operate("user", "suspend", "ada")
	ada.sees("#signin", "Sign in")
	ada.is("(await import('/lib/dom.js')).$('panel').childElementCount === 0")
}
