package emoji

import (
	"slices"
	"testing"
	"unicode/utf8"

	source "github.com/kyokomi/emoji/v2"

	"parley/core/chat"
)

// The chat takes every emoji that has a name as a reaction, also with each skin tone that it can have.
func TestEveryEmojiIsAReaction(t *testing.T) {
	s := chat.New(chat.DefaultSettings())
	at := chat.Stamp{Level: chat.NewestLevel}
	device := chat.DeviceID{1}
	apply := func(cmd chat.Command, ev chat.Evidence) (out chat.Outcome) {
		at.Index++
		s.Apply(at, device, cmd, ev, &out)
		return out
	}
	apply(chat.Signup{Name: "ada"}, chat.Evidence{})
	said := apply(chat.Send{To: "ada", Body: "hi"}, chat.Evidence{}).Message
	all := map[string]string{}
	for code, emoji := range source.CodeMap() {
		all[emoji] = code
	}
	for name, emoji := range loadTable().byName {
		all[emoji] = name
		if first, _ := utf8.DecodeRuneInString(emoji); slices.Contains(loadTable().toneBases, first) {
			for tone := 2; tone <= 6; tone++ {
				all[lookUp(name, tone)] = name + " with a skin tone"
			}
		}
	}
	for emoji, name := range all {
		if code := apply(
			chat.React{In: chat.Where{Name: "ada"}, Seq: 1, Emoji: emoji}, chat.Evidence{Message: said},
		).Result.Code; code != chat.OK {
			t.Errorf("%s, %+q: %s", name, emoji, code)
		}
	}
}
