package emojiname

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/text/markup"
)

var namesOfFiles = map[string]string{
	"partyparrot.gif": "partyparrot", "Party Parrot.v2.GIF": "party_parrot_v2", "logo.png.jpeg": "logo",
	"+1-ish.webp":        "+1-ish",
	"cafe\u0301 (1).png": "café_1", "了解.png": "了解", "README": "readme", "notes.txt": "notes",
	"a__b_.apng": "a__b_", "???.png": "",
	":Tada:.png": "tada", "Ünï, <b>.gif": "ünï_b", "(aux).png": "aux", "(-_-).png": "-_-",
}

func TestOfFile(t *testing.T) {
	for file, want := range namesOfFiles {
		if got := FromFileName(file); got != want {
			t.Errorf("%q gives %q, want %q", file, got, want)
		}
	}
}

func TestCheckNamesTheCause(t *testing.T) {
	for name, want := range map[string]string{
		"o'clock": "<nil>", "नमस्ते": "<nil>", "": "empty", "Party": `has "P"`, "a b": `has " "`,
		"🎉": `has "🎉"`, "cafe\u0301": "composed",
		"a\u3164": "invisible", strings.Repeat("é", 51): "102 bytes",
	} {
		if got := fmt.Sprint(Check(name)); !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q", name, got, want)
		}
	}
}

// A text can show every name that an emoji can have.
func FuzzNamesAreEmojiInTexts(f *testing.F) {
	for _, name := range namesOfFiles {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		if Check(name) != nil {
			return
		}
		code := ":" + name + ":"
		if spans := markup.Parse(code)[0].Spans; len(spans) != 1 || spans[0].Kind != markup.Emoji ||
			spans[0].Text != code {
			t.Errorf("%q is read as %+v", code, spans)
		}
	})
}
