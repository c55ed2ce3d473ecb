package backupfiles

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"parley/core/chat"
	"parley/internal/backup/objstore"
	"parley/realnet/backup"
)

func contentOf(id chat.FileID) string { return fmt.Sprint("the bytes of file ", id) }

func filesOf(ids ...chat.FileID) (files []chat.File) {
	for _, id := range ids {
		text := contentOf(id)
		files = append(files,
			chat.File{ID: id, Sum: sha256.Sum256([]byte(text)), Size: int64(len(text)), State: chat.FileStored})
	}
	return files
}

// giving is a source whose copies are what change makes of the files.
func giving(name string, change func(string) string) Source {
	return Source{name, func(_ context.Context, f chat.File) (io.ReadCloser, error) {
		return io.NopCloser(strings.NewReader(change(contentOf(f.ID)))), nil
	}}
}

var cluster = Sources{giving("n1", strings.Clone)}

// memory is a place whose users can be stopped before each call.
type memory struct {
	mu    *sync.Mutex
	files map[string][]byte
	puts  map[string]int
	step  func() error // may be nil
}

func newMemory() memory { return memory{new(sync.Mutex), map[string][]byte{}, map[string]int{}, nil} }

func (m memory) do(work func()) error {
	if m.step != nil {
		if err := m.step(); err != nil {
			return err
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	work()
	return nil
}

func (m memory) Put(_ context.Context, name string, _ int64, r io.Reader) error {
	text, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	return m.do(func() {
		m.files[name] = text
		m.puts[name] = m.puts[name] + 1
	})
}

func (m memory) Get(_ context.Context, name string) (io.ReadCloser, error) {
	var text []byte
	if err := m.do(func() { text = m.files[name] }); err != nil {
		return nil, err
	} else if text == nil {
		return nil, fs.ErrNotExist
	}
	return io.NopCloser(bytes.NewReader(text)), nil
}

func (m memory) List(_ context.Context, folder string) (list []objstore.Entry, err error) {
	err = m.do(func() {
		for _, name := range slices.Sorted(maps.Keys(m.files)) {
			if rest, in := strings.CutPrefix(name, strings.TrimPrefix(folder+"/", "/")); in {
				first, _, below := strings.Cut(rest, "/")
				list = append(list, objstore.Entry{Name: first, Size: int64(len(m.files[name])), Folder: below})
			}
		}
	})
	return slices.CompactFunc(list, func(a, b objstore.Entry) bool { return a.Name == b.Name }), err
}

func (m memory) Remove(_ context.Context, name string) error {
	return m.do(func() { delete(m.files, name) })
}

// backUp makes a scheduled backup that has a list and no rows.
func backUp(d Folder, name string, from Sources, ids ...chat.FileID) ([]MissingFile, error) {
	var text bytes.Buffer
	b := backup.Backup{Files: filesOf(ids...)}
	if _, err := b.WriteWithFiles(&text, nil); err != nil {
		return nil, err
	}
	if plain := text.String(); d.Recipients != nil {
		text.Reset()
		r, _ := d.Recipients.EncryptReader(strings.NewReader(plain))
		if _, err := io.Copy(io.MultiWriter(&text, &d.Manifest), r); err != nil {
			return nil, err
		}
	}
	name = d.Prefix + name + ".backup"
	return d.Add(context.Background(), name, b.Files, from, func() error {
		return d.Store.Put(context.Background(), name, int64(text.Len()), &text)
	})
}

func mustBackUp(t *testing.T, d Folder, name string, ids ...chat.FileID) {
	t.Helper()
	if missing, err := backUp(d, name, cluster, ids...); err != nil || len(missing) > 0 {
		t.Fatalf("backup %s: %v %v", name, missing, err)
	}
}

// mustBeWhole demands that each backup has all its files.
func (m memory) mustBeWhole(t *testing.T, when string) {
	t.Helper()
	for name, text := range m.files {
		files, _ := backup.ReadFileList(bytes.NewReader(text))
		for _, f := range files {
			if string(m.files[attachmentPath(FolderName, f.Key())]) != contentOf(f.ID) {
				t.Fatalf("%s: %s lacks file %d", when, name, f.ID)
			}
		}
	}
}

// mustHold sweeps, and demands that the folder then has these files and nothing else.
func (m memory) mustHold(t *testing.T, owner string, ids ...chat.FileID) {
	t.Helper()
	if err := (Folder{Store: m, Prefix: owner}).Sweep(t.Context()); err != nil {
		t.Fatal(err)
	}
	var want []string
	for _, f := range filesOf(ids...) {
		want = append(want, attachmentPath(FolderName, f.Key()))
	}
	got := slices.DeleteFunc(slices.Sorted(maps.Keys(m.files)), func(name string) bool { return path.Dir(name) == "." })
	if !slices.Equal(got, want) {
		t.Fatalf("the folder has %q, want files %v", got, ids)
	}
}

// A file is copied once, whichever server's backups name it, and goes with the last of them. A renamed backup counts.
func TestFileGoesWithItsLastBackup(t *testing.T) {
	m := newMemory()
	a := Folder{Store: m, Prefix: "a-"}
	b := Folder{Store: m, Prefix: "b-"}
	mustBackUp(t, a, "1", 1, 2)
	mustBackUp(t, b, "1", 1, 2, 3)
	mustBackUp(t, a, "2", 2, 4)
	for name, n := range m.puts {
		if n != 1 {
			t.Errorf("%s was written %d times", name, n)
		}
	}
	delete(m.files, "a-1.backup")
	m.files["keep.backup"] = m.files["b-1.backup"]
	m.files["garbage.backup"] = []byte("this is no backup")
	delete(m.files, "b-1.backup")
	m.mustHold(t, "a-", 1, 2, 3, 4)
	delete(m.files, "keep.backup")
	m.files[path.Join(FolderName, "01", "."+filesOf(1)[0].Key().String()+".part-7")] = []byte("the by")
	m.mustHold(t, "a-", 2, 4)
}

// While a backup of a later version is there, nothing is deleted.
func TestUnknownBackupStopsTheSweep(t *testing.T) {
	m := newMemory()
	a := Folder{Store: m, Prefix: "a-"}
	mustBackUp(t, a, "1", 1)
	m.files["a-1.backup"][len("PARLBKUP")]++
	if err := a.Sweep(t.Context()); err == nil || len(m.files) != 2 {
		t.Errorf("%v, and %d files are left", err, len(m.files))
	}
}

// A server may crash before any call. No backup lacks a file then, and its next run leaves nothing of the crash.
func TestCrashAtAnyPoint(t *testing.T) {
	for calls, crashed := 0, true; crashed; calls++ {
		m := newMemory()
		mustBackUp(t, Folder{Store: m, Prefix: "a-"}, "1", 1, 2)
		dying := m
		left := calls
		dying.step = func() error {
			m.mu.Lock()
			defer m.mu.Unlock()
			if left--; left < 0 {
				return errors.New("crashed")
			}
			return nil
		}
		a := Folder{Store: dying, Prefix: "a-"}
		if _, err := backUp(a, "2", cluster, 2, 3, 4); err == nil && dying.Remove(t.Context(), "a-1.backup") == nil {
			_ = a.Sweep(t.Context())
		}
		crashed = left < 0
		m.mustBeWhole(t, fmt.Sprint("after ", calls, " calls"))
		mustBackUp(t, Folder{Store: m, Prefix: "a-"}, "3", 1, 4)
		delete(m.files, "a-1.backup")
		delete(m.files, "a-2.backup")
		m.mustHold(t, "a-", 1, 4)
	}
}

// stepper runs work, and stops it before each call of its place.
type stepper struct {
	waits, goes chan struct{}
	ended       bool
}

func newStepper(m memory, work func(objstore.Store)) *stepper {
	s := &stepper{waits: make(chan struct{}), goes: make(chan struct{})}
	m.step = func() error {
		s.waits <- struct{}{}
		<-s.goes
		return nil
	}
	go func() {
		defer close(s.waits)
		work(m)
	}()
	<-s.waits
	return s
}

func (s *stepper) run(calls int) {
	for ; calls > 0 && !s.ended; calls-- {
		s.goes <- struct{}{}
		_, open := <-s.waits
		s.ended = !open
	}
}

// One server sweeps a file that another's new backup needs. However they take turns, a backup that is
// made has the file.
func TestSweepBesideAnotherServersBackup(t *testing.T) {
	const most = 14
	var made, refused int
	for turns := range most * most * 3 {
		m := newMemory()
		m.files[attachmentPath(FolderName, filesOf(1)[0].Key())] = []byte(contentOf(1))
		sweep := newStepper(m, func(p objstore.Store) { _ = Folder{Store: p, Prefix: "a-"}.Sweep(t.Context()) })
		add := newStepper(m, func(p objstore.Store) {
			if _, err := backUp(Folder{Store: p, Prefix: "b-"}, "1", cluster, 1); err == nil {
				made++
			} else {
				refused++
			}
		})
		sweep.run(turns % most)
		add.run(turns / most % most)
		sweep.run([]int{0, 2, 1000}[turns/most/most])
		add.run(1000)
		sweep.run(1000)
		m.mustBeWhole(t, fmt.Sprint("turns ", turns))
	}
	if made == 0 || refused == 0 {
		t.Errorf("%d backups were made and %d refused: want both", made, refused)
	}
}

// A copy that has decayed or vanished is made again. One without room is reported, and the backup is made without it.
func TestFolderIsMendedAndNeverOverfilled(t *testing.T) {
	m := newMemory()
	a := Folder{Store: m, Prefix: "a-", Recheck: slices.Clone[[]chat.File], Versions: new(Versions)}
	mustBackUp(t, a, "1", 1, 2)
	m.files[attachmentPath(FolderName, filesOf(1)[0].Key())][0]++
	delete(m.files, attachmentPath(FolderName, filesOf(2)[0].Key()))
	if lacking, err := a.CheckAttachments(t.Context(), "a-1.backup"); err != nil ||
		!reflect.DeepEqual(lacking["a-1.backup"], MissingSummary{2, Bytes(filesOf(1, 2)), []chat.FileID{1, 2}, "file 2 is missing", 0}) {
		t.Errorf("lacking: %v %v", lacking, err)
	}
	mustBackUp(t, a, "2", 1, 2)
	m.mustBeWhole(t, "after the next backup")
	if lacking, err := a.CheckAttachments(t.Context(), "a-2.backup"); err != nil || len(lacking) > 0 {
		t.Errorf("after the next backup, lacking: %v %v", lacking, err)
	}
	a.Fits = func(size int64) bool { return size <= filesOf(3)[0].Size }
	if missing, err := backUp(a, "3", cluster, 1, 3, 4); err != nil || len(missing) != 1 || missing[0].ID != 4 ||
		m.files["a-3.backup"] == nil {
		t.Errorf("missing: %v %v", missing, err)
	}
}

// A wrong copy is never passed on. The next source is asked, and the reason is given if none is good.
func TestWrongCopiesAreSkipped(t *testing.T) {
	bad := Sources{giving("short", func(s string) string { return s[1:] }),
		giving("long", func(s string) string { return s + "." }), giving("other", strings.ToUpper)}
	m := newMemory()
	missing, err := backUp(Folder{Store: m, Prefix: "a-"}, "1", bad, 1)
	if err != nil || len(missing) != 1 || strings.Count(missing[0].Why, "corrupt") != 3 || len(m.files) != 1 {
		t.Errorf("missing: %v %v; %d files", missing, err, len(m.files))
	}
	var out bytes.Buffer
	missing, err = Stream(t.Context(), filesOf(1), append(bad,
		cluster...), t.TempDir(), func(open func(chat.File) (io.ReadCloser, error)) error {
		r, err := open(filesOf(1)[0])
		if r == nil {
			return err
		}
		_, err = io.Copy(&out, r)
		return errors.Join(err, r.Close())
	})
	if err != nil || len(missing) > 0 || out.String() != contentOf(1) {
		t.Errorf("the stream has %q; %v %v", &out, missing, err)
	}
}

// A machine that is silent costs a few waits, and not one for each file.
func TestSilentSourceIsLeftAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent := RemoteSource("n2", func(ctx context.Context, _ chat.File) (io.ReadCloser, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		})
		begin := time.Now()
		missing, err := Copy(t.Context(), "", slices.Repeat(filesOf(1), 100), Sources{silent}, Discard)
		if err != nil || len(missing) != 100 || !strings.Contains(missing[99].Why, "n2: no answer") ||
			time.Since(begin) > maxRemoteFailures*remoteIdleTimeout {
			t.Errorf("%d are missing after %v: %v", len(missing), time.Since(begin), err)
		}
	})
}

// Another program deletes the base of an unchanged backup and sweeps. However the two take turns, a backup that is
// made has its file.
func TestBaseIsPrunedDuringAnUnchangedBackup(t *testing.T) {
	const most = 16
	var made int
	for turns := range most * most * 3 {
		m := newMemory()
		mustBackUp(t, Folder{Store: m, Prefix: "b-"}, "1", 1)
		sweep := newStepper(m, func(p objstore.Store) {
			_ = p.Remove(t.Context(), "b-1.backup")
			_ = Folder{Store: p, Prefix: "a-"}.Sweep(t.Context())
		})
		add := newStepper(m, func(p objstore.Store) {
			if _, err := backUp(Folder{Store: p, Prefix: "b-", Base: "b-1.backup"}, "2", cluster, 1); err == nil {
				made++
			}
		})
		add.run(turns % most)
		sweep.run(turns / most % most)
		add.run([]int{0, 2, 1000}[turns/most/most])
		sweep.run(1000)
		add.run(1000)
		m.mustBeWhole(t, fmt.Sprint("turns ", turns))
	}
	if made == 0 {
		t.Error("no backup was made")
	}
}

func (m memory) Rename(context.Context, objstore.Entry, string) error { return errors.ErrUnsupported }

func (m memory) Path(name string) string { return name }

func (m memory) Traits() objstore.Traits { return objstore.Traits{} }
