package chatfuzz

import (
	"fmt"

	"parley/core/chat"
	"parley/sim/internal/chatmodel"
)

// pollText returns one of a few similar polls, so that an edit often keeps some options. Sometimes it returns an
// ordinary text.
func (c *fuzzer) pollText(question string) string {
	if c.oneIn(8) {
		return c.uniqueText()
	}
	options := []string{pick(c, "tea", "tea", "milk"), pick(c, "rice", "soup"), "cake"}
	return chatmodel.PollText(question+pick(c, "", "", "", "?"), options[:pick(c, 2, 3)]...)
}

// editPoll edits a poll while people vote in it. It often sends an edit, a vote and another edit without waiting, so
// that the leader reads the text for the second edit before it has applied the first.
func (c *fuzzer) editPoll() {
	writer, reader := c.twoUsers()
	seq := c.sendTexts(writer, reader, 1)
	question := fmt.Sprint("c", c.nextSerial())
	edit := func() {
		c.sendAs(writer, chat.Edit{In: chat.Where{Name: reader}, Seq: seq, Body: c.pollText(question)})
	}
	for range 4 {
		voter := writer
		partner := reader
		if c.oneIn(2) {
			voter, partner = partner, voter
		}
		vote := chat.React{In: chat.Where{Name: partner}, Seq: seq, Emoji: pick(c, chatmodel.VoteEmoji()...)}
		edit()
		c.sendAs(voter, vote)
		edit()
		vote.Remove = !c.oneIn(3)
		c.sendAs(voter, vote)
		c.commitRound()
	}
}
