package e2e

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// An operator tries an export, repairs it, imports it with a file, and imports it again.
func TestImportSlackThroughAServer(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := realnettest.Start(t, realnettest.Options{Size: 1})
	c.Upgraded()
	o := operatorCLI{t: t, dir: c.Dir(0)}
	export := t.TempDir()
	err := os.CopyFS(export, fstest.MapFS{
		"users.json": {Data: []byte(
			`[{"id":"U1","name":"ada","profile":{"email":"ada@example.com"}},{"id":"U2","name":"bob","deleted":true}]`,
		)},
		"channels.json": {Data: []byte(`[{"id":"C1","name":"ops","members":["U1","U2"]}]`)},
		"ops/2020-09-13.json": {Data: []byte(`[{"subtype":"channel_join","user":"U1","ts":"1600000000.000100"},
			{"user":"U1","ts":"1600000001.000100","text":"the plan","files":[{"id":"F1","name":"plan.txt"}]},
			{"user":"U2","ts":"1600000002.000100","thread_ts":"1600000001.000100","text":"good"}]`)},
		"ops/2020-09-14.json":   {Data: []byte("[\n{\"text\":}]")},
		"__uploads/F1/plan.txt": {Data: []byte("move in")},
	})
	if err != nil {
		t.Fatal(err)
	}
	o.sees("import slack", cli.ExitUsage, "parleyd import slack EXPORT")
	o.sees("import slack "+export, cli.ExitNo, `invalid JSON in "ops/2020-09-14.json", line 2, column 9`)
	if err := os.Remove(filepath.Join(export, "ops", "2020-09-14.json")); err != nil {
		t.Fatal(err)
	}
	o.sees("import slack --dry-run "+export, cli.ExitOK,
		"Messages: 3 read, 2 imported, 1 skipped 1 skipped: join notices")
	o.sees("user suspend ada", cli.ExitNo, "no account with that name exists")

	var out, errs bytes.Buffer
	code := run([]string{"import", "slack", export, "--json", "--data", o.dir},
		cli.Stdio{In: strings.NewReader(""), Out: &out, Err: &errs})
	var got struct {
		Read, Imported, Skipped, Already int
		Files                            struct{ Imported int }
		Invites                          []struct{ Name, Email, Link string }
	}
	if err := json.Unmarshal(out.Bytes(), &got); code != cli.ExitOK || err != nil {
		t.Fatalf("exit %d, %v:\n%s%s", code, err, &out, &errs)
	}
	countsMessages := got.Read == 3 && got.Imported == 2 && got.Skipped == 1 && got.Already == 0
	invitesAda := len(got.Invites) == 1 && got.Invites[0].Email == "ada@example.com" &&
		strings.Contains(got.Invites[0].Link, "ada.")
	if !countsMessages || got.Files.Imported != 1 || !invitesAda {
		t.Errorf("the report is %s", &out)
	}
	o.sees("user list", cli.ExitOK, "unclaimed")
	o.sees("room list", cli.ExitOK, "#ops")
	o.sees("import slack "+export, cli.ExitOK, "Already imported by an earlier run: 2")
	o.sees("import slack "+export, cli.ExitOK, "ada ada@example.com ")

	// A later export is missed, and then continues the room.
	reply := `[{"user":"U2","ts":"1600090000.000100","thread_ts":"1600000001.000100","text":"done"}]`
	if err := os.WriteFile(filepath.Join(export, "ops", "2020-09-14.json"), []byte(reply), 0o600); err != nil {
		t.Fatal(err)
	}
	o.sees("import slack --verify "+export, cli.ExitNo, "Closing Slack would lose 1 message.")
	o.sees("import slack "+export, cli.ExitOK, "New: 1 message")
	o.sees("import slack --verify "+export, cli.ExitOK, "Nothing in this export would be lost")

	// The file of a deleted account comes again with its room. That of an erased account does not reach the cluster.
	o.sees("user delete ada --yes", cli.ExitOK, "")
	o.sees("room delete ops --confirm ops", cli.ExitOK, "")
	o.sees("import slack "+export, cli.ExitOK, "was deleted in Parley")
	o.sees("import slack --with-deleted-rooms "+export, cli.ExitOK, "Files: 1 imported")
	o.sees("user delete ada --erase --confirm ada", cli.ExitOK, "and 1 file")
	o.sees("room delete ops --confirm ops", cli.ExitOK, "")
	before := c.Status(0).GetFiles().GetAll().GetFiles()
	o.sees("import slack --with-deleted-rooms "+export, cli.ExitOK, "Files: none")
	if now := c.Status(0).GetFiles().GetAll().GetFiles(); now > before {
		t.Errorf("the cluster had %d files, and has %d", before, now)
	}
}

// An import doesn't start without a choice about the attachments that are at Slack, or with a match file that is empty.
func TestImportDoesNotLoseDataSilently(t *testing.T) {
	t.Parallel()
	c := realnettest.Start(t, realnettest.Options{Size: 1})
	c.Upgraded()
	o := operatorCLI{t: t, dir: c.Dir(0)}
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		"empty.csv":            {Data: []byte("slack,parley\r\n")},
		"export/users.json":    {Data: []byte(`[{"id":"U1","name":"ada"}]`)},
		"export/channels.json": {Data: []byte(`[{"id":"C1","name":"ops","members":["U1"]}]`)},
		"export/ops/2020-09-13.json": {Data: []byte(`[{"user":"U1","ts":"1600000001.000100","text":"the plan",
			"files":[{"id":"F1","name":"plan.pdf","size":10,"url_private":"https://files.slack.com/plan.pdf"}]}]`)},
	})
	if err != nil {
		t.Fatal(err)
	}
	command := "import slack " + filepath.Join(dir, "export")
	o.sees(command, cli.ExitUsage, "links to 1 attachment")
	o.sees(command+" --dry-run", cli.ExitOK, "or --skip-files")
	o.sees(command+" --skip-files --download-files", cli.ExitUsage, "cannot be combined")
	o.sees(command+" --skip-files --match "+filepath.Join(dir, "empty.csv"), cli.ExitUsage, "contains no matches")
	o.sees(command+" --skip-files --match=", cli.ExitUsage, "requires a file name")
	o.sees("user suspend ada", cli.ExitNo, "no account with that name exists")
	o.sees(command+" --skip-files", cli.ExitOK, "1 left at Slack")
}
