//go:build unix && (slow || nightly)

package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/cdproto/emulation"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

const scheduledItems = "(await importFile('parts/later/items.js')).allItems()"

// sendLater writes a text, and schedules it for a typed time.
func (p pane) sendLater(text, when string) {
	p.t.Helper()
	p.draft(text)
	p.clickAmong(p.css+" .send-later:not([aria-busy])", "Schedule for later")
	p.submit("when", when)
	p.until("all($[0] + ' textarea')[0].value === ''", p.css)
}

// hasScheduled waits until the cluster has items with exactly these texts, in the order of their times.
func (p *tab) hasScheduled(texts string) {
	p.t.Helper()
	p.until(scheduledItems+".map((item) => item.body).join() === $[0]", texts)
}

// makeDue moves an item's time to the next moment. If that has passed when a server hears of it, it tries again.
func (p *tab) makeDue(text string) {
	p.t.Helper()
	p.until(`await (await importFile('net/sender.js')).run({ changeScheduled: { parts: 2, due: Date.now() + 500,
		...((item) => ({ id: item.id, repeat: item.repeat }))(`+scheduledItems+`.find((item) => item.body.startsWith($[0]))) } })`, text)
}

// pressAtItem clicks a button of the list's row that has the text.
func (p *tab) pressAtItem(text, label string) {
	p.t.Helper()
	p.until(`[...all('.later > li').find((e) => e.textContent.includes($[0])).querySelectorAll('button:not([aria-busy])')]
		.find((e) => e.textContent === $[1]).click(), true`, text, label)
}

// A message is scheduled, changed and sent. A reminder about it counts as a direct message, and is marked as done.
func TestSendLaterAndRemind(t *testing.T) {
	tier.Slow(t)
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	ada.write("textarea", "good mroning")
	ada.click("Schedule for later")
	ada.submit("when", "3/4")
	ada.sees(".error", "Countries read 3/4")
	ada.write("[name=when]", "tomorrow 8:00")
	ada.until("all('[type=datetime-local]')[0].value.endsWith('T08:00')")
	ada.submit("when", "tomorrow 9:00")
	ada.sees(".scheduled", "1 message scheduled")
	ada.hasDraft("")
	ada.click("Later")
	ada.pressAtItem("good mroning", "Change")
	ada.write("[name=text]", "good morning")
	ada.click("Save")
	ada.shows()
	ada.pressAtItem("good morning", "Send now")
	ada.clickAmong("dialog button", "Send now")
	ada.shows("good morning")
	ada.seesNo(".scheduled, .later li")

	ada.act("good morning", "Remind me")
	ada.click("In 20 minutes")
	ada.sees(".later .linked", "good morning")
	ada.makeDue("")
	ada.hasTitle("(1, @1) #general")
	ada.clickAmong("#people a", "1 unread")
	ada.sees(".at-reminder .linked", "good morning")
	ada.sees(".body", "Reminder about a message in #general")
	ada.clickAmong(".at-reminder button", "Done")
	ada.seesNo(".at-reminder button, .later li")
	ada.sees(".at-reminder .linked", "good morning")
}

// What is scheduled without a connection survives a reload, can be corrected, and is scheduled once with its file.
// If its time passes meanwhile, its text waits for the writer.
func TestSchedulingWithoutAConnection(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	serveAgain := c.serveAlone()
	ada := open(t, c.url).signUp("ada")
	room, _ := ada.roomAndThread()
	file := onDisk(t, "plan.txt", noise(10))
	ada.hasKept()
	c.goesOffline(ada, "#general")
	room.choose(file)
	room.sendLater("the plna", "mon 2pm")
	room.sendLater("too late", "in 1 second")
	room.waitsWith("too late,the plna")
	ada.reloadAnew()
	room.pressOn("the plna", "Edit")
	ada.say("the plan")
	room.waitsWith("too late,the plan")
	ada.until("Date.now() > (await (await importFile('net/sender.js')).unsentTexts())[0].command.schedule.due")
	serveAgain()
	ada.sees(".failed", "Not scheduled for #general. That time is in the past")
	ada.hasScheduled("the plan\n[file: plan.txt]")
	ada.look("later-refused")
	ada.clicks("Schedule again", "Send now")
	ada.shows("too late")
	ada.makeDue("the plan")
	ada.hasSent("too late", "the plan "+file.String())
	ada.until("(await (await importFile('net/sender.js')).readBox()).receipts.map((r) => r.text).join() === 'too late'")
}

// A message whose answer is lost with its server is scheduled once, and all tabs show it.
func TestSchedulingSurvivesFailoverOnce(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startForFailover(t)
	room, _ := ada.roomAndThread()
	ada.setTrap("schedule", "answer")
	room.sendLater("once", "tomorrow")
	thaw := c.freezeTrapped(ada)
	ada.allAnswered()
	thaw()
	second := ada.another(c.pageOf(1))
	second.click("Later")
	second.sees(".later", "once")
	room.sendLater("after it", "in 3 days")
	second.until("texts('.later .written').join() === 'once,after it'")
}

// A reply is scheduled by keys alone. When its writer has left the room, it fails, says why and keeps its text.
func TestScheduledReplyFails(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	bob.createRoom("#ops", "ada")
	root := bob.say("#ops", "Who takes the night shift?")
	_, thread := ada.roomAndThread()
	ada.visit("#/c/%d/t/%d", root.Conversation, root.Seq)
	thread.draft("I do, " + markup)
	ada.until(`all('#thread .send-later').length && !all('#thread textarea')[0].dispatchEvent(
		new KeyboardEvent('keydown', { key: 'Enter', shiftKey: true, ctrlKey: true, bubbles: true, cancelable: true }))`)
	ada.keys("every day")
	ada.sees(".understood", "cannot repeat")
	ada.submit("when", "in 2 hours")
	ada.sees("#thread .scheduled", "1 message scheduled")
	ada.look("later-thread")

	ada.openConversation("#general")
	bob.do(chat.ChangeRoom{Op: chat.RemoveMember, Room: chat.Where{Name: "#ops"}, User: "ada"})
	ada.makeDue("I do")
	ada.sees("#later", "1 not sent")
	ada.reloadAnew()
	ada.clickAmong("#people a", "1 unread")
	ada.sees(".body", "was not sent")
	ada.is(`!/message \d|UTC|E_/.test(texts('#talk .body').join())`)
	ada.click("Open Later")
	ada.sees(".stuck", "You were not in the room")
	ada.sees(".stuck .written", markup)
	ada.look("later-failed")
	ada.pressAtItem("I do", "Send now")
	ada.clickAmong("dialog button", "Send now")
	ada.sees(".error", "Only members of the room")
	ada.click("Cancel")

	bob.do(chat.ChangeRoom{Op: chat.InviteMember, Room: chat.Where{Name: "#ops"}, User: "ada"})
	ada.pressAtItem("I do", "Change")
	ada.submit("when", "tomorrow")
	ada.seesNo(".stuck, .when")
	ada.makeDue("I do")
	ada.visit("#/c/%d/t/%d", root.Conversation, root.Seq)
	thread.holds("Who takes the night shift?", "I do, "+markup)
}

// The view Threads schedules a reply for the card that has the composer.
func TestSendLaterInThreadsView(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	root := bob.say("#general", "a question")
	bob.reply("#general", root, "what does @ada say?")
	ada.click("Threads")
	ada.sees("#followed .composer", "Send")
	pane{ada, "#followed"}.sendLater("an answer", "tomorrow")
	ada.sees("#followed .scheduled", "1 message scheduled")
	ada.makeDue("an answer")
	ada.sees("#followed .body", "an answer")
	ada.seesNo(".scheduled")
}

// A first message to somebody is scheduled for a picked date, after the composer's usual questions. A change swaps a
// file.
func TestScheduledTextIsTreatedAsASentOne(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	c.named("bob", "Bob Berg")
	ada := open(t, c.url).signUp("ada")
	room, _ := ada.roomAndThread()
	kept := onDisk(t, "kept.txt", noise(10))
	ada.visit("#/to/bob")
	ada.sees("#title", "Bob Berg")
	room.choose(kept, onDisk(t, "dropped.txt", noise(20)))
	ada.hasStored(2)
	room.draft("/remind me")
	ada.click("Schedule for later")
	ada.until(`Object.assign(all('[type=datetime-local]')[0], { value: new Date(Date.now() + 3 * 864e5).toISOString().slice(0, 16) })
		.dispatchEvent(new Event('input'))`)
	ada.clicks("Schedule", "Send as text")
	ada.sees(".scheduled", "1 message scheduled")
	ada.click("Show")
	ada.sees(".later a[download]", "dropped.txt")
	ada.pressAtItem("To Bob Berg", "Change")
	ada.write("[name=text]", "/remind @Bob Berg")
	added := onDisk(t, "added.txt", noise(30))
	pane{ada, ".kept-files"}.chooseInForm(added, onDisk(t, "empty.txt", nil))
	ada.clicks("Send dropped.txt", "Save")
	ada.sees("dialog .error", "empty.txt")
	ada.clicks("Send empty.txt", "Save")
	ada.hasScheduled("/remind @bob\n[file: kept.txt]\n[file: added.txt]")
	ada.makeDue("/remind")
	ada.hasSent(fmt.Sprint("/remind @bob ", kept, " ", added))
}

// A reminder notifies, can be snoozed, and shows its message only while its owner may read that.
func TestReminderFollowsRights(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	plans := chat.Where{Name: "#plans"}
	bob.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: plans, Private: true})
	bob.do(chat.ChangeRoom{Op: chat.InviteMember, Room: plans, User: "ada"})
	bob.say("#plans", "Please review the budget before Friday.")
	ada.openConversation("#plans")
	ada.act("Please review the budget before Friday.", "Remind me")
	ada.sees(".presets", "Tomorrow")
	ada.look("remind-me")
	ada.click("Tomorrow")
	ada.until(recordNotifications)
	ada.makeDue("")
	ada.until("shown.some((text) => text.startsWith('Parley (bot): Reminder about'))")
	ada.clickAmong("#people a", "1 unread")
	ada.sees(".at-reminder", "budget")
	ada.look("reminder")
	ada.clicks("Snooze", "In 3 hours")
	ada.sees(".at-reminder", "Snoozed until")
	ada.click("Later")
	ada.sees(".later", "budget")
	bob.do(chat.ChangeRoom{Op: chat.RemoveMember, Room: plans, User: "ada"})
	ada.until("texts('.linked').length === 2 && !document.body.textContent.includes('budget')")
}

// On a phone, the dialogs lead back to the list. A reminder for a room repeats in the browser's zone, and
// a status ends by itself.
func TestLaterOnAPhone(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	room, _ := ada.roomAndThread()
	devtools(ada, emulation.SetTimezoneOverride, `{"timezoneId":"Europe/Berlin"}`)
	ada.reloadAnew()
	room.draft("Good morning! The release is out.")
	ada.click("Schedule for later")
	ada.write("[name=when]", "mon 2pm")
	ada.until("/^Mon.* 2:00.PM .Europe.Berlin.$/.test(texts('.understood')[0])")
	ada.look("send-later")
	ada.click("Schedule")
	ada.clicks("Settings", "Edit profile")
	ada.write("[name=status]", "In a workshop")
	ada.write("[name=when]", "in 2 hours")
	ada.look("status-end")
	ada.click("Save")
	ada.sees("#toast", "Profile saved")
	ada.clicks("Later", "New reminder")
	ada.write("[name=text]", "Stand-up in five minutes")
	ada.until("all('select')[0].selectedIndex = 1")
	ada.click("every weekday 9:00")
	ada.look("new-reminder")
	ada.click("Set reminder")
	ada.seesNo(".when")
	ada.click("Later") // the changes of width have closed it
	ada.until("/Reminder for #general.*Every weekday at 9:00.AM .Europe.Berlin./.test(texts('.later')[0])")
	ada.look("later")

	ada.becomePhone()
	ada.sees("dialog .later", "Stand-up")
	ada.pressAtItem("Good morning", "Delete")
	ada.clickAmong("dialog form button", "Delete")
	ada.until("all('.later > li').length === 2")
	ada.pressAtItem("Stand-up", "Change")
	ada.click("Back to Later")
	ada.makeDue("Stand-up")
	ada.makeDue("In a workshop")
	ada.until("all('.later > li').length === 1")
	ada.click("Close")
	ada.shows("Reminder: Stand-up in five minutes")
	ada.until("(await importFile('chat/people.js')).personOf('ada').status === ''")
}

// After a restore, the page offers again what was scheduled since the backup. What the backup has is
// held, and says why.
func TestLaterListAfterARestore(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	serveAgain := c.serveAlone()
	ada := open(t, c.url).signUp("ada")
	room, _ := ada.roomAndThread()
	ada.sees("#later", "Later")
	restore := backUpBeforeDue(c, ada)
	room.sendLater("lost", "in 2 days")
	ada.allAnswered()
	c.Interrupt()
	restore()
	serveAgain()
	ada.sees(".failed", "restored from a backup")
	ada.clicks("Schedule again", "Schedule", "Later") // the field has the time that it had
	ada.sees(".stuck", "may have been sent already")
	ada.pressAtItem("daily", "Skip this time")
	ada.until("texts('.later > :not(.stuck) .written').join() === 'daily,lost'")
	ada.pressAtItem("daily", "Delete")
	ada.clickAmong("dialog form button", "Delete")
	ada.hasScheduled("held,lost")
	ada.pressAtItem("held", "Send now")
	ada.clickAmong("dialog button", "Send now")
	ada.hasScheduled("lost")
	ada.sees(".body", "held")
}

// backUpBeforeDue makes a backup in which a message and a daily reminder are about to be due.
// If they are sent too soon, it tries later ones.
func backUpBeforeDue(c *cluster, p *tab) (restore func()) {
	for aheadMs := 2000; ; aheadMs *= 2 {
		due := value[int64](p, "Date.now() + $[0]", aheadMs)
		_, err := evaluate[any](p, `await importFile('net/sender.js').then(({ run }) => Promise.all([
			{ kind: 'SCHEDULED_KIND_MESSAGE', body: 'held' },
			{ kind: 'SCHEDULED_KIND_REMINDER', body: 'daily', repeat: { zone: 'UTC', days: 127 } },
		].map((fields) => run({ schedule: { ...fields, to: '#general', due: $[0] } }))))`, due)
		restore = c.backUp()
		if err == nil && value[bool](p, "Date.now() < $[0]", due) {
			return restore
		}
		// The reminder repeats, so the next backup would contain it twice.
		p.allAnswered()
		p.until(`await importFile('parts/later/items.js').then(async ({ readItems, allItems, manage }) => {
			await readItems((await importFile('net/connection.js')).askNow);
			return (await Promise.all(allItems().map((item) => manage(item, 'CANCEL')))).length === 0;
		})`)
	}
}

// A password change holds what another device has scheduled, and its writer then resumes it.
func TestHoldScheduledWithNewPassword(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	thief := open(t, c.url).signIn("ada", password)
	thief.write("textarea", "our bank account has changed")
	thief.click("Schedule for later")
	thief.submit("when", "tomorrow 9:00")
	ada.sees(".scheduled", "1 message scheduled")
	ada.clicks("Settings", "Change password")
	ada.sees(".consequences", "1 scheduled item will be held")
	ada.look("hold-password")
	ada.submit("password", password, "newPassword", "new")
	ada.sees("p", "1 scheduled item is held for review")
	ada.click("Open Later")
	ada.sees(".trouble", "Held for review")
	ada.look("hold-later")
	ada.pressAtItem("bank account", "Resume")
	ada.until(scheduledItems + "[0].due > Date.now()")
	ada.seesNo(".trouble")
}

// A held recurring reminder whose time has passed resumes with its next occurrence.
func TestResumeRecurringReminderAfterItsTime(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	c.awaitLevel()
	ada.until(`await (await importFile('net/sender.js')).run({ schedule: { kind: 'SCHEDULED_KIND_REMINDER',
		body: 'stand-up', due: Date.now() + 5000, repeat: { zone: 'Asia/Tokyo', minute: 540, days: 127 } } })`)
	c.give(chat.HoldScheduled{Name: "ada"})
	ada.clickAmong("#later", "Later")
	ada.sees(".trouble", "Held for review")
	ada.until(scheduledItems + "[0].lastDue < Date.now()")
	ada.pressAtItem("stand-up", "Resume")
	ada.until(scheduledItems + "[0].due > Date.now()")
	ada.is(scheduledItems + "[0].due % 86400000 === 0") // 9:00 in Tokyo
	ada.seesNo(".trouble")
}
