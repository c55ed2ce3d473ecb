package slack

import (
	"strings"

	"parley/realnet/emoji"
)

// Emoji returns the emoji for a Slack reaction name, such as clap::skin-tone-2. For a workspace's custom emoji, it
// returns :name: and false. Several names can map to the same emoji.
func Emoji(name string) (string, bool) {
	name, tones, _ := strings.Cut(strings.Trim(name, ":"), "::skin-tone-")
	typed := ":" + name + ":"
	plain := emoji.Typed(typed)
	if plain == typed {
		return typed, false
	}
	// An emoji of two people may have two skin tones, as in handshake::skin-tone-2-5. Parley's shortcodes support only
	// one.
	if tone, _, _ := strings.Cut(tones, "-"); len(tone) == 1 && "2" <= tone && tone <= "6" {
		return emoji.Typed(typed + ":skin-tone-" + tone + ":"), true
	}
	return plain, true
}

// EmojiName is the inverse of Emoji. It returns an emoji that has no name unchanged.
func EmojiName(reaction string) string { return strings.Trim(emoji.Code(reaction), ":") }
