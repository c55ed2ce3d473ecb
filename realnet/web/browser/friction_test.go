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

// Several people and a user group are added to a room in one step, by keyboard. One question covers guests and reused
// names, and an error leaves the remaining people selected.
func TestAddSeveralPeople(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.person(chat.Signup{Name: "kim"}).do(chat.DeleteAccount{}, password)
	for _, name := range []string{"bob", "cy", "dan", "eve", "gil", "kim", "lea"} {
		c.person(chat.Signup{Name: name})
	}
	c.give(chat.SetRole{Name: "gil", Guest: true})
	c.give(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "oncall", People: "ada,bob,cy"})
	ada.clicks("Find or create a room", "Create a room")
	ada.submit("name", "ops")
	ada.sees("#title", "#ops")

	ada.clicks("Details", "Add people")
	ada.sees("[role=group] button", "@oncall (2)")
	ada.keys("dan,")
	ada.hasTexts(".chips .person", "dan")
	ada.look("add-people")
	ada.keys("@oncall\r")
	ada.hasTexts(".chips .person", "dan,bob,cy")
	ada.keys("\r")
	ada.sees("#member-count", "4 members")

	ada.clicks("Add people")
	ada.clickAmong(".tick input", "Select gil")
	ada.clickAmong(".tick input", "Select kim")
	ada.until("all('#tick-kim')[0].focus(), true")
	ada.keys("\r")
	ada.sees("dialog p", "gil is a guest")
	ada.sees("dialog p", "kim is a new account")
	ada.look("add-people-question")
	ada.click("Add 2 people")
	ada.sees("#member-count", "6 members")
	ada.click("Details")
	ada.sees("h3", "6 members")

	ada.clicks("Add people")
	ada.clickAmong(".tick input", "Select eve")
	ada.clickAmong(".tick input", "Select lea")
	c.give(chat.Set{Name: "max-members", Value: "7"})
	ada.click("Add 2 people")
	ada.sees("dialog .error", "Added 1 of 2. Could not add lea")
	ada.hasTexts(".chips .person", "lea")
}

// Two clicks set a status that expires. Messages show only its emoji.
func TestStatusPresets(t *testing.T) {
	tier.Nightly(t, "page")
	_, ada := startTeam(t, 1)
	ada.say("hello")
	ada.click("Settings")
	ada.tabTo("In a meeting")
	ada.look("status-presets")
	ada.keys("\r")
	ada.hasTexts("article .own-status", "📅")
	ada.is("all('article .own-status')[0].title === 'Status: 📅 In a meeting'")
	ada.until(scheduledItems + ".some((item) => Math.abs(item.due - Date.now() - 3600000) < 600000)")

	ada.clicks("Settings", "On holiday")
	ada.hasTexts("article .own-status", "🌴")
	ada.until(scheduledItems + ".length === 0")
	ada.clicks("Settings", "Edit profile")
	ada.submit("status", "Back soon")
	ada.hasTexts("article .own-status", "💬")
	ada.clicks("Settings", "Clear status")
	ada.seesNo("article .own-status")
}

// A message of up to three emoji is large.
func TestLoneEmojiIsLarge(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	bob := c.named("bob", "Bob Okafor")
	bob.do(chat.SetProfile{Parts: chat.ProfileStatus, Status: ":palm_tree: Away until Monday"})
	bob.addEmoji("shipit", 1)
	for _, text := range []string{
		"🎉", ":tada:", ":shipit:", "👩🏽‍💻 🇩🇪 1️⃣", "thanks 🎉", "🎉🎉🎉🎉", ":unknown:", "©", "12",
	} {
		bob.say("#general", text)
	}
	ada.sees(".body", "12")
	ada.until(`all('.body').map((e) => Number(parseInt(getComputedStyle(e.querySelector('span') ?? e).fontSize) > 24))
		.join('') === '111100000'`)
	ada.look("large-emoji")
}

// A new line continues a list and an empty item ends it. Copying a list keeps its markers.
func TestListsContinueAndCopy(t *testing.T) {
	tier.Nightly(t, "page")
	ada := open(t, startCluster(t, 1).url).signUp("ada")
	ada.until("await (await importFile('chat/on_demand.js')).writing()")
	newLine := func() { ada.do(chromedp.KeyEvent("\r", chromedp.KeyModifiers(kb.ModifierShift))) }
	for typed, want := range map[string]string{
		"- a": "- a\n- ", "9. a": "9. a\n10. ", "- a\n    * b": "- a\n    * b\n    * ", "- a\n- ": "- a\n",
		"```\n- a": "```\n- a\n", "-a": "-a\n",
	} {
		ada.write("#text", typed)
		newLine()
		ada.hasDraft(want)
	}

	ada.say("Plan:\n1. one\n2. two\n    - detail")
	ada.sees(".body li", "detail")
	const copied = `((clipboardData) => {
		document.activeElement.blur();
		getSelection().setBaseAndExtent(all($[0])[0].firstChild, 0, all($[1]).at(-1).firstChild, $[2]);
		all('.body')[0].dispatchEvent(new ClipboardEvent('copy', {clipboardData, bubbles: true, cancelable: true}));
		return ['text/plain', 'text/html'].map((type) => clipboardData.getData(type).replace(/\n+/g, '\n'));
	})(new DataTransfer())`
	for _, c := range []struct {
		from, to string
		end      int
		want     string
	}{
		{".body p", ".body li", 6, "Plan:\n1. one\n2. two\n    - detail"},
		{".body ol li", ".body ol li", 3, "1. one\n2. two"},
		{".body ul li", ".body ul li", 3, ""}, // the browser copies a part of one item itself
	} {
		got := value[[]string](ada, copied, c.from, c.to, c.end)
		pasted := value[string](ada, "(await importFile('parts/writing/clipboard.js')).pastedText($[0], $[1])",
			got[0], got[1])
		if got[0] != c.want || (c.end == 3 && pasted != c.want) {
			t.Errorf("from %s to %s: copied %q, pasted %q, want %q", c.from, c.to, got, pasted, c.want)
		}
	}
	ada.hasTexts(".body li", "one,two,detail")
}

// Escape closes the form of a scheduled message only if nothing was changed.
func TestEscapeKeepsAnEditedMessage(t *testing.T) {
	tier.Nightly(t, "page")
	_, ada := startTeam(t, 1)
	room, _ := ada.roomAndThread()
	room.sendLater("good morning", "in 1 hour")
	ada.click("Later")
	ada.pressAtItem("good morning", "Change")
	ada.sees("dialog button", "Save")
	ada.keys(kb.Escape)
	ada.seesNo("[name=text]")

	ada.pressAtItem("good morning", "Change")
	ada.write("[name=text]", "good evening")
	ada.keys(kb.Escape + kb.Escape)
	ada.sees("dialog .error", "unsaved changes")
	ada.look("unsaved-changes")
	ada.click("Save")
	ada.hasScheduled("good evening")
}

// Pins, Saved and search show a forwarded message to those who may read it, and follow changes to it.
func TestForwardsInLists(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	bob := c.named("bob", "Bob Okafor")
	bob.createRoom("#ops", "ada")
	original := bob.say("#ops", "The door code changes")
	bob.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#board"}, Private: true})
	secret := bob.say("#board", "a secret")
	for _, m := range []chat.Result{original, secret} {
		forward := bob.say("#general", fmt.Sprintf("zebra\n%s/#/c/%d/%d", c.url, m.Conversation, m.Seq))
		bob.do(chat.Pin{In: chat.Where{Name: "#general"}, Seq: forward.Seq})
	}
	ada.click("Pinned messages")
	ada.sees("#panel .forwarded", "The door code changes")
	ada.sees("#panel .forwarded", "This message is private")
	ada.look("pinned-forward")
	ada.act("zebra", "Save message")
	ada.clickAmong("#saved", "Saved")
	ada.sees("#panel-title", "Saved")
	ada.sees("#panel .forwarded", "The door code changes")

	ada.click("Search")
	ada.submit("words", "zebra")
	ada.findsInTheEnd("all('.hits li').length === 2")
	ada.sees(".hits .forwarded", "The door code changes")
	bob.do(chat.Edit{In: chat.Where{Name: "#ops"}, Seq: original.Seq, Body: "Corrected"})
	ada.sees(".hits .forwarded", "Corrected")
	bob.takeBack(original)
	ada.sees(".hits .forwarded", "This message was deleted.")
	ada.is("!/a secret|door code|Corrected/.test(document.body.textContent)")
}

// A minus excludes a word and its forms, but not longer words.
func TestMinusKeepsOtherWords(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	bob := c.named("bob", "Bob")
	for _, text := range []string{"rollout in both regions", "rollout bots failed", "rollout done"} {
		bob.say("#general", text)
	}
	ada.click("Search")
	ada.submit("words", "rollout -bot")
	ada.findsInTheEnd("texts('.hits a > bdi').join() === 'rollout done,rollout in both regions'")
}

// The team's emoji are suggested first, and an image that is too large for the servers is resized.
func TestTeamEmojiRankFirstAndShrink(t *testing.T) {
	tier.Nightly(t, "page")
	_, ada := startTeam(t, 1)
	ada.clicks("Settings", "Custom emoji")
	ada.chooseEmojiFiles(`[['shipit.png', hills(2000, 1000, 10)], ['heavy.png', new Blob([hills(64, 64, 1), new Uint8Array(300000)])],
		['words.png', 'x'.repeat(300000)]]`)
	ada.sees(".team-emoji [role=status]", "2 added, 0 unchanged, 1 rejected")
	ada.sees(".team-emoji li", "cannot read that image")
	ada.click("Show all emoji")
	ada.until("all('.team-emoji img').map((e) => e.naturalWidth + '×' + e.naturalHeight).join() === '64×64,128×64'")
	ada.look("emoji-resized")
	ada.click("Close")
	ada.write("#text", ":shi")
	ada.until("texts('[role=option]').length > 3 && texts('[role=option]')[0].endsWith(':shipit:')")
	ada.write("#text", ":ship")
	ada.until("texts('[role=option]')[0].endsWith(':ship:') && texts('[role=option]')[1].endsWith(':shipit:')")
}
