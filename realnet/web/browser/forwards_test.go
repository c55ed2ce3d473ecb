//go:build slow || nightly

package browser

import (
	"fmt"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// beginForward opens the dialog for a message, and chooses the recipient whose name begins with to.
func (p *tab) beginForward(body, to string) {
	p.t.Helper()
	p.act(body, "Forward")
	p.write("[name=to]", to)
	p.until("all('.options [aria-selected=true]').length")
	p.keys("\r")
}

// A forward shows the original with its files and its place, at any address of the cluster, and follows
// what happens to it.
func TestForwardLooksLikeItsMessage(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startSharing(t, 1)
	bob := c.named("bob", "Bob Okafor")
	bob.createRoom("#ops", "ada")
	original, _ := ada.shareAs(chat.Send{To: "#ops", Body: "*Latency* this week"}, sample{"chart.png", "chart()"},
		sample{"run.log", "'ok'"})
	ada.openConversation("#ops")
	ada.beginForward("Latency this week", "gen")
	ada.sees("dialog .linked", "Latency this week chart.png")
	ada.sees(".audience", "All members of #general can read it")
	ada.look("forward-dialog")
	ada.submit("comment", "look at this")
	ada.openConversation("#general")
	ada.hasTexts(".body", "look at this,Latency this week")
	ada.sees(".linked .origin", "ada in #ops · Today")
	ada.seesPictures(".linked img", 1)
	ada.look("forward-card")
	ada.until("all('article').at(-1).focus(), true")
	ada.tabTo("Show run.log")
	ada.keys("\r")
	ada.sees(".linked .file-text", "ok")

	ada.until("navigator.clipboard.writeText = async (text) => { window.copied = text; }")
	ada.act("look at this", "Copy link")
	link := value[string](ada.tab, "copied")
	elsewhere := strings.Replace(link, c.url, "https://old-name.example", 1)
	otherCluster := strings.Replace(link, "cluster=", "cluster=0", 1)
	unmarked := fmt.Sprintf("%s/#/c/%d/%d", strings.Replace(c.url, "127.0.0.1", "localhost", 1),
		original.Conversation, original.Seq)
	root := ada.client.say("#general", "links")
	bob.reply("#general", root, elsewhere+"\n"+otherCluster+"\n"+unmarked)
	ada.click("Threads")
	ada.hasTexts("#followed .body", otherCluster+",look at this,Latency this week,Latency this week")
	ada.look("forward-of-a-forward")

	ada.openConversation("#general")
	ops := chat.Where{ID: original.Conversation}
	bob.do(chat.ConfigureRoom{Op: chat.RenameRoom, Room: ops, Name: "#operations"})
	ada.sees(".linked .origin", "#operations")
	ada.client.do(chat.Edit{In: ops, Seq: original.Seq, Body: chat.WithFiles("Corrected", "chart.png", "run.log")})
	ada.hasTexts(".linked .body", "Corrected")
	ada.client.takeBack(original)
	ada.sees(".linked", "This message was deleted.")
	ada.seesNo(".linked .files")
	ada.hasNoCopyOf("Corrected")
}

// The dialog says who cannot read a message. A copy reaches them with its files, and mentions nobody a second time.
func TestForwardOffersACopy(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startSharing(t, 1)
	bob := c.named("bob", "Bob Okafor")
	nora := open(t, c.url).signUp("nora")
	bob.say("ada", "the zebra")
	ada.shareAs(chat.Send{To: "bob", Body: "900 for @nora"}, sample{"offer.png", "chart()"})
	ada.openConversation("Bob Okafor")

	ada.beginForward("900 for @nora", "nora")
	ada.sees(".audience", "nora cannot read it, because its conversation is private.")
	ada.look("forward-private")
	ada.keys("FYI\r")
	ada.sees(".error", "No one there can read")
	ada.tabTo("Send a copy")
	ada.keys("\r")
	nora.openConversation("ada")
	nora.sees(".body blockquote", "Copy of a message from ada")
	nora.sees(".body blockquote", "900 for ＠nora")
	nora.seesPictures(".files img", 1)
	nora.look("forward-copy")

	ada.beginForward("the zebra", "gen")
	ada.sees(".audience", "nora cannot read it")
	ada.keys("\r")
	nora.openConversation("#general")
	nora.sees(".linked", "This message is private")
	nora.hasNoCopyOf("zebra")
	nora.look("forward-hidden")

	slip := bob.say("ada", "a slip")
	ada.beginForward("a slip", "nora")
	ada.sees(".audience", "cannot read it")
	bob.takeBack(slip)
	ada.hasNoCopyOf("a slip")
	ada.click("Send a copy")
	ada.sees(".error", "Nothing was sent")
}
