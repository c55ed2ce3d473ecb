package importer

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/core/chat"
	"parley/internal/slack/archive"
)

type way func(*Export, context.Context, Cluster, Options) (*Report, error)

func (c *cluster) runs(run way, x export, o Options) *Report {
	c.t.Helper()
	read, err := x.read()
	if err != nil {
		c.t.Fatal(err)
	}
	r, err := run(read, context.Background(), c, o)
	if err != nil {
		c.t.Fatal(err)
	}
	return r
}

var (
	ops   = chat.Where{Name: "#ops"}
	asAda = Options{Matches: []Match{{Slack: "U1", Account: "ada"}}}
)

// team is an export of ada, bob and cy, with some records in #ops.
func team(records ...string) export {
	return export{
		"users.json":    `[{"id":"U1","team_id":"T1","name":"ada"},{"id":"U2","team_id":"T1","name":"bob"},{"id":"U3","team_id":"T1","name":"cy"}]`,
		"channels.json": `[{"id":"C1","name":"ops","creator":"U1","members":["U1","U2"]}]`,
	}.with("C1/1970-01-01.json", records...)
}

func (x export) with(name string, records ...string) export {
	x = maps.Clone(x)
	x[name] = "[" + strings.Join(records, ",") + "]"
	return x
}

func record(second int, user, text string, more ...string) string {
	return fmt.Sprintf(`{"ts":"%d.0","user":%q,"text":%q%s}`,
		second, user, text, strings.Join(append([]string{""}, more...), ","))
}

func wantNone(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if strings.Contains(text, part) {
			t.Errorf("%q is in\n%s", part, text)
		}
	}
}

// afterTrial runs a test on clusters of level 8 that have imported an export, at level 7 and at level 8.
// Device 1 is ada's.
func afterTrial(t *testing.T, x export, o Options, test func(*testing.T, *cluster)) {
	for _, level := range []uint8{chat.Teams, chat.Upkeep} {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			c := newClusterAt(t, level)
			c.does(1, chat.Signup{Name: "ada"})
			c.imports(x, o)
			c.apply(0, chat.Raise{Level: chat.NewestLevel})
			test(t, c)
		})
	}
}

const newEdit = `"edited":{"ts":"50.0"}`

// What people have edited or taken back stays so, also if they do it after the importer has read it.
func TestChangesInParleyStay(t *testing.T) {
	trial := team(record(1, "U1", "a"), record(2, "U1", "b"),
		record(3, "U2", "c", `"reactions":[{"name":"+1","users":["U1"]}]`))
	later := team(record(1, "U1", "a2", newEdit), record(2, "U1", "b2", newEdit),
		record(3, "U2", "c2", newEdit, `"reactions":[{"name":"+1","users":["U1","U2"]}]`))
	afterTrial(t, trial, asAda, func(t *testing.T, c *cluster) {
		c.does(1, chat.Edit{In: ops, Seq: 1, Body: "mine"}, chat.React{In: ops, Seq: 3, Emoji: "👍", Remove: true})
		c.meanwhile = func() {
			c.does(1, chat.Unsend{In: ops, Seq: 2})
			c.meanwhile = func() { c.does(1, chat.React{In: ops, Seq: 3, Emoji: "🎉"}) }
		}
		wantAll(t, c.imports(later, asAda).shown(), "3 = 2 + 1 map[erased:1]", "1 message edited in both Slack and Parley")
		c.imports(trial, asAda)
		wantAll(t, c.shown(), `1000: "mine"`, `2000: ""`, `3000: "c2", edited, 🎉[ada], 👍[bob]`+"\n")
	})
}

// Neither expired messages nor a deleted room come back by themselves.
func TestErasedStaysErased(t *testing.T) {
	trial := []string{record(1, "U1", "old"), record(2, "U1", "young")}
	later := team(append(trial, record(3, "U2", "reply", `"thread_ts":"1.0"`))...)
	afterTrial(t, team(trial...), asAda, func(t *testing.T, c *cluster) {
		id := c.s.Imports().ImportSite().Conversations[0].ID
		_, _ = c.Operate(t.Context(), chat.SetRetention{Room: id, Seconds: 1})
		c.apply(0, chat.ExpireMessages{Items: []chat.Expiry{{Conversation: id, Through: 1, Time: -2e9}}})
		for range 2 {
			wantAll(t, c.imports(later, asAda).shown()+c.shown(), "3 = 2 + 1", `4 bob at 3000: "reply", to 3`)
			wantNone(t, c.shown(), "old", "  5 ")
		}
		_, _ = c.Operate(t.Context(), chat.DeleteRoom{Room: id, Name: "#ops"})
		wantAll(t, c.imports(later, asAda).shown(), "3 = 0 + 3", "was deleted in Parley")
		wantAll(t, c.runs((*Export).Verify, later, asAda).Verdict(), "apart from 3 messages")
		wantAll(t, c.imports(later, Options{WithDeletedRooms: true}).shown(), "3 = 3 + 0")
	})
}

// Access follows the later export, after a question about the reader whom Parley has added. The older export gives
// nothing back.
func TestAccessFollowsTheLaterExport(t *testing.T) {
	trial := team(record(1, "U1", "a"))
	later := team(record(2, "U1", "b")).with("channels.json",
		`{"id":"C1","name":"board","is_private":true,"topic":"new","members":["U1","U3"]}`)
	later["users.json"] = strings.NewReplacer(`"bob"`, `"bob","deleted":true`,
		`"cy"`, `"cy","is_restricted":true`).Replace(later["users.json"])
	afterTrial(t, trial, asAda, func(t *testing.T, c *cluster) {
		c.does(2, chat.Signup{Name: "eve"}, chat.ChangeRoom{Op: chat.JoinRoom, Room: ops})
		before := c.index
		_, err := c.try(later, Options{Confirm: func(q Question) error { return errors.New(fmt.Sprint(q)) }})
		planned := c.runs((*Export).DryRun, later, Options{})
		wantAll(t, fmt.Sprint(err), "can also be read by eve true")
		if c.index != before {
			t.Error("a refusal or a dry run has changed something")
		}
		r := c.imports(later, Options{})
		planned.Verified = true
		if r.Accounts[1].Unclaimed || !cmp.Equal(planned, r) {
			t.Errorf("%+v\n%s", r.Accounts, cmp.Diff(planned, r))
		}
		after := c.shown()
		wantAll(t, after+r.shown(), "bob: member, suspended",
			"cy: guest", "#board [ada cy eve], owners [ada], private, topic new", "eve is not a member in Slack")
		if r := c.imports(trial, Options{}); r.Changes != (Changes{Export: OlderExport}) || c.shown() != after {
			t.Errorf("%+v\n%s", r.Changes, c.shown())
		}
		c.does(1, chat.ChangeRoom{Op: chat.RemoveMember, Room: ops, User: "cy"})
		_, _ = c.Operate(t.Context(), chat.Resume{Name: "bob"})
		wantAll(t, c.imports(later, Options{}).shown()+c.shown(), "cy is a member in Slack, but is not added",
			"bob: member\n", "#board [ada eve]")
	})
}

// Somebody whom only an older export has gets no access, wherever its import is killed. An operator can still give it.
func TestOlderExportInvitesNobodyAfterAKill(t *testing.T) {
	older := team(record(1, "U1", "a"))
	older["users.json"] = strings.Replace(older["users.json"], "]", `,{"id":"U4","team_id":"T1","name":"dan"}]`, 1)
	for steps, err := 0, errKilled; errors.Is(err, errKilled); steps++ {
		c := newCluster(t)
		c.imports(team(record(2, "U1", "b")), Options{})
		c.stepsLeft = steps
		_, err = c.try(older, Options{})
		c.stepsLeft = -1
		if r := c.imports(older, Options{}); r.Accounts[3].Unclaimed ||
			!strings.Contains(c.shown(), "dan: member, suspended") {
			t.Errorf("killed after %d steps: %+v\n%s", steps, r.Accounts[3], c.shown())
		}
		_, _ = c.Operate(t.Context(), chat.Resume{Name: "dan"})
		c.imports(older, Options{})
		wantNone(t, c.shown(), "suspended")
	}
}

// An export of public channels lacks one that has become private. The operator decides about its room.
func TestAbsentChannelIsNamed(t *testing.T) {
	later := team(record(2, "U1", "b"))
	trial := team(record(1, "U1", "a")).with("channels.json", `{"id":"C1","name":"ops","members":["U1"]}`,
		`{"id":"C2","name":"pay","members":["U1"]}`)
	afterTrial(t, trial, asAda, func(t *testing.T, c *cluster) {
		report := c.imports(later, asAda).shown()
		wantAll(t, report, "#pay is not in this export, and stays public")
		wantNone(t, report, "#ops is not in this export")

		before := c.index
		_, err := c.try(later, Options{MakesPrivate: func(room string) (bool, error) { return false, errors.New(room) }})
		if fmt.Sprint(err) != "#pay" || c.index != before {
			t.Errorf("an unanswered question: got %v and %d entries, want #pay and none", err, c.index-before)
		}
		private := Options{MakesPrivate: func(string) (bool, error) { return true, nil }}
		wantAll(t, c.imports(later, private).shown(), "#pay is not in this export, and becomes private")
		wantNone(t, c.imports(later, private).shown(), "is not in this export")
	})
}

// A channel that only an older export has needs a yes, because fewer people may read it in Slack by now.
func TestChannelOfAnOlderExportNeedsAYes(t *testing.T) {
	older := team(record(1, "U1", "a")).with("channels.json", `{"id":"C1","name":"ops"}`,
		`{"id":"C2","name":"pay"}`).with("groups.json", `{"id":"G1","name":"board"}`)
	refuse := Options{Confirm: func(q Question) error { return errors.New(fmt.Sprint(q)) }}
	afterTrial(t, team(record(2, "U1", "b")), asAda, func(t *testing.T, c *cluster) {
		before := c.index
		_, err := c.try(older, refuse)
		wantAll(t, fmt.Sprint(err), "#pay comes from this older export as a public room",
			"#board gets its members", " true}")
		wantNone(t, fmt.Sprint(err), "#ops")
		if c.index != before {
			t.Error("a refusal has changed something")
		}
		wantAll(t, c.imports(older, Options{}).shown(), "#pay comes from")
		c.imports(older, refuse) // nothing is left to ask
	})
}

// A time in the year 2223 does not make later exports or edits count as older.
func TestFutureTimeDoesNotDateAnExport(t *testing.T) {
	first := record(1, "U1", "a")
	profile := team(first)
	later := team(record(1, "U1", "a2", newEdit)).with("channels.json",
		`{"id":"C1","name":"ops","is_private":true,"members":["U1"]}`)
	profile["users.json"] = strings.Replace(profile["users.json"], `"cy"`, `"cy","updated":8000000000`, 1)
	for _, trial := range []export{profile, team(first, `{"ts":"8000000000.0","user":"U1","text":"b"}`),
		team(record(1, "U1", "a", `"edited":{"ts":"8000000000.0"}`))} {
		afterTrial(t, trial, asAda, func(t *testing.T, c *cluster) {
			wantAll(t, string(c.imports(later, asAda).Changes.Export), "later")
			wantAll(t, string(c.imports(trial, asAda).Changes.Export)+c.shown(), "older",
				"#ops [ada], owners [ada], private", `"a2"`)
		})
	}
}

// A match that was forgotten still gives rooms, groups and direct conversations to the right account.
func TestForgottenMatch(t *testing.T) {
	x := team(record(1, "U1", "a")).with("dms.json", `{"id":"D1","members":["U1","U2"]}`).with("D1/1970-01-01.json",
		record(2, "U1", "two")).
		with("mpims.json", `{"id":"G1","members":["U1","U2","U3"]}`).with("G1/1970-01-01.json",
		record(3, "U1", "three"))
	_, err := inUse(t).try(x, Options{Confirm: func(q Question) error { return errors.New(q.Text) }})
	wantAll(t, fmt.Sprint(err), "is imported as ada-2")
	afterTrial(t, x, Options{}, func(t *testing.T, c *cluster) {
		c.imports(x, asAda)
		after := c.shown()
		wantAll(t, after, "ada-2: deleted", "#ops [ada bob], owners [ada]", "direct [ada bob]\n  1 ada at",
			"ada,bob,cy [ada bob cy]\n  1 ada at")
		if r := c.imports(x, Options{}); r.Already != 3 || c.shown() != after {
			t.Error(r.shown(), c.shown())
		}
	})
}

// Rooms that level 7 has split go on, and a third author does not stop a direct conversation.
func TestSplitConversationsGoOn(t *testing.T) {
	c := newClusterAt(t, chat.Teams)
	records := []string{record(1, "U1", "a"), record(2, "U1", "b"), record(3, "U1", "c", `"thread_ts":"2.0"`),
		record(4, "U1", "d")}
	direct := func(x export, records ...string) export {
		return x.with("dms.json", `{"id":"D1","members":["U1","U2"]}`).with("D1/1970-01-01.json", records...)
	}
	c.imports(direct(team(records[0]), records[0]), Options{})
	// Version 0.3 put later messages into a second room, whose source has the suffix "+2".
	c.imports(team().with("channels.json", `{"id":"C1+2","name":"ops-slack","members":["U1","U2"]}`).
		with("ops-slack/1970-01-01.json", records[1]), Options{})
	c.apply(0, chat.Raise{Level: chat.NewestLevel})
	c.imports(direct(team(records...), record(5, slackbot, "reminder"),
		record(6, slackbot, "", `"room":{"created_by":"U2"}`)), Options{})
	wantAll(t, c.shown(), `2 ada at 4000: "d"`, `2 ada at 3000: "c", to 1`, `2 bob at 6000: "A huddle"`,
		`1 slackbot (bot) at 5000`)
}

// An edit may need more parts than the message had, or fewer.
func TestEditChangesTheParts(t *testing.T) {
	long := strings.Repeat("word ", 45) + "end"
	later := team(record(1, "U1", "short", newEdit), record(2, "U1", long, newEdit, `"thread_ts":"1.0"`))
	afterTrial(t, team(record(1, "U1", long),
		record(2, "U1", "b", `"thread_ts":"1.0"`)), asAda, func(t *testing.T, c *cluster) {
		wantAll(t, c.imports(later, asAda).Verdict()+c.shown(), "Nothing", `1 ada at 1000: "short"`,
			`2 ada at 1000: "…"`, `4 ada at 2000: "word word word word word end", edited, to 1`)
	})
}

// Verify counts only what is there, and names all else.
func TestVerifyNamesWhatIsMissing(t *testing.T) {
	forward := `"attachments":[{"is_msg_unfurl":true,"from_url":"x","text":"quoted","files":[{"id":"F1","name":"f"}]}]`
	later := team(record(1, "U1", "a2", newEdit), record(2, "U1", "b", forward),
		record(3, "U1", "<https://t.slack.com/archives/C1/p1000000>")).
		with("canvases.json", `{"id":"F2","title":"Handbook"}`).with("attachments/F1-f")
	afterTrial(t, team(record(1, "U1", "a"), record(2, "U1", "b", forward)), asAda, func(t *testing.T, c *cluster) {
		before := c.index
		r := c.runs((*Export).Verify, later, asAda)
		wantAll(t, r.shown()+r.Verdict(), "3 = 2 + 1", `"Handbook"`,
			"Closing Slack would lose 1 message, 1 changed message, 1 file, 1 canvas.")
		if c.index != before {
			t.Error("it has changed something")
		}
		wantAll(t, c.imports(later, asAda).Verdict()+c.shown(), "would lose 1 canvas.",
			`"b\n> quoted\n[file: f]", bytes []`, `p1000000", to 1`)
	})
}

// Another workspace with the same ids gets rooms of its own, and newcomers join only the first one's main channel.
func TestOtherWorkspace(t *testing.T) {
	c := newCluster(t)
	x := team(record(1, "U1", "a")).with("channels.json", `{"id":"C1","name":"all","is_general":true,"members":["U1"]}`)
	c.imports(x, Options{})
	x["users.json"] = strings.ReplaceAll(x["users.json"], "T1", "T2")
	r := c.imports(x, Options{})
	c.does(1, chat.Signup{Name: "eve"})
	wantAll(t, string(r.Changes.Export)+c.shown(), "other_workspace", " eve]\n  1 ada at", "#all-slack [ada-2]\n")
}

// An export with a folder name in a code page is refused. Other formats of slackdump get a hint.
func TestOddZips(t *testing.T) {
	for file, want := range map[string]string{
		"öfen/1970-01-01.json": "1 read", "other/1970-01-01.json": "0 read",
		"\x94fen/1970-01-01.json": "garbled", "├╢fen/1970-01-01.json": "garbled", "?fen/1970-01-01.json": "garbled",
		"C012345678.json": "slackdump convert",
	} {
		var b bytes.Buffer
		w := zip.NewWriter(&b)
		for name, text := range (export{"users.json": "[]"}).with("channels.json", `{"id":"C1","name":"öfen"}`).
			with(file, record(1, "U1", "a")) {
			to, _ := w.Create(name)
			_, _ = io.WriteString(to, text)
		}
		w.Close()
		var x *Export
		source, err := archive.FromZip(bytes.NewReader(b.Bytes()), int64(b.Len()))
		if err == nil {
			x, err = Read(t.Context(), source)
		}
		if fault, refused := errors.AsType[*archive.Error](err); refused {
			wantAll(t, fault.Text+fault.Hint, want)
		} else {
			wantAll(t, fmt.Sprint(x.report.Read, " read"), want)
		}
	}
}

// Any bytes are some note, which keeps its form.
func FuzzMessageNote(f *testing.F) {
	f.Add((&messageNote{ts: 5, parts: 1, baseline: []uint32{7}}).encode())
	f.Fuzz(func(t *testing.T, text string) {
		n := decodeNote(text)
		if again := decodeNote(n.encode()); again.encode() != n.encode() || !slices.Equal(again.baseline, n.baseline) {
			t.Errorf("%+v became %+v", n, again)
		}
	})
}

// Imported messages mention nobody, so they keep each @. What 0.4 has stored with ＠ is still the same message.
func TestImportKeepsAtSigns(t *testing.T) {
	saying := func(text string) export {
		return team(record(1, "U1", text, fmt.Sprintf(`"blocks":[{"type":"plain_text","text":%q}]`, text)))
	}
	const text = "@acme/widgets @bob @here"
	for _, stored := range []string{text, strings.ReplaceAll(text, "@", "＠")} {
		c := newCluster(t)
		c.imports(saying(stored), Options{})
		if shown := c.shown(); !strings.Contains(shown, stored) {
			t.Errorf("%q is not in\n%s", stored, shown)
		}
		want := c.runs((*Export).Verify, saying(stored), Options{})
		got := c.runs((*Export).Verify, saying(text), Options{})
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("the verdict on %q differs:\n%s", stored, diff)
		}
	}
}
