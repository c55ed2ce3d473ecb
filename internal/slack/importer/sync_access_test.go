package importer

import (
	"strings"
	"testing"

	"parley/core/chat"
)

// A room is archived and an account is suspended as in Slack. Only a newer export undoes that.
func TestNewerExportReopensAndResumes(t *testing.T) {
	closed := team(record(2, "U1", "b")).with("channels.json",
		`{"id":"C1","name":"ops","is_archived":true,"members":[]}`)
	closed["users.json"] = strings.Replace(closed["users.json"], `"bob"`, `"bob","deleted":true`, 1)
	afterTrial(t, team(record(1, "U1", "a")), asAda, func(t *testing.T, c *cluster) {
		for _, x := range []export{closed, team(record(2, "U1", "b"))} {
			c.imports(x, asAda)
			wantAll(t, c.shown(), "#ops [ada bob], archived", "bob: member, suspended", `2000: "b"`)
		}
		c.imports(team(record(3, "U1", "c")), asAda)
		wantAll(t, c.imports(closed, asAda).shown(), "bob is deactivated in this older export, and stays active")
		wantNone(t, c.shown(), "archived", "suspended")
	})
}

// A late match imports a direct conversation again, without what the partner has taken back or edited.
func TestLateMatchBringsNothingBack(t *testing.T) {
	x := team().with("dms.json", `{"id":"D1","members":["U1","U2"]}`).
		with("D1/1970-01-01.json", record(1, "U1", "regret"), record(2, "U1", "typo"), record(3, "U2", "fine"))
	afterTrial(t, x, asAda, func(t *testing.T, c *cluster) {
		bob := chat.Where{Name: "bob"}
		c.does(1, chat.Unsend{In: bob, Seq: 1}, chat.Edit{In: bob, Seq: 2, Body: "mine"})
		c.does(2, chat.Signup{Name: "robert"})
		c.imports(x, Options{Matches: []Match{{Slack: "U2", Account: "robert"}}})
		wantAll(t, c.shown(), `1 robert at 3000: "fine"`)
		wantNone(t, c.shown(), "regret", "typo")
	})
}
