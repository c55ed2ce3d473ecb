package format

import (
	"strings"
	"testing"

	"parley/internal/text/accountname"
)

// A proposal is a name that an account can have, and so is each that follows it.
func TestProposedNames(t *testing.T) {
	for display, want := range map[string][2]string{
		"Zoë Müller":              {"zoe.muller", "zoe.muller2"},
		"Zoe\u0308  Mu\u0308ller": {"zoe.muller", "zoe.muller2"},
		"Dr. Seán O'Brien-Weiß":   {"dr.sean.obrien-weiss", "dr.sean.obrien-weiss2"},
		"Łukasz Søren Đặng":       {"lukasz.soren.dang", "lukasz.soren.dang2"},
		"İpek Işık":               {"ipek.isik", "ipek.isik2"},
		"Ａｄａ 9":                   {"ada.9", "ada10"},
		"山田 Taro":                 {"taro", "taro2"},
		"Иван 2":                  {},
		"山田太郎":                    {},

		strings.Repeat("a", 31) + " b c": {strings.Repeat("a", 31), strings.Repeat("a", 31) + "2"},
		strings.Repeat("é", 40):          {strings.Repeat("e", 32), strings.Repeat("e", 31) + "2"},
	} {
		got := [2]string{accountname.Propose(display)}
		if got[0] != "" {
			got[1] = accountname.Next(got[0])
		}
		if got != want || !IsPersonalName(display) {
			t.Errorf("%q: proposals %q, want %q; a personal name: %t", display, got, want, IsPersonalName(display))
		}
	}
	for _, text := range []string{"", "ada", "#ops", "@ada", "a\x1b[2J", "a\u202eb", "a\xff", strings.Repeat("é", 81)} {
		if IsPersonalName(text) {
			t.Errorf("%q is taken for a personal name", text)
		}
	}
}
