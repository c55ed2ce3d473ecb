package blob

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/iotest"

	"parley/core/chat"
)

func openStore(t *testing.T, dir string) *Store {
	t.Helper()
	s, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func someFile(id chat.FileID, size int) (chat.FileKey, []byte) {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(id)}).Read(data)
	return chat.FileKey{ID: id, Sum: sha256.Sum256(data)}, data
}

func put(t *testing.T, s *Store, id chat.FileID, size int) (chat.FileKey, []byte) {
	t.Helper()
	key, data := someFile(id, size)
	if err := s.Put(t.Context(), key, int64(size), iotest.DataErrReader(bytes.NewReader(data))); err != nil {
		t.Fatal(err)
	}
	return key, data
}

func filesIn(dir string) (names []string) {
	_ = filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			names = append(names, e.Name())
		}
		return nil
	})
	return names
}

func wantList(t *testing.T, s *Store, want ...Copy) {
	t.Helper()
	if got, err := s.List(); err != nil || !slices.Equal(got, want) {
		t.Fatalf("the list is %v, %v; want %v", got, err, want)
	}
}

// Any range of a copy reads as it was written, in the process that wrote it and in the next.
func TestCopiesReadBack(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "files")
	s := openStore(t, dir)
	for i, size := range []int{1, blockSize - 1, blockSize, blockSize + 1, 2*writebackChunk + 5} {
		key, data := put(t, s, chat.FileID(i+255), size)
		for _, s := range []*Store{s, openStore(t, dir)} {
			r, err := s.Open(key, int64(size))
			if err != nil {
				t.Fatal(err)
			}
			if all, err := io.ReadAll(r); err != nil || !bytes.Equal(all, data) {
				t.Fatalf("%d bytes read back as %d others: %v", size, len(all), err)
			}
			for _, at := range []int{0, size / 3, min(blockSize, size-1), size - 1} {
				for _, n := range []int{1, blockSize, 3*blockSize + 1} {
					got, want := make([]byte, n), data[at:min(at+n, size)]
					if k, err := r.ReadAt(got, int64(at)); !bytes.Equal(got[:k], want) ||
						(err != nil && (err != io.EOF || k == n)) {
						t.Fatalf("%d bytes at %d of %d: got %d, %v", n, at, size, k, err)
					}
				}
			}
			_ = r.Close()
		}
	}
}

// Bytes that are not the file are refused, and leave nothing behind. A source that fails is not blamed for wrong bytes.
func TestWrongBytesLeaveNothing(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	key, data := someFile(1, 1000)
	for name, c := range map[string]struct {
		from io.Reader
		want error
	}{
		"short":   {bytes.NewReader(data[:999]), ErrMismatch},
		"long":    {bytes.NewReader(append(slices.Clone(data), 0)), ErrMismatch},
		"changed": {bytes.NewReader(make([]byte, 1000)), ErrMismatch},
		"cut": {io.MultiReader(bytes.NewReader(data[:10]), iotest.ErrReader(io.ErrUnexpectedEOF)),
			io.ErrUnexpectedEOF},
	} {
		if err := s.Put(t.Context(), key, 1000, c.from); !errors.Is(err, c.want) || filesIn(dir) != nil {
			t.Errorf("%s: got %v, want %v; left are %v", name, err, c.want, filesIn(dir))
		}
	}
}

// A copy that changes after it was opened gives no wrong byte. Check sets it aside until a good one comes.
func TestDamagedCopyGivesNoWrongByte(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	const size = 3 * blockSize
	key, data := put(t, s, 7, size)
	r, err := s.Open(key, size)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	bad := slices.Clone(data)
	bad[blockSize+9] ^= 1
	if err := os.WriteFile(s.Path(key), bad, 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(r); !errors.Is(err, ErrCorrupt) || !bytes.HasPrefix(data, got) {
		t.Fatalf("read %d bytes, then %v", len(got), err)
	}
	if n, err := r.ReadAt(make([]byte, size), 0); !errors.Is(err, ErrCorrupt) || n > blockSize {
		t.Fatalf("read %d bytes at once, then %v", n, err)
	}
	if _, err := openStore(t, dir).Open(key, size); !errors.Is(err, ErrCorrupt) {
		t.Fatalf("the next process opens it with %v", err)
	}
	for range 2 {
		if err := s.Check(t.Context(), key, size); !errors.Is(err, ErrCorrupt) {
			t.Fatalf("Check gives %v", err)
		}
	}
	wantList(t, s, Copy{key, size, true})
	if err := errors.Join(
		os.WriteFile(s.Path(key)+damagedSuffix, data, 0o600), s.Check(t.Context(), key, size),
	); err != nil {
		t.Fatalf("a copy that reads right again: %v", err)
	}
	wantList(t, s, Copy{key, size, false})
	if err := os.Rename(s.Path(key), s.Path(key)+damagedSuffix); err != nil {
		t.Fatal(err)
	}
	put(t, s, 7, size)
	if err := s.Check(t.Context(), key, size); err != nil || len(filesIn(dir)) != 1 {
		t.Fatalf("after the repair: %v, %v", err, filesIn(dir))
	}
}

// A removal waits for the last hold, takes the previews along, and spares a copy that came again or was
// checked meanwhile.
func TestRemovalWaitsForHolds(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	goes, _ := put(t, s, 1, 10)
	returns, _ := put(t, s, 2, 10)
	checked, _ := put(t, s, 3, 10)
	first, err := openStore(t, dir).BlockRemovals()
	second, failed := openStore(t, dir).BlockRemovals()
	if err := errors.Join(err, failed, s.PutPreview(goes, "small", []byte("x")), s.Remove(goes), s.Remove(returns),
		s.Remove(checked), s.Check(t.Context(), checked, 10)); err != nil {
		t.Fatal(err)
	}
	put(t, s, 2, 10)
	first()
	s.RemoveDeferred()
	wantList(t, s, Copy{goes, 10, false}, Copy{returns, 10, false}, Copy{checked, 10, false})
	second()
	for s.RemoveDeferred() {
	}
	if err := s.PutPreview(goes, "small", []byte("x")); err == nil ||
		!slices.Equal(filesIn(dir), []string{returns.String(), checked.String()}) {
		t.Fatalf("a late preview: %v; left are %v", err, filesIn(dir))
	}
}

// A preview that has changed on the disk counts as missing.
func TestDamagedPreviewIsMissing(t *testing.T) {
	s := openStore(t, t.TempDir())
	key, _ := put(t, s, 1, 10)
	err := s.PutPreview(key, "small", []byte("picture"))
	if got, failed := s.Preview(key, "small"); errors.Join(err, failed) != nil || string(got) != "picture" {
		t.Fatalf("got %q, %v, %v", got, err, failed)
	}
	if err := os.Truncate(s.previewPath(key, "small"), 35); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Preview(key, "small"); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("got %v", err)
	}
}

// Recover removes the drafts of an earlier process, and none of an upload that has begun since the start.
func TestRecoverRemovesOldDrafts(t *testing.T) {
	dir := t.TempDir()
	key, data := someFile(1, 10)
	s := openStore(t, dir)
	var last *TempFile
	for _, s := range []*Store{openStore(t, dir), s} {
		d, err := s.Receive(t.Context(), 10, bytes.NewReader(data))
		if err != nil {
			t.Fatal(err)
		}
		defer d.Discard()
		last = d
	}
	if found, err := s.Recover(t.Context()); err != nil || found != nil || len(filesIn(dir)) != 1 {
		t.Fatalf("found %v, %v; left are %v", found, err, filesIn(dir))
	}
	if err := last.Commit(t.Context(), key); err != nil {
		t.Fatal(err)
	}
}

// The checksums of many files stay within their bound, and those that were used last stay.
func TestChecksumCacheIsBounded(t *testing.T) {
	var c checksumCache
	blocks := make([]uint64, 1<<14)
	for id := range chat.FileID(100) {
		c.put(chat.FileKey{ID: id}, blocks)
		_, _ = c.get(chat.FileKey{}, func() ([]uint64, error) {
			t.Fatal("the file in use was forgotten")
			return nil, nil
		})
	}
	if c.bytes > checksumCacheBytes || len(c.byKey) != c.order.Len() || len(c.byKey) > checksumCacheBytes/(8<<14) {
		t.Fatalf("%d bytes for %d files", c.bytes, len(c.byKey))
	}
}

// Previews go with a copy that has vanished, whether a check or the next start finds that. Nobody would
// remove them later.
func TestPreviewsGoWithVanishedCopy(t *testing.T) {
	for name, notice := range map[string]func(*Store, chat.FileKey){
		"check": func(s *Store, key chat.FileKey) { _ = s.Check(t.Context(), key, 10) },
		"start": func(s *Store, _ chat.FileKey) { _, _ = openStore(t, s.dir).Recover(t.Context()) },
	} {
		s := openStore(t, t.TempDir())
		gone, _ := put(t, s, 1, 10)
		stays, _ := put(t, s, 1+shards, 10)
		if err := errors.Join(
			s.PutPreview(gone, "small", nil), s.PutPreview(stays, "small", nil), os.Remove(s.Path(gone)),
		); err != nil {
			t.Fatal(err)
		}
		notice(s, gone)
		if left := filesIn(s.dir); !slices.Equal(left, []string{stays.String(), stays.String() + ".small"}) {
			t.Errorf("%s: left are %v", name, left)
		}
	}
}

// A removal that fails, at the copy, the damaged copy or a preview, says so and is tried again, also after a hold.
func TestFailedRemovalIsTriedAgain(t *testing.T) {
	for i := range 3 {
		s := openStore(t, t.TempDir())
		key, _ := someFile(1, 10)
		stuck := []string{s.Path(key), s.Path(key) + damagedSuffix, s.previewPath(key, "small")}[i]
		inside := filepath.Join(stuck, "inside") // a directory that is not empty cannot be removed
		if err := os.MkdirAll(inside, 0o700); err != nil {
			t.Fatal(err)
		}
		if s.Remove(key) == nil || s.RemoveDeferred() || s.DeferredRemovals() != 1 {
			t.Errorf("%s counts as removed", stuck)
		}
		if err := os.Remove(inside); err != nil {
			t.Fatal(err)
		}
		if !s.RemoveDeferred() || s.exists(stuck) || s.DeferredRemovals() != 0 {
			t.Errorf("%s is not tried again", stuck)
		}
	}
}
