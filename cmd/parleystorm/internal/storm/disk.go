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

// A server's attachments and small files are mirrored on its simulated disk (package platter). The real directory
// always shows what the server sees, and the simulated disk tracks what a power cut would leave. This file has the
// faults for those files and the durability check.

const durability = "durability"

const (
	attachmentsName = "files"
	spoolName       = "backup-spool"
)

// smallFiles are the state files that a running server must write through host.Host.Disk.
var smallFiles = strings.Fields(`key.pem keys.json lives seen.json members.json RESTORED successors.json
	contact.json absent.json pages.json dns-cache.json`)

var (
	attachmentCopy = regexp.MustCompile(`^files/\w\w/\d+-\w+$`)
	// expendable matches the files that need no sync: temporary files, previews and the file that measures the disk's
	// speed.
	expendable = regexp.MustCompile(`^files/(tmp|previews)/|\.new$|^disk-probe$`)
)

// mirroredFiles holds a machine's state for the files that are mirrored on its simulated disk.
type mirroredFiles struct {
	mirror          atomic.Pointer[platter.Mirror] // nil until the first start
	attachmentFault atomic.Pointer[diskFault]      // affects only attachments, as if they had their own disk

	glitchMu     sync.Mutex // guards the rest
	glitchRandom *rand.Rand
	lastGlitch   time.Time
}

// loadDisk copies the server's directory to a new simulated disk.
func (m *machine) loadDisk() (err error) {
	if m.disk, err = platter.Load(m.storeDir()); err != nil {
		return err
	}
	m.disk.SetHook(m.onDiskOperation)
	mirror := m.disk.Mirror(m.server.dir, m.onFileOperation, func(err error) {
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
		m.cluster.startedMachines.Store(m, true)
	}
	return nil
}

func (m *machine) failDurability(format string, args ...any) {
	m.cluster.fail(checkError{durability, fmt.Errorf("on %v, %s", m.server, fmt.Sprintf(format, args...))})
}

// onFileOperation is called before each operation on a mirrored file, and injects the current disk faults.
func (m *machine) onFileOperation(kind platter.Kind, name string) error {
	if err := m.onDiskOperation(kind); err != nil {
		return err
	}
	if strings.HasPrefix(name, attachmentsName+"/") {
		if err := m.applyDiskFault(m.attachmentFault.Load(), kind); err != nil {
			return err
		}
	}
	if !isRead(kind) && m.drawSporadicError(name) {
		return syscall.EIO
	}
	return nil
}

func (m *machine) hasDiskFault() bool {
	return m.activeDiskFault.Load() != nil || m.attachmentFault.Load() != nil
}

// betweenGlitches is the minimum time between sporadic disk errors. It lets a server's test write succeed, so that its
// status stays clean.
const betweenGlitches = 3 * time.Second

// drawSporadicError decides whether a single operation fails on an otherwise healthy disk. Such errors test the
// handling of files other than the database. A lasting failure rarely does, because it stops the server at its next
// save.
func (m *machine) drawSporadicError(name string) bool {
	m.glitchMu.Lock()
	defer m.glitchMu.Unlock()
	if m.isTrial || !m.cluster.hasSporadicDiskErrors.Load() || m.hasDiskFault() || time.Since(m.lastGlitch) < betweenGlitches {
		return false
	}
	if m.glitchRandom == nil {
		m.glitchRandom = rand.New(rand.NewPCG(m.cluster.Seed, uint64(m.server.id)))
	}
	isNeededToStart := name == "lives" || strings.HasPrefix(name, "key")
	oneIn := 12
	switch {
	case strings.HasPrefix(name, attachmentsName): // attachments have far more operations
		oneIn = 30
	case name == sqlite.StageName: // staged snapshots have very few
		oneIn = 6
	case name == "." || name == "RESTORED" || strings.HasPrefix(name, "successors"):
		return false // the server may log an error that it cannot recover from
	}
	if m.glitchRandom.IntN(oneIn) != 0 {
		return false
	}
	m.lastGlitch = time.Now()
	m.cluster.sporadicDiskErrors.Add(1)
	if isNeededToStart {
		m.diskWasBad.Store(true) // the start fails, and is retried
	}
	return true
}

// allowsGlitches reports whether sporadic disk errors may occur during the round. They may not if an operator's
// commands must succeed at the first attempt.
func (k faultKind) allowsGlitches() bool { return !k.isPlanned && k.target != theCluster }

// attachmentDiskFault returns a fault that affects only the attachments.
func attachmentDiskFault(stalls bool) func(*virtualCluster, *round) (func() error, error) {
	return func(c *virtualCluster, r *round) (func() error, error) {
		readsToo := r.random().IntN(2) == 0
		return c.beginOnEachVictim(r, func(m *machine) func() bool {
			t := &diskFault{stalls: stalls, fails: !stalls, affectsReads: readsToo, ended: make(chan struct{})}
			m.attachmentFault.Store(t)
			return func() bool {
				m.attachmentFault.Store(nil)
				close(t.ended)
				return t.hadEffect.Load()
			}
		})
	}
}

// checkUploadIsDurable requires that a majority of the voters would keep an acknowledged file through a power cut right
// now, unless the bucket has it. A real power cut rarely shows such a loss, because one surviving copy repairs the
// others.
func (c *virtualCluster) checkUploadIsDurable(f *sharedFile) {
	content := contentOf(f.seed, f.Size)
	name := copyName(f)
	var dirs, keepers []string
	for key := range c.startedMachines.Range {
		m := key.(*machine)
		dirs = append(dirs, m.server.dir)
		// A server renames a good copy to NAME.damaged if it can't read it.
		if mirror := m.mirror.Load(); mirror.IsDurable(name, content) || mirror.IsDurable(name+".damaged", content) {
			keepers = append(keepers, m.server.String())
		}
	}
	if len(keepers) > len(dirs)/2 || (c.s3 != nil && c.checkBucketHasFiles([]*sharedFile{f}) == nil) {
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
			if limit := m.syncLimitSec(u); limit > 0 {
				if ages[u] = before[u] + 1; ages[u] > limit {
					m.failDurability("the %s of %s is still not synced after %d s", u.Change, u.Name, limit)
					return
				}
			}
		}
	}
}

// syncLimitSec returns how many seconds a change may stay unsynced, or 0 if there is currently no limit.
func (m *machine) syncLimitSec(u platter.UnsyncedChange) int {
	switch {
	case expendable.MatchString(u.Name) || m.hasDiskFault():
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

// checkNoWritesBypassDisk requires that a process that has just exited wrote all of its state files through the
// simulated disk.
func (m *machine) checkNoWritesBypassDisk() {
	for _, name := range smallFiles {
		if !m.mirror.Load().Matches(name) {
			m.failDurability("%s was changed without host.Host.Disk, so it may not be synced", name)
		}
	}
}

// isOnSimulatedDisk reports whether an entry of the server's directory is on the simulated disk, which a killed process
// can no longer write.
func isOnSimulatedDisk(name string) bool {
	isTree := name == "store" || name == attachmentsName || name == spoolName
	return isTree || slices.Contains(smallFiles, strings.TrimSuffix(name, ".new"))
}

// copyUnsimulatedFiles copies the entries that are not on the simulated disk, such as the search index, to a new
// directory.
func copyUnsimulatedFiles(from, to string) error {
	return fs.WalkDir(os.DirFS(from), ".", func(name string, entry fs.DirEntry, err error) error {
		target := filepath.Join(to, name)
		switch {
		case err != nil:
			return err
		case isOnSimulatedDisk(name) && entry.IsDir():
			return fs.SkipDir
		case isOnSimulatedDisk(name):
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

// restoreUnsimulatedFiles moves the entries that copyUnsimulatedFiles saved back into dir. The directory keeps its
// inode, because the server would otherwise treat it as a copy.
func restoreUnsimulatedFiles(saved, dir string) error {
	present, err := os.ReadDir(dir)
	for _, entry := range present {
		_, isNew := os.Lstat(filepath.Join(saved, entry.Name()))
		if !isOnSimulatedDisk(entry.Name()) && (entry.IsDir() || isNew != nil) { // files are replaced atomically
			err = errors.Join(err, os.RemoveAll(filepath.Join(dir, entry.Name())))
		}
	}
	entries, unread := os.ReadDir(saved)
	for _, entry := range entries {
		err = errors.Join(err, os.Rename(filepath.Join(saved, entry.Name()), filepath.Join(dir, entry.Name())))
	}
	return errors.Join(err, unread, os.Remove(saved))
}
