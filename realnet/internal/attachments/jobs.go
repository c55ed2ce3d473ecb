package attachments

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/internal/blob"
	"parley/realnet/internal/datadir"
	"parley/realnet/internal/socket"
	"parley/realnet/internal/transfer"
	"parley/realnet/internal/worker"
)

// Service moves the bytes of people's files, as the replica decides (core/replica/internal/files). Nothing here waits in
// the loop, and no error here stops the server.
type Service struct {
	host   Host
	cfg    Config
	store  *blob.Store
	bucket bucketWatch
	disk   fileDisk

	copied  bool        // the server's directory may be a copy
	hasKept atomic.Bool // a copy has arrived. The first one may have made the folder

	ctx     context.Context // ends with the loop
	stop    context.CancelFunc
	working sync.WaitGroup // a goroutine for each job. The replica bounds those of each kind
	scanned chan struct{}  // closed when the replica has been told what is on the disk, or that it is away

	uploads, downloads *transfer.Slots
	receiving          atomic.Int64      // bytes that uploads have yet to write
	Throttle           transfer.Throttle // is told when the store saves
	FetchTimeout       socket.Timeout    // of the connections on which peers fetch files

	mu       sync.Mutex
	drafts   map[uint64]*blob.Draft // of the uploads that wait for the replica, by replica.Upload.Temp
	lastTemp uint64
	arriving map[chat.FileID]int // pulls that have a source
	sending  map[[32]byte]int    // copies that peers are fetching, by SHA-256
}

// Open opens the folder of files. It fails with a *ForeignFilesError if the folder belongs to another directory.
func Open(h Host, cfg Config) (*Service, error) {
	store, err := blob.OpenOn(cfg.Disk, datadir.FilesPath(cfg.Dir))
	if err != nil {
		return nil, fmt.Errorf("open the directory of files: %w", err)
	}
	if err := MayUseFiles(cfg.Dir); err != nil && store.Mounted() == nil { // else scan asks when the disk is back
		return nil, err
	}
	f := &Service{
		host: h, cfg: cfg, store: store, copied: isCopy(cfg.Disk, cfg.Dir), scanned: make(chan struct{}),
		drafts: map[uint64]*blob.Draft{}, arriving: map[chat.FileID]int{}, sending: map[[32]byte]int{},
		uploads:   transfer.NewSlots(cfg.Uploads, max(1, cfg.Uploads/4)),
		downloads: transfer.NewSlots(cfg.Downloads, max(1, cfg.Downloads/8)),
	}
	f.ctx, f.stop = context.WithCancel(context.Background())
	f.bucket.init()
	store.Yield = f.yield
	f.claim()
	return f, nil
}

// Close cancels all jobs and transfers, and waits for the jobs. The loop has ended.
func (f *Service) Close() {
	f.stop()
	f.working.Wait()
}

// Context returns a context that Close cancels.
func (f *Service) Context() context.Context { return f.ctx }

// HeldBack returns the number of removals that are waiting for a backup to finish.
func (f *Service) HeldBack() int { return f.store.HeldBack() }

const (
	scanAttempts = 3
	filesTopic   = "files"
)

// Run tells the replica which copies are on the disk. Until ctx ends it then watches the disk, and does the removals
// that a backup has held back.
func (f *Service) Run(ctx context.Context) {
	var reporter sync.WaitGroup
	defer reporter.Wait()
	reporter.Go(func() { f.reportStalls(ctx) })
	f.scan(ctx)
	if ctx.Err() != nil {
		return
	}
	close(f.scanned)
	for worker.Sleep(ctx, lookEvery) {
		if f.disk.away.Load() {
			f.scan(ctx)
		} else if !f.noticeAway() {
			f.rescan(ctx)
			f.lookAtFileDisk(ctx)
			for ctx.Err() == nil && f.store.RemoveHeldBack() {
			}
		}
	}
}

func (f *Service) tellFound(found []blob.Copy) {
	list := make([]replica.FoundFile, len(found))
	for i, c := range found {
		list[i] = replica.FoundFile(c)
	}
	f.host.Post(replica.FilesFound{List: list})
}

// Start begins a job, which is answered once. The loop calls it.
func (f *Service) Start(job replica.FileJob) {
	f.disk.jobs.Add(1)
	f.working.Go(func() {
		defer f.disk.jobs.Add(-1)
		done := replica.FileDone{ID: job.ID}
		var err error
		if done.Listed, err = f.do(f.ctx, &job); err != nil {
			done.Failure = failureOf(job.Kind, err)
			done.Why = plainly(err)
			f.doubt(err)
			f.logFailure(&job, done.Failure, err)
		} else if (job.Kind == replica.KeepFile || job.Kind == replica.PullFile) && !f.hasKept.Swap(true) {
			f.claim()
		}
		if job.Bucket != "" && done.Failure == replica.FileFailed {
			f.bucket.jobFailed()
		}
		f.noticeAway()
		f.host.Post(done)
	})
}

func (f *Service) do(ctx context.Context, job *replica.FileJob) (listed []replica.FoundFile, err error) {
	var bucket Bucket
	if job.Bucket != "" {
		ctx = f.host.WithNetwork(ctx)
		if bucket, err = f.host.OpenBucket(job.Bucket); err != nil {
			return nil, err
		}
	}
	switch job.Kind {
	case replica.KeepFile:
		return nil, f.keep(job)
	case replica.PullFile:
		return nil, f.pull(ctx, job, bucket)
	case replica.CheckFile:
		return nil, asMissing(f.store.Check(ctx, job.Key, job.Size))
	case replica.RemoveFile:
		return nil, f.store.Remove(job.Key)
	case replica.PutInBucket:
		return nil, f.putInBucket(ctx, job, bucket)
	case replica.RemoveFromBucket:
		if f.copied { // a failure would count against the bucket. The next listing finds the object again
			f.host.Warn("copied directory", keepsBucket)
			return nil, errNoCopy
		}
		return nil, bucket.Remove(ctx, job.Key.String())
	case replica.ListBucket:
		return listBucket(ctx, bucket)
	}
	panic(fmt.Sprintf("file job %d is of kind %d", job.ID, job.Kind))
}

// errNoCopy says that what a job was to read is not there. fs.ErrNotExist would not do: a directory or credentials can
// be missing too.
var errNoCopy = errors.New("there is no copy of the file")

func asMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return errNoCopy
	}
	return err
}

func failureOf(kind replica.FileJobKind, err error) replica.FileFailure {
	switch {
	case errors.Is(err, errNoCopy):
		return replica.FileMissing
	case kind == replica.CheckFile && errors.Is(err, syscall.EIO): // the error may pass, so the copy is checked again
		return replica.FileFailed
	case errors.Is(err, blob.ErrWrong), errors.Is(err, blob.ErrDamaged):
		return replica.FileWrong
	case blob.NoSpace(err):
		return replica.FileNoSpace
	}
	return replica.FileFailed
}

// plainly is the text of an error for clients, who are told no paths. It is valid UTF-8, or no reply or
// status could carry it.
func plainly(err error) string {
	var errno syscall.Errno
	switch {
	case errors.Is(err, blob.ErrDamaged):
		return blob.ErrDamaged.Error()
	case errors.Is(err, blob.ErrAway):
		return blob.ErrAway.Error()
	case blob.NoSpace(err):
		return "this server's disk has no room for the file"
	case (errors.As(err, new(*fs.PathError)) || errors.As(err, new(*os.LinkError))) && errors.As(err, &errno):
		return "the server's disk: " + errno.Error()
	}
	return worker.ErrorText(err)
}

var jobNames = map[replica.FileJobKind]string{
	replica.KeepFile: "keep an upload", replica.PullFile: "fetch a file", replica.CheckFile: "check a file",
	replica.RemoveFile:  "remove a file",
	replica.PutInBucket: "put a file into the bucket", replica.RemoveFromBucket: "remove a file from the bucket",
	replica.ListBucket: "list the bucket",
}

// logFailure tells of each bad copy, and once a minute of other failures of one kind.
func (f *Service) logFailure(job *replica.FileJob, failure replica.FileFailure, err error) {
	switch {
	case f.ctx.Err() != nil:
	case job.Kind == replica.CheckFile && (failure != replica.FileFailed || errors.Is(err, blob.ErrDamaged)):
		if f.cfg.Logged.IsNews("bad copy "+job.Key.String(), f.host.Now()) {
			f.host.Log().Warn("the copy of a file is damaged or gone, and is fetched again. Check the disk",
				"file", job.Key.String(), "err", err)
		}
	case failure != replica.FileMissing &&
		f.cfg.Logged.IsNews(fmt.Sprint("file job ", job.Kind, job.From, failure), f.host.Now()):
		f.host.Log().Warn("cannot "+jobNames[job.Kind]+", and will try again", "file", job.Key.ID, "err", err)
	}
}

func (f *Service) keep(job *replica.FileJob) error {
	f.mu.Lock()
	draft := f.drafts[job.Temp]
	f.mu.Unlock()
	if draft == nil { // its client has given up
		return errNoCopy
	}
	err := draft.Keep(job.Key)
	if errors.Is(err, blob.ErrDiscarded) {
		return errNoCopy
	}
	return err
}

func (f *Service) pull(ctx context.Context, job *replica.FileJob, bucket Bucket) (err error) {
	var from io.ReadCloser
	if bucket != nil {
		from, err = bucket.Get(ctx, job.Key.String())
	} else {
		from, err = f.host.FetchFrom(ctx, job.From, job.Key, job.Size)
	}
	if err != nil {
		return asMissing(err)
	}
	defer from.Close()
	f.countArriving(job.Key.ID, 1)
	defer f.countArriving(job.Key.ID, -1)
	err = f.store.Put(ctx, job.Key, job.Size, &roomyReader{files: f, from: &transfer.Paced{From: from}, left: job.Size})
	if errors.As(err, new(*transfer.SourceError)) {
		return asMissing(err)
	}
	return err
}

func (f *Service) countArriving(id chat.FileID, more int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.arriving[id] += more; f.arriving[id] == 0 {
		delete(f.arriving, id)
	}
}

func (f *Service) countSending(sum [32]byte, more int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.sending[sum] += more
	if f.sending[sum] == 0 {
		delete(f.sending, sum)
	}
}

// isMoving reports whether the file that a query waits for is being transferred between servers.
func (f *Service) isMoving(q replica.Query) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch q := q.(type) {
	case replica.OpenFile:
		return f.arriving[q.ID] > 0
	case replica.Upload:
		return f.sending[q.Sum] > 0
	}
	return false
}

func (f *Service) putInBucket(ctx context.Context, job *replica.FileJob, bucket Bucket) error {
	r, err := f.store.Open(job.Key, job.Size)
	if err != nil {
		return asMissing(err)
	}
	defer r.Close()
	return bucket.Put(ctx, job.Key.String(), job.Size, r)
}

// listBucket skips objects that are no files.
func listBucket(ctx context.Context, bucket Bucket) (found []replica.FoundFile, err error) {
	objects, err := bucket.List(ctx, "")
	for name, size := range objects {
		if key, ok := chat.ParseFileKey(name); ok {
			found = append(found, replica.FoundFile{Key: key, Size: size})
		}
	}
	return found, err
}

// suspect tells the replica of a copy that a reader has found wrong, or gone.
func (f *Service) suspect(key chat.FileKey) {
	f.noticeAway()
	f.host.Post(replica.FileDamaged{Key: key})
}

// hasRoom says whether the disk takes so many bytes, and stays well above what the chat needs. The replica has said so
// before, but others write to the disk too, and the files may be on another one than the store.
func (f *Service) hasRoom(bytes int64) bool {
	free, total, err := f.diskSpace()
	return err != nil || bytes <= free-f.reserve(total)*3/2
}

// roomyReader fails as a full disk does, as soon as the rest of a file would not fit.
type roomyReader struct {
	files     *Service
	from      io.Reader
	left      int64
	unchecked int           // bytes until the next look at the disk
	count     *atomic.Int64 // is lowered with left, if there is one
}

const roomEvery = 4 << 20

func (r *roomyReader) Read(b []byte) (int, error) {
	if r.unchecked <= 0 && r.left > 0 {
		r.unchecked = roomEvery
		if !r.files.hasRoom(r.left) {
			return 0, syscall.ENOSPC
		}
	}
	n, err := r.from.Read(b)
	r.left -= int64(n)
	r.unchecked -= n
	if r.count != nil {
		r.count.Add(-int64(n))
	}
	return n, err
}

// yield waits for a transfer's turn, and then a little for a save that is late.
func (f *Service) yield(ctx context.Context) {
	if pause := f.Throttle.Turn(f.host.Now()); pause > 0 {
		worker.Sleep(ctx, pause)
	}
	until := f.host.Now() + mostYield
	for f.Throttle.SaveIsLate(f.host.Now()) && f.host.Now() < until && worker.Sleep(ctx, time.Millisecond) {
	}
}

// mostYield keeps files moving during a save that takes long for its own reasons.
const mostYield = 100 * time.Millisecond
