package attachments

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize"

	"parley/core/replica"
	"parley/realnet/internal/blob"
	"parley/realnet/internal/datadir"
	"parley/realnet/internal/worker"
	"parley/realnet/wire"
)

// fileDisk is what a server knows of the disk of its files. That disk may be away, fill up or refuse writes while the
// store's works.
type fileDisk struct {
	rescanAt time.Duration // 0: the last scan was complete. Only Service.Run uses it

	telling sync.Mutex   // keeps FilesDisk.Away and the next FilesFound in order
	away    atomic.Bool  // the replica was told so. It changes under telling
	jobs    atomic.Int64 // that are running. A scan waits for their end

	elsewhere atomic.Bool // the folder is a link or a mount point
	doubted   atomic.Bool // a write may have failed, and none has been tried since
	failing   atomic.Bool // the last trial write has failed
	low       atomic.Bool
	free      atomic.Int64
}

const (
	awayTopic    = "files disk away"
	failingTopic = "files disk failing"
	lowTopic     = "files disk space"
)

func (f *Service) folder() string { return datadir.FilesPath(f.cfg.Dir) }

// noticeAway looks whether the disk is there. If it is not, the replica has been told by the time that
// noticeAway returns.
func (f *Service) noticeAway() bool {
	err := f.store.Mounted()
	if err == nil {
		return false
	}
	f.disk.telling.Lock()
	defer f.disk.telling.Unlock()
	if !f.disk.away.Swap(true) {
		f.host.Warn(awayTopic, fmt.Sprintf("it stores and serves no files, because %v. %s",
			err, MountRemedy(f.store)))
		f.host.Post(replica.FilesDisk{Away: true})
	}
	return true
}

// MountRemedy tells the operator what to do about a disk that is not mounted.
func MountRemedy(store *blob.Store) string {
	return "Mount the disk. If it is lost for good, put an empty one in its place, and delete " + store.NotePath()
}

// scan tells the replica which copies are on the disk: at the start, and when the disk is back.
func (f *Service) scan(ctx context.Context) {
	if f.noticeAway() || f.disk.jobs.Load() > 0 {
		return
	}
	if f.disk.away.Load() {
		if err := MayUseFiles(f.cfg.Dir); err != nil {
			f.host.Warn(awayTopic,
				fmt.Sprintf("it stores and serves no files: %v. Mount this server's own disk", err))
			return
		}
		f.claim()
	}
	found, err := f.store.Recover(ctx)
	for attempt := 1; err != nil && attempt < scanAttempts && worker.Sleep(ctx, lookEvery); attempt++ {
		found, err = f.store.Recover(ctx)
	}
	elsewhere := filesAreElsewhere(f.cfg.Dir)
	if ctx.Err() != nil || f.noticeAway() {
		return
	}
	if err != nil {
		f.disk.rescanAt = f.host.Now() + rescanEvery
		f.host.Warn(filesTopic,
			fmt.Sprintf("cannot read all of its files, and counts those as missing: %v. Check the disk, then restart the server", err))
	}
	if elsewhere {
		f.disk.elsewhere.Store(true)
		f.disk.doubted.Store(true)
	} else {
		f.store.Unmark()
	}
	f.lookAtFileDisk(ctx)
	f.disk.telling.Lock()
	defer f.disk.telling.Unlock()
	f.tellFound(found)
	f.disk.away.Store(false)
	f.host.Warn(awayTopic, "")
}

const (
	lookEvery   = time.Second
	rescanEvery = time.Minute
)

// rescan completes a scan that met errors, once the disk works again.
func (f *Service) rescan(ctx context.Context) {
	if f.disk.rescanAt == 0 || f.host.Now() < f.disk.rescanAt {
		return
	}
	began := f.host.Now()
	found, err := f.store.Recover(ctx)
	f.tellFound(found) // a later list only adds copies, so it may be incomplete
	if err != nil {
		now := f.host.Now()
		f.disk.rescanAt = now + max(rescanEvery, 20*(now-began)) // a permanent error must not keep a large disk busy
		return
	}
	f.disk.rescanAt = 0
	f.host.Warn(filesTopic, "")
}

// lookAtFileDisk measures the disk, and tries a write if one has failed.
func (f *Service) lookAtFileDisk(ctx context.Context) {
	d := &f.disk
	if free, total, err := f.diskSpace(); err == nil && d.elsewhere.Load() {
		text := f.host.LowSpaceWarning(f.folder(), free, total)
		d.free.Store(free)
		d.low.Store(text != "")
		f.host.Warn(lowTopic, text)
		f.host.Post(replica.FilesDisk{Room: free - 2*f.reserve(total)})
	}
	if d.doubted.Swap(false) || d.failing.Load() {
		text := ""
		if err := f.tryWrite(ctx); err != nil && ctx.Err() == nil {
			text = fmt.Sprintf("it cannot store files: %v. %s", err, writeRemedy(err))
		}
		d.failing.Store(text != "")
		f.host.Warn(failingTopic, text)
	}
}

// reserve is space.soft for a disk of files with this size.
func (f *Service) reserve(total int64) int64 {
	return f.host.Reserve(total, f.disk.elsewhere.Load())
}

// doubt schedules a trial write, if an error may come from the disk.
func (f *Service) doubt(err error) {
	if errors.As(err, new(*fs.PathError)) || errors.As(err, new(*os.LinkError)) {
		f.disk.doubted.Store(true)
	}
}

func (f *Service) tryWrite(ctx context.Context) error {
	draft, err := f.store.Receive(ctx, 1, strings.NewReader("?"))
	if err != nil {
		return err
	}
	draft.Discard()
	if f.disk.elsewhere.Load() {
		return f.store.Mark()
	}
	return nil
}

func writeRemedy(err error) string {
	switch {
	case blob.NoSpace(err):
		return "Make room on that disk. If it has room, check its inodes (df -i) and the user's quota"
	case errors.Is(err, fs.ErrPermission):
		return "Give that folder to the user who runs the server"
	}
	return "Check that disk (see dmesg), and that it is mounted for writing. The service also needs its folder in ReadWritePaths"
}

// Describe adds the state of the files, the bucket and the disk to a status. quota is the cluster's quota in bytes.
func (f *Service) Describe(reply *wire.StatusReply, st *replica.FileStatus, quota int64) {
	st.BucketError = f.bucket.problem(st.Bucket, st.BucketError)
	reply.Files = wire.EncodeFileStatus(st)
	f.describeDisk(reply, quota)
	reply.Files.BucketKeepsDeleted = f.bucket.keepsDeleted(st.Bucket)
}

// describeDisk completes a status. The leader warns of the quota for all, once nine tenths of it are used.
func (f *Service) describeDisk(reply *wire.StatusReply, quota int64) {
	d := &f.disk
	s := reply.Files
	s.DiskFree = d.free.Load()
	s.DiskLow = d.low.Load()
	s.DiskAway = d.away.Load()
	s.DiskFailing = d.failing.Load() || f.store.IO.Stalled()
	s.Quota = quota
	if used := s.GetAll().GetBytes(); reply.Role == wire.Role_ROLE_LEADER && quota > 0 && used >= quota-quota/10 {
		reply.WarningTopics = append(reply.WarningTopics, "cluster file quota")
		reply.Warnings = append(reply.Warnings,
			fmt.Sprintf("the files take %s of their quota of %s, and uploads beyond it are refused. "+
				"Erase old files, or raise it: parleyd set file-quota-cluster SIZE", humanize.IBytes(uint64(used)),
				humanize.IBytes(uint64(quota))))
	}
}
