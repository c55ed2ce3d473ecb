package e2e

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/realnettest"
)

// The only server that is left is damaged: one byte of a message has changed, in its row and in the log. It refuses to
// start and to be backed up, and names the command that has everything else. In the place of the message people see
// that it was lost; if it was in the log only, nothing but the list says so.
func TestADamagedLastCopyGivesWhatIsSound(t *testing.T) {
	tier.Nightly(t, "servers")
	t.Parallel()
	for _, stored := range []bool{true, false} {
		t.Run(fmt.Sprintf("in the rows %t", stored), func(t *testing.T) { damagedLastCopy(t, stored) })
	}
}

func damagedLastCopy(t *testing.T, stored bool) {
	s := cluster(t, 1)
	ada := realnettest.NewPerson("ada", "", s.Addresses)
	ada.Signup(t)
	var entries []uint64
	for i := range 40 {
		entries = append(entries, uint64(ada.Say(t, "ada", fmt.Sprintf("word%03d", i+1)).Pos.Index))
	}
	s.Kill(0)
	if stored { // who begins to lead stores the rows of all that was before
		s.start(0)
		realnettest.Until(t, "the rows to be stored", func() bool {
			st, err := realnet.AskStatus(context.Background(), s.Addresses[0])
			return err == nil && st.GetDurable() >= entries[39]
		})
		s.Kill(0)
	}
	ada.Close()
	changed := 0
	for _, name := range []string{"node.db", "node.db-wal"} {
		path := filepath.Join(s.Dirs[0], "store", name)
		b, err := os.ReadFile(path)
		if err != nil {
			continue // there need not be a WAL
		}
		changed += bytes.Count(b, []byte("word017"))
		if err := os.WriteFile(path, bytes.ReplaceAll(b, []byte("word017"), []byte("wOrd017")), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if changed == 0 {
		t.Fatal("the message is nowhere")
	}
	before := contents(t, s.Dirs[0])
	file := filepath.Join(t.TempDir(), "b")
	says(t, cli.ExitDisk, "--damaged", "backup", "create", file, "--data", s.Dirs[0])
	says(t, cli.ExitDisk, fmt.Sprintf("store %q", filepath.Join(s.Dirs[0], "store")), "backup", "create",
		file, "--data", s.Dirs[0])
	code, out, stderr := outcome(t, "backup", "create", file, "--data", s.Dirs[0], "--damaged")
	if code != 0 {
		t.Fatalf("%d\n%s%s", code, out, stderr)
	}
	list, err := os.ReadFile(file + ".missing.txt")
	want := "message 17 of conversation"
	// on a busy machine its row may have been stored before the end
	if !stored && !strings.Contains(string(list), want) {
		want = fmt.Sprintf("log entry %d,", entries[16])
	}
	if err != nil || !strings.Contains(string(list), want) || !strings.Contains(stderr, want) ||
		strings.Contains(stderr, "is suspended") {
		t.Errorf("the list of what is missing: %v\n%s\nsaid was:\n%s", err, list, stderr)
	}
	if after := contents(t, s.Dirs[0]); !maps.Equal(before, after) {
		t.Errorf("the server's directory was\n%v\nand is\n%v", before, after)
	}
	says(t, cli.ExitDisk, "--damaged", "serve", "--data", s.Dirs[0])

	next := restored(t, file, 2)
	next.startAll()
	again := realnettest.NewPerson("ada", "", next.Addresses)
	defer again.Close()
	if r, err := again.Command(patient(t), chat.Login{Name: "ada", Takeover: true}); err != nil || r.Code != "" {
		t.Fatalf("log in to the new cluster: %q %v", r.Code, err)
	}
	r, err := again.Query(patient(t), replica.History{With: "ada", Limit: 100})
	if err != nil || r.Thread == nil {
		t.Fatalf("read from the new cluster: %+v %v", r, err)
	}
	var bodies []string
	for _, m := range r.Thread.Messages {
		bodies = append(bodies, m.Body)
	}
	for i := range 40 {
		switch body := fmt.Sprintf("word%03d", i+1); {
		case i != 16 && !slices.Contains(bodies, body):
			t.Errorf("%s is missing", body)
		case i == 16 && stored && !strings.Contains(bodies[i], "lost"):
			t.Errorf("in the place of the lost message stands %q", bodies[i])
		}
	}
	again.Say(t, "ada", "we are back")
}
