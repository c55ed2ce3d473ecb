package realnet_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"parley/core/row"
	"parley/core/store"
	"parley/internal/testing/tier"
	"parley/realnet/offline"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
)

// A server whose disk has changed what people wrote, in its rows and in its log, says so, serves none of it,
// and has it all again from the others.
func TestADamagedServerHealsItself(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	settings := realnettest.Settings()
	settings.OpenAuth, settings.MaxQueue = true, 1_000_000
	c := realnettest.Start(t, realnettest.Options{Settings: &settings, Tuning: realnettest.Patient})
	ada, bob := signedUp(t, c, "ada", 1), signedUp(t, c, "bob", 2)
	flood(t, ada, bob, 300)
	sick := (c.Leader() + 1) % 3
	c.Level()
	c.Stop(sick)

	look := func(*serverdir.Home, *sqlite.Store, store.Recovered) error { return nil }
	if err := offline.LookInto(c.Dir(sick), look); err != nil { // that copies the WAL into the database
		t.Fatal(err)
	}
	path := filepath.Join(c.Dir(sick), "store", "node.db")
	pages, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	said := []byte("mmmm142")
	if n := bytes.Count(pages, said); n < 2 { // a row and an entry; a page that was split may keep more
		t.Fatalf("the message is there %d times", n)
	}
	if err := os.WriteFile(path, bytes.ReplaceAll(pages, said, []byte("mmMm142")), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := offline.LookInto(c.Dir(sick), look); err == nil {
		t.Fatal("nobody sees the damage")
	}

	c.Restart(sick)
	c.Until("the quarantine to end", func() bool {
		st := c.Status(sick)
		return st != nil && st.GetApplied() > 0 && st.GetQuarantine() == "" && st.GetMending() == "" && row.Digest(st.GetDigest()) != row.Digest{}
	})
	flood(t, ada, bob, 10)
	c.Until("the copy from before the repair to go", func() bool {
		st := c.Status(sick)
		_, err := os.Stat(filepath.Join(c.Dir(sick), "store", sqlite.Aside))
		return st != nil && !st.GetAside() && os.IsNotExist(err)
	})
	c.Level()
	c.Stop(sick)
	if err := offline.LookInto(c.Dir(sick), look); err != nil {
		t.Error(err)
	}
}
