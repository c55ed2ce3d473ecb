package password

import (
	"slices"
	"testing"
)

// What looks the same has one canonical form, and what looks different does not.
func TestCanonical(t *testing.T) {
	for want, same := range map[string][]string{
		"café au lait": {"cafe\u0301 au lait", "café\u00a0au\u3000lait", "\ufeffcafé au lait\r\n",
			"ca\u00adfe\u200b\u0301 au lait\u200e"},
		"Pass1!":       {"Ｐａｓｓ１！"},
		`it's "a"--b-`: {"it’s “a”—b‑", "it‘s „a“--b–"},
		"한ガ❤":          {"\u1112\u1161\u11abｶﾞ❤\ufe0f"},
	} {
		for _, typed := range append(same, want) {
			if got := Canonical(typed); got != want {
				t.Errorf("%+q is %+q, want %+q", typed, got, want)
			}
		}
	}
	for _, pair := range [][2]string{
		{"a", "A"}, {"e", "é"}, {"a", "a "}, {"a", " a"}, {"a b", "a  b"}, {"a", "а"}, {"\u200b", "\u200c"},
	} {
		if Canonical(pair[0]) == Canonical(pair[1]) {
			t.Errorf("%+q are one password", pair)
		}
	}
}

// Neither separate accents, invisible characters nor ligatures help a password to its minimum length.
func TestLength(t *testing.T) {
	for typed, want := range map[string]int{"": 0, "abc": 3, "e\u0301": 1, "\ufeffa\u200b\r\n": 1, "ﷺ": 1} {
		if got := Length(typed); got != want {
			t.Errorf("%+q has %d characters, want %d", typed, got, want)
		}
	}
}

// A guess costs at most five hashes. The password as typed is among them, and the canonical form comes first.
func FuzzForms(f *testing.F) {
	f.Add("\ufeffé e\u0301\u00a0’\n")
	f.Fuzz(func(t *testing.T, typed string) {
		if forms := Forms(typed); len(forms) > 5 || forms[0] != Canonical(typed) || !slices.Contains(forms, typed) {
			t.Errorf("%+q has the forms %+q", typed, forms)
		}
	})
}
