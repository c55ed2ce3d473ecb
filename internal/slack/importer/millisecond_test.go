package importer

import (
	"strings"
	"testing"

	"parley/core/chat"
)

// An import below level 8 keeps only milliseconds. A dry run says so if an export names a root that is one of several.
func TestAmbiguousRootIsReported(t *testing.T) {
	h := history{{folder: "ops", user: "U1", text: "one"}, {folder: "ops", user: "U2", text: "two", micro: 1},
		{folder: "ops", user: "U1", text: "reply", second: 9, thread: "1000.000001"}}
	cut := func(from, to int) export { return h.export(from, to, func(int) int { return to }, nil) }
	c := newClusterAt(t, chat.Teams)
	c.imports(cut(0, 5), Options{})
	c.apply(0, chat.Raise{Level: chat.NewestLevel})
	const warning = "may appear under the wrong message"
	wantAll(t, c.runs((*Export).DryRun, cut(6, 10), Options{}).shown(), warning)
	if report := c.imports(cut(0, 10), Options{}).shown(); strings.Contains(report, warning) {
		t.Errorf("the whole history gives the warning too:\n%s", report)
	}
	texts, _ := c.readable()
	wantAll(t, texts["#ops"][2], "root 1 ")
}

// Of two messages in one millisecond, Slack has deleted the first, and marks the second as edited. The
// first keeps its text.
func TestEditDoesNotOverwriteADeletedNeighbour(t *testing.T) {
	h := history{{folder: "ops", user: "U1", text: "one"}, {folder: "ops", user: "U1", text: "two more", micro: 1}}
	c := newClusterAt(t, chat.Teams)
	c.imports(h.export(0, 5, func(int) int { return 5 }, nil), Options{})
	c.apply(0, chat.Raise{Level: chat.NewestLevel})
	h[1].text = "two"
	h[1].edits = []int{8}
	c.imports(h[1:].export(0, 10, func(int) int { return 10 }, nil), Options{})
	texts, _ := c.readable()
	wantAll(t, strings.Join(texts["#ops"], ""), "one edited false", "two more edited true")
}

// neighbour is a record in the same millisecond as that of second 1.
func neighbour(user, text string, more ...string) string {
	return strings.Replace(record(1, user, text, more...), `"1.0"`, `"1.000001"`, 1)
}

// Later exports change no other message of a millisecond than the one that they mean, or say that they
// cannot tell which.
func TestNeighboursInAMillisecondStayApart(t *testing.T) {
	const (
		liked = `"reactions":[{"name":"+1","users":["U2"]}]`
		file  = `"files":[{"id":"F1","name":"f"}]`
	)
	third := strings.Replace(neighbour("U1", "c"), "1.000001", "1.000002", 1)
	edit := editForms["original_ts"](9, 1, "changed")
	reply := record(10, "U2", "reply", `"thread_ts":"1.0"`)
	for name, test := range map[string]struct {
		trial export
		here  []chat.Command
		later []export
		want  []string
	}{
		"only the edited one has a note": {
			trial: team(record(1, "U1", "a"), neighbour("U2", "b")),
			later: []export{team(record(1, "U1", "a", liked), neighbour("U2", "b")), team(edit)},
			want:  []string{`"changed"`, `"b"`},
		},
		"one is deleted and one edited": {
			trial: team(record(1, "U1", "a"), neighbour("U1", "b")),
			later: []export{team(neighbour("U1", "changed", newEdit))},
			want:  []string{`"a"`, `"b"`, "1 changed message"},
		},
		"one is deleted and one edited here": {
			trial: team(record(1, "U1", "a"), neighbour("U1", "b")),
			here:  []chat.Command{chat.Edit{In: ops, Seq: 2, Body: "mine"}},
			later: []export{team(neighbour("U1", "b", liked))},
			want:  []string{`"a"` + "\n", "1 changed message"},
		},
		"one is edited here and deleted, and one edited": {
			trial: team(record(1, "U1", "a"), neighbour("U1", "b")),
			here:  []chat.Command{chat.Edit{In: ops, Seq: 1, Body: "mine"}},
			later: []export{team(neighbour("U1", "changed", newEdit))},
			want:  []string{`"mine"`, `"b"`, "1 changed message"},
		},
		"of three, one is deleted and one gets two parts": {
			trial: team(record(1, "U1", "a"), neighbour("U1", "b"), third),
			later: []export{
				team(record(1, "U1", strings.Repeat("word ", 45), newEdit), neighbour("U1", "changed", newEdit)),
			},
			want: []string{`"a"`, `"b"`, `"c"`, "2 changed messages"},
		},
		"a file has no certain message": {
			trial: team(record(1, "U1", "a"), neighbour("U1", "b", file)),
			later: []export{team(neighbour("U1", "changed", newEdit, file)).with("__uploads/F1/f")},
			want:  []string{`"a"` + "\n", "its message cannot be identified"},
		},
		"one of two equal texts is edited here": {
			trial: team(record(1, "U1", "yes"), neighbour("U1", "yes")),
			here:  []chat.Command{chat.Edit{In: ops, Seq: 1, Body: "mine"}},
			later: []export{team(record(1, "U1", "yes"), neighbour("U1", "yes"), reply)},
			want:  []string{`"reply", to 1`},
		},
		"a root has only an edit record": {
			trial: team(record(1, "U1", "a"), neighbour("U1", "b")),
			later: []export{team(edit, reply)},
			want:  []string{"may appear under the wrong message"},
		},
		"a root's neighbour has no text": {
			trial: team(record(1, "U1", "a"), neighbour("U1", "", file)),
			later: []export{team(reply)},
			want:  []string{`"reply", to 1`},
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newClusterAt(t, chat.Teams)
			c.does(1, chat.Signup{Name: "ada"})
			r := c.imports(test.trial, asAda)
			c.apply(0, chat.Raise{Level: chat.NewestLevel})
			c.does(1, test.here...)
			for _, x := range test.later {
				r = c.imports(x, asAda)
			}
			wantAll(t, c.shown()+r.shown()+r.Verdict(), test.want...)
		})
	}
}

// A late match brings no text back that was edited or taken back here, also if Slack has deleted its neighbour.
func TestLateMatchBringsNoNeighbourBack(t *testing.T) {
	direct := func(records ...string) export {
		return team().with("dms.json", `{"id":"D1","members":["U1","U2"]}`).with("D1/1970-01-01.json",
			append(records, record(3, "U2", "fine"))...)
	}
	for i, pair := range [][]string{
		{record(1, "U1", "secret"), neighbour("U1", "b")}, {record(1, "U1", "b"), neighbour("U1", "secret")},
	} {
		bob := chat.Where{Name: "bob"}
		seq := uint64(i + 1)
		for _, change := range []chat.Command{
			chat.Edit{In: bob, Seq: seq, Body: "mine"}, chat.Unsend{In: bob, Seq: seq},
		} {
			c := newClusterAt(t, chat.Teams)
			c.does(1, chat.Signup{Name: "ada"})
			c.imports(direct(pair...), asAda)
			c.apply(0, chat.Raise{Level: chat.NewestLevel})
			c.does(1, change)
			c.does(2, chat.Signup{Name: "robert"})
			c.imports(direct(pair[i]), Options{Matches: []Match{{Slack: "U2", Account: "robert"}}})
			wantAll(t, c.shown(), `robert at 3000: "fine"`)
			wantNone(t, c.shown(), "secret")
		}
	}
}
