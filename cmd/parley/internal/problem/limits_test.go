package problem

import (
	"errors"
	"os"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/session"
)

// The terminal and the page have words for every limit, and those name its setting.
func TestRefusalsNameTheirLimit(t *testing.T) {
	page, err := os.ReadFile("../../../../realnet/web/page/refusals.js")
	if err != nil {
		t.Fatal(err)
	}
	byCode := map[string]chat.Code{"max-blocked": chat.TooManyBlocked, "max-logins": "E_RATE"} // these have no label
	settings := chat.DefaultSettings()
	for _, s := range chat.New(settings).DescribeSettings()[len(settings.Describe()):] {
		code, d := chat.TooManyRooms, Details{Label: s.Name + "=" + s.Value, Room: "#ops", Name: "bob"}
		switch {
		case s.Name == "max-invites", s.Name == "contact": // its code is that of invites; no limit
			continue
		case byCode[s.Name] != "":
			code, d = byCode[s.Name], Details{Why: errors.New("the server says " + s.Name)}
		}
		p := Refusal(session.Rejected, string(code), d)
		if said := p.Text + p.Hint; !strings.Contains(said, s.Name) || strings.Contains(said, "{") || d.Label != "" && !strings.Contains(p.Text, s.Value) {
			t.Errorf("%s: %q, hint %q", s.Name, p.Text, p.Hint)
		}
		if code != "E_RATE" && !strings.Contains(string(page), "'"+s.Name+"'") { // there it shows what the server says
			t.Errorf("the page has no words for %s", s.Name)
		}
	}
}
