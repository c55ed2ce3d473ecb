//go:build slow || nightly

package browser

import (
	"fmt"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// These tests check that changes to the sidebar are shown when they are made, and that input is never silently dropped.

// pasteInto dispatches a paste of $[1] at the field $[0], and reports whether the app has handled it.
const pasteInto = `((clipboardData) => (clipboardData.setData('text/plain', $[1]),
	!all($[0])[0].dispatchEvent(new ClipboardEvent('paste', {clipboardData, cancelable: true, bubbles: true}))))(new DataTransfer())`

// Marks, a collapsed section and a followed thread are shown while offline, also after a reload, and are then saved.
// A change that the cluster rejects after the reload is reported.
func TestOfflineChangesAreShown(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	serveAgain := c.serveAlone()
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	root := bob.say("#general", "one")
	bob.reply("#general", root, "a reply")
	ada.shows("one")
	ada.until(unreadOnServer, "#general", 0)
	ada.clickAmong(".replies", "1 reply")
	ada.sees("#thread .body", "a reply")
	bob.say("ada", "hello")
	ada.sees("#people .badge", "1")
	ada.hasKept()
	c.goesOffline(ada, "#general")

	_, thread := ada.roomAndThread()
	thread.press("Follow")
	thread.press("Unfollow")
	thread.press("Follow")
	ada.sees("#thread button", "Unfollow")
	ada.chooseFor("bob", "Mark as read")
	ada.seesNo("#people .badge")
	ada.act("one", "Mark unread")
	ada.sees("#rooms .badge", "")
	ada.look("offline-marks")
	ada.clickAmong("#fold-people", "")
	ada.until("(await (await importFile('net/sender.js')).readBox()).lines.some((line) => line.command.changeSidebar)")
	ada.is(`void (await importFile('chat/activity.js')).setReaction({conversation: $[0], seq: 99, index: 1}, '👍', false) ?? true`,
		root.Conversation)
	ada.until("(await (await importFile('net/sender.js')).readBox()).lines.some((line) => line.command.react)")
	ada.reloadAndWait()
	ada.until("all('#fold-people')[0].ariaExpanded === 'false'")
	ada.sees("#rooms .badge", "")
	ada.seesNo("#people .badge")

	serveAgain()
	ada.sees("#toast", "An earlier reaction was not saved. Message not found.")
	ada.outboxIsEmpty()
	ada.until(unreadOnServer, "bob", 0)
	ada.until("all('#fold-people')[0].ariaExpanded === 'false'")
	ada.hasUnreadReplies(root, true, 0)
}

// Everyone who is added to a private room sees it as new until they open it, and the notice names all of them.
func TestPrivateRoomIsNewForEveryone(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	board := chat.Where{Name: "#board"}
	add := func(names ...string) {
		for _, name := range names {
			bob.do(chat.ChangeRoom{Op: chat.InviteMember, Room: board, User: name})
		}
	}
	others := c.signUpMany(6)
	bob.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: board, Private: true})
	add("ada")
	add(others[:4]...)
	const hasMessages = "(await importFile('chat/conversations.js')).joined().find((c) => c.name === '#board').last === $[0]"
	ada.until(hasMessages, 6)
	ada.sees("#rooms .added", "new")
	ada.openConversation("#board")
	ada.sees(".notice", fmt.Sprintf("bob added ada, %s and %s", strings.Join(others[:3], ", "), others[3]))
	ada.look("added-five")
	ada.openConversation("#general")
	ada.outboxIsEmpty()
	add(others[4:]...)
	ada.until(hasMessages, 8)
	ada.is("(await importFile('chat/waiting.js')).recount(), all('#rooms .added').length === 0")
}

// Names can be separated in any usual way, and typed as well as pasted. Those that are left out are listed.
func TestWaysToListNames(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.named("b.ek", "Bo Ek")
	c.named("d.fox", "Di Fox").createRoom("#ops", "ada")
	ada.clickAmong("#add-person", "")
	ada.sees(".people", "Di Fox")
	for text, want := range map[string]string{
		"Bo Di": "b.ek d.fox|", "Bo Ek Di Fox": "b.ek d.fox|", "Ek & Fox": "b.ek d.fox|", "Bo Fox": "|Bo Fox",
		`"Bo Ek" <bo@example.test>; Di Fox <di@example.test>`: "b.ek d.fox|", "- Bo Ek\r\n- Zed\r\n": "b.ek|Zed",
		`"Ek, Bo" <bo@example.test>, "Fox, Di" <di@example.test>`: "b.ek d.fox|",
		`"Ada, Zed" <zed@example.test>, <bo@example.test>`:        "|Zed Ada <bo@example.test>",
	} {
		got := value[string](ada, `Object.values((await importFile('chat/typed_names.js'))
			.accountsInList($[0], (await importFile('chat/people.js')).everybody())).map((list) => list.join(' ')).join('|')`, text)
		if got != want {
			t.Errorf("%q is read as %q, want %q", text, got, want)
		}
	}
	ada.keys("bo di")
	ada.sees(".found small", "Press Enter to select these people")
	ada.look("typed-names")
	ada.keys("\r")
	ada.hasTexts(".chips .person", "Bo Ek,Di Fox")
	ada.click("Close")

	ada.openConversation("#ops")
	ada.clicks("Details", "Add people")
	ada.until(pasteInto, "[name=name]", "Bo Ek, Di Fox")
	ada.hasTexts(".chips .person", "Bo Ek")
	ada.sees(".error", "Already added: Di Fox")
	ada.look("already-added")
}

// A field says so when it cuts a pasted text off.
func TestLongPasteIsReported(t *testing.T) {
	tier.Nightly(t, "page")
	ada := open(t, startCluster(t, 1).url).signUp("ada")
	ada.chooseFor("#general", "Move to…", "New section…")
	ada.sees("#dialog-title", "New section")
	ada.is("!"+pasteInto+" && await new Promise((done) => setTimeout(done, 0, !texts('.error').join('')))",
		"[name=name]", strings.Repeat("x", 80))
	ada.is("!"+pasteInto, "[name=name]", strings.Repeat("x", 81))
	ada.sees(".error", "too long for this field")
	ada.look("long-paste")
}

// The end of a status or pause can be written in everyday words. If it isn't understood, the user is told.
func TestEverydayEnds(t *testing.T) {
	tier.Nightly(t, "page")
	ada := open(t, startCluster(t, 1).url).signUp("ada")
	for _, c := range [][2]string{
		{"/status Lunch til 11pm", "til 11pm”. It expires"},
		{"/status Gym for an hour and a half.", "“Gym”. It expires"},
		{"/status Busy until EOD", "EOD”. It expires"},
		{"/status Away through Friday", "Friday”. It will not clear automatically"},
		{"/status Back at 3pm", "3pm”. It will not clear automatically"},
		{"/dnd for 1h30", "Notifications paused"},
		{"/dnd off", "Notifications resumed"},
		{"/dnd for the day", "Notifications paused"},
		{"/status Out until 5", "Do you mean"},
	} {
		ada.say(c[0])
		ada.sees("#toast", c[1])
	}
}
