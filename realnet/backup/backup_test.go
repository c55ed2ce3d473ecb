package backup_test

import (
	"bytes"
	"io"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/store"
	"parley/realnet/backup"
	"parley/realnet/serverdir"
)

// newborn is the snapshot of a cluster in which nothing has happened but the passage of an index.
func newborn(t testing.TB) (*serverdir.Home, *store.Held) {
	t.Helper()
	birth, err := serverdir.NewBirth("home", []serverdir.Member{{ID: 1, Address: "127.0.0.1:1"}}, chat.DefaultSettings())
	if err != nil {
		t.Fatal(err)
	}
	held, err := store.Hold(func(put func([]byte) error) (store.Snapshot, error) {
		w := store.NewSnapshotWriter(raft.Mark{Index: 7, Term: 3, Chain: raft.Chain{1}, Time: 99}, put)
		rows := store.Genesis(birth.Settings)
		for _, table := range store.Catalogue() {
			w.Table(table)
			for _, r := range rows {
				if r.Table == table {
					if err := w.Row(r); err != nil {
						return store.Snapshot{}, err
					}
				}
			}
		}
		return w.Finish()
	})
	if err != nil {
		t.Fatal(err)
	}
	return &serverdir.Home{Birth: birth, ID: 1}, held
}

func file(t testing.TB, h *serverdir.Home, s *store.Held) []byte {
	t.Helper()
	var out bytes.Buffer
	if err := backup.Write(&out, h, s.Of, bytes.NewReader(s.Data), time.Unix(1_700_000_000, 0)); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func read(text []byte) (*backup.Backup, error) {
	return backup.Read(bytes.NewReader(text), int64(len(text)))
}

// A backup that was written is read as it was, and the secret is not in it.
func TestAFileHoldsTheBackup(t *testing.T) {
	h, s := newborn(t)
	text := file(t, h, s)
	b, err := read(text)
	if err != nil {
		t.Fatal(err)
	}
	data, err := b.Load(0, len(s.Data))
	if err != nil || !bytes.Equal(data, s.Data) || b.Snapshot != s.Of || b.Head.Name != "home" || b.Rows[0] == 0 {
		t.Errorf("read %+v with %v, wrote %+v; %v", b.Head, b.Snapshot, s.Of, err)
	}
	if bytes.Contains(text, h.Secret) {
		t.Error("the cluster's secret is in it")
	}
	if err := b.Verify(t.TempDir()); err != nil {
		t.Error(err)
	}
}

// A snapshot of which not all arrives is no backup.
func TestABackupIsWholeOrNone(t *testing.T) {
	h, s := newborn(t)
	for _, data := range [][]byte{s.Data[:len(s.Data)-1], append(bytes.Clone(s.Data), 0)} {
		if err := backup.Write(io.Discard, h, s.Of, bytes.NewReader(data), time.Now()); err == nil {
			t.Errorf("%d bytes are taken for %d", len(data), s.Of.Size)
		}
	}
}

// Whatever bit of a file turns, it is no backup any more.
func TestEveryFlippedBitIsFound(t *testing.T) {
	h, s := newborn(t)
	text := file(t, h, s)
	for i := range len(text) * 8 {
		text[i/8] ^= 1 << (i % 8)
		if _, err := read(text); err == nil {
			t.Errorf("bit %d of byte %d is another, and nobody noticed", i%8, i/8)
		}
		text[i/8] ^= 1 << (i % 8)
	}
	for i := range text {
		if _, err := read(text[:i]); err == nil {
			t.Errorf("cut to %d bytes, and nobody noticed", i)
		}
	}
}

// A backup whose head promises another state than its rows are does not verify.
func TestAHeadThatLies(t *testing.T) {
	for what, lie := range map[string]func(*store.Snapshot){
		"digest": func(s *store.Snapshot) { s.Digest[0]++ },
		"index":  func(s *store.Snapshot) { s.Mark.Index++ },
		"sum":    func(s *store.Snapshot) { s.Whole[0]++ },
	} {
		h, s := newborn(t)
		lie(&s.Of)
		if _, err := read(file(t, h, s)); err == nil {
			t.Errorf("another %s than that of the snapshot is accepted", what)
		}
	}
}

func FuzzRead(f *testing.F) {
	h, s := newborn(f)
	f.Add(file(f, h, s))
	f.Add([]byte("PARLBKUP\x03\x00\x00\x00\x02{}"))
	f.Add(withFiles(f))
	f.Fuzz(func(t *testing.T, data []byte) {
		_, _ = backup.ReadFileList(bytes.NewReader(data))
		b, err := read(data)
		if err == nil && b.Sum == "" {
			t.Error("a backup without a sum")
		}
	})
}
