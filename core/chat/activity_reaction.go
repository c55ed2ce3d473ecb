package chat

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
	"parley/core/checksum"
)

// React adds or removes the caller's reaction to a message. It is idempotent.
type React struct {
	In     Where
	Seq    uint64
	Emoji  string // one Unicode emoji, or the :name: of a custom emoji
	Remove bool
}

func (c React) info() Info {
	info := Info{Kind: 23, Name: "react", Level: Teams, From: FromAccounts, Rate: Writing, In: c.In, Seq: c.Seq,
		NeedsMessage: true, NeedsActivity: true}
	if !c.Remove { // an account at its daily limit can still remove reactions
		info.Bytes = len(c.Emoji)
	}
	return info
}

func (c React) fields(v *codec.Visitor) Command {
	c.In.fields(v)
	v.Number(&c.Seq)
	v.Text(&c.Emoji)
	v.Flag(&c.Remove)
	return c
}

func (c React) apply(s *State, x execution) {
	sub, code := s.findWritableMessage(x, c.In, c.Seq)
	isKnown := validEmoji(c.Emoji) || s.files.isCustomReaction(c.Emoji)
	// An emoji already on the message is allowed, even if it was imported or has been removed.
	if code == OK && !isKnown && sub.findReaction(c.Emoji) < 0 {
		code = BadEmoji
	}
	x.out.Result.Code = code
	if code != OK {
		return
	}
	if c.Remove {
		sub.removeReaction(c.Emoji, x.caller().uid)
	} else if x.out.Result = s.addReaction(&sub.activity, c.Emoji, x.caller().uid); x.out.Result.Code != OK {
		return
	}
	s.saveActivity(x, sub)
	if x.out.Activity != nil {
		emitReactionEvents(s, x, sub.view, c)
	}
	x.out.Result = Result{Conversation: sub.thread.id, Seq: c.Seq}
}

// The errors for React.
const (
	// BadEmoji means that a reaction is neither a single emoji of at most 64 bytes nor a custom emoji's `:name:`.
	// Rejected: use a single emoji. `parley emoji list` shows the custom emoji.
	BadEmoji Code = "E_BAD_EMOJI"
	// TooManyReactions means that the message has reached `max-reactions` different emoji, or 5,000 reactions in total.
	// `Result.Label` identifies the limit.
	// Rejected: use an emoji that is already on the message, or wait until someone removes a reaction.
	TooManyReactions Code = "E_TOO_MANY_REACTIONS"
)

const (
	// MaxShownReactors is the maximum length of Reaction.Names, unless the reader asks for all.
	MaxShownReactors = 20
	// MaxTotalReactions caps the reactions on one message. It bounds the size of the row that stores them, regardless
	// of the limits on emoji and members.
	MaxTotalReactions = 5000
	maxReactionBytes  = 64
)

// Reaction is one emoji on a message, as an account sees it.
type Reaction struct {
	Emoji string
	Count int
	Names []string // the first users who reacted, up to MaxShownReactors
	Mine  bool     // the viewer is among the users who reacted
}

// reaction is an emoji and the users who reacted with it, in order. Invariant: by is non-empty and has no duplicates.
type reaction struct {
	emoji    string
	reactors []UID
}

// findReaction returns an index into a.reactions, or -1.
func (a *activity) findReaction(emoji string) int {
	return slices.IndexFunc(a.reactions, func(r reaction) bool { return emojiKey(r.emoji) == emojiKey(emoji) })
}

func (s *State) addReaction(a *activity, emoji string, by UID) Result {
	i := a.findReaction(emoji)
	total := 0
	for _, r := range a.reactions {
		total += len(r.reactors)
	}
	switch {
	case i >= 0 && slices.Contains(a.reactions[i].reactors, by):
	case i < 0 && s.isAtLimit(limitReactions, len(a.reactions)):
		return s.limitError(limitReactions, TooManyReactions)
	case total >= s.sizes.TotalReactions:
		return Result{Code: TooManyReactions, Label: fmt.Sprintf("reactions-in-all=%d", s.sizes.TotalReactions)}
	}
	a.addReaction(emoji, by)
	return Result{}
}

func (a *activity) addReaction(emoji string, by UID) {
	if i := a.findReaction(emoji); i < 0 {
		a.reactions = append(a.reactions, reaction{emoji, []UID{by}})
	} else if !slices.Contains(a.reactions[i].reactors, by) {
		a.reactions[i].reactors = append(a.reactions[i].reactors, by)
	}
}

func (a *activity) removeReaction(emoji string, by UID) {
	if i := a.findReaction(emoji); i >= 0 {
		a.reactions[i].reactors = slices.DeleteFunc(a.reactions[i].reactors, func(uid UID) bool { return uid == by })
		a.reactions = slices.DeleteFunc(a.reactions, func(r reaction) bool { return len(r.reactors) == 0 })
	}
}

// showReactions lists up to maxNames users for each emoji.
func (s *State) showReactions(viewer UID, reactions []reaction, maxNames int) (list []Reaction) {
	for _, r := range reactions {
		shown := Reaction{Emoji: r.emoji, Count: len(r.reactors), Mine: slices.Contains(r.reactors, viewer)}
		for _, uid := range r.reactors[:min(len(r.reactors), maxNames)] {
			shown.Names = append(shown.Names, s.ShownName(uid))
		}
		list = append(list, shown)
	}
	return list
}

func (r *reaction) fields(v *codec.Visitor) {
	v.Text(&r.emoji)
	v.NumberList(&r.reactors)
}

// The code points that modify or combine emoji (Unicode Technical Standard 51).
const (
	emojiStyle      = '\ufe0f'
	zeroWidthJoiner = '\u200d'
	keycap          = '\u20e3'
)

// emojiKey returns the form in which emoji are compared. It drops the variation selector, which only some keyboards
// send.
func emojiKey(emoji string) string { return strings.ReplaceAll(emoji, string(emojiStyle), "") }

// validEmoji reports whether a string has the form of a single emoji. It checks only Unicode blocks, which are stable,
// so it accepts future emoji and also some symbols that are not emoji.
func validEmoji(emoji string) bool {
	if emoji == "" || len(emoji) > maxReactionBytes || !utf8.ValidString(emoji) {
		return false
	}
	if chars.OneOf(emoji[0], "#*0123456789") {
		return emojiKey(emoji[1:]) == string(keycap)
	}
	for part := range strings.SplitSeq(emoji, string(zeroWidthJoiner)) {
		if !isSingleEmoji([]rune(part)) {
			return false
		}
	}
	return true
}

// isSingleEmoji accepts a flag, or a symbol with its style, skin tone and tags.
func isSingleEmoji(runes []rune) bool {
	flagLetter := func(r rune) bool { return 0x1f1e6 <= r && r <= 0x1f1ff }
	if len(runes) == 2 && flagLetter(runes[0]) && flagLetter(runes[1]) {
		return true
	}
	return len(runes) > 0 && emojiSymbols.Has(runes[0]) && !slices.ContainsFunc(runes[1:], func(r rune) bool {
		return !emojiModifiers.Has(r)
	})
}

var (
	emojiSymbols = chars.Ranges{
		{0xa9, 0xa9}, {0xae, 0xae}, {0x203c, 0x203c}, {0x2049, 0x2049}, {0x2122, 0x2122}, {0x2139, 0x2139},
		{0x2190, 0x27bf}, {0x2900, 0x2bff},
		{0x3030, 0x3030}, {0x303d, 0x303d}, {0x3297, 0x3297}, {0x3299, 0x3299}, {0x1f000, 0x1faff},
	}
	emojiModifiers = chars.Ranges{{emojiStyle, emojiStyle}, {0x1f3fb, 0x1f3ff}, {0xe0020, 0xe007f}}
)

// A poll is an ordinary message with a question and a numbered list, and a vote is a number reaction. A vote therefore
// belongs to a position in the list, and an edit could give it another meaning. From feature level 13 on, Apply rejects
// such an edit.
//
// Apply cannot read the text that an edit replaces, so the leader attaches a checksum of each of its options to the log
// entry (core/replica/evidence.go). Using checksums keeps the replaced text out of the log.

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

// CopyOf returns a body for use outside its message, as in a quote or notification. It omits a link preview, and a poll's
// line on how to vote, because a reaction counts only on the original.
func CopyOf(body string) string {
	if poll, _ := ParsePoll(body); poll.Instructions != "" {
		return strings.Replace(body, "\n"+poll.Instructions, "", 1)
	}
	return WithoutPreview(body)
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

// pollChecksums identifies what each vote on a text means. It consists of pollChecksumsPrefix followed, if the text is
// a poll, by a checksum for each option that covers the question and that option. The prefix distinguishes a text that
// is not a poll from one that the leader did not read.
type pollChecksums string

const (
	pollChecksumsPrefix = "b"
	pollChecksumBytes   = 16
)

func pollChecksumsOf(body string) pollChecksums {
	poll, _ := ParsePoll(body)
	b := []byte(pollChecksumsPrefix)
	for _, option := range poll.Options {
		sum := checksum.Of([]byte(poll.Question + "\n" + option)).Bytes()
		b = append(b, sum[:]...)
	}
	return pollChecksums(b)
}

// optionChecksum returns the checksum for the option with index i, or "" if there is no such option.
func (b pollChecksums) optionChecksum(i int) pollChecksums {
	start := len(pollChecksumsPrefix) + i*pollChecksumBytes
	if start+pollChecksumBytes > len(b) {
		return ""
	}
	return b[start : start+pollChecksumBytes]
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
	target := s.newActivityTarget(v, x.evidence)
	before := pollChecksums(x.evidence.Text)
	after := pollChecksumsOf(body)
	for i := range maxPollOptions {
		switch {
		case target.findReaction(voteEmoji(i)) < 0:
		case before == "": // the leader read the message before the feature level was raised
			return Retry
		case before.optionChecksum(i) != after.optionChecksum(i):
			return PollHasVotes
		}
	}
	return OK
}
