package accountname

import (
	"strings"
	"testing"

	"parley/core/chat"
)

var samples = []string{"Zoë Müller", "Dr. Seán O'Brien-Weiß", "ada_l (ops)", "İpek Işık", "Ａｄａ 9", "山田 Taro", "Иван 2",
	"ßæœøđðþłıħəŋ ẞÆŒØĐÐÞŁĦƏŊ", "R&D/ops,-x-", "a@b", "bond 007", "a 12345678901", strings.Repeat("é", 40),
	strings.Repeat("a", 31) + " b"}

// An import spells names as the released versions do.
func TestImportKeepsItsSpelling(t *testing.T) {
	for text, want := range map[string]string{
		"Ada_L": "Ada_L", "Zoë Müller": "zoe-muller", "o'brien.": "o-brien.", "иван7": "7", "Þór": "or", "иван": "box",
	} {
		if got := Choose(Imported, text, "box"); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}

// Whatever the text, a proposal has the form of a name. One that is reserved gets a number, like one that is taken.
func FuzzProposal(f *testing.F) {
	for _, text := range samples {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, name := range []string{Propose(text), Imported(text), ForPerson(Mailbox(text), text)} {
			if name != "" && !chat.ValidName(name) && !chat.ValidName(name+"2") {
				t.Errorf("%q becomes %q", text, name)
			}
		}
	})
}
