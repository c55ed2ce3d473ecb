package chat

import (
	"strings"
	"testing"
)

// A disarmed text mentions nobody, wherever it is cut. A text that mentions nobody keeps its characters.
func FuzzDisarm(f *testing.F) {
	for _, text := range []string{
		"@acme/widgets a@ada @adam @adaé", "@ada @ada. @@ada @ada@ada @ada-@ada", "@ada `@ada and` ```\n@ada\n``` end",
		"[@ada](https://a.example/@ada) www.a.example/@ada", "@adamant is no name", "@ada`@ada`é@ada", "@www.a/@ada",
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var literals []int
		for at := range len(text) {
			if text[at] == '@' {
				literals = append(literals, at)
			}
		}
		for most := range min(3*len(text), 200) {
			got := EscapeMentions(text, literals, most, func(name string) bool { return strings.EqualFold(name, "ada") })
			cut := TruncateText(text, most)
			isArmed := Mentions(got, "ada") || mentionsAt(Upkeep, got, "ada")
			if len(got) > most || isArmed || (!mentionsAt(Upkeep, cut, "ada") && got != cut) {
				t.Errorf("%q in %d bytes is %q", text, most, got)
			}
		}
	})
}
