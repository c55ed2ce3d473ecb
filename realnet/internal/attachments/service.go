package attachments

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"parley/core/chat"
	"parley/internal/sys/disk"
	"parley/realnet/internal/blob"
	"parley/realnet/internal/datadir"
	"parley/realnet/internal/socket"
	"parley/realnet/internal/transfer"
	"parley/realnet/internal/worker"
)

// Service runs the replica's file jobs and serves transfers. It never blocks the event loop.
type Service struct {
	host   Host
	cfg    Config
	store  *blob.Store
	bucket bucketMonitor
	disk   diskState

	dirIsCopy          bool       // the data directory may be a copy of another server's
	bucketUseMu        disk.Mutex // held while the file bucketUseName is updated
	hasRecordedMachine atomic.Bool
	hasStoredCopy      atomic.Bool // a job has stored a copy; the first one may have created the folder

	ctx           context.Context // cancelled by Close
	cancel        context.CancelFunc
	running       sync.WaitGroup // one goroutine per job; the replica limits the jobs of each kind
	firstScanDone chan struct{}  // closed after the first scan, even if it found the disk unmounted

	uploads, downloads *transfer.Slots
	pendingUploadBytes atomic.Int64      // bytes that running uploads have yet to write
	Throttle           transfer.Throttle // slows file I/O while it delays saves, which the server reports
	FetchTimeout       socket.Timeout    // shared by the connections on which peers fetch files

	mu         sync.Mutex
	tempFiles  map[uint64]*blob.TempFile // received uploads that await the replica, by replica.Upload.Temp
	lastTempID uint64
	fetching   map[chat.FileID]int // number of fetches that are receiving each file
	sending    map[[32]byte]int    // number of peers' fetches of each copy, by SHA-256
}

// Open opens the attachments folder. It fails with a *ForeignFilesError if the folder belongs to another directory.
func Open(h Host, cfg Config) (*Service, error) {
	store, err := blob.OpenOn(cfg.Disk, datadir.FilesPath(cfg.Dir))
	if err != nil {
		return nil, fmt.Errorf("open the attachments folder: %w", err)
	}
	// If the disk is unmounted, scan checks the owner when it is mounted again.
	if err := CheckOwner(cfg.Dir); err != nil && store.CheckMounted() == nil {
		return nil, err
	}
	s := &Service{
		host: h, cfg: cfg, store: store, dirIsCopy: isCopiedDir(cfg.Disk, cfg.Dir), firstScanDone: make(chan struct{}),
		tempFiles: map[uint64]*blob.TempFile{}, fetching: map[chat.FileID]int{}, sending: map[[32]byte]int{},
		uploads:   transfer.NewSlots(cfg.Uploads, max(1, cfg.Uploads/4)),
		downloads: transfer.NewSlots(cfg.Downloads, max(1, cfg.Downloads/8)),
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.bucket.init()
	store.Yield = s.yieldToSaves
	s.recordOwnership()
	return s, nil
}

// Close cancels all jobs and transfers, and waits for the jobs. The event loop must have exited.
func (s *Service) Close() {
	s.cancel()
	s.running.Wait()
}

// Context returns a context that Close cancels.
func (s *Service) Context() context.Context { return s.ctx }

// HeldBack returns the number of deletions that a backup has deferred or that have failed.
func (s *Service) HeldBack() int { return s.store.DeferredRemovals() }

// Run reports the copies on the disk to the replica. Until ctx is done, it then monitors the disk and performs the
// deletions that a backup deferred.
func (s *Service) Run(ctx context.Context) {
	var reporter sync.WaitGroup
	defer reporter.Wait()
	reporter.Go(func() { s.watchStalls(ctx) })
	s.scan(ctx)
	if ctx.Err() != nil {
		return
	}
	close(s.firstScanDone)
	for worker.Sleep(ctx, pollInterval) {
		if s.disk.unmounted.Load() {
			s.scan(ctx)
		} else if !s.checkUnmounted() {
			s.rescan(ctx)
			s.pollDisk(ctx)
			for ctx.Err() == nil && s.store.RemoveDeferred() {
			}
		}
	}
}

// yieldToSaves keeps file I/O from delaying chat messages. It waits for the throttle, and then for up to maxYield while
// a save of the store is running late.
func (s *Service) yieldToSaves(ctx context.Context) {
	if pause := s.Throttle.Reserve(s.host.Now()); pause > 0 {
		worker.Sleep(ctx, pause)
	}
	deadline := s.host.Now() + maxYield
	for s.Throttle.SaveIsLate(s.host.Now()) && s.host.Now() < deadline && worker.Sleep(ctx, time.Millisecond) {
	}
}

// maxYield keeps transfers progressing during a save that is slow for unrelated reasons.
const maxYield = 100 * time.Millisecond
