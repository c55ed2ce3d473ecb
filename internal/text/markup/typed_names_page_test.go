//go:build slow || nightly

package markup

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"parley/core/chat"
	"parley/internal/testing/mentiontest"
)

func inPage(t testing.TB) client {
	var read func(string, string, [][2]string, []string) []string
	pageFunction(t, &read, `(text, earlier, team, userGroups) => {
		const names = typedNames(text, team.map((p) => ({name: p[0], displayName: p[1]})), earlier, userGroups);
		const told = names.filter((n) => !n.account || !n.fits.length).map((n) => n.typed + '?' + n.fits.map((p) => p.name));
		return [names.reduceRight(withAccount, text), told.join(' ')];
	}`)
	return func(text, earlier string) []string {
		return read(text, earlier, mentiontest.Team, mentiontest.UserGroups)
	}
}

// The web app resolves typed names as the terminal does.
func TestPageTypedNames(t *testing.T) { checkTypedNames(t, inPage(t)) }

// The page and the servers agree on each character that may follow a name.
func TestPageKnowsLatinLetters(t *testing.T) {
	var continuesWord func(string) bool
	pageFunction(t, &continuesWord, "continuesWord")
	for r := range rune(0x10100) {
		if got := continuesWord(string(r)); got != chat.ContinuesWord(string(r)) {
			t.Errorf("%U: the page says %t", r, got)
		}
	}
}

// The terminal and the page read any mix of names and marks in the same way.
func FuzzTypedNames(f *testing.F) {
	f.Add("@", []byte{3, 0, 4, 6})
	all := append(strings.Fields("＠ @ jo João 田中 愛子 さん Иван Ольга 王伟 please here dev Dev Patel \u0301"), words...)
	page := inPage(f)
	f.Fuzz(func(t *testing.T, text string, more []byte) {
		for _, b := range more {
			text += all[int(b)%len(all)]
		}
		if got := atTerminal(text, ""); utf8.ValidString(text) && !slices.Equal(got, page(text, "")) {
			t.Errorf("%q: the terminal has %q, the page %q", text, got, page(text, ""))
		}
	})
}
