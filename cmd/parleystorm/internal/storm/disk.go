//go:build linux && (slow || nightly)

package storm

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"parley/internal/sys/bounded"
	"parley/internal/testing/platter"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
)

// A server's attachments and small files are mirrored on its platter: the real directory always shows what the server
// sees, and the platter knows what a power cut would leave. This file contains their faults and the durability check.

const durability = "durability"

const (
	attachmentsName = "files"
	spoolName       = "backup-spool"
)

// smallFiles are the files that a running server must write through its disk.
var smallFiles = strings.Fields(`key.pem keys.json lives seen.json members.json RESTORED successors.json
	contact.json absent.json pages.json dns-cache.json`)

var (
	attachmentCopy = regexp.MustCompile(`^files/\w\w/\d+-\w+$`)
	// expendable matches drafts, previews and the file that times the disk. They need no sync.
	expendable = regexp.MustCompile(`^files/(tmp|previews)/|\.new$|^disk-probe$`)
)

// mirroredFiles is the part of a machine for those files.
type mirroredFiles struct {
	mirror       atomic.Pointer[platter.Mirror] // nil until the first start
	filesTrouble atomic.Pointer[diskTrouble]    // of the attachments alone, as if they had their own disk

	glitching  sync.Mutex // guards the rest
	glitchDice *rand.Rand
	lastGlitch time.Time
}

// loadDisk copies the server's directory to a new platter.
func (m *machine) loadDisk() (err error) {
	if m.disk, err = platter.Load(m.storeDir()); err != nil {
		return err
	}
	m.disk.SetHook(m.reachDisk)
	mirror := m.disk.Mirror(m.server.dir, m.reachFile, func(err error) {
		early, _ := errors.AsType[*fs.PathError](err)
		if !errors.Is(err, platter.ErrRenamedEarly) {
			m.cluster.fail(notRunError{err})
		} else if !expendable.MatchString(early.Path) {
			m.failDurability("%s %v", early.Path, early.Err)
		}
	})
	mirror.ImportChanges(attachmentsName, spoolName)
	m.mirror.Store(mirror)
	if !m.isTrial {
		m.cluster.mirrored.Store(m, true)
	}
	return nil
}

func (m *machine) failDurability(format string, args ...any) {
	m.cluster.fail(checkError{durability, fmt.Errorf("on %v, %s", m.server, fmt.Sprintf(format, args...))})
}

// reachFile is the mirror's hook.
func (m *machine) reachFile(kind platter.Kind, name string) error {
	if err := m.reachDisk(kind); err != nil {
		return err
	}
	if strings.HasPrefix(name, attachmentsName+"/") {
		if err := m.meetTrouble(m.filesTrouble.Load(), kind); err != nil {
			return err
		}
	}
	if !isRead(kind) && m.glitches(name) {
		return syscall.EIO
	}
	return nil
}

func (m *machine) hasDiskTrouble() bool {
	return m.trouble.Load() != nil || m.filesTrouble.Load() != nil
}

// betweenGlitches lets a server's trial write succeed, so that its status stays clean.
const betweenGlitches = 3 * time.Second

// glitches decides whether an operation fails on a disk that is otherwise healthy. A disk that fails for a while stops
// the server at its next save, so it rarely reaches the error handling of other files.
func (m *machine) glitches(name string) bool {
	m.glitching.Lock()
	defer m.glitching.Unlock()
	if m.isTrial || !m.cluster.hasGlitches.Load() || m.hasDiskTrouble() || time.Since(m.lastGlitch) < betweenGlitches {
		return false
	}
	if m.glitchDice == nil {
		m.glitchDice = rand.New(rand.NewPCG(m.cluster.Seed, uint64(m.server.id)))
	}
	isNeededToStart := name == "lives" || strings.HasPrefix(name, "key")
	oneIn := 12
	switch {
	case strings.HasPrefix(name, attachmentsName): // which have far more operations
		oneIn = 30
	case name == sqlite.StageName: // which has very few
		oneIn = 6
	case name == "." || name == "RESTORED" || strings.HasPrefix(name, "successors"):
		return false // the server may log an error that it cannot recover from
	}
	if m.glitchDice.IntN(oneIn) != 0 {
		return false
	}
	m.lastGlitch = time.Now()
	m.cluster.glitches.Add(1)
	if isNeededToStart {
		m.diskWasBad.Store(true) // the start fails, and is retried
	}
	return true
}

// allowsGlitches is false for the rounds in which an operator must succeed at the first attempt.
func (k kind) allowsGlitches() bool { return !k.planned && k.target != theCluster }

// troubleFiles returns a fault that affects only the attachments.
func troubleFiles(stalls bool) func(*machines, *round) (func() error, error) {
	return func(c *machines, r *round) (func() error, error) {
		readsToo := r.random().IntN(2) == 0
		return c.onEach(r, func(m *machine) func() bool {
			t := &diskTrouble{stalls: stalls, fails: !stalls, readsToo: readsToo, over: make(chan struct{})}
			m.filesTrouble.Store(t)
			return func() bool {
				m.filesTrouble.Store(nil)
				close(t.over)
				return t.felt.Load()
			}
		})
	}
}

// checkStored requires that a majority of the voters would keep an acknowledged file through a power cut right now,
// unless the bucket has it. A real power cut rarely shows such a loss, because one surviving copy repairs the others.
func (c *machines) checkStored(f *sharedFile) {
	content := contentOf(f.seed, f.Size)
	name := copyName(f)
	var dirs, keepers []string
	for key := range c.mirrored.Range {
		m := key.(*machine)
		dirs = append(dirs, m.server.dir)
		// A server sets a good copy aside if it cannot read it.
		if mirror := m.mirror.Load(); mirror.IsDurable(name, content) || mirror.IsDurable(name+".damaged", content) {
			keepers = append(keepers, m.server.String())
		}
	}
	if len(keepers) > len(dirs)/2 || (c.s3 != nil && c.bucketLacks([]*sharedFile{f}) == nil) {
		return
	}
	voters := len(dirs)
	for _, dir := range dirs { // the voters may be changing, so the smallest number counts
		if home, err := serverdir.LoadHome(dir); err == nil {
			voters = min(voters, len(home.Configuration().Voters))
		}
	}
	if len(keepers) <= voters/2 {
		const text = "file %d was acknowledged, but a power cut could leave it on only %d of %d voters %v"
		c.fail(checkError{durability, fmt.Errorf(text, f.ID, len(keepers), voters, keepers)})
	}
}

// How many seconds a change may stay unsynced while its disk is healthy.
const (
	syncWithin   = 3
	resyncWithin = 10 // after a kill or a failed sync
)

// watchSyncs fails the run if a process leaves a change unsynced. It returns when ctx ends.
func (m *machine) watchSyncs(ctx context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	var ages map[platter.UnsyncedChange]int
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		before := ages
		ages = map[platter.UnsyncedChange]int{}
		for _, u := range m.mirror.Load().Unsynced() {
			if limit := m.syncLimit(u); limit > 0 {
				if ages[u] = before[u] + 1; ages[u] > limit {
					m.failDurability("the %s of %s is still not synced after %d s", u.Change, u.Name, limit)
					return
				}
			}
		}
	}
}

// syncLimit is 0 for a change that need not be synced now.
func (m *machine) syncLimit(u platter.UnsyncedChange) int {
	switch {
	case expendable.MatchString(u.Name) || m.hasDiskTrouble():
		return 0
	case strings.HasPrefix(u.Name, spoolName) && (u.Change == platter.Removed || strings.HasSuffix(u.Name, ".shipped")):
		return 0 // if the record of an upload is lost, the server repeats the upload
	case !u.Interrupted:
		return syncWithin
	case m.diskWasBad.Load(): // the server may be waiting to start again
		return 0
	case u.Change == platter.Written, u.Change == platter.Named && attachmentCopy.MatchString(u.Name):
		return resyncWithin // the server would rely on it
	}
	return 0
}

// checkBypasses requires that a process, which has ended, has written its small files through its disk.
func (m *machine) checkBypasses() {
	for _, name := range smallFiles {
		if !m.mirror.Load().Matches(name) {
			m.failDurability("%s was changed without host.Host.Disk, so it may not be synced", name)
		}
	}
}

// isOnPlatter reports whether a killed process has lost its access to an entry of the server's directory.
func isOnPlatter(name string) bool {
	isTree := name == "store" || name == attachmentsName || name == spoolName
	return isTree || slices.Contains(smallFiles, strings.TrimSuffix(name, ".new"))
}

// copyOffPlatter copies all other entries, such as the search index, to a new directory.
func copyOffPlatter(from, to string) error {
	return fs.WalkDir(os.DirFS(from), ".", func(name string, entry fs.DirEntry, err error) error {
		target := filepath.Join(to, name)
		switch {
		case err != nil:
			return err
		case isOnPlatter(name) && entry.IsDir():
			return fs.SkipDir
		case isOnPlatter(name):
			return nil
		case entry.IsDir():
			return os.Mkdir(target, 0o700)
		}
		content, err := bounded.ReadFile(filepath.Join(from, name), bounded.Journal)
		if err != nil {
			return err
		}
		return os.WriteFile(target, content, 0o600)
	})
}

// restoreOffPlatter moves such a copy back. The directory keeps its inode, or the server would take it for a copy.
func restoreOffPlatter(saved, dir string) error {
	present, err := os.ReadDir(dir)
	for _, entry := range present {
		_, isNew := os.Lstat(filepath.Join(saved, entry.Name()))
		if !isOnPlatter(entry.Name()) && (entry.IsDir() || isNew != nil) { // files are replaced atomically
			err = errors.Join(err, os.RemoveAll(filepath.Join(dir, entry.Name())))
		}
	}
	entries, unread := os.ReadDir(saved)
	for _, entry := range entries {
		err = errors.Join(err, os.Rename(filepath.Join(saved, entry.Name()), filepath.Join(dir, entry.Name())))
	}
	return errors.Join(err, unread, os.Remove(saved))
}
