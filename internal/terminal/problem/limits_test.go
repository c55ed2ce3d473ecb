package problem

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/client"
)

// The terminal and the page have words for every limit, and those name its setting.
func TestRefusalsNameTheirLimit(t *testing.T) {
	page, err := os.ReadFile("../../../realnet/web/page/net/refusals.js")
	if err != nil {
		t.Fatal(err)
	}
	byCode := map[string]chat.Code{"max-blocked": chat.TooManyBlocked, "max-logins": "E_RATE"} // these have no label
	settings := chat.DefaultSettings()
	for _, s := range chat.New(settings).DescribeSettings() {
		code := chat.TooManyRooms
		d := Details{Label: s.Name + "=" + s.Value, Room: "#ops", Name: "bob"}
		switch {
		case slices.Contains(settings.Describe(), s):
			continue
		case s.Name == "max-invites", s.Name == "contact", s.Name == "team-name", strings.HasPrefix(s.Name, "backup-"),
			s.Name == "call-url", strings.HasPrefix(s.Name, "push"):
			// its code is that of invites; no limits
			continue
		case byCode[s.Name] != "":
			code = byCode[s.Name]
			d = Details{Why: errors.New("the server says " + s.Name)}
		}
		p := Refusal(session.Rejected, string(code), d)
		if said := p.Text + p.Hint; !strings.Contains(said, s.Name) || strings.Contains(said, "{") ||
			(d.Label != "" && !strings.Contains(p.Text, s.Value)) {
			t.Errorf("%s: %q, hint %q", s.Name, p.Text, p.Hint)
		}
		if code != "E_RATE" && !strings.Contains(string(page), "'"+s.Name+"'") { // there it shows what the server says
			t.Errorf("the page has no words for %s", s.Name)
		}
	}
}

// A code with several causes says the one that holds.
func TestRefusalsSayTheirCause(t *testing.T) {
	for _, c := range []struct {
		result chat.Result
		d      Details
		exit   int
		want   string
	}{
		{chat.Result{Code: chat.TooManyReactions, Label: "max-reactions=50"}, Details{Seq: 3}, 77,
			"50 different reactions (limit max-reactions)"},
		{chat.Result{Code: chat.TooManyReactions, Label: "reactions-in-all=5000"}, Details{Seq: 3}, 77,
			"at most 5000 reactions"},
		{chat.Result{Code: chat.TooManyNames, Label: "old-names=20"}, Details{Room: "#ops"}, 77, "20 former names"},
		{chat.Result{Code: chat.IsReply, Seq: 2}, Details{Name: "#ops", Seq: 5}, 65, "starts at message 2"},
		{chat.Result{Code: chat.TooLarge, Label: "status=140"}, Details{}, 65, "a status can be at most 140 characters long"},
		{chat.Result{Code: chat.BadText, Label: "title=80"}, Details{}, 65, "invalid title"},
		{chat.Result{Code: chat.BadTime, Label: "past"}, Details{}, 65, "this machine's clock"},
		{chat.Result{Code: chat.BadTime, Label: "zone"}, Details{}, 65, "do not recognise this reminder's time zone"},
		{chat.Result{Code: chat.TooManyScheduled, Label: "scheduled-bytes=4096000"}, Details{}, 77,
			"at most 4096000 bytes"},
		{chat.Result{Code: chat.TooLarge, Label: "reminder=4000"}, Details{}, 65, "a reminder can be at most 4000 bytes long"},
		{chat.Result{Code: chat.BadGroup}, Details{Name: "bob,bob"}, 65, "3 to 9"},
		{chat.Result{Code: chat.NotAllowed}, Details{Name: "bob,cy"}, 77, `someone in "bob,cy" does not accept`},
		{chat.Result{Code: chat.NotAllowed}, Details{Name: "bob,cy", Seq: 2}, 77, "only edit or delete your own"},
		{chat.Result{Code: chat.NoSuchUser}, Details{Name: "bob,cy"}, 67, "check the spelling"},
		{chat.Result{Code: chat.BadName}, Details{Room: "#a b"}, 65, `"#a b" is not a valid name; try a-b; a room name has up to 80`},
		{chat.Result{Code: chat.BadName}, Details{Room: "#ärger"}, 65, "invisible characters"},
		{chat.Result{Code: chat.BadName}, Details{Room: "#system"}, 65, "reserved"},
	} {
		p := From(OfOutcome(client.Outcome{Reply: replica.Reply{Class: session.Rejected, Code: string(c.result.Code),
			Result: c.result}}, c.d))
		if said := p.Text + "; " + p.Hint; p.Exit != c.exit || !strings.Contains(said, c.want) ||
			strings.Contains(said, "{") {
			t.Errorf("%s about %+v: exit %d, %s; want %d and %q", c.result.Code, c.d, p.Exit, said, c.exit, c.want)
		}
	}
}
