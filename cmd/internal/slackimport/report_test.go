package slackimport

import (
	"testing"

	"parley/core/chat"
)

// A canvas counts once, in however many places the export has it. Tabs are named too.
func TestCanvasesAndTabsAreNamedOnce(t *testing.T) {
	x := team(record(1, "U1", "a")).with("ops/attachments/F1-Untitled").with("canvases.json", `{"id":"F2","title":"Handbook"}`).with("channels.json",
		`{"id":"C1","name":"ops","properties":{"canvas":{"file_id":"F1"},"tabs":[{"type":"canvas"},{"type":"files"},{"type":"folder","label":"Links"}]}}`,
		`{"id":"C2","name":"pay","properties":{"canvas":{"file_id":"F3","is_empty":true},"tabs":[{"type":"canvas","data":{"file_id":"F3"}},
			{"type":"canvas","data":{"file_id":"F2"}},{"type":"canvas","label":"Rates"},{"type":"list"}]}}`)
	r := newCluster(t).imports(x, Options{})
	wantAll(t, r.Verdict()+r.shown(), "would lose 3 canvases, 1 list.", `or see "ops/attachments/F1-Untitled"`, `the bookmarks in the tab "Links"`, `the canvas in the tab "Rates"`)
}

// The dry run and the import say that replies stay apart from a first message that comes after them. Their advice works.
func TestLateRootIsNamed(t *testing.T) {
	older, later := team(record(1, "U1", "root")), team(record(2, "U2", "reply", `"thread_ts":"1.0"`))
	afterTrial(t, later, asAda, func(t *testing.T, c *cluster) {
		for _, run := range []way{(*Export).DryRun, (*Export).Import} {
			wantAll(t, c.runs(run, older, asAda).shown(), "1 thread whose replies were imported before", "--with-deleted-rooms", "1 message of other exports")
		}
		c.Operate(t.Context(), chat.DeleteRoom{Room: c.s.ImportSite().Conversations[0].ID, Name: "#ops"})
		c.imports(older, Options{WithDeletedRooms: true})
		c.imports(later, Options{WithDeletedRooms: true})
		wantAll(t, c.shown(), `1 ada at 1000: "root", replies: 1`)
	})
}

// A late match says whose name the messages in rooms keep. Its advice works.
func TestLateMatchNamesTheOldAuthor(t *testing.T) {
	x := team(record(1, "U1", "a"))
	afterTrial(t, x, Options{}, func(t *testing.T, c *cluster) {
		wantAll(t, c.imports(x, asAda).shown()+c.shown(), `keep the author "ada-2 (deleted)"`, "1 ada-2 (deleted) at")
		c.Operate(t.Context(), chat.DeleteRoom{Room: c.s.ImportSite().Conversations[0].ID, Name: "#ops"})
		c.imports(x, Options{WithDeletedRooms: true})
		wantAll(t, c.shown(), "1 ada at")
	})
}

// The report warns of unread counts where late messages follow what people have written.
func TestLateMessagesBehindOwnOnesAreNamed(t *testing.T) {
	afterTrial(t, team(record(1, "U1", "a")), asAda, func(t *testing.T, c *cluster) {
		wantNone(t, c.imports(team(record(2, "U1", "b")), asAda).shown(), "unread count")
		c.does(1, chat.Send{To: "#ops", Body: ownText})
		later := team(record(3, "U1", "c"))
		for _, run := range []way{(*Export).DryRun, (*Export).Import} {
			wantAll(t, c.runs(run, later, asAda).shown(), "#ops: 1 message added behind", "unread count")
		}
		wantNone(t, c.imports(later, asAda).shown(), "unread count")
	})
}
