//go:build slow || nightly

package browser

import (
	"testing"

	"github.com/chromedp/chromedp/kb"

	"parley/core/chat"
	"parley/internal/tier"
)

// Typing a slash lists the commands, each command does its job, and any text can still be sent as text.
func TestSlashCommands(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.named("bob", "Bob Berg")
	c.person(chat.Signup{Name: "cy"})
	c.person(chat.Signup{Name: "dee"})
	c.give(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "oncall", People: "cy,dee"})
	c.person(chat.Login{Name: "ada"}).createRoom("#ops")
	ada.until("(await import('/chat/usergroups.js')).userGroupOf('oncall')")
	ada.openConversation("#ops")
	listed := func(want string) {
		t.Helper()
		ada.until("texts('[role=option] .name').join(' ') === $[0]", want)
	}
	ada.keys("/")
	listed("/remind /status /dnd /invite /topic /dm")
	ada.look("commands")
	ada.keys("to")
	listed("/topic Type as text")
	ada.keys("\rLaunch on Friday\r")
	ada.sees("#topic", "Launch on Friday")

	ada.say("/invite @Bob Berg and @oncall")
	ada.sees("#toast", "Added Bob Berg, cy, and dee to #ops")
	ada.is(`(await (await import('/net/connection.js')).askNow({ listMembers: { room: { name: '#ops' } } }))
		.listing.members.length === 4`)
	ada.say("/status :palm_tree: Away")
	ada.sees("#toast", "🌴 Away")
	ada.until("(await import('/chat/people.js')).personOf('ada')?.status")
	ada.say("/status")
	ada.sees("dialog p", "Your status: 🌴 Away")
	ada.lookIfAsked("own-status")
	ada.click("Close")
	ada.say("/status clear")
	ada.sees("#toast", "Status cleared")
	ada.say("/dnd 2 hours")
	ada.sees("#paused", "until")
	ada.is("all('#paused')[0].getBoundingClientRect().bottom <= all('#account')[0].getBoundingClientRect().top")
	ada.lookIfAsked("paused-by-command")
	ada.say("/DND off")
	ada.seesNo("#paused")
	ada.say("/remind me to water the plants in 2 hours")
	ada.hasScheduled("water the plants")
	ada.say("/remind me in 3 hours to call Bob")
	ada.say("/remind me in 4 hours -- to be read")
	ada.say("/remind me in 5 hours To Kill a Mockingbird")
	ada.hasScheduled("water the plants,call Bob,to be read,To Kill a Mockingbird")

	// A command that fails stays in the composer.
	for _, command := range []string{"/dnd banana", "/invite @nobody", "/dm @nobody hello", "/topic"} {
		ada.until("document.getElementById('toast').replaceChildren(), true")
		ada.say(command)
		ada.sees("#toast", "start it with a space")
		ada.hasDraft(command)
	}

	ada.say("/invite @bob @nobody")
	ada.sees("#toast", "account name “nobody”")
	ada.say("/dnd until tomorrow at 4:30")
	ada.sees("#toast", "“tomorrow at 4:30am” or “tomorrow at 4:30pm”?")
	ada.say("/topic Cake on Friday")
	ada.sees("#topic", "Cake on Friday")
	ada.is("texts('#toast').join() === ''")

	ada.say(" /topic is a command")
	ada.sees(".body", "/topic is a command")
	ada.say("/usr/bin is a path")
	ada.sees(".body", "/usr/bin is a path")
	ada.keys("/dm")
	listed("/dm Type as text")
	ada.keys(kb.ArrowDown + "\rme\r")
	ada.sees(".body", "/dm me")
	ada.say("/giphy cats")
	ada.click("Send as text")
	ada.sees(".body", "/giphy cats")
	ada.is("all('.body').length === 4")

	ada.say("/dm @Bob Berg Lunch?")
	ada.sees("#title", "Bob Berg")
	ada.shows("Lunch?")
	ada.keys("/")
	listed("/remind /status /dnd /dm")
	ada.openConversation("#ops")
	ada.hasDraft("")

	eve := open(t, c.url).signUp("eve")
	eve.say("/topic Mine")
	eve.sees("#toast", "Only this room’s owners")
}
