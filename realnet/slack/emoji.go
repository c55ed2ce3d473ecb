package slack

import (
	"strings"

	"parley/realnet/emoji"
)

// Emoji gives the emoji of a reaction's name, such as clap::skin-tone-2. For a name that a workspace has added it gives
// :name: and false. Several names can have the same emoji.
func Emoji(name string) (string, bool) {
	name, tones, _ := strings.Cut(strings.Trim(name, ":"), "::skin-tone-")
	typed := ":" + name + ":"
	plain := emoji.Typed(typed)
	if plain == typed {
		return typed, false
	}
	// Two people may have two tones, as in handshake::skin-tone-2-5. Parley's names have one.
	if tone, _, _ := strings.Cut(tones, "-"); len(tone) == 1 && "2" <= tone && tone <= "6" {
		return emoji.Typed(typed + ":skin-tone-" + tone + ":"), true
	}
	return plain, true
}

// EmojiName is the reverse of Emoji. It returns an emoji that has no name as it is.
func EmojiName(reaction string) string { return strings.Trim(emoji.Code(reaction), ":") }
