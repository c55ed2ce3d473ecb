package problem

import (
	"fmt"
	"strings"

	"parley/core/chat"
	"parley/internal/terminal/exit"
)

// emojiLimits is the hint that lists the requirements for a custom emoji's image.
var emojiLimits = fmt.Sprintf("an emoji is a PNG, GIF, JPEG or WebP of at most %d KiB and %d×%[2]d pixels",
	chat.MaxEmojiBytes>>10, chat.MaxEmojiSide)

// aboutEmoji adapts s to an error from adding or removing the custom emoji d.Emoji.
func (s errorTemplate) aboutEmoji(code string, d Details) errorTemplate {
	limit, value, _ := strings.Cut(d.Label, "=")
	switch {
	case limit == "standard":
		return errorTemplate{exit.NameTaken, "the name {emoji} belongs to a standard emoji", "choose another name"}
	case limit == "guest":
		return errorTemplate{exit.Refused, "guests cannot add emoji", "ask a member to add it"}
	case limit == "add-emoji":
		return errorTemplate{exit.Refused, "only administrators can add emoji",
			"ask one to add it, or to let members do so: parley settings add-emoji members"}
	case limit == "emoji-file":
		return errorTemplate{exit.Data, "{file} is too large: the limit for an emoji is " + value,
			"make the picture smaller: 128×128 pixels are enough"}
	case limit == "cluster-emoji":
		return errorTemplate{exit.Refused, "the team has reached its limit of " + value + " custom emoji",
			"remove one first: parley emoji remove NAME"}
	case code == string(chat.NotAllowed):
		return errorTemplate{exit.Refused, "only the member who added {emoji} and administrators can remove it",
			"run parley emoji list to see who added it"}
	case code == string(chat.BadEmojiName) && d.Why != nil:
		return errorTemplate{exit.Data, s.text + ": {why}", "choose another name; to add several files, pass their folder"}
	case code == string(chat.BadFile) && d.Why != nil:
		return errorTemplate{exit.Data, "cannot use {file} as an emoji: {why}", emojiLimits}
	}
	return s
}

// OfEmojiUpload is like OfTransfer, for the image of a custom emoji.
func OfEmojiUpload(err error, file, emoji string) error {
	return ofTransfer(err, Details{File: file, Emoji: emoji})
}
