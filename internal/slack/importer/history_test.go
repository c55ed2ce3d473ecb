package importer

import (
	"fmt"
	"strings"
	"testing"

	"parley/core/chat"
)

// board returns a Parley export of the private room #board, which ada owns. access is the rest of the room's "parley"
// object.
func board(members, access string, records ...string) export {
	x := team().with("groups.json", fmt.Sprintf(
		`{"id":"G1","name":"board","members":[%s],"parley":{"name":"#board","owners":["U1"]%s}}`, members, access))
	return x.with("G1/1970-01-01.json", records...)
}

const adaAndBob = `"U1","U2"`

func bobReadsFrom(ts string) string {
	return `,"first_readable":[{"user":"U1","ts":"0.001"},{"user":"U2","ts":"` + ts + `"}]`
}

// wantBoard checks the first message of #board that ada and bob can read.
func (c *cluster) wantBoard(ada, bob uint64) {
	c.t.Helper()
	for name, want := range map[string]uint64{"ada": ada, "bob": bob} {
		uid, _ := c.s.Lookup(name)
		if sum, _ := c.s.Find(uid, chat.Where{Name: "#board"}); sum.First != want {
			c.t.Errorf("%s reads from message %d, want %d", name, sum.First, want)
		}
	}
}

// Members read what they could read in the exported cluster, although a long message shifts the numbers. If the export
// doesn't say, only the owners get the history.
func TestHiddenHistoryStaysHidden(t *testing.T) {
	records := []string{record(1, "U1", strings.Repeat("long ", 60)), record(2, "U1", "b")}
	for access, bob := range map[string]uint64{
		bobReadsFrom("1.0"): 1, bobReadsFrom("2.0"): 3, bobReadsFrom("2.001"): 4, bobReadsFrom("invalid"): 4,
		`,"shared_history":true`: 1, "": 4,
	} {
		x := board(adaAndBob, access, records...)
		for steps := 0; ; steps++ { // also when an import is interrupted
			c := newCluster(t)
			c.stepsLeft = steps
			_, err := c.try(x, Options{})
			c.stepsLeft = -1
			if err != nil {
				c.imports(x, Options{})
			}
			c.wantBoard(1, bob)
			if err == nil {
				break
			}
		}
	}
	wantAll(t, newCluster(t).imports(board(adaAndBob, "", records...), Options{}).shown(), "parley room share board")
}

// A later export shows a new member no message from before they joined.
func TestLaterExportKeepsHistoryHidden(t *testing.T) {
	a := record(1, "U1", "a")
	for ts, bob := range map[string]uint64{"2.0": 2, "3.0": 4} {
		c := newCluster(t)
		c.imports(board(`"U1"`, "", a), Options{})
		later := board(adaAndBob, bobReadsFrom(ts), a, record(2, "U1", "b"), record(3, "U1", "c"))
		for range 2 {
			c.imports(later, Options{})
			c.wantBoard(1, bob)
		}
	}
}

// An import that can't keep messages from a member needs the operator's explicit consent.
func TestLaterExportAsksBeforeExposingHistory(t *testing.T) {
	a := record(1, "U1", "a")
	for name, first := range map[string]export{
		"bob left and returned": board(adaAndBob, bobReadsFrom("1.0"), a),
		"the room is shared":    board(`"U1"`, `,"shared_history":true`, a),
	} {
		c := newCluster(t)
		c.imports(first, Options{})
		var asked Question
		_, err := c.try(board(adaAndBob, bobReadsFrom("3.0"), a, record(2, "U1", "b"), record(3, "U1", "c")),
			Options{Confirm: func(q Question) error {
				asked = q
				return errKilled
			}})
		if err == nil || !asked.NeedsConsent || !strings.Contains(asked.Text, "bob would be able to read") {
			t.Errorf("%s: asked %+v, error %v", name, asked, err)
		}
	}
}

// An imported user gets neither a mention word nor a deleted account's name.
func TestImportAvoidsUnavailableNames(t *testing.T) {
	c := newCluster(t)
	c.does(1, chat.Signup{Name: "ada"})
	ada, _ := c.s.Lookup("ada")
	c.does(0, chat.ByOperator{Seq: 1, Command: chat.DeleteUser{Name: "ada", UID: ada}})
	c.does(0, chat.ByOperator{Seq: 2, Command: chat.Set{Name: "registration", Value: "invite"}})
	x := team()
	x["users.json"] = strings.Replace(x["users.json"], `"bob"`, `"channel"`, 1)
	c.imports(x, Options{})
	wantAll(t, c.shown(), "ada-2: member", "channel-slack: member")
}
