package e2e

import (
	"archive/zip"
	"cmp"
	"context"
	"io"
	"os"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
	"parley/realnet/client"
)

// exportHas demands texts in the names and contents of a zip, and that those behind a ! are not there. It returns
// those names and contents.
func exportHas(t *testing.T, content string, texts ...string) string {
	t.Helper()
	r, err := zip.NewReader(strings.NewReader(content), int64(len(content)))
	ok(t, err)
	var all strings.Builder
	for _, f := range r.File {
		from, err := f.Open()
		ok(t, err)
		all.WriteString(f.Name + "\n")
		_, err = io.Copy(&all, from)
		ok(t, err)
	}
	for _, text := range texts {
		if text, not := strings.CutPrefix(text, "!"); strings.Contains(all.String(), text) == not {
			t.Errorf("%q is in the export: %v\n%s", text, not, &all)
		}
	}
	return all.String()
}

// smallPages makes every history need several pages and omit who reacted. It may refuse downloads.
type smallPages struct {
	app.Link
	refusal error
}

func (l smallPages) Ask(ctx context.Context, q replica.Query, stale bool) (replica.Reply, error) {
	h, isHistory := q.(replica.History)
	if !isHistory || h.AllReactors {
		return l.Link.Ask(ctx, q, stale)
	}
	h.Limit = 2
	reply, err := l.Link.Ask(ctx, h, stale)
	for _, m := range cmp.Or(reply.Thread, &replica.Thread{}).Messages {
		for i := range cmp.Or(m.Activity, &chat.Activity{}).Reactions {
			m.Activity.Reactions[i].Names = nil
		}
	}
	return reply, err
}

func (l smallPages) Download(ctx context.Context, d client.Download) (chat.File, error) {
	if l.refusal != nil {
		return chat.File{}, l.refusal
	}
	return l.Link.Download(ctx, d)
}

// A person's export has what they may read and no more, in a private file that replaces nothing. A
// missing file is reported.
func TestPersonalExport(t *testing.T) {
	tier.Slow(t)
	p := newWithFolder(t)
	p.play([]step{
		{"ada", 0, "send #ops look --file $D/a.txt", ""},
		{"bob", 0, "send #ops --thread 2 answer", ""},
		{"bob", 0, "react #ops 2 tada", ""},
		{"ada", 0, "react #ops 2 tada", ""},
		{"ada", 0, "send #ops regretted", ""},
		{"ada", 0, "unsend #ops last", ""},
		{"ada", 0, "room create unjoined", ""},
		{"ada", 0, "room create plans --private", ""},
		{"ada", 0, "send #plans before-bob --file $D/b.txt", ""},
		{"ada", 0, "room invite plans bob", ""},
		{"ada", 0, "send #plans after-bob", ""},
		{"ada", 0, "send ada own-note", ""},
		{"ada", 0, "send bob direct", ""},
		{"bob", 0, "block ada", ""},
	})
	p.once(func(l app.Link) app.Link {
		_, err := l.Do(t.Context(), chat.ChangeSidebar{Op: chat.CreateSection, Name: "Bob's section"})
		ok(t, err)
		return l
	}, func() { p.as("bob", 0, "whoami") })
	p.wrap = func(l app.Link) app.Link { return smallPages{Link: l} }
	p.play([]step{
		{"bob", 0, "export $D/out/bob.zip",
			`Exported 2 accounts, 3 public rooms, 1 private room, 1 direct conversation, \d messages, 1 file \(6 B\) to `},
		{"bob", exit.NameTaken, "export $D/out/bob.zip", "already exists"},
		{"bob", exit.IO, "export $D/none/bob.zip", "none"},
		{"bob", exit.Usage, "export - --json", "cannot be combined"},
	})
	content, err := os.ReadFile(p.path("out/bob.zip"))
	ok(t, err)
	exportHas(t, string(content), "look", "/a.txt\nfirst\n", `"reply_count":1`, `"name":"tada"`, "#unjoined",
		"after-bob", `"direct"`, "sections.json", `"type":"custom","name":"Bob's section"`,
		"!regretted", "!before-bob", "!b.txt", "!own-note")
	if text := exportHas(t, string(content)); !regexp.MustCompile(`"tada","users":\["\w+","\w+"\]`).MatchString(text) {
		t.Errorf("the export does not name both users of the reaction:\n%s", text)
	}
	p.saved("bob.zip", string(content))
	if info, _ := os.Stat(p.path("out/bob.zip")); runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
		t.Errorf("the export has the mode %v", info.Mode())
	}

	p.wrap = func(l app.Link) app.Link { return smallPages{l, client.ErrChecksumMismatch} }
	zipped, said := p.as("ada", exit.No, "export -")
	exportHas(t, zipped, "own-note", `"name":"b.txt"`, "!second", "!sections.json")
	if !strings.Contains(said, `not exported: file "b.txt"`) {
		t.Errorf("it says %s", said)
	}
	p.wrap = func(l app.Link) app.Link { return smallPages{l, &client.FileError{Code: string(chat.LostFile)}} }
	p.play([]step{{"bob", 0, "export $D/lost.zip --json",
		`\A{"v":1,"t":"export",.*"name":"a.txt","size":6,"folder":"ops","seq":2,"lost":true,`}})
}
