package chat

import (
	"fmt"
	"strings"

	"parley/core/checksum"
)

// A poll is an ordinary message with a question and a numbered list, and a vote is a number reaction. A vote therefore
// belongs to a position in the list, and an edit could give it another meaning. From feature level 13 on, Apply rejects
// such an edit.
//
// Apply cannot read the text that an edit replaces, so the leader passes that text's ballot as evidence
// (core/replica/evidence.go). A ballot consists of checksums, which keeps the replaced text out of the log.

// PollHasVotes means that an edit would change the meaning of a vote. While a message has a number reaction such as
// 2️⃣, an edit cannot change the poll's question, or add, change or remove the option with that number.
// Rejected: keep the question and the options that have votes, or post a new poll.
const PollHasVotes Code = "E_POLL_HAS_VOTES"

// Poll is the content of a poll's text. The web app parses the same format in parts/rich/poll.js.
type Poll struct {
	Question string
	Options  []string
	// Instructions is the optional last line, which explains how to vote.
	Instructions string
}

const maxPollOptions = 10

// ParsePoll reports whether a message body is a poll. It ignores the lines that name attachments, and collapses spaces.
func ParsePoll(body string) (Poll, bool) {
	text, isPoll := strings.CutPrefix(body, "Poll: ")
	if !isPoll {
		return Poll{}, false
	}
	question, list, _ := strings.Cut(text, "\n")
	poll := Poll{Question: collapseSpaces(question)}
	lines := strings.Split(list, "\n")
	for len(lines) > 0 && isPollTrailer(lines[len(lines)-1]) {
		lines = lines[:len(lines)-1]
	}
	if n := len(lines); n > 0 && isPollInstructions(collapseSpaces(lines[n-1])) {
		poll.Instructions = lines[n-1]
		lines = lines[:n-1]
	}
	if len(lines) < 2 || len(lines) > maxPollOptions {
		return Poll{}, false
	}
	for i, line := range lines {
		option, isNumbered := strings.CutPrefix(line, fmt.Sprintf("%d. ", i+1))
		if !isNumbered {
			return Poll{}, false
		}
		poll.Options = append(poll.Options, collapseSpaces(option))
	}
	return poll, true
}

// isPollTrailer reports whether a line is blank or names an attachment.
func isPollTrailer(line string) bool {
	return collapseSpaces(line) == "" || strings.HasPrefix(line, "[file: ")
}

func isPollInstructions(line string) bool {
	return line == "To vote, react with a number, such as 1\ufe0f\u20e3. Votes are public." ||
		line == "To vote, react with one number, such as 1\ufe0f\u20e3. Votes are public."
}

func collapseSpaces(text string) string {
	return strings.Join(strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || r == '\t' || r == '\r' }), " ")
}

// A ballot records what each vote on a text means. It consists of ballotMark and, if the text is a poll, one checksum
// of the question and the option for each option. The mark distinguishes any other text from missing evidence.
type ballot string

const (
	ballotMark       = "b"
	ballotEntryBytes = 16
)

func ballotOf(body string) ballot {
	poll, _ := ParsePoll(body)
	b := []byte(ballotMark)
	for _, option := range poll.Options {
		sum := checksum.Of([]byte(poll.Question + "\n" + option)).Bytes()
		b = append(b, sum[:]...)
	}
	return ballot(b)
}

// meaning returns the checksum for the option with index i, or "" if there is no such option.
func (b ballot) meaning(i int) ballot {
	start := len(ballotMark) + i*ballotEntryBytes
	if start+ballotEntryBytes > len(b) {
		return ""
	}
	return b[start : start+ballotEntryBytes]
}

// voteEmoji returns the reaction that votes for the option with index i.
func voteEmoji(i int) string {
	if i == maxPollOptions-1 {
		return "🔟"
	}
	return fmt.Sprintf("%d%c", i+1, keycap)
}

// refuseChangedVotes returns an error code if replacing a message's text with body would change what one of its number
// reactions means. That includes turning a reaction into a vote.
func (s *State) refuseChangedVotes(x execution, v view, body string) Code {
	if x.at.Level < levelPolls {
		return OK
	}
	target := s.targetFromEvidence(v, x.evidence)
	before := ballot(x.evidence.Text)
	after := ballotOf(body)
	for i := range maxPollOptions {
		switch {
		case target.findReaction(voteEmoji(i)) < 0:
		case before == "": // the leader read the message before the feature level was raised
			return Retry
		case before.meaning(i) != after.meaning(i):
			return PollHasVotes
		}
	}
	return OK
}
