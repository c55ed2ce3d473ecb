//go:build slow || nightly

package browser

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/page"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// operate repeats a command of parleyd on n1 until it works: on a busy machine a server may seem to be down.
func (c *cluster) operate(args ...string) string {
	c.t.Helper()
	var out []byte
	var refusal string
	realnettest.Until(c.t, fmt.Sprint("parleyd ", args), func() bool {
		var err error
		out, err = exec.Command(program(c.t, "parleyd"), append(args, "--data", c.dir(1))...).Output()
		if exit, ok := err.(*exec.ExitError); ok && string(exit.Stderr) != refusal {
			refusal = string(exit.Stderr)
			c.t.Log(refusal)
		}
		return err == nil
	})
	return strings.TrimSpace(string(out))
}

// backUp returns what puts the backup in the place of the stopped n1.
func (c *cluster) backUp() (restore func()) {
	file := filepath.Join(c.t.TempDir(), "backup")
	c.operate("backup", "create", file)
	return func() {
		c.data = c.t.TempDir()
		c.operate("backup", "restore", file, "--name", "n1", "--peers", "n1="+c.addresses[0])
	}
}

// After a restore the page goes on without a new login, and offers what the backup does not have.
func TestPageGoesOnAfterARestore(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	serveAgain := c.serveAlone()
	ada := open(t, c.url).signUp("ada")
	ada.say("kept")
	ada.shows("kept")
	restore := c.backUp()
	ada.say("lost")
	ada.shows("kept", "lost")
	ada.allAnswered()
	c.Interrupt()
	ada.say("pending")
	ada.sees("#pending", "pending")
	restore()
	serveAgain()
	ada.sees(".failed", "restored from a backup")
	ada.click("Resend")
	ada.shows("kept", "pending", "lost")
	if status := c.operate("status"); strings.Contains(status, "back in time") {
		t.Errorf("a restore is no rollback:\n%s", status)
	}
}

// A message that was lost in a rollback is offered again, even if the cluster is restored before the
// browser reconnects.
func TestRestoreDoesNotHideARollback(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	serveAgain := c.serveAlone()
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	ada.say("kept")
	ada.shows("kept")
	ada.allAnswered()
	c.Interrupt()
	image := t.TempDir()
	run(t, "cp", "-a", c.dir(1), image)
	serveAgain()
	ada.say("lost")
	ada.shows("kept", "lost")
	ada.allAnswered()
	c.Interrupt()

	c.data = image
	unseen := c.serveUnseen()
	for range 20 {
		bob.say("bob", "note")
	}
	restore := c.backUp()
	unseen.Interrupt()
	restore()
	serveAgain()
	ada.sees(".failed", "older data")
	ada.click("Resend")
	ada.shows("kept", "lost")
	ada.seesNo(".failed")
}

// A restore gives the ids of uploads to other files. A message that waited in the outbox uploads its file again, and
// names no old id. A message whose file the browser no longer has cannot be sent again.
func TestUploadsAfterARestore(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	serveAgain := c.serveAlone()
	ada := open(t, c.url).signUp("ada")
	room, _ := ada.roomAndThread()
	lost := onDisk(t, "lost.txt", noise(10))
	waiting := onDisk(t, "waiting.txt", noise(10))
	restore := c.backUp()
	room.choose(lost)
	ada.hasStored(1)
	room.press("Send")
	ada.hasSent(lost.String())
	ada.until(keptFiles + " === 0")
	room.choose(waiting)
	ada.hasStored(1)
	c.Interrupt()
	room.press("Send")
	ada.until("(await (await import('/net/sender.js')).unsentTexts())[0]?.command.send.files")
	const noteFiles = `((send) => WebSocket.prototype.send = function (frame) {
		for (const call of JSON.parse(frame).calls ?? []) if (call.send?.files || call.dropFile) (window.naming ??= new Set()).add(call.dseq);
		send.call(this, frame);
	})(WebSocket.prototype.send)`
	devtools(ada, page.AddScriptToEvaluateOnNewDocument, `{"source":%q}`, noteFiles)
	restore()
	serveAgain()
	ada.sees(".failed", "No longer in this browser")
	ada.until("!texts('.failed button').includes('Resend')")
	ada.click("Remove \u2068lost.txt")
	ada.hasSent(waiting.String())
	// the new upload may get the old id, so the ids themselves tell nothing
	if n := value[int](ada, "naming.size"); n != 1 {
		t.Errorf("%d commands have named a file, want only the message with the new upload", n)
	}
}

// After the server was put back to an older copy, open pages say so, show what is there, and offer what is lost.
// The cluster has passed their positions again by then.
func TestPageNoticesARollback(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	serveAgain := c.serveAlone()
	ada := open(t, c.url).signUp("ada")
	bob := open(t, c.url).signUp("bob")
	carl := c.person(chat.Signup{Name: "carl"})
	ada.say("kept")
	bob.shows("kept")
	c.Interrupt()
	image := t.TempDir()
	run(t, "cp", "-a", c.dir(1), image)
	serveAgain()
	ada.say("lost")
	bob.shows("kept", "lost")
	room, thread := ada.roomAndThread()
	ada.act("lost", "Reply in thread")
	thread.holds("lost")
	thread.draft("reply")
	ada.keys("\r")
	thread.holds("lost", "reply")
	ada.allAnswered()
	c.Interrupt()

	c.data = image
	unseen := c.serveUnseen()
	for range 20 {
		carl.say("carl", "note")
	}
	carl.say("#general", "new")
	unseen.Interrupt()
	serveAgain()
	for _, tab := range []*tab{ada, bob} {
		tab.sees("#notice", "was rolled back")
		tab.until("texts('#talk .body').join() === 'kept,new'") // below them, ada is offered her lost text
	}
	ada.sees(".failed", "older data")
	ada.until("/Not sent to #general.*in the conversation instead/.test(texts('#talk .failed')[1])")
	room.press("Resend")
	bob.shows("kept", "new", "lost")
	room.press("Resend")
	bob.shows("kept", "new", "lost", "reply")
	bob.click("Dismiss")
	bob.seesNo("#notice p")
	if status := c.operate("status"); !strings.Contains(status, "ada") || !strings.Contains(status, "bob") {
		t.Errorf("status does not name both accounts:\n%s", status)
	}
}

// After a restore, another message gets the number of a lost one. Edits, replies and "Delete" do not reach it.
func TestRestoreReusesMessageNumbers(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	serveAgain := c.serveAlone()
	ada := open(t, c.url).signUp("ada")
	ada.say("kept")
	ada.shows("kept")
	restore := c.backUp()
	ada.say("lots")
	ada.act("lots", "Edit")
	ada.say("lost")
	ada.shows("kept", "lost")
	ada.allAnswered()
	ada.hasNoCopyOf("lots")
	c.Interrupt()
	ada.isOnline(false)
	ada.say("another")
	ada.act("lost", "Quote")
	ada.say("reply")
	ada.act("lost", "Delete")
	ada.click("Delete")
	ada.click("Close")
	ada.act("kept", "Edit")
	ada.say("edited")
	ada.sees(".pending", "edited")
	restore()
	serveAgain()
	ada.until("texts('.body, .failed p').join() === 'edited,another,lost,reply'")
	ada.until("all('.failed button:not(.quiet)').map((b) => b.click())")
	ada.shows("edited", "another", "lost", "reply")
	ada.seesNo(".quote")
}

// After a restore, another room gets the ID of a lost one. "Leave", "Mute" and "Mark unread" do not reach it.
func TestRestoreReusesRoomIDs(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	serveAgain := c.serveAlone()
	c.operate("set", "login-policy", "multi")
	c.awaitLevel()
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	restore := c.backUp()
	bob.fill("bob", 10) // leaves unused IDs below that of the room
	bob.createRoom("#lost", "ada")
	lost := bob.say("#lost", "lost")
	ada.openConversation("#lost")
	ada.shows("lost")
	ada.hasTitle("#lost")
	ada.click("Details")
	ada.until("await (await import('/chat/on_demand.js')).notifying()")
	ada.sees("h3", "2 members")
	ada.allAnswered()
	// A dialog queues nothing in an outage, so its command must be lost on the way.
	ada.is(`((send) => WebSocket.prototype.send = function (frame) {
		if (/ROOM_OP_LEAVE/.test(frame)) window.lossySocket ??= this;
		if (this !== window.lossySocket) send.call(this, frame);
	})(WebSocket.prototype.send), true`)
	ada.clicks("Leave", "Leave")
	ada.until("window.lossySocket")
	c.Interrupt()
	ada.isOnline(false)
	ada.clicks("Close", "Mute", "Close")
	ada.act("lost", "Mark unread")

	restore()
	unseen := c.serveUnseen()
	bob = c.person(chat.Login{Name: "bob"})
	own := c.person(chat.Login{Name: "ada"})
	// A room's ID is the log index of its creation.
	var room chat.Where
	for n := 0; room.ID < lost.Conversation; n++ {
		room.Name = fmt.Sprint("#other-", n)
		room.ID = bob.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: room.Name}}).Conversation
	}
	if room.ID != lost.Conversation {
		t.Fatalf("%s has the ID %d, want %d", room.Name, room.ID, lost.Conversation)
	}
	bob.do(chat.ChangeRoom{Op: chat.InviteMember, Room: chat.Where{ID: room.ID}, User: "ada"})
	other := bob.say(room.Name, "other")
	own.do(chat.MarkRead{In: chat.Where{ID: other.Conversation}, Seq: other.Seq})
	unseen.Interrupt()
	serveAgain()
	ada.sees("#rooms a", "#other")
	ada.openConversation("#general")
	ada.say("after")
	ada.shows("after")
	ada.allAnswered()
	ada.reloadAnew()
	ada.sees("#rooms a", room.Name)
	ada.until("(await (await import('/net/connection.js')).ask({listConversations: {only: {id: $[0]}}})).listing.conversations[0].unread === 0",
		other.Conversation)
	ada.until(hasLevels, 0)
}

// An open page goes on after parleyd recover, and under a leader that has joined since.
func TestPageGoesOnAfterRecoverAndJoin(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 3)
	serveAgain := c.serveAlone()
	second := c.restart(2)
	ada := open(t, c.url)
	ada.submit("name", "ada", "password", password)
	ada.sees("#account", "ada")
	third := c.restart(3) // rooms need a word from every founder
	ada.say("before")
	ada.shows("before")
	second.Interrupt()
	third.Interrupt()
	ada.say("without a majority")
	ada.sees("#pending", "without a majority")
	c.Interrupt()
	c.operate("recover")
	serveAgain()
	ada.shows("before", "without a majority")

	var joined string
	for _, address := range realnettest.FreeAddresses(t, 2) {
		p := startProcess(t, "join", c.operate("invite", "server"), "--data", filepath.Join(t.TempDir(), "new"),
			"--listen", address, "--ballast", "0")
		joined = p.AwaitMatch(`server started" node=(\S+) `)
	}
	c.operate("lead", joined)
	ada.say("after")
	ada.shows("before", "without a majority", "after")
}
