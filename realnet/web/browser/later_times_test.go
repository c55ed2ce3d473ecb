//go:build unix && (slow || nightly)

package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/cdproto/emulation"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// A reminder is typed as one line, an early hour is asked about, and a change keeps the reminder's zone and weeks.
func TestTypedReminders(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	devtools(ada, emulation.SetTimezoneOverride, `{"timezoneId":"Asia/Tokyo"}`)
	ada.reloadAnew()
	const remind = "await (await (await importFile('chat/on_demand.js')).scheduling()).remind($[0]), true"
	ada.is(remind, "/remind #general to plan every 3 weeks 10:00 Europe/Lisbon")
	ada.hasScheduled("plan")
	due := value[int64](ada, scheduledItems+"[0].due")
	ada.click("Later")
	ada.pressAtItem("plan", "Change")
	ada.until("all('[name=when]')[0].value.endsWith('10:00')")
	ada.submit("when", value[string](ada, "all('[name=when]')[0].value.replace('10:00', '10:15')"))
	ada.until("/Every 3 weeks on .* at 10:15.AM .Europe.Lisbon./.test(texts('.later')[0])")
	ada.is(scheduledItems+"[0].due >= $[0] && "+scheduledItems+"[0].to === '#general'", due)

	ada.is(remind, "/remind me to leave on friday at 4:30")
	ada.sees(".readings", "4:30am")
	ada.look("early-hour")
	ada.clicks("on friday at 4:30pm", "Set reminder")
	ada.until(scheduledItems + ".some((item) => item.body === 'leave' && new Date(item.due).getHours() === 16)")

	ada.is(remind, "/remind #general to check the deploy")
	ada.hasValue("text", "check the deploy")
	ada.look("reminder-without-time")
	ada.clicks("in 1 hour", "Set reminder")
	ada.sees("#toast", "The reminder for #general is set")
	ada.until(scheduledItems + ".some((item) => item.body === 'check the deploy' && item.to === '#general')")
	ada.is(remind, "/remind me #general needs a topic")
	ada.write("[name=text]", "#general needs a topic in 2 hours")
	ada.click("Set reminder")
	ada.until(scheduledItems + ".some((item) => item.body === '#general needs a topic' && !item.to)")
	ada.is(remind, "/remind #general salary review")
	ada.write("[name=text]", "me salary review in 2 hours")
	ada.click("Set reminder")
	ada.until(scheduledItems + ".some((item) => item.body === 'salary review' && !item.to)")
	ada.is(remind, "/remind #genral lunch")
	ada.write("[name=text]", "#general lunch")
	ada.clicks("in 1 hour", "Set reminder")
	ada.until(scheduledItems + ".some((item) => item.body === 'lunch' && item.to === '#general')")

	ada.is(remind, "/remind #nowhere to leave tomorrow")
	ada.sees("dialog .error", "You cannot post in #nowhere")
	ada.write("[name=text]", "water the plants in 1.5 hours")
	ada.sees(".understood", "“water the plants”")
	ada.look("reminder-in-one-line")
	ada.click("Set reminder")
	ada.until(scheduledItems + ".some((item) => item.body === 'water the plants')")

	ada.clicks("Settings", "Edit profile")
	ada.write("[name=status]", "Away")
	ada.write("[name=when]", "today")
	ada.until("/12:00.AM/.test(texts('.understood')[0])")
}

// If a message is sent while its form is open, the form says so and edits the sent message.
func TestMessageLeavesWhileBeingCorrected(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	room, _ := ada.roomAndThread()
	room.sendLater("100 euros", "tomorrow")
	ada.click("Later")
	ada.pressAtItem("100 euros", "Change")
	ada.write("[name=text]", "900 euros")
	ada.makeDue("100 euros")
	ada.sees("dialog .trouble", "Save now edits the sent message")
	ada.look("sent-meanwhile")
	ada.click("Save")
	ada.sees("#talk .body", "900 euros")
}

// Scheduling a message leaves the view where it is, so an unseen mention stays unread.
func TestSchedulingKeepsTheView(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	bob.createRoom("#ops", "ada")
	for i := range 40 {
		bob.say("#ops", fmt.Sprint("line ", i, "\n\nmore"))
	}
	bob.say("#ops", "@ada the disk is full")
	ada.openConversation("#ops")
	ada.sees("#talk", "line 0")
	room, _ := ada.roomAndThread()
	const isUnseen = "all('#talk .mentioned').every((e) => e.getBoundingClientRect().top > innerHeight)"
	ada.is(isUnseen)
	room.sendLater("I will look", "tomorrow")
	ada.sees(".scheduled", "1 message scheduled")
	ada.is(isUnseen)
	ada.sees("#sidebar a", "mention")
}
