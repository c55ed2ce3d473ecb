package realnet_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/row"
	"parley/core/store"
	"parley/realnet/offline"
	"parley/realnet/realnettest"
)

// Salvage shuts out whoever a corrupt row may have restricted, and nobody if the corruption is elsewhere.
func TestSalvageFailsClosed(t *testing.T) {
	key := "age1" + strings.Repeat("q", 58)
	for corrupt, want := range map[string]string{
		"a message":       "",
		"a guest's title": "parleyd user resume gus",
		key:               "parleyd set backup-recipient",
	} {
		t.Run(corrupt, func(t *testing.T) {
			t.Parallel()
			c := realnettest.Start(t, realnettest.Options{Size: 1, NoSearch: true})
			m := moderated{Cluster: c, t: t, ctx: patient(t)}
			gus := signUpWith(t, c, "gus", nil, chat.OK)
			gus.must(chat.Send{To: "gus", Body: "a message"})
			gus.must(chat.SetProfile{Parts: chat.ProfileTitle, Title: "a guest's title"})
			m.operate(chat.SetRole{Name: "gus", Guest: true})
			m.operate(chat.Set{Name: "backup-recipient", Value: key})
			last := c.Status(0).GetApplied()
			c.Until("the rows to be stored", func() bool { return c.Status(0).GetDurable() >= last })
			c.Stop(0)
			corruptStore(t, c.Dir(0), corrupt)

			err := offline.ReadCorrupt(m.ctx, c.Dir(0), t.TempDir(), func(w *offline.Whole, missing []string) error {
				list := strings.Join(missing, "\n")
				steps := slices.DeleteFunc(slices.Clone(missing), func(s string) bool { return !strings.Contains(s, "parleyd ") })
				if !strings.Contains(list, want) || len(steps) != min(len(want), 1) {
					t.Errorf("want only %q in:\n%s", want, list)
				}
				state := stateOf(t, w)
				account := state.Admin().Accounts("gus", 1)[0]
				if account.Guest == account.Suspended || (state.BackupRecipient() == key) == (corrupt == key) {
					t.Errorf("the account is %+v, and the key %q", account, state.BackupRecipient())
				}
				return nil
			})
			if err != nil {
				t.Fatal(err)
			}
		})
	}
}

func stateOf(t *testing.T, w *offline.Whole) *chat.State {
	spool, err := w.Store.Export()
	if err != nil {
		t.Fatal(err)
	}
	defer spool.Close()
	var hot []row.Row
	err = store.ReadSnapshot(spool.Snapshot(), spool.Load, store.Catalogue(), func(r row.Row) error {
		if r.Table.Hot && slices.Contains(chat.Tables(), r.Table) {
			hot = append(hot, r)
		}
		return nil
	})
	state := chat.New(chat.Settings{})
	if err := errors.Join(err, state.Load(hot)); err != nil {
		t.Fatal(err)
	}
	return state
}

// corruptStore changes one byte of each copy of a text in a stopped server's store.
func corruptStore(t *testing.T, dir, text string) {
	for _, name := range []string{"node.db", "node.db-wal"} {
		path := filepath.Join(dir, "store", name)
		b, err := os.ReadFile(path)
		if err == nil {
			err = os.WriteFile(path, bytes.ReplaceAll(b, []byte(text), []byte("X"+text[1:])), 0o600)
		}
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			t.Fatal(err)
		}
	}
}
