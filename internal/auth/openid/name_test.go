package openid

import (
	"strings"
	"testing"

	"parley/core/chat"
)

// People recognize the name that is proposed for them, whichever claims their provider sends.
func TestNameFromClaims(t *testing.T) {
	for want, all := range map[string]claimSet{
		"Ada_L":         {"preferred_username": "Ada_L@corp.example", "name": "Ada Lovelace"},
		"ada":           {"preferred_username": `CORP\ada`},
		"jurgen.muller": {"preferred_username": "jürgen.müller"},
		"ivan":          {"preferred_username": "иван7", "name": "Иван", "email": "ivan+chat@example.com"},
		"ivan.kos":      {"preferred_username": "иван.k", "name": "Ivan Kos"},
		"gg":            {"name": "Gus Green", "email": "gg@example.com", "email_verified": true},
		"gus.green":     {"name": "Gus Green", "email": "gg@example.com"},
		"gia.green":     {"given_name": "Gia", "family_name": "Green"},
		"taro":          {"name": "山田 Taro"},
		"":              {"name": "山田太郎"},
	} {
		if got := New(chat.Provider{}).personOf(all).Username; got != want {
			t.Errorf("%v: got %q, want %q", all, got, want)
		}
	}
}

// What a proposal respells or leaves out still reaches the rules that keep leavers out.
func TestAliasesFromClaims(t *testing.T) {
	for want, all := range map[string]claimSet{
		"":              {"preferred_username": "lea", "name": "Lea Berg", "email": "lb@corp", "email_verified": true},
		"lb@corp":       {"preferred_username": "lea", "email": "lb@corp"},
		"o'neil@corp":   {"preferred_username": "o'neil@corp", "email": "o'neil@corp"},
		"jürgen":        {"preferred_username": "jürgen"},
		"lea@corp":      {"email": "lea+new@corp", "email_verified": true},
		"a@corp b@corp": {"upn": "a@corp", "name": "b@corp"},
	} {
		if got := New(chat.Provider{}).personOf(all).Aliases; strings.Join(got, " ") != want {
			t.Errorf("%v: got %q, want %q", all, got, want)
		}
	}
}
