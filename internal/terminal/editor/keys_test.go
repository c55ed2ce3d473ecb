package editor

import (
	"strings"
	"testing"
)

// The keys for editing work on every terminal, though each sends something else for them.
func TestKeysOfTerminals(t *testing.T) {
	want := []action{keyHome, keyEnd, keyDelete, keyWordLeft, keyWordRight, keyWordLeft, keyWordRight, keyErase}
	for terminal, sent := range map[string][]string{
		"xterm":         {"\x1b[H", "\x1b[F", "\x1b[3~", "\x1b[1;5D", "\x1b[1;5C", "\x1bb", "\x1bf", "\x7f"},
		"tmux":          {"\x1b[1~", "\x1b[4~", "\x1b[3~", "\x1b[1;5D", "\x1b[1;5C", "\x1b[1;3D", "\x1b[1;3C", "\x7f"},
		"screen":        {"\x1b[1~", "\x1b[4~", "\x1b[3~", "\x1b[1;5D", "\x1b[1;5C", "\x1bb", "\x1bf", "\x7f"},
		"rxvt":          {"\x1b[7~", "\x1b[8~", "\x1b[3~", "\x1bOd", "\x1bOc", "\x1b\x1b[D", "\x1b\x1b[C", "\x7f"},
		"Linux console": {"\x1b[1~", "\x1b[4~", "\x1b[3~", "\x1b[1;5D", "\x1b[1;5C", "\x1bb", "\x1bf", "\x7f"},
		"PuTTY":         {"\x1b[1~", "\x1b[4~", "\x1b[3~", "\x1bOD", "\x1bOC", "\x1b\x1b[D", "\x1b\x1b[C", "\x08"},
		"keypad":        {"\x1bOH", "\x1bOF", "\x1b[3~", "\x1b[5D", "\x1b[5C", "\x1bb", "\x1bf", "\x08"},
	} {
		for i, s := range sent {
			r := keyReader{charset: &charset{}}
			if got := r.feed([]byte(s)); len(got) != 1 || got[0].does != want[i] || len(r.held) > 0 {
				t.Errorf("%s sends %q: %v, want action %d", terminal, s, got, want[i])
			}
		}
	}
}

// Escape, sequences that mean nothing here and sequences that are cut take no text with them.
func TestKeysLoseNoText(t *testing.T) {
	for _, c := range []struct{ name, chunks, want string }{
		{"Escape, then text", "\x1b|beer", "beer"},
		{"Escape and a letter", "\x1bhi", "hi"},
		{"a function key", "a\x1b[15~b", "ab"},
		{"F1 on the Linux console", "a\x1b[[Ab", "ab"},
		{"Escape, then text that looks like a sequence", "\x1b|[|x", "[x"},
		{"a cut sequence", "\x1b[1;\x1b[15~é", "é"},
		{"a character in pieces", "\xe4|\xb8|\x96", "世"},
		{"carriage return and line feed within a paste", "\x1b[200~a\r|\nb\x1b[20|1~", "a\nb"},
		{"line ends of Unicode", "\x1b[200~a\u2028b\x1b[201~", "a\nb"},
	} {
		r := keyReader{charset: &charset{}}
		got := ""
		for chunk := range strings.SplitSeq(c.chunks, "|") {
			for _, k := range r.feed([]byte(chunk)) {
				got += k.text
			}
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

// What is typed in another character set arrives as it was meant, and is shown so, if the environment
// names the set.
func TestKeysCharset(t *testing.T) {
	for _, c := range []struct{ locale, typed, want string }{
		{"en_US.UTF-8", "r\u00e9sum\u00e9", "résumé"},
		{"en_US.ISO-8859-1", "r\xe9sum\xe9", "résumé"},
		{"de_DE.iso885915@euro", "5 \xa4", "5 €"},
		{"ru_RU.KOI8-R", "\xf0\xd2\xc9\xd7\xc5\xd4", "Привет"},
		{"en_US.CP1252", "\x80", "€"},
	} {
		r := keyReader{charset: newCharset(func(name string) string {
			return map[string]string{"LANG": c.locale}[name]
		})}
		keys := r.feed([]byte(c.typed))
		if len(keys) != 1 || keys[0].text != c.want {
			t.Errorf("%s: %q gives %v, want %q", c.locale, c.typed, keys, c.want)
		}
		if back := string(r.charset.encode([]byte(c.want))); back != c.typed {
			t.Errorf("%s: %q is shown as %q, want %q", c.locale, c.want, back, c.typed)
		}
	}
}
