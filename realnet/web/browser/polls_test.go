//go:build slow || nightly

package browser

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
)

// hasVotes waits for the count of each option. A * marks the user's own vote.
func (p *tab) hasVotes(want string) {
	p.t.Helper()
	p.until(`all('.poll li').map((li) => parseInt(li.lastChild.textContent) +
		(li.firstChild.ariaPressed === 'true' ? '*' : '')).join(' ') === $[0]`, want)
}

// /poll posts a numbered list that any client can vote on with a number reaction. The card follows votes, edits and
// deletion.
func TestPolls(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	bob := c.person(chat.Signup{Name: "bob"})
	general := chat.Where{Name: chat.General}
	ada.say("/poll Lunch, @bob?")
	ada.hasValue("question", "Lunch, @bob?")
	ada.submit("option1", markup)
	ada.sees(".error", "at least two options")
	ada.submit("option2", markup)
	ada.sees(".error", "the same")
	ada.clicks("People can choose more", "Add an option")
	ada.look("poll-form")
	ada.submit("option2", "*Pizza* at https://a.example/menu", "option3", "שלום")
	ada.hasVotes("0 0 0")
	ada.sees(".poll .option", markup)
	ada.is("all('.poll .option b').length === 1 && all('.poll a[href]').length >= 1 && !all('.poll img').length")
	history, err := bob.Ask(t.Context(), replica.History{With: chat.General, Latest: true, Limit: 1}, false)
	check(t, err)
	poll := history.Thread.Messages[0]
	if want := "Poll: Lunch, @bob?\n1. " + markup + "\n2. *Pizza* at https://a.example/menu\n3. שלום\n" +
		"To vote, react with a number, such as 1️⃣. Votes are public."; poll.Body != want {
		t.Errorf("another client reads %q, want %q", poll.Body, want)
	}

	// Some keyboards omit the variation selector. A number without an option is an ordinary reaction.
	for _, emoji := range []string{"2\u20e3", "4️⃣"} {
		bob.do(chat.React{In: general, Seq: poll.Seq, Emoji: emoji})
	}
	ada.hasVotes("0 1 0")
	ada.hasTexts(".reactions .emoji", "4️⃣")
	ada.until("all('.poll')[0].parentNode.focus(), true")
	ada.tabTo("2")
	ada.keys("\r")
	ada.hasVotes("0 2* 0")
	ada.sees(".poll .total", "2 votes · Choose any · Votes are public")
	ada.sees(".poll .who", "You and bob")
	ada.look("poll")
	ada.keys("\r")
	ada.hasVotes("0 1 0")
	ada.is("!(await import('/chat/activity.js')).recentEmoji().some((emoji) => emoji.includes('\u20e3'))")

	c.give(chat.Set{Name: "max-reactions", Value: "2"})
	ada.clickAmong(".vote", "1")
	ada.sees("#toast", "Your vote was not counted")
	ada.hasVotes("0 1 0")

	own := c.person(chat.Login{Name: "ada"})
	ada.is("all('#text')[0].focus(), true")
	ada.keys(kb.ArrowUp)
	ada.click("Add an option")
	ada.submit("option4", "Curry")
	ada.sees(".error", "would count as a vote")
	ada.click("Cancel")
	bob.do(chat.React{In: general, Seq: poll.Seq, Emoji: "4️⃣", Remove: true})
	own.do(chat.Edit{In: general, Seq: poll.Seq, Body: "Poll: Lunch, @bob?\n1. a\n2. *Pizza* at https://a.example/menu\n3. c\n4. d"})
	ada.hasVotes("0 1 0 0")
	ada.seesNo(".reactions")
	bob.do(chat.React{In: general, Seq: poll.Seq, Emoji: "2️⃣", Remove: true})
	own.do(chat.Edit{In: general, Seq: poll.Seq, Body: "Poll: closed\n1. a\n3. b"})
	ada.sees(".body", "closed")
	ada.seesNo(".poll")
	own.do(chat.Unsend{In: general, Seq: poll.Seq})
	ada.seesNo(".body, .reactions")
}

// A poll that is started in a thread is posted there, and in the room if the user asks for that.
// A poll in an archived room takes no votes.
func TestPollInThreadAndArchivedRoom(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	own := c.person(chat.Login{Name: "ada"})
	own.createRoom("#ops")
	own.say("#ops", "the plan")
	ada.openConversation("#ops")
	ada.act("the plan", "Reply in thread")
	ada.click("Also send to")
	ada.write("#thread textarea", `/poll "When?" “Monday” "Friday"`)
	ada.keys("\r")
	ada.hasValue("option2", "Friday")
	ada.click("Post poll")
	ada.sees("#thread .poll", "Monday")
	ada.sees("#talk .poll", "Monday")
	ada.seesNo("#thread .check :checked")
	own.do(chat.ChangeRoom{Op: chat.ArchiveRoom, Room: chat.Where{Name: "#ops"}})
	ada.until("all('.vote[aria-disabled=true]').length === 4")
}

// A poll is single-choice by default. It is edited in its form, where no vote can change its meaning, and a forward
// leads to it.
func TestPollVotesKeepTheirMeaning(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.person(chat.Login{Name: "ada"}).createRoom("#ops")
	ada.say(`/poll "Lunch?" "Pizza" "Sushi" "Tacos"`)
	ada.click("Post poll")
	ada.sees(".poll .total", "Choose one")
	ada.clickAmong(".vote", "1")
	ada.hasVotes("1* 0 0")
	for _, detail := range []int{1, 2} { // a double click
		ada.is("all('.vote')[1].dispatchEvent(new MouseEvent('click', { detail: $[0], bubbles: true, cancelable: true })), true", detail)
		ada.outboxIsEmpty()
		ada.hasVotes("0 1* 0")
	}

	ada.is("all('#text')[0].focus(), true")
	ada.keys(kb.ArrowUp)
	ada.submit("option1", "")
	ada.sees(".error", "“Sushi” has votes, so it must remain option 2")
	ada.look("poll-edit")
	ada.submit("option1", "Curry", "option2", "Soup")
	ada.sees(".error", "“Sushi” has votes, so it cannot change.")
	ada.submit("option2", "Sushi", "question", "Who is fired?")
	ada.sees(".error", "the question cannot change")
	ada.submit("question", "Lunch?", "option3", "")
	ada.hasTexts(".poll .option", "Curry,Sushi")
	ada.sees(".poll .total", "1 vote · Edited · Choose one")
	ada.hasVotes("0 1*")

	body := value[string](ada, "texts('.poll')[0]")
	ada.act(body, "Quote")
	ada.sees(".context", "Sushi")
	ada.is("!texts('.context')[0].includes('react')")
	ada.click("Cancel")
	ada.beginForward(body, "ops")
	ada.is("!texts('.linked')[0].includes('react')")
	ada.click("Forward")
	ada.openConversation("#ops")
	ada.sees(".linked", "Sushi")
	ada.is("!texts('.linked')[0].includes('react')")
	ada.look("poll-forwarded")
	ada.click("Vote in the original poll")
	ada.hasVotes("0 1*")
}

// /poll takes its options from quotations or lines. If there are too many, the text and "Also send to" stay as they are.
func TestPollCommandKeepsItsInput(t *testing.T) {
	tier.Nightly(t, "page")
	tier.Again(t, "firefox")
	ada := open(t, startCluster(t, 1).url).signUp("ada")
	long := strings.Repeat("very ", 50) + "long"
	for typed, want := range map[string]string{
		`Lunch? "Pizza" "Sushi"`:   "Lunch?,Pizza,Sushi",
		"Lunch?\n- Pizza\n\nSushi": "Lunch?,Pizza,Sushi",
		`Do you like "Dune"`:       `Do you like "Dune",,`,
	} {
		ada.say("/poll " + typed)
		ada.until("all('.field input').map((e) => e.value).join() === $[0]", want)
		ada.write("[name=option1]", long)
		ada.hasValue("option1", long)
		ada.click("Cancel")
	}

	ada.say("the plan")
	ada.act("the plan", "Reply in thread")
	ada.click("Also send to")
	tooMany := "/poll Which?" + strings.Repeat(` "x"`, 11)
	ada.write("#thread textarea", tooMany)
	ada.keys("\r")
	ada.sees("#toast", "at most 10 options")
	ada.until("all('#thread textarea')[0].value === $[0] && all('#thread .check :checked').length", tooMany)
}

// A vote that reaches the servers after an edit of its option is removed, and the voter is told.
func TestVoteThatAnEditOvertakes(t *testing.T) {
	tier.Nightly(t, "page")
	tier.Again(t, "firefox")
	c, ada := startTeam(t, 1)
	bob := c.person(chat.Signup{Name: "bob"})
	general := chat.Where{Name: chat.General}
	seq := bob.do(chat.Send{To: chat.General, Body: "Poll: Lunch?\n1. Pizza\n2. Sushi"}).Seq
	ada.hasVotes("0 0")
	// The handlers stand for clicks that were made before the edit arrived.
	ada.is("window.earlyClicks = all('.vote').map((e) => e.onclick)")
	bob.do(chat.Edit{In: general, Seq: seq, Body: "Poll: Lunch?\n1. Pizza\n2. Tacos"})
	ada.sees(".poll", "Tacos")
	ada.is("await Promise.all(earlyClicks.map((click) => click()))")
	ada.sees("#toast", "Your vote was removed")
	ada.hasVotes("1* 0")
}

// A vote that was queued before a reload is checked in the same way.
func TestQueuedVoteThatAnEditOvertakes(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	serveAgain := c.serveAlone()
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	seq := bob.do(chat.Send{To: chat.General, Body: "Poll: Lunch?\n1. Pizza\n2. Sushi"}).Seq
	ada.hasVotes("0 0")
	ada.hasKept()
	c.goesOffline(ada, chat.General)
	ada.clickAmong(".vote", "1")
	ada.clickAmong(".vote", "2")
	ada.until("(await (await importFile('net/sender.js')).readBox()).lines.filter((l) => l.command.react).length === 2")
	ada.is("!JSON.stringify(await (await importFile('net/sender.js')).readBox()).includes('Sushi')")
	ada.reloadAndWait()

	c.Process = c.serveUnseen()
	bob.do(chat.Edit{In: chat.Where{Name: chat.General}, Seq: seq, Body: "Poll: Lunch?\n1. Pizza\n2. Tacos"})
	c.Interrupt()
	serveAgain()
	ada.sees("#toast", "Your vote was removed")
	ada.hasVotes("1* 0")
}

// Reactions can choose several options of a single-choice poll. The card then counts none of that person's votes.
func TestSingleChoiceCountsNobodyTwice(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	own := c.person(chat.Login{Name: "ada"})
	bob := c.person(chat.Signup{Name: "bob"})
	general := chat.Where{Name: chat.General}
	seq := bob.do(chat.Send{To: chat.General, Body: "Poll: Lunch?\n1. Pizza\n2. Sushi\n3. Tacos\n" +
		"To vote, react with one number, such as 1️⃣. Votes are public."}).Seq
	own.do(chat.React{In: general, Seq: seq, Emoji: "1️⃣"})
	bob.do(chat.React{In: general, Seq: seq, Emoji: "1️⃣"})
	ada.hasVotes("2* 0 0")
	bob.do(chat.React{In: general, Seq: seq, Emoji: "2️⃣"})
	ada.hasVotes("1* 0 0")
	ada.sees(".poll .total", "1 vote · Not counted for choosing several: bob · Choose one")
	ada.is("all('.vote').map((e) => e.title).join() === 'You,,'")
	ada.seesNo(".reactions:not([hidden])")
	ada.look("poll-uncounted")

	own.do(chat.React{In: general, Seq: seq, Emoji: "3️⃣"})
	ada.hasVotes("0* 0 0*")
	ada.clickAmong(".vote", "1")
	ada.hasVotes("0 0 1*")
}
