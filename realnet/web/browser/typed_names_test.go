//go:build slow || nightly

package browser

import (
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// A name in any script reaches its person, or the page asks or warns. A room's name ends where the script changes.
func TestNamesInEveryScript(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	c.named("aiko", "田中 愛子").createRoom("#design")
	c.named("olga", "Ольга Ким")
	c.named("olga2", "Ольга Цой")
	ada := open(t, c.url).signUp("ada")
	ada.until("(await import('/chat/people.js')).personOf('olga2')")
	const marked = "[...all('.body').at(-1).querySelectorAll('.named')].map((a) => a.dataset.name).join() === $[0]"
	ada.say("＠田中さん、#designを見て #noneを見て @Иван @ghost!")
	ada.sees("#toast", "Иван")
	ada.sees("#toast", "@ghost did not notify anyone")
	ada.until(marked, "@aiko,#design")
	ada.sees(".body", "#designを見て #noneを見て")
	ada.say("@Ольга, привет")
	ada.sees("h2", "Who do you mean?")
	ada.lookIfAsked("whom")
	ada.receiveLateClose()
	ada.click("@olga2")
	ada.until(marked, "@olga2")
	ada.say("@Ольга, пока")
	ada.click("Send as typed")
	ada.sees("#toast", "Ольга")
}

// The page's search finds other forms, excludes words, people and rooms, knows Slack's filters or names them, and takes
// display names.
func TestSearchForgives(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ivan := c.named("ivan", "Иван Петров")
	ivan.say("#general", "invoices www.a.example")
	root := ivan.say("#general", "invoice draft")
	ivan.do(chat.Send{To: "#general", Body: "paid", ReplyTo: root.Seq, Placement: chat.InThread})
	ada := open(t, c.url).signUp("ada")
	ada.until("(await import('/chat/people.js')).personOf('ivan')")
	ada.openSwitcher()
	ada.sees(".switcher", "has:link")
	for _, e := range [][2]string{
		{"invoice -draft", "invoices"}, {`"invoice"`, "invoice"}, {"inv has:link", "invoices"},
		{"inv is:thread from:Иван", "invoice"}, {"inv from:＠Иван Петров", "invoice,invoices"},
		{"drafted", "draft"}, {"from:Иван Петров inv -from:me", "invoice,invoices"},
		{"inv -from:Иван", ""}, {"paid", "paid"},
		{"inv -in:#general", ""},
	} {
		ada.submit("words", e[0])
		ada.findsInTheEnd("texts('.hits mark').join() === $[0]", e[1])
	}
	ada.sees(".results", "Try using fewer")
	ivan.say("#general", "@ivan signs")
	ada.submit("words", "Петров signs")
	ada.findsInTheEnd("texts('.hits a > bdi').join().includes('signs')")
	ada.lookIfAsked("forgiving")
	ada.submit("words", "invoice has:pin")
	ada.sees(".error", "has:pin is not a filter")
}
