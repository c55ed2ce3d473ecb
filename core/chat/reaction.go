package chat

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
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
	sub, code := s.findWritableTarget(x, c.In, c.Seq)
	isKnown := validEmoji(c.Emoji) || s.files.emoji.hasReaction(c.Emoji)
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
	emoji string
	by    []UID
}

// findReaction returns an index into a.reactions, or -1.
func (a *activity) findReaction(emoji string) int {
	return slices.IndexFunc(a.reactions, func(r reaction) bool { return emojiKey(r.emoji) == emojiKey(emoji) })
}

func (s *State) addReaction(a *activity, emoji string, by UID) Result {
	i := a.findReaction(emoji)
	total := 0
	for _, r := range a.reactions {
		total += len(r.by)
	}
	switch {
	case i >= 0 && slices.Contains(a.reactions[i].by, by):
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
	} else if !slices.Contains(a.reactions[i].by, by) {
		a.reactions[i].by = append(a.reactions[i].by, by)
	}
}

func (a *activity) removeReaction(emoji string, by UID) {
	if i := a.findReaction(emoji); i >= 0 {
		a.reactions[i].by = slices.DeleteFunc(a.reactions[i].by, func(uid UID) bool { return uid == by })
		a.reactions = slices.DeleteFunc(a.reactions, func(r reaction) bool { return len(r.by) == 0 })
	}
}

// showReactions lists up to maxNames users for each emoji.
func (s *State) showReactions(viewer UID, reactions []reaction, maxNames int) (list []Reaction) {
	for _, r := range reactions {
		shown := Reaction{Emoji: r.emoji, Count: len(r.by), Mine: slices.Contains(r.by, viewer)}
		for _, uid := range r.by[:min(len(r.by), maxNames)] {
			shown.Names = append(shown.Names, s.ShownName(uid))
		}
		list = append(list, shown)
	}
	return list
}

func (r *reaction) fields(v *codec.Visitor) {
	v.Text(&r.emoji)
	v.NumberList(&r.by)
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
