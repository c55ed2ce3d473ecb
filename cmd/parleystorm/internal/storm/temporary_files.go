//go:build linux && (slow || nightly)

package storm

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"parley/internal/sys/disk"
	"parley/realnet/sqlite"
)

// The final leak check misses most leaked temporary files, because each purge empties the directory of staged snapshots,
// and each restart or parleyd verify removes old drafts and orphaned previews. The checks in this file run earlier.

const (
	// snapshotRetryWithin covers a sender's longest pause between snapshots, which is 32 s, and the next transfer.
	snapshotRetryWithin = time.Minute
	// leftoversWithin is how long a healthy server may keep an unused temporary file. It must be shorter than the two
	// minutes after which a purge would discard an unused snapshot anyway.
	leftoversWithin = time.Minute
	// removedWithin is longer than a shutdown, which leaves a partly received snapshot for the next start.
	removedWithin = 10 * time.Second

	draftDir = attachmentsName + "/tmp"
)

// watchedDisk tracks a process's temporary files and staged snapshots, and injects sporadic errors into writes of
// snapshots.
type watchedDisk struct {
	disk.Disk
	m       *machine
	process *serverProcess
}

func (d watchedDisk) Open(path string, flag int) (disk.File, error) {
	f, err := d.Disk.Open(path, flag)
	dir := filepath.Dir(path)
	isSnapshot := filepath.Base(dir) == sqlite.StageName
	if err != nil || (!isSnapshot && !strings.HasSuffix(dir, draftDir)) {
		return f, err
	}
	file := &temporaryFile{File: f, m: d.m, process: d.process, path: path, isSnapshot: isSnapshot}
	d.process.openFiles.Store(path, true)
	if isSnapshot {
		d.process.unremovedSnapshots.Store(path, file)
	}
	return file, nil
}

// Remove records that a snapshot's owner has removed it. A purge removes ownerless files with RemoveAll, which doesn't
// count.
func (d watchedDisk) Remove(path string) error {
	d.process.unremovedSnapshots.Delete(path)
	return d.Disk.Remove(path)
}

// temporaryFile is a draft or a staged snapshot. A snapshot must be closed after a failed write, and removed after it
// is closed.
type temporaryFile struct {
	disk.File
	m          *machine
	process    *serverProcess
	path       string
	isSnapshot bool
	closed     atomic.Bool
}

func (f *temporaryFile) WriteAt(b []byte, offset int64) (int, error) {
	if !f.isSnapshot || !f.m.drawSporadicError(sqlite.StageName) {
		return f.File.WriteAt(b, offset)
	}
	f.m.cluster.snapshotFailedAt.Store(new(time.Now()))
	time.AfterFunc(time.Second, func() {
		if !f.closed.Load() {
			f.reportLeak("keeps a snapshot that it failed to write")
		}
	})
	return 0, syscall.EIO
}

func (f *temporaryFile) Close() error {
	f.closed.Store(true)
	err := f.File.Close()
	f.process.openFiles.Delete(f.path)
	if f.isSnapshot {
		server := f.process.server.Load()
		time.AfterFunc(removedWithin, func() {
			// After a disk failure, a process closes its store and opens it again.
			mayHaveReopened := f.process.server.Load() != server || f.m.diskWasBad.Load() || f.m.hasStalled.Load()
			if f.process.unremovedSnapshots.CompareAndDelete(f.path, f) && !mayHaveReopened {
				f.reportLeak("closed the snapshot " + filepath.Base(f.path) + " without removing it")
			}
		})
	}
	return err
}

func (f *temporaryFile) reportLeak(what string) {
	if f.process.dead.Err() == nil && !f.m.hasDiskFault() {
		f.m.cluster.fail(checkError{nothingLeaks, fmt.Errorf("%v %s", f.m.server, what)})
	}
}

// allowSnapshotRetry extends an overdue wait if a write of a snapshot has just failed. It also ends the round's
// sporadic disk errors, because each one restarts the transfer, so no deadline could be met.
func (c *virtualCluster) allowSnapshotRetry() bool {
	failedAt := c.snapshotFailedAt.Load()
	if failedAt == nil || time.Since(*failedAt) > snapshotRetryWithin {
		return false
	}
	if c.hasSporadicDiskErrors.Swap(false) {
		c.logStep("  the glitches end, so that a snapshot can be retried")
	}
	return true
}

// checkNoTempFilesRemain requires that a round's temporary files disappear before the next round, in which a restart
// could remove them.
func (c *virtualCluster) checkNoTempFilesRemain() error {
	deadline := time.Now().Add(leftoversWithin)
	left := c.describeTempFiles()
	for len(left) > 0 {
		if time.Now().After(deadline) {
			return checkError{nothingLeaks, fmt.Errorf("%v after the cluster has recovered,\n  %s",
				leftoversWithin, strings.Join(left, "\n  "))}
		}
		if err := c.pause(c.pollInterval); err != nil {
			return err
		}
		current := c.describeTempFiles()
		left = slices.DeleteFunc(left, func(name string) bool { return !slices.Contains(current, name) })
	}
	return nil
}

// describeTempFiles describes the members' outgoing snapshots, closed drafts and orphaned previews.
func (c *virtualCluster) describeTempFiles() (list []string) {
	for _, v := range c.members() {
		add := func(what, path string) { list = append(list, fmt.Sprintf("%v has %s: %s", v, what, path)) }
		open := &c.machineByServer[v].currentProcess.Load().openFiles
		for path := range open.Range {
			if name := filepath.Base(path.(string)); strings.HasPrefix(name, "out-") {
				add("an outgoing snapshot", name)
			}
		}
		dir := os.DirFS(v.dir)
		drafts, _ := fs.Glob(dir, draftDir+"/*") // the pattern is valid
		for _, name := range drafts {
			if _, isOpen := open.Load(filepath.Join(v.dir, name)); !isOpen {
				add("an abandoned draft", name)
			}
		}
		previews, _ := fs.Glob(dir, attachmentsName+"/previews/*/*.*")
		for _, name := range previews {
			// The pattern also matches a corrupt copy that awaits its replacement.
			if copies, _ := fs.Glob(dir, "files/"+previewPath.FindStringSubmatch(name)[1]+"*"); len(copies) == 0 {
				add("a preview without an attachment", name)
			}
		}
	}
	return list
}
