package chat

import (
	"fmt"
	"strings"
	"testing"
)

const lunchPoll = "Poll: Lunch?\n1. Pizza\n2. Sushi\n3. Tacos"

// An edit is rejected if it changes what a number reaction means, and only then.
func TestEditKeepsTheMeaningOfVotes(t *testing.T) {
	const instructions = "\nTo vote, react with one number, such as 1️⃣. Votes are public."
	replace := func(old, with string) string { return strings.Replace(lunchPoll, old, with, 1) }
	tenOptions := lunchPoll + "\n4. d\n5. e\n6. f\n7. g\n8. h\n9. i\n10. j"
	for _, c := range []struct {
		name, before, reaction, after string
		want                          Code
	}{
		{"no votes", lunchPoll, "👍", "Poll: Dinner?\n1. a\n2. b", OK},
		{"another option changes", lunchPoll, "2️⃣", replace("Pizza", "Curry"), OK},
		{"an option is added", lunchPoll, "2️⃣", lunchPoll + "\n4. Curry", OK},
		{"the last option is removed", lunchPoll, "2️⃣", replace("\n3. Tacos", ""), OK},
		{"spaces and line endings", lunchPoll, "2️⃣", strings.ReplaceAll(lunchPoll, "\n", " \r\n") + "\n", OK},
		{"instructions and files", lunchPoll, "2️⃣", WithFiles(lunchPoll+instructions, "menu.pdf"), OK},
		{"ordinary text", "Pick a number", "2️⃣", "Pick any number", OK},
		{"the chosen option changes", lunchPoll, "2️⃣", replace("Sushi", "Curry"), PollHasVotes},
		{"no variation selector", lunchPoll, "2\u20e3", replace("Sushi", "Curry"), PollHasVotes},
		{"the tenth option", tenOptions, "🔟", tenOptions + "k", PollHasVotes},
		{"the options move up", lunchPoll, "2️⃣", "Poll: Lunch?\n1. Sushi\n2. Tacos", PollHasVotes},
		{"the question changes", lunchPoll, "2️⃣", replace("Lunch", "Dinner"), PollHasVotes},
		{"the poll becomes text", lunchPoll, "2️⃣", replace("1. Pizza\n", ""), PollHasVotes},
		{"text becomes a poll", "Pick a number", "2️⃣", lunchPoll, PollHasVotes},
		{"a reaction becomes a vote", lunchPoll, "4️⃣", lunchPoll + "\n4. Curry", PollHasVotes},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := administeredAt(t, Level13)
			seq := w.send("ada", General, "a draft").Seq
			w.must(dev("ada"), Edit{In: general, Seq: seq, Body: c.before})
			vote := React{In: general, Seq: seq, Emoji: c.reaction}
			edit := Edit{In: general, Seq: seq, Body: c.after}
			w.must(dev("bob"), vote)
			equal(t, "with the reaction", w.do(dev("ada"), edit).Code, c.want)
			vote.Remove = true
			w.must(dev("bob"), vote)
			w.must(dev("ada"), edit)
		})
	}
}

// The rule starts at feature level 13, and an edit that the leader prepared before then cannot bypass it.
func TestVotesAreProtectedFromLevel13(t *testing.T) {
	w := administeredAt(t, Level12)
	seq := w.send("ada", General, lunchPoll).Seq
	w.must(dev("bob"), React{In: general, Seq: seq, Emoji: "1️⃣"})
	w.must(dev("ada"), Edit{In: general, Seq: seq, Body: "Poll: Dinner?\n1. a\n2. b"})
	edit := Edit{In: general, Seq: seq, Body: "closed"}
	early := w.evidence(dev("ada"), edit)
	w.internal(Raise{Level: Level13})
	w.at.Level = Level13
	equal(t, "with early evidence", w.try(dev("ada"), edit, early).Code, Retry)
	w.refused(dev("ada"), edit, PollHasVotes)
	w.must(dev("ada"), Unsend{In: general, Seq: seq})
}

// Rewriting a poll from its parsed content, as the web app's form does, keeps the meaning of every vote.
func FuzzParsePoll(f *testing.F) {
	for _, body := range []string{lunchPoll, "Poll: ", "Poll:  a \r\n1. \n2.  b\tc\n\n[file: x]", "Poll: a\n1. b\n3. c"} {
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body string) {
		poll, _ := ParsePoll(body)
		lines := []string{"Poll: " + poll.Question}
		for i, option := range poll.Options {
			lines = append(lines, fmt.Sprintf("%d. %s", i+1, option))
		}
		equal(t, "ballot", pollChecksumsOf(strings.Join(lines, "\n")), pollChecksumsOf(body))
	})
}

// A copy of a poll does not ask for votes. Other text stays as it is.
func TestCopyOf(t *testing.T) {
	const instructions = "\nTo vote, react with a number, such as 1️⃣. Votes are public."
	for _, c := range []struct{ body, want string }{
		{lunchPoll + instructions, lunchPoll},
		{WithFiles(lunchPoll+instructions, "menu.pdf"), WithFiles(lunchPoll, "menu.pdf")},
		{lunchPoll, lunchPoll},
		{"Lunch?" + instructions, "Lunch?" + instructions},
		{planURL + planPreview, planURL},
	} {
		equal(t, c.body, CopyOf(c.body), c.want)
	}
}
