package e2e

import (
	"bytes"
	"encoding/json"
	"flag"
	"path/filepath"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/testing/proctest"
	"parley/internal/testing/slacktest"
	"parley/internal/testing/tier"
	"parley/realnet"
)

var killedImport = flag.Int("killed-import", 4000, "TestImportKilledFiveTimes imports so many ordinary messages")

// importProgress is how far an import is.
type importProgress struct{ accounts, begun, messages, finished int }

func progressOf(site chat.ImportSite) importProgress {
	p := importProgress{accounts: len(site.Accounts), begun: len(site.Conversations)}
	for _, c := range site.Conversations {
		p.messages += int(c.Messages)
		if c.Done {
			p.finished++
		}
	}
	return p
}

// killImport starts an import, and kills it once it has come so far. It says false if this kill, or the one before,
// came too late.
func (s *exportSite) killImport(export string, due func(importProgress) bool) bool {
	watcher, err := realnet.OpenImport(patient(s.t), s.Dir(0))
	s.must(err)
	defer watcher.Close()
	ctx := patient(s.t)
	progress := func() importProgress {
		site, err := watcher.Site(ctx)
		s.must(err)
		return progressOf(site)
	}
	p := progress()
	if due(p) {
		return false
	}
	importer := proctest.Start(s.t, parleyd("import", "slack", export, "--skip-files", "--data", s.o.dir))
	for !due(p) {
		p = progress()
	}
	if code := importer.Kill(); code == cli.ExitOK { // too late
		return false
	} else if code != -1 {
		s.t.Fatalf("the import ended with %d", code)
	}
	s.t.Logf("kill -9 at %+v", p)
	return true
}

type importBalance struct{ Read, Imported, Skipped, Already int }

func (s *exportSite) finishImport(export string) (b importBalance) {
	var out, errs bytes.Buffer
	if code := run(
		[]string{"import", "slack", export, "--skip-files", "--json", "--data", s.o.dir},
		cli.Stdio{In: nil, Out: &out, Err: &errs},
	); code != cli.ExitOK {
		s.t.Fatalf("import: exit %d:\n%s%s", code, &out, &errs)
	}
	s.must(json.Unmarshal(out.Bytes(), &b))
	s.t.Logf("balance %+v", b)
	return b
}

// An import that is killed in each of its stages ends as an undisturbed one does: with the same balance, and people
// read the same.
func TestImportKilledFiveTimes(t *testing.T) {
	tier.Nightly(t, "servers")
	export := filepath.Join(t.TempDir(), "slack.zip")
	counts, err := slacktest.WriteFile(export, *killedImport)
	if err != nil {
		t.Fatal(err)
	}
	moments := []func(importProgress) bool{
		func(p importProgress) bool { return p.accounts >= 5 },
		func(p importProgress) bool { return p.begun >= 5 },
		func(p importProgress) bool { return p.messages > 0 },
		func(p importProgress) bool { return p.messages > counts.Messages/2 },
		func(p importProgress) bool { return p.finished > 0 },
	}
	var disturbed *exportSite
	for attempt, kills := 1, 0; kills < len(moments); attempt++ { // on a busy machine a kill can come too late
		if attempt > 10 {
			t.Fatal("the import always ends before it is killed five times")
		}
		for disturbed, kills = newExportSite(t, 3), 0; kills < len(moments) &&
			disturbed.killImport(export, moments[kills]); {
			kills++
		}
	}
	calm := newExportSite(t, 1)
	got, want := disturbed.finishImport(export), calm.finishImport(export)
	got.Already = 0
	if got != want || want != (importBalance{counts.Records, counts.Messages, counts.Records - counts.Messages, 0}) {
		t.Errorf("the balances are %+v and %+v, and the export has %+v", got, want, counts)
	}
	readers := []string{"ada", "bob", "gil"}
	lines := calm.readBy(readers...)
	if list := differences(lines, disturbed.readBy(readers...)); len(list) > 0 || len(lines) < counts.Messages {
		t.Errorf("of %d lines, these differ:\n%s", len(lines), strings.Join(list, "\n"))
	}
	t.Logf("%d lines are equal", len(lines))
	all := strings.Join(lines, "\n")
	for _, text := range []string{"The end.", "Grüße, 世界", "TestLogin timed out", "v1.2", ":partyparrot:",
		"Just between us", `file "notes.txt"`, "!" + slacktest.FileToken} {
		if text, not := strings.CutPrefix(text, "!"); strings.Contains(all, text) == not {
			t.Errorf("people read %q: %v", text, not)
		}
	}
}
