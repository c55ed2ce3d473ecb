package importer

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"parley/core/chat"
	"parley/internal/slack/archive"
)

var rewrite = flag.Bool("rewrite", false, "write the golden files anew")

// awkward has most of what does not fit. Its dates are seconds after 1970, to be short.
var awkward = export{
	"users.json": `[
		{"id":"U1","team_id":"T1","name":"ada","profile":{"real_name":"Ada Lovelace","email":"ada@example.com"}},
		{"id":"U2","team_id":"T1","name":"bob"},
		{"id":"U3","team_id":"T1","name":"José García","is_restricted":true},
		{"id":"U4","team_id":"T1","name":"gone","deleted":true},
		{"id":"U5","team_id":"T1","name":"system"},
		{"id":"U6","team_id":"T1","name":"deploy","is_bot":true,"profile":{"bot_id":"B6"}},
		{"id":"U7","team_id":"T1","name":"Bob"},
		{"id":"U8","team_id":"T1","name":"bob-2"},
		{"id":"U9","team_id":"T2","name":"partner"}]`,
	"channels.json": `[
		{"id":"C1","name":"general","creator":"U1","members":["U1","U2","U4"],"topic":{"value":"R&amp;D"},"purpose":{"value":"all of us"},"pins":[{"id":"2.000001","user":"U2"}]},
		{"id":"C2","name":"_ops","members":["U1"],"topic":"` + strings.Repeat("é", 300) + `"},
		{"id":"C3","name":"ops","is_archived":true,"members":[]},
		{"id":"C4","name":"lunch","members":["U2"]}]`,
	"groups.json": `[{"id":"G1","name":"Störung","creator":"U2","members":["U2","U3"]}]`,
	"dms.json":    `[{"id":"D1","members":["U1","U2"]},{"id":"D2","members":["U1","U3"]},{"id":"D3","members":["U2","U2"]},{"id":"D4","members":["U2","U5"]},{"id":"D5","members":["U2","U1"]}]`,
	"mpims.json":  `[{"id":"G2","name":"mpdm-a","members":["U1","U2","U3"]},{"id":"G3","name":"mpdm-b","members":["U1","U2"]}]`,
	"general/1970-01-01.json": `[
		{"ts":"4.000001","user":"U2","thread_ts":"2.000001","subtype":"thread_broadcast","text":"see <#C2|_ops>"},
		{"ts":"1.000001","user":"U1","subtype":"channel_join","text":"joined"},
		{"ts":"2.000001","user":"U1","thread_ts":"2.000001","text":"hi <@U3> &amp;lt;","reactions":[
			{"name":"+1","users":["U2"],"count":3},{"name":"thumbsup","users":["U2","U4"]},{"name":"our-logo::skin-tone-2","users":["U77"]}]},
		{"ts":"5.000001","user":"U2","text":"first"},
		{"ts":"6.000001","user":"U88","user_profile":{"name":"stranger"},"thread_ts":"0.500000","text":"no root"},
		{"ts":"7.000001","user":"USLACKBOT","subtype":"tombstone","text":"This message was deleted."},
		{"ts":"8.000001","user":"U4","thread_ts":"7.000001","text":"to a tombstone"},
		{"ts":"9.000001","user":"USLACKBOT","subtype":"tombstone"},
		{"ts":"9.000002","subtype":"message_changed","text":"x"}, {"ts":"9.000003","user":"U1","text":" "}, {"text":"no ts"}, null]`,
	"general/1970-01-02.json": `[
		{"ts":"3.000001","user":"U4","thread_ts":"2.000001","text":"under the wrong day"},
		{"ts":"5.000001","user":"U2","text":"second","edited":{"user":"U2"}},
		{"ts":"10.000001","user":"U1","thread_ts":"3.000001","text":"to a reply"}]`,
	"_ops/1970-01-01.json": `[
		{"ts":"1.000001","subtype":"bot_message","bot_id":"B1","username":"Git Hub","text":"","attachments":[{"text":"built"}]},
		{"ts":"2.000001","subtype":"bot_message","bot_id":"B6","text":"deployed"},
		{"ts":"3.000001","text":"by nobody"},
		{"ts":"4.000001","subtype":"file_comment","comment":{"user":"U2","comment":"nice"},"file":{"id":"F1","user":"U1"}},
		{"ts":"5.000001","user":"U1","text":"` + strings.Repeat("word ", 50) + `","pinned_to":["C2"],"files":[{"id":"F1","name":"a.txt"}]},
		{"ts":"6.000001","user":"U1","thread_ts":"5.000001","files":[{"id":"F2","name":"b.txt"},{"id":"F3","mode":"tombstone"},{"id":"F6","name":"large"},
			{"id":"F4","name":"c.png","url_private":"https://files.slack.com/c.png?t=xoxe-1-2"},
			{"id":"F5","name":"doc","is_external":true,"url_private":"https://docs.example.com/d?t=xoxe-1-2"}]}]`,
	"__uploads/F1/a.txt":              "one",
	"_ops/attachments/F2-b.txt":       "two",
	"__uploads/F6/large":              strings.Repeat("x", 101),
	"Sto\u0308rung/1970-01-01.json":   `[{"ts":"1.000001","user":"U3","text":"private"}]`,
	"D1/1970-01-01.json":              `[{"ts":"2.000001","user":"U2","thread_ts":"1.000001","text":"direct"}]`,
	"D2/1970-01-01.json":              `[{"ts":"1.000001","user":"USLACKBOT","text":"a third"}]`,
	"D3/1970-01-01.json":              `[{"ts":"1.000001","user":"U2","text":"note to self"}]`,
	"D5/1970-01-01.json":              `[{"ts":"1.000001","user":"U2","text":"the same two"}]`,
	"mpdm-a/1970-01-01.json":          `[{"ts":"1.000001","user":"U3","text":"three"}]`,
	"mpdm-b/1970-01-01.json":          `[{"ts":"1.000001","user":"U1","text":"two"}]`,
	"unlisted/1970-01-01.json":        `[{"ts":"1.000001","user":"U1","text":"not read"}]`,
	"general/canvas_in_the_room.json": `{`,
}

// inUse has an account and a room whose names the export has too.
func inUse(t testing.TB) *cluster {
	c := newCluster(t)
	c.does(1, chat.Signup{Name: "ada"}, chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#lunch"}})
	return c
}

func (r *Report) shown() string {
	text := fmt.Sprintf("%d = %d + %d %v\nfiles %+v\n", r.Read, r.Imported, r.Skipped, r.Reasons, r.Files)
	for _, a := range r.Adaptations {
		text += a.Kind + ": " + a.Text + "\n"
	}
	return text
}

func wantAll(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is not in\n%s", part, text)
		}
	}
}

// What does not fit is adapted and reported, and the dry run has said the same.
func TestAwkwardExport(t *testing.T) {
	c := inUse(t)
	x, err := awkward.read()
	if err != nil {
		t.Fatal(err)
	}
	planned, err := x.DryRun(context.Background(), c, Options{})
	if err != nil {
		t.Fatal(err)
	}
	report := c.imports(awkward, Options{})
	planned.Verified = true
	if diff := cmp.Diff(planned, report); diff != "" {
		t.Errorf("the dry run differs:\n%s", diff)
	}
	const golden = "testdata/awkward.txt"
	got := report.shown() + "\n" + c.shown()
	if *rewrite {
		if err := os.WriteFile(golden, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, _ := os.ReadFile(golden); got != string(want) {
		t.Error(cmp.Diff(string(want), got))
	}
}

// An import that is killed after each step that has an effect ends as an undisturbed one does, with the same report.
func TestKilledAfterEveryStep(t *testing.T) {
	undisturbed := inUse(t)
	want := undisturbed.imports(awkward, Options{})
	c := inUse(t)
	kills := 0
	for steps := 2; ; kills++ {
		before := fmt.Sprint(c.s.Imports().ImportSite())
		c.stepsLeft = steps
		got, err := c.try(awkward, Options{})
		if errors.Is(err, errKilled) {
			steps++
			if before != fmt.Sprint(c.s.Imports().ImportSite()) {
				steps = 2 // the record of the import, and one more
			}
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		if got.Already != got.Imported || kills < 50 {
			t.Errorf("after %d kills, %d of %d were there already", kills, got.Already, got.Imported)
		}
		got.Already = 0
		got.Changes = want.Changes
		if diff := cmp.Diff(want, got) + cmp.Diff(undisturbed.shown(), c.shown()); diff != "" {
			t.Error(diff)
		}
		return
	}
}

// channel is an export with a message of ada at each of some seconds.
func channel(name string, seconds ...int) export {
	var records []string
	for _, s := range seconds {
		records = append(records, fmt.Sprintf(`{"ts":"%d.000000","user":"U1","text":"m%d"}`, s, s))
	}
	return export{
		"users.json":              `[{"id":"U1","team_id":"T1","name":"ada"}]`,
		"channels.json":           `[{"id":"C1","name":"` + name + `","members":["U1"]}]`,
		name + "/1970-01-01.json": "[" + strings.Join(records, ",") + "]",
	}
}

// A missing root that is older than its export does not make an earlier export count as imported.
func TestMissingRootDoesNotWidenTheSpan(t *testing.T) {
	c := newCluster(t)
	x := channel("ops")
	x["ops/1970-01-01.json"] = `[{"ts":"8.0","user":"U1","text":"late","thread_ts":"1.0"}]`
	c.imports(x, Options{})
	if r := c.imports(channel("ops", 1, 2), Options{}); r.Already != 0 {
		t.Errorf("%d were there already", r.Already)
	}
	wantAll(t, c.shown(), `"late"`, `"m1"`, `"m2"`)
}

// The export's workspace is that of its owner, however many others its shared channels have.
func TestOutsidersBecomeGuests(t *testing.T) {
	c := newCluster(t)
	x := channel("ops")
	x["users.json"] = `[{"id":"U2","team_id":"T2","name":"bob"},{"id":"U3","team_id":"T2","name":"cy"},{"id":"U1","team_id":"T1","name":"ada","is_owner":true}]`
	c.imports(x, Options{})
	wantAll(t, c.shown(), "bob: guest\ncy: guest\nada: member\n")
}

// Without a list of members, nobody who has left gets in, and the report says who does.
func TestGuessedMembers(t *testing.T) {
	c := newCluster(t)
	r := c.imports(export{
		"users.json": awkward["users.json"], "groups.json": `[{"id":"G1","name":"board"}]`,
		"dms.json":              `[{"id":"D1","user":"U2"},{"id":"D2","user":"U3"}]`,
		"board/1970-01-01.json": `[{"ts":"1.0","user":"U2","text":"a"},{"ts":"2.0","user":"U2","subtype":"group_leave"},{"ts":"3.0","user":"U1","text":"b"}]`,
		"D1/1970-01-01.json":    `[{"ts":"1.0","user":"U1","text":"a"}]`,
		"D2/1970-01-01.json":    `[{"ts":"1.0","user":"U3","text":"a"}]`,
	}, Options{})
	wantAll(t, c.shown(), "#board [ada], private", "direct [ada bob]", "#dm-jose-garcia [jose-garcia], private")
	wantAll(t, r.shown(), `"board" has no member list, so its members are those who posted there and have not left: ada`+
		"\n", "names only one of its two people")
}

// Of two channels with one name, the public one keeps it.
func TestPublicChannelChoosesFirst(t *testing.T) {
	c := newCluster(t)
	x := channel("ops")
	x["groups.json"] = `[{"id":"G1","name":"Ops","members":["U1"]}]`
	c.imports(x, Options{})
	wantAll(t, c.shown(), "#ops [ada]\n", "#Ops-slack [ada], private")
}

// A private channel that an interrupted import started as a public room is refused.
func TestRoomThatWasBegunAsPublicIsNoticed(t *testing.T) {
	madePrivate := channel("ops", 2, 4, 6)
	madePrivate["groups.json"] = madePrivate["channels.json"]
	madePrivate["channels.json"] = "[]"
	to := newCluster(t)
	to.meanwhile = func() { to.stepsLeft = 1 }
	_, _ = to.try(channel("ops", 2, 4, 6), Options{})
	before := to.s.Imports().ImportSite()
	to.stepsLeft = -1
	_, err := to.try(madePrivate, Options{})
	if fault, _ := errors.AsType[*archive.Error](err); fault == nil ||
		!strings.Contains(fault.Hint, "parleyd room delete ops") || !cmp.Equal(before, to.s.Imports().ImportSite()) {
		t.Errorf("the import returns %v", err)
	}
}

// Somebody writes into #general during the import, so the history gets another room.
func TestNameTakenMeanwhile(t *testing.T) {
	c := inUse(t)
	c.meanwhile = func() { c.does(1, chat.Send{To: chat.General, Body: "hello"}) }
	wantAll(t, c.imports(channel("general", 1), Options{}).shown(), "is imported as #general-slack")
	wantAll(t, c.shown(), `"hello"`, "#general-slack [ada-2]\n  1 ada-2")
}

// New accounts join #general, so a private channel never gets that name.
func TestPrivateGeneralIsRenamed(t *testing.T) {
	c := newCluster(t)
	x := channel("general", 1)
	x["groups.json"] = x["channels.json"]
	c.imports(x, Options{})
	wantAll(t, c.shown(), "#general-slack [ada], private\n  1 ada")
}

// Only a listed person gets an existing account, and no invite for it.
func TestMatches(t *testing.T) {
	for _, file := range []string{"U1 ada", "\ufeffSlack;Parley\r\n\"ADA@example.com\";\"ada\";\r\n;;\r\n",
		"# people\n@ada -> Ada # she\n", "U1\tada\n"} {
		matches, err := ReadMatches(strings.NewReader(file))
		if err != nil {
			t.Fatal(err)
		}
		if got := inUse(t).imports(awkward, Options{Matches: matches}).Accounts; got[0].Name != "ada" ||
			!got[0].Existing || got[0].Unclaimed || !got[1].Unclaimed {
			t.Errorf("%q: %+v", file, got[:2])
		}
	}
	for file, want := range map[string]string{
		"\nU1": `line 2 has only "U1"`, "U1 eve": `no account named "eve"`, "eve ada": `no user named "eve"`,
		"bob ada": `matches both "U2" and "U7"`, "U\xe9 ada": "not UTF-8",
		"ada U1":                "line 1 of the match file: the columns appear to be swapped",
		"\rada,ada@example.com": "line 2 of the match file: the columns appear",
		"Parley,Slack":          "the columns are swapped", "U1,ada,Ada Lovelace": "more than two columns",
		"U1 ada admin": "more than two columns",
		"eve;eve;yes":  "more than two columns", "U1,ada@example.com,ada": "more than two columns",
		"PK\x03\x04": "a spreadsheet",
	} {
		c := inUse(t)
		matches, err := ReadMatches(strings.NewReader(file))
		if err == nil {
			_, err = c.try(awkward, Options{Matches: matches})
		}
		if err == nil || !strings.Contains(err.Error(), want) || len(c.s.Imports().ImportSite().Accounts) > 0 {
			t.Errorf("%q: %v, want %q", file, err, want)
		}
	}
}

// The key "parley" counts before Slack's fields.
func TestExportOfParley(t *testing.T) {
	c := newCluster(t)
	r := c.imports(export{
		"users.json": `[{"id":"U1","name":"ada","real_name":"ada","deleted":true,"parley":{"name":"Ada","kind":"guest","suspended":true}},
			{"id":"U0","name":"system","parley":{"name":"system","kind":"system"}}]`,
		"channels.json": `[{"id":"C1","name":"ops","creator":"U1","members":["U1"],"parley":{"name":"#ops","topic":"a <b>"}},
			{"id":"C2","name":"ops-2","is_archived":true,"members":[],"parley":{"name":"#ops"}}]`,
		"ops/1970-01-01.json": `[{"ts":"1.000000","user":"U0","text":"did it","parley":{"notice":true}},
			{"ts":"2.000000","user":"U1","subtype":"tombstone","parley":{"deleted":true}},
			{"ts":"3.000000","user":"U1","text":"x","parley":{"text":" <x> ","date":7,"quote":"2.000000"}},
			{"ts":"4.000000","user":"U1","text":"why?","thread_ts":"1.000000"}]`,
	}, Options{})
	wantAll(t, c.shown(), "Ada: guest, suspended\n", `#ops [Ada], topic a <b>
  1 system at 1000: "did it", notice, replies: 1
  2 Ada at 2000: ""
  3 Ada at 7: " <x> ", to 2
  4 Ada at 4000: "why?", to 1
#ops [], archived
`)
	if len(r.Adaptations) > 0 || len(r.Accounts) != 1 || r.Accounts[0].Unclaimed {
		t.Errorf("%+v", r)
	}
}

// Records come in the order of their dates, also if a file is larger than a window and runs backwards.
func TestRereadAcrossWindows(t *testing.T) {
	x := channel("ops", 9, 1, 8, 2, 7, 3, 6, 4, 5)
	x["ops/1970-01-02.json"] = channel("ops", 10, 11, 12, 13)["ops/1970-01-01.json"]
	read, err := x.read()
	if err != nil {
		t.Fatal(err)
	}
	p, err := newPlan(read, newCluster(t).s.Imports().ImportSite(), Options{})
	if err != nil {
		t.Fatal(err)
	}
	var got string
	err = p.reread(p.targets, p.entriesByDate(), 100, func(_ *target, _ *entry, m *archive.Message) error {
		got += string(m.Body)
		return nil
	})
	if err != nil || got != "m1m2m3m4m5m6m7m8m9m10m11m12m13" {
		t.Errorf("%s, %v", got, err)
	}
}

// A block of code that is split is one in each part.
func TestSplitKeepsCode(t *testing.T) {
	parts := splitIntoParts("```\n"+strings.Repeat("a line\n", 12)+"```", nil, 64)
	for _, p := range parts {
		if len(parts) != 2 || !strings.HasPrefix(p.text, "```\na line") || !strings.HasSuffix(p.text, "a line\n```") {
			t.Errorf("%q of %d parts", p.text, len(parts))
		}
	}
}

// Parts fit, and lose no character but spaces.
func FuzzSplit(f *testing.F) {
	f.Add(strings.Repeat("größer ", 30), uint8(0), uint8(25))
	f.Add("```"+strings.Repeat("x", 300)+"```", uint8(50), uint8(1))
	f.Fuzz(func(t *testing.T, text string, more, n uint8) {
		text = strings.ToValidUTF8(text, "?")
		most := 20 + int(more)
		files := make([]*importFile, n)
		joined := ""
		for i := range files {
			files[i] = &importFile{name: "a.txt"}
		}
		for _, p := range splitIntoParts(text, files, most) {
			body := p.text
			for _, f := range p.files {
				body = chat.WithFiles(body, f.name)
				n--
			}
			joined += p.text
			if len(body) > most || len(p.files) > chat.MaxFiles || !utf8.ValidString(body) {
				t.Errorf("the part %q does not fit %d", body, most)
			}
		}
		bare := func(s string) string { return strings.Join(strings.Fields(strings.ReplaceAll(s, "`", "")), "") }
		if bare(joined) != bare(text) || n != 0 {
			t.Errorf("%q became %q, and %d files are lost", text, joined, n)
		}
	})
}

// The cluster refuses nothing of an export that the first pass has accepted, and a second run changes nothing.
func FuzzImport(f *testing.F) {
	f.Add(awkward["users.json"], awkward["channels.json"], awkward["dms.json"], awkward["general/1970-01-01.json"])
	f.Add(`[{"id":"U1","name":"李"},{"id":"U2","parley":{"kind":"label"}}]`,
		`[{"id":"general","name":"parley","is_mpim":true}]`, `[{"id":"D1"}]`, awkward["_ops/1970-01-01.json"])
	f.Fuzz(func(t *testing.T, users, channels, directs, day string) {
		x := maps.Clone(awkward)
		x["users.json"] = users
		x["channels.json"] = channels
		x["dms.json"] = directs
		x["general/1970-01-01.json"] = day
		x["D1/1970-01-01.json"] = day
		if _, err := x.read(); err != nil {
			return
		}
		c := inUse(t)
		c.imports(x, Options{})
		before := c.shown()
		if again := c.imports(x, Options{}); again.Already != again.Imported || c.shown() != before {
			t.Errorf("%d of %d were there already:\n%s", again.Already, again.Imported, cmp.Diff(before, c.shown()))
		}
	})
}
