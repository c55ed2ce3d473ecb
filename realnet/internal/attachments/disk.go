package attachments

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/dustin/go-humanize"

	"parley/core/replica"
	"parley/realnet/internal/blob"
	"parley/realnet/internal/datadir"
	"parley/realnet/internal/worker"
	"parley/realnet/wire"
)

// The files may be on their own disk, which can be unmounted, fill up or reject writes while the store's disk still
// works. The service polls that disk every second, and reports its state to the replica and in warnings. In particular,
// the replica must not consider the copies on an unmounted disk lost.

// diskState is the last known state of the disk that holds the files.
type diskState struct {
	rescanAt time.Duration // when to retry an incomplete scan, or 0; used only by Service.Run

	reportMu    sync.Mutex   // orders a FilesDisk.Away input and the next FilesFound
	unmounted   atomic.Bool  // as reported to the replica; changes only under reportMu
	runningJobs atomic.Int64 // a scan starts only when this is zero

	isSeparateDisk atomic.Bool // the folder is a symlink or a mount point
	probeDue       atomic.Bool // a write may have failed since the last test write
	writesFailing  atomic.Bool // the last test write failed
	lowOnSpace     atomic.Bool
	freeBytes      atomic.Int64
}

const (
	scanTopic      = "files"
	unmountedTopic = "files disk away"
	failingTopic   = "files disk failing"
	lowSpaceTopic  = "files disk space"
)

func (s *Service) folder() string { return datadir.FilesPath(s.cfg.Dir) }

// checkUnmounted reports whether the disk is unmounted. If it is, that input is queued for the replica before
// checkUnmounted returns.
func (s *Service) checkUnmounted() bool {
	err := s.store.CheckMounted()
	if err == nil {
		return false
	}
	s.disk.reportMu.Lock()
	defer s.disk.reportMu.Unlock()
	if !s.disk.unmounted.Swap(true) {
		s.host.Warn(unmountedTopic, fmt.Sprintf("this server cannot store or serve attachments, because %v. %s",
			err, MountAdvice(s.store)))
		s.host.Post(replica.FilesDisk{Away: true})
	}
	return true
}

// MountAdvice returns advice for the operator about a disk that is not mounted.
func MountAdvice(store *blob.Store) string {
	return "Mount the disk. If it is permanently lost, mount an empty one and delete " + store.DiskRecordPath()
}

// scan reports the copies on the disk to the replica, at startup and after the disk is mounted again. It does nothing
// while the disk is unmounted or jobs are running.
func (s *Service) scan(ctx context.Context) {
	if s.checkUnmounted() || s.disk.runningJobs.Load() > 0 {
		return
	}
	if s.disk.unmounted.Load() {
		if err := CheckOwner(s.cfg.Dir); err != nil {
			s.host.Warn(unmountedTopic,
				fmt.Sprintf("this server cannot store or serve attachments: %v. Mount this server's own disk", err))
			return
		}
		s.recordOwnership()
	}
	found, err := s.store.Recover(ctx)
	for attempt := 1; err != nil && attempt < scanAttempts && worker.Sleep(ctx, pollInterval); attempt++ {
		found, err = s.store.Recover(ctx)
	}
	separate := isLinkOrMount(s.cfg.Dir)
	if ctx.Err() != nil || s.checkUnmounted() {
		return
	}
	if err != nil {
		s.disk.rescanAt = s.host.Now() + rescanInterval
		s.host.Warn(scanTopic,
			fmt.Sprintf("this server cannot read some of its attachments and treats them as missing: %v. Check the disk, then restart the server", err))
	}
	if separate {
		s.disk.isSeparateDisk.Store(true)
		s.disk.probeDue.Store(true)
	} else {
		s.store.UnmarkSeparateDisk()
	}
	s.pollDisk(ctx)
	s.disk.reportMu.Lock()
	defer s.disk.reportMu.Unlock()
	s.reportFound(found)
	s.disk.unmounted.Store(false)
	s.host.Warn(unmountedTopic, "")
}

const (
	scanAttempts   = 3
	pollInterval   = time.Second
	rescanInterval = time.Minute
)

// rescan retries a scan that had errors, if the retry is due.
func (s *Service) rescan(ctx context.Context) {
	if s.disk.rescanAt == 0 || s.host.Now() < s.disk.rescanAt {
		return
	}
	began := s.host.Now()
	found, err := s.store.Recover(ctx)
	s.reportFound(found) // a later list only adds copies, so a partial one is safe
	if err != nil {
		now := s.host.Now()
		// Back off in proportion to the scan's duration, so that a permanent error doesn't keep a large disk busy.
		s.disk.rescanAt = now + max(rescanInterval, 20*(now-began))
		return
	}
	s.disk.rescanAt = 0
	s.host.Warn(scanTopic, "")
}

// pollDisk reports the free space of a separate disk, and makes a test write if a write may have failed.
func (s *Service) pollDisk(ctx context.Context) {
	d := &s.disk
	if free, total, err := s.diskSpace(); err == nil && d.isSeparateDisk.Load() {
		text := s.host.LowSpaceWarning(s.folder(), free, total)
		d.freeBytes.Store(free)
		d.lowOnSpace.Store(text != "")
		s.host.Warn(lowSpaceTopic, text)
		s.host.Post(replica.FilesDisk{Room: free - 2*s.minFreeBytes(total)})
	}
	if d.probeDue.Swap(false) || d.writesFailing.Load() {
		text := ""
		if err := s.probeWrite(ctx); err != nil && ctx.Err() == nil {
			text = fmt.Sprintf("this server cannot store attachments: %v. %s", err, writeErrorAdvice(err))
		}
		d.writesFailing.Store(text != "")
		s.host.Warn(failingTopic, text)
	}
}

// minFreeBytes returns the free space in bytes that must remain on the files' disk, given its total size.
func (s *Service) minFreeBytes(total int64) int64 {
	return s.host.MinFreeBytes(total, s.disk.isSeparateDisk.Load())
}

// scheduleDiskProbe schedules a test write if err may have come from the disk.
func (s *Service) scheduleDiskProbe(err error) {
	if errors.As(err, new(*fs.PathError)) || errors.As(err, new(*os.LinkError)) {
		s.disk.probeDue.Store(true)
	}
}

// probeWrite writes and discards a one-byte temporary file. It also marks a separate disk, so that
// blob.Store.CheckMounted can detect its absence.
func (s *Service) probeWrite(ctx context.Context) error {
	draft, err := s.store.Receive(ctx, 1, strings.NewReader("?"))
	if err != nil {
		return err
	}
	draft.Discard()
	if s.disk.isSeparateDisk.Load() {
		return s.store.MarkSeparateDisk()
	}
	return nil
}

func writeErrorAdvice(err error) string {
	switch {
	case blob.IsNoSpace(err):
		return "Free some space on that disk. If it has space, check its inodes (df -i) and the user's quota"
	case errors.Is(err, fs.ErrPermission):
		return "Make the user who runs the server the owner of that folder"
	}
	return "Check that disk (see dmesg), and that it is mounted read-write. The service also needs its folder in ReadWritePaths"
}

// Describe adds the state of the files, the bucket and the disk to a status. quota is the cluster's quota in bytes.
func (s *Service) Describe(reply *wire.StatusReply, st *replica.FileStatus, quota int64) {
	st.BucketError = s.bucket.problem(st.Bucket, st.BucketError)
	reply.Files = wire.EncodeFileStatus(st)
	s.describeDisk(reply, quota)
	reply.Files.BucketKeepsDeleted = s.bucket.keepsDeleted(st.Bucket)
}

// describeDisk adds the disk's state to reply.Files. The leader also warns once 90% of the cluster's quota is used.
func (s *Service) describeDisk(reply *wire.StatusReply, quota int64) {
	d := &s.disk
	files := reply.Files
	files.DiskFree = d.freeBytes.Load()
	files.DiskLow = d.lowOnSpace.Load()
	files.DiskAway = d.unmounted.Load()
	files.DiskFailing = d.writesFailing.Load() || s.store.IO.Stalled()
	files.Quota = quota
	if used := files.GetAll().GetBytes(); reply.Role == wire.Role_ROLE_LEADER && quota > 0 && used >= quota-quota/10 {
		reply.WarningTopics = append(reply.WarningTopics, "cluster file quota")
		reply.Warnings = append(reply.Warnings,
			fmt.Sprintf("attachments use %s of the %s quota, and uploads that exceed it are rejected. Erase old files, or raise the quota: parleyd set file-quota-cluster SIZE",
				humanize.IBytes(uint64(used)),
				humanize.IBytes(uint64(quota))))
	}
}

func (s *Service) reportFound(found []blob.Copy) {
	list := make([]replica.FoundFile, len(found))
	for i, c := range found {
		list[i] = replica.FoundFile(c)
	}
	s.host.Post(replica.FilesFound{List: list})
}

// hasSpace reports whether writing the given number of bytes would leave at least 1.5 times the reserve free. It
// returns true if the disk can't be measured. The replica makes a similar check, but other programs write to the disk
// too, and the files may be on a different disk from the store.
func (s *Service) hasSpace(bytes int64) bool {
	free, total, err := s.diskSpace()
	return err != nil || bytes <= free-s.minFreeBytes(total)*3/2
}

// spaceCheckingReader fails with ENOSPC as soon as the rest of a file would not fit on the disk.
type spaceCheckingReader struct {
	service         *Service
	from            io.Reader
	remaining       int64
	bytesUntilCheck int           // bytes to read before the next check
	pending         *atomic.Int64 // if non-nil, decreases together with remaining
}

const spaceCheckBytes = 4 << 20

func (r *spaceCheckingReader) Read(b []byte) (int, error) {
	if r.bytesUntilCheck <= 0 && r.remaining > 0 {
		r.bytesUntilCheck = spaceCheckBytes
		if !r.service.hasSpace(r.remaining) {
			return 0, syscall.ENOSPC
		}
	}
	n, err := r.from.Read(b)
	r.remaining -= int64(n)
	r.bytesUntilCheck -= n
	if r.pending != nil {
		r.pending.Add(-int64(n))
	}
	return n, err
}
