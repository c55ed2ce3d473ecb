//go:build slow || nightly

package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// Replies notify followers and those mentioned. With "Mentions only", @channel, @here and a quoted reply do too. The
// lists and the search lead to each message, and the count of threads with news outlasts a reload.
func TestMentionsAndFollowedThreads(t *testing.T) {
	tier.Slow(t)
	c := startCluster(t, 1)
	bob := c.named("bob", "Bob Okafor")
	ada := open(t, c.url).signUp("ada")
	ada.say("mine")
	ada.shows("mine")
	mine := chat.Result{Seq: value[uint64](ada, "Number(all('article')[0].dataset.seq)")}
	ada.until(recordNotifications)
	other := bob.say("#general", "other")
	asked := bob.say("#general", "asked")
	bob.reply("#general", other, "not followed")
	bob.reply("#general", mine, "followed")
	ada.until("shown.includes('Bob Okafor replied in #general: followed')")
	bob.reply("#general", asked, "@ada named")
	ada.until(
		"shown.filter((s) => s.includes('replied')).map((s) => s.split(': ')[1]).join() === 'followed,@ada named'",
	)
	ada.sees("#threads .badge", "2")

	ada.click("Details")
	ada.click("Mentions only")
	ada.click("Close")
	bob.say("ada", "elsewhere")
	ada.openConversation("Bob Okafor")
	ada.seesNo("#people .badge")
	ada.until("shown.length = 0, true")
	bob.say("#general", "`@channel` in code")
	bob.do(chat.Send{To: "#general", Body: "quotes another", ReplyTo: other.Seq})
	bob.do(chat.Send{To: "#general", Body: "quotes me", ReplyTo: mine.Seq})
	bob.say("#general", "@here now")
	bob.say("#general", "@everyone too")
	ada.until("shown.filter((s) => s.includes('#')).map((s) => s.split(': ')[1]).sort().join() === '@everyone too,@here now,quotes me'")
	ada.openConversation("#general")
	ada.until("texts('.mentioned .body').join() === 'quotes me,@here now,@everyone too'")
	ada.seesNo("#toast p")
	// the last messages are below the edge
	ada.until("all('#talk .scroller')[0].scrollTop = 1e9, document.title === '(2, @1) #general · Parley'")

	ada.reloadAnew()
	ada.sees("#threads .badge", "2")
	ada.click("Mentions")
	// the new one first
	ada.until("texts('.listed .excerpt').join() === '@ada named,@everyone too,@here now,quotes me'")
	ada.tabTo("@ada named")
	ada.keys(kb.ArrowDown + kb.ArrowUp + "\r")
	ada.sees("article:focus", "@ada named")
	ada.until("all('.listed .excerpt').length === 4 && !all('.listed .badge').length") // the open list drops "new"
	ada.click("Close")
	ada.sees("#threads .badge", "1")
	ada.click("Threads")
	ada.until("texts('.followed .excerpt').join() === 'mine,asked' && texts('.followed .badge').join() === '1 new'")
	ada.tabTo("mine")
	ada.keys("\r")
	ada.sees("#thread .body", "followed")
	ada.seesNo("#threads .badge")
	ada.search("followed", "not followed")
	ada.click("not followed")
	ada.sees("article:focus", "not followed")
	ada.click("Close")

	// A mention in a thread that Ada does not follow stays unread until she has seen it.
	ada.click("Close thread")
	ada.seesNo("#thread")
	before := bob.reply("#general", other, "before")
	bob.reply("#general", other, "@channel hidden")
	bob.say("#general", "after")
	ada.sees("#hidden-mentions", "Bob Okafor mentioned you in a thread")
	ada.until("all('#talk .scroller')[0].scrollTop = 1e9, (await import('/lib/state.js')).state.open.read === $[0]",
		before.Seq)
	ada.click("Mentions")
	ada.until("texts('.listed a:has(.badge) .excerpt').join() === '@channel hidden'")
	ada.click("Close")
	ada.click("View message")
	ada.sees("#thread article:focus", "@channel hidden")
	ada.seesNo("#hidden-mentions a, #rooms a.unread")

	// A room that a thread covers notifies.
	check(t, ada.window.resize(1000, 760))
	ada.until(recordNotifications)
	bob.say("#general", "@ada covered")
	ada.until("shown.join() === 'Bob Okafor in #general: @ada covered'")
}

// The lists of names know display names, groups, and rooms in any script and by old names. A large room
// asks before @channel.
func TestNamesAndBroadcasts(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	bob := c.person(chat.Signup{Name: "bob"})
	c.named("zm", "Zoë Müller")
	ada := pane{open(t, c.url).signUp("ada"), "#talk"}
	bob.createRoom("#ops", "ada")
	bob.do(chat.ConfigureRoom{Op: chat.RenameRoom, Room: chat.Where{Name: "#ops"}, Name: "#störungen-障害"})
	bob.say("ada,zm", "to the group")
	ada.sees("#people", "Zoë")
	ada.keys("@mull")
	ada.offers("*Zoë Müller")
	ada.keys("\t#stor")
	ada.offers("*störungen-障害")
	ada.keys("\t@he")
	ada.offers("*here")
	ada.keys("\t#ops")
	ada.sees("[role=option]", "was #ops")
	ada.keys(kb.Escape + "\r")
	ada.shows("@Zoë Müller #störungen-障害 @here #ops")
	for _, link := range []string{"#störungen-障害", "#ops"} {
		ada.until("all('.named').find((a) => a.textContent === $[0]).click(), true", link)
		ada.sees("#title", "störungen-障害")
		ada.openConversation("#general")
	}
	ada.openSwitcher()
	ada.keys("zoe mü")
	ada.offers(fmt.Sprintf("*%s,Zoë Müller,Search for “zoe mü”",
		value[string](ada.tab, "document.querySelector('#people a').title")))
	ada.write("[name=words]", "zoe bob")
	ada.keys("\r")
	ada.shows("to the group")

	for i := range 18 {
		c.person(chat.Signup{Name: fmt.Sprint("member", i)})
	}
	bob.say("#general", "welcome") // a message brings the new count
	ada.openConversation("#general")
	ada.until("(await import('/lib/state.js')).state.open.members === 21")
	ada.say("@channel lunch")
	ada.sees("p", "all 20 other members of #general")
	ada.click("Cancel")
	ada.composes("@channel lunch", "")
	ada.say("@channel dinner")
	ada.sees("h2", "Send with @channel?")
	ada.click("Send")
	ada.shows("@Zoë Müller #störungen-障害 @here #ops", "welcome", "@channel dinner")
}
