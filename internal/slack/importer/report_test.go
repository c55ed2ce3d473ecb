package importer

import (
	"testing"

	"parley/core/chat"
)

// A canvas counts once, in however many places the export has it. Tabs are named too.
func TestCanvasesAndTabsAreNamedOnce(t *testing.T) {
	x := team(record(1, "U1", "a")).with("ops/attachments/F1-Untitled").with("canvases.json",
		`{"id":"F2","title":"Handbook"}`).with("channels.json",
		`{"id":"C1","name":"ops","properties":{"canvas":{"file_id":"F1"},"tabs":[{"type":"canvas"},{"type":"files"},{"type":"folder","label":"Links"}]}}`,
		`{"id":"C2","name":"pay","properties":{"canvas":{"file_id":"F3","is_empty":true},"tabs":[{"type":"canvas","data":{"file_id":"F3"}},
			{"type":"canvas","data":{"file_id":"F2"}},{"type":"canvas","label":"Rates"},{"type":"list"}]}}`)
	r := newCluster(t).imports(x, Options{})
	wantAll(t, r.Verdict()+r.shown(), "would lose 3 canvases, 1 list.", `or see "ops/attachments/F1-Untitled"`,
		`the bookmarks in the tab "Links"`, `the canvas in the tab "Rates"`)
}

// The dry run and the import say that replies stay apart from a first message that comes after them.
// Their advice works.
func TestLateRootIsNamed(t *testing.T) {
	older := team(record(1, "U1", "root"))
	later := team(record(2, "U2", "reply", `"thread_ts":"1.0"`))
	afterTrial(t, later, asAda, func(t *testing.T, c *cluster) {
		for _, run := range []way{(*Export).DryRun, (*Export).Import} {
			wantAll(t, c.runs(run, older, asAda).shown(), "1 thread whose replies were imported before",
				"--with-deleted-rooms", "1 message kept from other exports")
		}
		_, _ = c.Operate(t.Context(), chat.DeleteRoom{Room: c.s.Imports().ImportSite().Conversations[0].ID, Name: "#ops"})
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
		_, _ = c.Operate(t.Context(), chat.DeleteRoom{Room: c.s.Imports().ImportSite().Conversations[0].ID, Name: "#ops"})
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
			wantAll(t, c.runs(run, later, asAda).shown(), "#ops: 1 message added after", "unread count")
		}
		wantNone(t, c.imports(later, asAda).shown(), "unread count")
	})
}

// An entry that holds nothing is no loss, in whichever file and form. One that holds anything is.
func TestBlankEntriesAreNoLoss(t *testing.T) {
	for text, lost := range map[string]int{
		"[\n\"\"\n]": 0, `[null, {}, [], " "]`: 0, `[{"id":"","size":0,"shares":[{}]}]`: 0, ``: 0, `{}`: 0, `""`: 0,
		`["", {"id":"F1"}]`: 1, `["F1"]`: 1, `[{"lines":["hello"]}]`: 1, `["`: 1,
	} {
		for _, name := range []string{"canvases.json", "lists.json", "huddle_transcripts.json"} {
			x := team(record(1, "U1", "a"), `""`)
			x[name] = text
			if r := newCluster(t).imports(x, Options{}); len(r.Lost) != lost {
				t.Errorf("%s with %s: %s", name, text, r.Verdict())
			}
		}
	}
}

// Verify advises an import only if that would add something.
func TestAdviceFitsTheLosses(t *testing.T) {
	c := newCluster(t)
	x := team(record(1, "U1", "a")).with("canvases.json", `{"id":"F2","title":"Handbook"}`)
	wantAll(t, c.runs((*Export).Verify, x, Options{}).Advice(), "without --verify")
	c.imports(x, Options{})
	wantAll(t, c.runs((*Export).Verify, x, Options{}).Advice(), "save it from Slack")
	x = team(record(2, "U1", "b", `"files":[{"id":"F1","name":"a.txt","url_private":"https://files.slack.com/a"}]`))
	c.imports(x, Options{})
	wantAll(t, c.runs((*Export).Verify, x, Options{}).Advice(), "--download-files")
}

// What retention had erased before a room was restored does not come back with an export.
func TestExpiredMessagesStayOutOfACopy(t *testing.T) {
	c := newCluster(t)
	c.imports(team(record(2, "U1", "kept")), Options{})
	site := c.s.Imports().ImportSite()
	for _, note := range NotesOfCopy(site, site.Conversations[0].ID, site.Conversations[0].ID, nil, 1) {
		_, _ = c.Operate(t.Context(), note)
	}
	c.imports(team(record(1, "U1", "expired"), record(2, "U1", "kept"), record(3, "U1", "later")), Options{})
	wantAll(t, c.shown(), `2 ada at 3000: "later"`)
}

// A copy of a copy keeps the note, and what people have done.
func FuzzNoteOfCopy(f *testing.F) {
	f.Add((&messageNote{ts: 1, parts: 1}).encode(), true)
	f.Add("", false)
	f.Fuzz(func(t *testing.T, note string, touched bool) {
		original := chat.ImportedMessage{Note: note, Touched: touched, Basis: chat.ImportBasis{Revised: true}}
		copied := chat.ImportedMessage{Note: NoteOfCopy(&chat.ImportedMessage{Note: NoteOfCopy(&original)})}
		if was, is := newStoredMessage(&original), newStoredMessage(&copied); is.Note != was.Note || is.Touched != was.Touched ||
			!is.isRevised() {
			t.Errorf("%+v has become %+v", was, is)
		}
	})
}

// After a rename in Slack, the report says that an account or room keeps its name, even if that name looks like a
// substitute for one that was taken.
func TestRenameIsNotReportedAsATakenName(t *testing.T) {
	named := func(user, room string, second int) export {
		return channel(room, second).with("users.json", `{"id":"U1","team_id":"T1","name":"`+user+`"}`)
	}
	for _, user := range []string{"ada", "ada-2"} {
		c := newCluster(t)
		c.imports(named(user, "ops-slack", 2), Options{})
		shown := c.imports(named("ada.new", "infra", 3), Options{}).shown()
		wantAll(t, shown, `"ada.new" keeps the account name `+user)
		wantNone(t, shown, "is taken", "already exists")
	}
}
