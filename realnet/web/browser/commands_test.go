//go:build slow || nightly

package browser

import (
	"testing"

	"github.com/chromedp/chromedp/kb"

	"parley/core/chat"
	"parley/internal/testing/tier"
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
	listed("/remind /status /dnd /invite /topic /dm /poll /help")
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

	// A command that fails stays in the composer, and its error doesn't suggest posting it.
	for command, problem := range map[string]string{
		"/dnd banana": "not understood", "/invite @nobody": "nobody", "/dm @nobody hello": "No one has",
		"/topic": "new topic",
	} {
		ada.until("document.getElementById('toast').replaceChildren(), true")
		ada.say(command)
		ada.sees("#toast", problem)
		ada.is("!/with a space|as a message|as text/.test(texts('#toast'))")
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

	// "+" and an emoji react to the last message. If there is no such emoji, the text stays in the composer.
	ada.say("+:eyes:")
	ada.sees(".reactions", "👀")
	ada.say("+🎉")
	ada.until("/is a path.*👀.*🎉/s.test(texts('article').at(-1)) && all('.reactions [aria-pressed=true]').length === 2")
	// A quote selects another message, and is cleared only if the reaction is added.
	ada.act(" /topic is a command", "Quote")
	ada.say("+:nonesuch:")
	ada.sees("#toast", "no emoji named :nonesuch:")
	talk := pane{ada, "#talk"}
	talk.composes("+:nonesuch:", "Replying to ada")
	ada.say("+:wave:")
	ada.until("texts('article').some((t) => /is a command.*👋/s.test(t))")
	talk.composes("", "")
	ada.say("/help")
	ada.sees("#dialog-title", "Formatting and shortcuts")
	ada.click("Close")
	ada.say("+1")
	ada.sees(".body", "+1")

	ada.keys("/dm")
	listed("/dm Type as text")
	ada.keys(kb.ArrowDown + "\rme\r")
	ada.sees(".body", "/dm me")
	ada.say("/giphy cats")
	ada.click("Send as text")
	ada.sees(".body", "/giphy cats")
	ada.is("all('.body').length === 5")

	ada.say("/dm @Bob Berg Lunch?")
	ada.sees("#title", "Bob Berg")
	ada.shows("Lunch?")
	ada.keys("/")
	listed("/remind /status /dnd /dm /poll /help")
	ada.openConversation("#ops")
	ada.hasDraft("")

	eve := open(t, c.url).signUp("eve")
	eve.say("/topic Mine")
	eve.sees("#toast", "Only this room’s owners")
}

// A text that looks like a command is posted only if the user says so, and the nearest command is offered. A path is
// posted without a question.
func TestMistypedCommands(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.person(chat.Signup{Name: "nora"})
	for typed, want := range map[string]string{
		"/remnd me at 3pm": "mean /remind?", "/stauts away": "mean /status?", "/remindme at 3pm": "mean /remind?",
		"/DN @nora a\nb": "mean /dm?", "/dm@nora a": "mean /dm?", "/dm: @nora a": "mean /dm?", `\dm @nora a`: "mean /dm?",
		"/ dm @nora a": "mean /dm?", "／dm @nora a": "mean /dm?", "/whisper @nora a": "mean /dm?",
		"/frobnicate a": "Type / to see", "/zoom now": "nearest command is /call, but it isn’t available",
	} {
		ada.say(typed)
		ada.sees("dialog p", want)
		ada.is("!texts('.primary').includes('Send as text')")
		ada.click("Cancel")
		ada.hasDraft(typed)
	}
	paths := []any{"/etc/hosts is wrong", "/tmp is full", "/index.html is missing", "// call me", `\o/`, `\d is a digit`}
	for i, path := range paths {
		ada.say(path.(string))
		ada.shows(paths[:i+1]...)
	}

	ada.say("/dn @nora my salary is 90k")
	ada.sees("dialog p", "everyone in #general can read it")
	ada.look("mistyped-command")
	ada.click("Use /dm")
	ada.hasDraft("/dm @nora my salary is 90k")
	ada.keys("\r")
	ada.sees("#title", "nora")
	ada.shows("my salary is 90k")
}

// "/remind here" offers the current room, and schedules nothing until the user confirms.
func TestRemindHere(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.person(chat.Signup{Name: "bob"})
	const recipient = "all('dialog select')[0]?.selectedOptions[0].text === $[0]"
	for _, word := range []string{"channel", "@here", "Here"} {
		ada.say("/remind " + word + " to submit timesheets every Friday at 4pm")
		ada.until(recipient, "#general")
		ada.hasValue("text", "submit timesheets")
		ada.click("Cancel")
	}
	ada.say("/remind me in 2 hours here is my note")
	ada.hasScheduled("here is my note")
	ada.say("/remind here in 3 hours stand up")
	ada.until(recipient, "#general")
	ada.look("remind-here")
	ada.click("Set reminder")
	ada.hasScheduled("here is my note,stand up")
	ada.is(scheduledItems + ".map((item) => item.to).join() === ',#general'")

	ada.visit("#/to/bob")
	ada.sees("#title", "bob")
	ada.say("/remind here in 4 hours lunch")
	ada.until(recipient, "bob")
}

// A status that ends with a duration or a time expires then. Any other ending is part of the status.
func TestStatusCommandExpires(t *testing.T) {
	tier.Nightly(t, "page")
	_, ada := startTeam(t, 1)
	for _, s := range []struct {
		typed, status string
		minutes       int
	}{
		{"At lunch for 1 hour", "At lunch", 60},
		{"Waiting for Bob", "Waiting for Bob", 0},
		{"Out for a walk for 30 mins", "Out for a walk", 30},
		{"Preparing for Monday", "Preparing for Monday", 0},
		{"Focus for 2h", "Focus", 120},
		{"Away until further notice", "Away until further notice", 0},
		{"Busy for half an hour", "Busy", 30},
		{"off", "", 0},
	} {
		ada.say("/status " + s.typed)
		ada.until("((await import('/chat/people.js')).personOf('ada')?.status ?? '') === $[0]", s.status)
		ada.until("Math.abs("+scheduledItems+".reduce((_, { due }) => (due - Date.now()) / 60000, 0) - $[0]) < 5", s.minutes)
	}
	ada.say("/status Out until tomorrow 9:00")
	ada.sees("#toast", "“Out until tomorrow 9:00”. It expires")
}
