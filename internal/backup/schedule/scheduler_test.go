package schedule

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/store"
	"parley/internal/backup/localdisk"
	"parley/internal/server/remembered"
	"parley/internal/testing/proctest"
	"parley/realnet/backup"
	"parley/realnet/serverdir"
)

// nights drives a scheduler with a clock of its own. Its backups have a real head and sum, and no rows.
type nights struct {
	*scheduler
	t     *testing.T
	home  *serverdir.Home
	dir   string
	clock time.Time
	said  proctest.Log
	fails error // what the next attempts end with
	tries int
}

const day = 24 * time.Hour

// newNights has made one backup, with --backup-keep 3.
func newNights(t *testing.T) *nights {
	n := &nights{t: t, home: homeOf(1, 1), dir: filepath.Join(t.TempDir(), "disk", "backups"),
		clock: time.Date(2030, 1, 1, 3, 0, 0, 0, time.UTC)}
	n.start(t.TempDir(), remembered.Settings{"backups": n.dir, "backup-keep": "3"})
	n.pass(0)
	return n
}

func homeOf(cluster byte, id raft.ID) *serverdir.Home {
	return &serverdir.Home{Cluster: [16]byte{cluster}, Epoch: 1, ID: id}
}

func (n *nights) start(data string, flags remembered.Settings) {
	dir := DataDir{Path: data, DefaultFolder: filepath.Join(data, "backups"), Quote: func(path string) string { return path },
		Command: func(line string) string { return line + " --data " + data }}
	plan, err := LoadPlan(dir, flags)
	n.must(err)
	n.scheduler = newScheduler(dir, n.home, plan, &backupState{}, slog.New(slog.NewTextHandler(&n.said, nil)))
	n.now = func() time.Time { return n.clock }
	n.createBackup = func(_ context.Context, o BackupSpec) error {
		n.tries++
		if n.fails == nil {
			n.write(o.Path, n.home, n.clock, 10)
		}
		return n.fails
	}
}

func (n *nights) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *nights) write(file string, h *serverdir.Home, at time.Time, index raft.Index) {
	var b bytes.Buffer
	n.must(backup.Write(&b, h, store.Snapshot{Mark: raft.Mark{Index: index}, Size: 100},
		bytes.NewReader(make([]byte, 100)), at))
	n.must(errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, b.Bytes(), 0o600)))
}

// put writes a backup as another server's schedule does.
func (n *nights) put(h *serverdir.Home, at time.Time, index raft.Index) string {
	file := filepath.Join(n.dir, newFolder(n.dir, n.data, h).backupNameAt(at))
	n.write(file, h, at, index)
	return file
}

func (n *nights) pass(times ...time.Duration) {
	for _, d := range times {
		n.clock = n.clock.Add(d)
		n.step(n.t.Context())
	}
}

func (n *nights) latest() string { return n.folder.Path(n.plan.lastBackup) }

func (n *nights) files() []string {
	files, _ := filepath.Glob(filepath.Join(n.dir, "parley-*"))
	return files
}

// shows checks status. An age of -1 means no good backup, and an empty problem means none.
func (n *nights) shows(age time.Duration, problem, note string) {
	n.t.Helper()
	b := n.state.statusAt(n.clock)
	ageFits := (age != -1 && b.AgeMs == age.Milliseconds()) || (age == -1 && b.AgeMs == -1)
	problemFits := (b.Error == "") == (problem == "") && strings.Contains(b.Error, problem)
	if !ageFits || !problemFits || !strings.Contains(strings.Join(b.Notes, "\n"), note) {
		n.t.Errorf("status is %v, want age %v, problem %q, note %q", b, age, problem, note)
	}
}

func (n *nights) has(files ...string) {
	n.t.Helper()
	for _, file := range files {
		if !slices.Contains(n.files(), file) {
			n.t.Errorf("%s is not among %q", file, n.files())
		}
	}
}

// flip changes a byte as decay does: the file's size and date stay.
func (n *nights) flip(file string) {
	info, err := os.Stat(file)
	n.must(err)
	text, err := os.ReadFile(file)
	n.must(err)
	text[len(text)-50] ^= 1
	n.must(errors.Join(os.WriteFile(file, text, 0o600), os.Chtimes(file, info.ModTime(), info.ModTime())))
}

// A backup that goes bad stops counting, causes a warning and is replaced, whether the server runs meanwhile or not.
func TestLostBackupIsReplaced(t *testing.T) {
	t.Parallel()
	for why, spoil := range map[string]func(n *nights){
		"cut short":           func(n *nights) { n.must(os.Truncate(n.latest(), 0)) },
		"it no longer exists": func(n *nights) { n.must(os.Remove(n.latest())) },
		"does not match":      func(n *nights) { n.flip(n.latest()) },
		`cluster "02`:         func(n *nights) { n.write(n.latest(), homeOf(2, 1), n.clock, 10) },
		`server "n2"`:         func(n *nights) { n.write(n.latest(), homeOf(1, 2), n.clock, 10) },
		"an older backup":     func(n *nights) { n.write(n.latest(), n.home, n.clock.Add(-day), 5) },
		"not a regular":       func(n *nights) { n.must(errors.Join(os.Remove(n.latest()), os.Mkdir(n.latest(), 0o700))) },
		"check the clock":     func(n *nights) { n.clock = n.clock.Add(-365 * day) },
	} {
		for _, restart := range []bool{false, true} {
			n := newNights(t)
			n.shows(0, "", "")
			spoil(n)
			if restart {
				n.start(n.data.Path, nil)
			}
			n.fails = errors.New("not yet")
			n.pass(time.Minute)
			n.shows(-1, why, "")
			n.fails = nil
			n.pass(time.Second)
			n.shows(0, map[bool]string{true: why}[why != "check the clock"], "")
			if got := strings.Count(n.said.String(), `level=WARN msg="the latest backup is missing or corrupt"`); got != 1 {
				t.Errorf("%s: %d warnings in\n%s", why, got, n.said.String())
			}
		}
	}
}

// A restart neither makes a backup early nor forgets its age, and the backups of a version that
// remembered nothing count.
func TestBackupIsDueByItsFile(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	n.start(n.data.Path, nil)
	n.pass(time.Hour)
	n.shows(time.Hour, "", "")
	n.start(t.TempDir(), remembered.Settings{"backups": n.dir})
	n.pass(time.Hour)
	n.shows(2*time.Hour, "", "")
	n.pass(365 * day)
	n.shows(0, "", "")
}

// Files that a wrong clock has dated ahead delay no backup when their day comes.
func TestBackupFromTheFutureDelaysNone(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	n.put(n.home, n.clock.Add(23*time.Hour), 1)
	n.pass(time.Hour)
	n.shows(time.Hour, "", "dated in the future")
	n.pass(22 * time.Hour)
	n.shows(23*time.Hour, "", "")
	n.pass(time.Hour)
	n.shows(0, "", "")
}

// A folder that is deleted is made again, with a warning that outlasts the new backup. One that went with
// its parent is not.
func TestBackupFolderIsGone(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	n.must(os.RemoveAll(n.dir))
	n.pass(time.Second, time.Hour)
	n.shows(time.Hour, "it no longer exists", "")
	n.acknowledge(t)
	n.pass(day)
	n.shows(0, "", "")

	disk := filepath.Dir(n.dir)
	n.must(os.Rename(disk, disk+".away"))
	n.start(n.data.Path, remembered.Settings{"backups": n.dir})
	n.pass(time.Hour)
	n.shows(-1, "mkdir -p "+n.dir, "")
	n.must(os.Symlink(disk+".none", disk))
	n.pass(time.Hour)
	n.shows(-1, "is a link to", "")
	n.must(errors.Join(os.Remove(disk), os.WriteFile(disk, nil, 0o600)))
	n.pass(time.Hour)
	n.shows(-1, "not a directory", "")
	n.must(errors.Join(os.Remove(disk), os.Rename(disk+".away", disk)))
	n.pass(time.Hour)
	n.shows(4*time.Hour, "", "")
}

// Only good backups count towards --backup-keep, and those of others are never deleted, whatever their names are.
func TestPruningKeepsGoodBackups(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	old := n.clock.Add(-day)
	misnamed := n.put(n.home, n.clock.Add(-day), 1)
	n.write(misnamed, homeOf(2, 1), old, 1)
	others := []string{misnamed, n.put(homeOf(2, 1), old, 1), n.put(homeOf(1, 2), old, 1)}
	first := n.latest()
	for range 4 {
		n.pass(day)
		n.flip(n.latest())
	}
	n.pass(time.Minute)
	n.has(append(others, first, n.latest())...)
	n.pass(day, day, day)
	n.has(others...)
	n.acknowledge(t)
	if len(n.files()) != len(others)+3 {
		t.Errorf("left are %q", n.files())
	}
	n.fails = errors.New("no majority")
	before := n.files()
	n.pass(day, day, day)
	n.has(before...)
	n.shows(3*day, "no majority", "")
}

// --backup-keep covers the backups from before a recover, unless they may be another cluster's or hold more. Then
// status names them.
func TestBackupsOfAnEarlierCluster(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		recovered bool
		index     raft.Index    // of the old backup; the new cluster begins at 10
		after     time.Duration // from the recover to the old backup
		stays     bool
	}{
		"recovered":            {true, 10, -time.Hour, false},
		"restored":             {false, 10, -time.Hour, true},
		"it holds more":        {true, 11, -time.Hour, true},
		"the original goes on": {true, 10, time.Hour, true},
	} {
		n := newNights(t)
		birth, err := serverdir.NewBirth("home", []serverdir.Member{{ID: 1, Address: "127.0.0.1:1"}},
			chat.DefaultSettings())
		n.must(err)
		old := serverdir.Home{Birth: birth, ID: 1}
		if c.recovered {
			n.must(serverdir.CreateHome(filepath.Join(n.data.Path, "before-recover-1"), old,
				func(string, *serverdir.Home) error { return nil }))
		}
		file := n.put(&old, n.clock.Add(c.after), c.index)
		n.home.Epoch = uint64(n.clock.UnixMilli())
		n.home.Ancestors = []serverdir.Ancestor{{Cluster: hex.EncodeToString(old.Cluster[:]), Index: 10}}
		n.start(n.data.Path, nil)
		n.pass(day, day, day)
		if slices.Contains(n.files(), file) != c.stays {
			t.Errorf("%s: left are %q", name, n.files())
		}
		n.shows(0, "", map[bool]string{true: file}[c.stays])
	}
}

// Something that takes each backup away does not make the server write one each second.
func TestVanishingBackupsAreReplacedLessOften(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	for range 100 {
		_ = os.Remove(n.latest())
		n.pass(time.Second)
	}
	n.shows(-1, "it no longer exists", "")
	if n.tries != 8 {
		t.Errorf("%d attempts in 100 s, want the first and 7 more", n.tries)
	}
}

// Status answers while a backup hangs, and says so.
func TestHungBackupShowsInStatus(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	write := n.createBackup
	n.createBackup = func(ctx context.Context, o BackupSpec) error {
		n.shows(day, "", "")
		n.clock = n.clock.Add(time.Minute)
		n.shows(day+time.Minute, "did not finish within 10s: check the disk and the machine's load", "")
		return write(ctx, o)
	}
	n.pass(day)
	n.shows(time.Minute, "", "")
}

// After a rollback, a backup that holds more than a later one stays for good, and status names it.
func TestBackupOfALostFutureStays(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	ahead := n.put(n.home, n.clock.Add(time.Hour), 300)
	n.pass(day, day, day, day, day, 0)
	kept := strings.TrimSuffix(ahead, ".backup") + PreRollbackSuffix
	n.has(kept)
	n.shows(0, "", kept)
}

// A new folder that takes no backup may be a typo. The former one stays remembered until the new one works.
func TestFailingFolderIsNotRemembered(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	other := filepath.Join(t.TempDir(), "other")
	remembers := func(want string) {
		t.Helper()
		if plan, err := LoadPlan(n.data, nil); plan.Dir != want {
			t.Errorf("it remembers %q (%v), want %q", plan.Dir, err, want)
		}
	}
	n.start(n.data.Path, remembered.Settings{"backups": other})
	n.fails = errors.New("permission denied")
	n.pass(time.Second)
	n.shows(-1, "permission denied", "will be remembered after")
	remembers(n.dir)
	n.fails = nil
	n.pass(time.Minute)
	remembers(other)
	n.fails = errors.New("permission denied")
	n.pass(day)
	n.shows(day, "permission denied", "still using --backups")
	remembers(other)
}

// A backup in the default folder does not take the last room on the server's disk.
func TestDefaultFolderLeavesRoomForTheServer(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	free := int64(2*localdisk.MinServerFreeBytes - 1)
	n.start(t.TempDir(), clusterScheduleSettings(chat.Settings{BackupEverySec: 3600}))
	n.freeSpace = func(string) (int64, bool) { return free, true }
	n.pass(time.Second)
	n.shows(-1, "is on the server's own disk", "")
	free++
	n.pass(time.Minute)
	n.shows(0, "", "")
}
