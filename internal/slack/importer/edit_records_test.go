package importer

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"parley/core/chat"
)

// editForms make the record of ada's edit, at one second, of her message of another.
var editForms = map[string]func(at, of int, text string) string{
	"message": func(at, of int, text string) string {
		return record(at, "", "", `"subtype":"message_changed","message":`+record(of, "U1", text))
	},
	"original": func(at, of int, text string) string {
		return record(at, "U1", text, `"subtype":"message_changed","original":`+record(of, "U1", "before"))
	},
	"original_ts": func(at, of int, text string) string {
		return record(at, "U1", text, fmt.Sprintf(`"subtype":"message_changed","original_ts":"%d.0"`, of))
	},
}

// An adjoining export edits earlier messages, also with kills. Reactions, files, newer edits and changes in Parley
// stay, and an edit makes no message.
func TestEditRecordsReachEarlierMessages(t *testing.T) {
	trial := team(record(1, "U1", "a", `"reactions":[{"name":"+1","users":["U2"]}]`),
		record(2, "U1", "b", `"files":[{"id":"F1","name":"f"},{"id":"F2","name":"g"}]`),
		record(3, "U1", "c"), record(4, "U1", "d"), record(5, "U1", "same"), record(6, "U1", "e", `"thread_ts":"5.0"`)).
		with("__uploads/F1/f")
	for name, edit := range editForms {
		later := team(edit(21, 1, "a3"), edit(20, 1, "unwanted"), edit(22, 2, "b2"), edit(23, 3, "unwanted"),
			edit(24, 4, "unwanted"), edit(25, 5, "same"),
			edit(26, 6, strings.Repeat("word ", 40)+"end"), edit(27, 7, "unwanted"), edit(28, 8, "unwanted"),
			record(30, "U2", "reply", `"thread_ts":"1.0"`), record(31, "U2", "orphan", `"thread_ts":"8.0"`))
		t.Run(name, func(t *testing.T) {
			afterTrial(t, trial, asAda, func(t *testing.T, c *cluster) {
				c.does(1, chat.Edit{In: ops, Seq: 3, Body: "mine"}, chat.Unsend{In: ops, Seq: 4})
				wantAll(t, c.runs((*Export).Verify, later, asAda).Verdict(), "2 messages, 3 changed messages.")
				for steps, err := 0, errKilled; errors.Is(err, errKilled); steps++ {
					c.stepsLeft = steps
					_, err = c.try(later, asAda)
				}
				c.stepsLeft = -1
				after := c.shown()
				wantAll(t, after, `1000: "a3", edited, replies: 1, 👍[bob]`,
					`"b2\n[file: g]\n[file: f]", bytes [], edited`, `"mine"`, `"same", replies: 1`,
					`7 ada at 6000: "end", edited, to 6`, `"reply", to 1`, `"orphan"`)
				wantNone(t, after, "unwanted", "at 7000")
				for _, x := range []export{later, trial, team(edit(20, 1, "unwanted"))} {
					if r := c.imports(x, asAda); c.shown() != after ||
						strings.Contains(r.Verdict(), "changed message") {
						t.Error(r.shown(), c.shown())
					}
				}
			})
		})
	}
}

// An import below level 8 does not tell messages of one millisecond apart. An edit of one changes none,
// and counts as lost.
func TestAmbiguousEditRecordIsReported(t *testing.T) {
	c := newClusterAt(t, chat.Teams)
	c.imports(team(record(1, "U1", "a"), `{"ts":"1.000001","user":"U1","text":"b"}`), Options{})
	c.apply(0, chat.Raise{Level: chat.NewestLevel})
	r := c.imports(team(record(9, "U1", "b2", `"subtype":"message_changed","original_ts":"1.000001"`)), Options{})
	wantAll(t, r.Verdict()+c.shown(), "1 changed message", `"a"`, `"b"`)
}
