// Package search maintains one server's full-text index in a separate SQLite FTS5 database.
//
// The index is derived from the stored rows and nothing else depends on it, so it is deleted and rebuilt if anything
// goes wrong. It returns only references to entries. The replica then reads the messages from its store and checks
// permissions again (core/replica/query_search.go). Erased messages are removed from both the results and the index file
// (erasure.go).
package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/internal/sys/disk"
	"parley/realnet/internal/searchtext"
)

// Config configures an Index. It can't change after New.
type Config struct {
	Dir       string // a directory for the index alone, created and deleted as needed
	History   string // identifies the cluster and its epoch
	Rows      Rows
	FreeBytes func() int64 // disk bytes that the index may still use; if negative, it is deleted
	Log       *slog.Logger
	Opened    func() // optional; called after the index is opened or created
	Off       bool   // disables the index, so that Run only deletes an existing one
}

// Searchers is the useful number of concurrent calls to Find.
const Searchers = 2

const (
	pollInterval   = time.Second
	maxCatchUpWait = 2 * time.Second // how long a search waits for the index to catch up
	searchTimeout  = 2 * time.Second
	// partialAfter is the time after which a search that accepts partial results (replica.Search.Partial) returns the
	// hits that it has found so far.
	partialAfter = time.Second

	// While the log grows by more than burstRate entries per second, indexing runs for only 1/burstTimeDivisor of the
	// time, unless a search is waiting.
	burstRate        = 2_000
	burstTimeDivisor = 50
)

// Index is a full-text index that follows a store while Run is running. It is safe for concurrent use.
type Index struct {
	cfg             Config
	wake            chan struct{} // capacity 1; wakes the indexing loop
	discardRequests chan error    // capacity 1; requests deletion of the file, with the reason
	// condemned is set while the store's rows are invalid and are being fetched again from another server.
	condemned  atomic.Bool
	numWaiters atomic.Int32 // number of searches and purges waiting for the index to catch up
	progress   atomic.Pointer[indexState]

	newErasures chan struct{} // capacity 1; wakes followErasures
	// erasureSlot is a semaphore that is held during a pass that removes erased messages from the index.
	erasureSlot chan struct{}

	logRate growthMeter // used only by the goroutine that calls step

	// mu is read-locked by searches. The writer locks it to open or close the file and to truncate the WAL.
	mu   sync.RWMutex
	file indexDB

	writerMu      disk.Mutex // held while changing the file, progress or the fields below
	requiredSpace int64      // spare disk bytes needed before Run builds the index
	partBytes     int
	maxLag        raft.Index
	gaps          backfill
	// rebuildStart is when the start of an index build was logged. It is zero if no build is running.
	rebuildStart time.Time
	// erased holds the bulk erasures that were last read from the store. It is nil until the first batch after the file
	// is opened.
	erased *erasures
	// erasureVersions records, for each part (FTS5 table), which version of the bulk erasures has been applied to it.
	// The key is the part's first log entry.
	erasureVersions map[uint64]uint64
}

// indexState is an immutable snapshot of the index's state. The writer publishes a new one and then closes the old
// one's superseded channel.
type indexState struct {
	logPosition
	unavailable error          // why the index can't be used, or nil
	build       *BuildProgress // backfill progress; nil if the index is complete
	superseded  chan struct{}
}

var (
	errStarting      = errors.New("the search index is still opening; try again")
	errOff           = errors.New("this server runs with --no-search")
	errCondemned     = errors.New("this server is repairing its data")
	errNoSpace       = errors.New("the server doesn't have enough disk space for the search index")
	errIndexFailed   = errors.New("the search index failed and will be rebuilt; see the server's log for the cause")
	errSearchTimeout = errors.New("the search took too long: use rarer words, or name a conversation")
)

// New returns an Index without accessing any files. condemned says that the store's rows are invalid and are being
// fetched again, as reported by store.Recovered.Condemned.
func New(cfg Config, condemned bool) *Index {
	x := &Index{
		cfg: cfg, wake: make(chan struct{}, 1), discardRequests: make(chan error, 1), partBytes: partBytes, maxLag: maxLag,
		newErasures: make(chan struct{}, 1), erasureSlot: make(chan struct{}, 1),
	}
	first := &indexState{unavailable: errStarting, superseded: make(chan struct{})}
	if cfg.Off {
		first.unavailable = errOff
	}
	x.progress.Store(first)
	x.Saved(&store.Save{Condemn: condemned})
	return x
}

// Saved notifies the index of a save that the store has completed. It never blocks.
func (x *Index) Saved(s *store.Save) {
	if s.Condemn || s.Install != nil {
		x.condemned.Store(s.Install == nil)
	}
	// Discard the index, because it was built from rows that have turned out to be invalid.
	if s.Condemn {
		trySend(x.discardRequests, errCondemned)
	}
	if s.Condemn || (s.Applied != 0 && x.numWaiters.Load() > 0) {
		trySend(x.wake, struct{}{})
	}
}

func trySend[T any](to chan<- T, v T) {
	select {
	case to <- v:
	default:
	}
}

// Run keeps the index up to date until ctx is cancelled.
func (x *Index) Run(ctx context.Context) {
	if x.cfg.Off {
		if err := os.RemoveAll(x.cfg.Dir); err != nil {
			x.cfg.Log.Warn("cannot remove the search index", "err", err)
		}
		return
	}
	var dropping sync.WaitGroup
	dropping.Go(func() { x.followErasures(ctx) })
	x.runIndexing(ctx)
	dropping.Wait()
	x.writerMu.Lock()
	defer x.writerMu.Unlock()
	x.close()
}

func (x *Index) runIndexing(ctx context.Context) {
	var (
		pause   = pollInterval
		wake    = x.wake
		backoff time.Duration // the delay after the next failure
	)
	x.logRate = growthMeter{at: time.Now()}
	for {
		select {
		case <-ctx.Done():
			return
		case <-wake:
		case <-time.After(pause):
		}
		begin := time.Now()
		b, err := x.indexNextBatch()
		pause = pollInterval
		wake = x.wake
		switch {
		case err != nil:
			x.cfg.Log.Warn("search indexing failed", "err", err, "again-in", backoff)
			pause = backoff
			wake = nil
			backoff = min(2*backoff+time.Second, 10*time.Minute)
			continue
		case b == nil:
			continue
		case x.logRate.isBurst(b.storeIndex, begin) && x.numWaiters.Load() == 0:
			pause = min((burstTimeDivisor-1)*time.Since(begin), 5*pollInterval)
			if b.indexedThrough() == b.storeIndex { // otherwise an up-to-date index would poll again immediately
				pause = max(pause, pollInterval)
			}
		case b.indexedThrough() == b.storeIndex && x.Building() == nil:
			backoff = 0
		default:
			pause = 0
		}
	}
}

// growthMeter detects bursts in the log's growth. It measures over at least a second, because rows are stored in
// batches.
type growthMeter struct {
	stored  raft.Index
	at      time.Time
	inBurst bool
}

func (g *growthMeter) isBurst(stored raft.Index, now time.Time) bool {
	if took := now.Sub(g.at); took >= pollInterval {
		*g = growthMeter{stored, now, float64(stored)-float64(g.stored) > burstRate*took.Seconds()}
	}
	return g.inBurst
}

// indexNextBatch indexes the next batch and returns it, or returns nil if the index is currently disabled. Once the
// index has reached the end of the log, it also backfills a batch of older messages that were skipped.
func (x *Index) indexNextBatch() (*batch, error) {
	x.writerMu.Lock()
	defer x.writerMu.Unlock()
	select {
	case err := <-x.discardRequests:
		return nil, errors.Join(err, x.discard(errIndexFailed))
	default:
	}
	switch {
	case x.condemned.Load():
		return nil, x.discard(errCondemned)
	case x.cfg.FreeBytes() < x.requiredSpace:
		if info, err := os.Stat(filepath.Join(x.cfg.Dir, fileName)); err == nil {
			// Require more space than deleting the index frees, or it would be rebuilt and deleted endlessly.
			x.requiredSpace = 2*info.Size() + 16*batchBytes
		}
		return nil, x.discard(errNoSpace)
	}
	if err := x.open(); err != nil {
		return nil, errors.Join(err, x.discard(errIndexFailed))
	}
	if err := x.skipAhead(); err != nil {
		return nil, err
	}
	b, err := x.followLog()
	if err != nil || b.indexedThrough() < b.storeIndex {
		return b, err
	}
	if x.gaps.missingEntries > 0 {
		err = x.fillGap()
	}
	if err == nil && !x.rebuildStart.IsZero() && x.gaps.missingEntries == 0 {
		x.cfg.Log.Info("the search index is up to date again", "took", time.Since(x.rebuildStart).Round(time.Millisecond))
		x.rebuildStart = time.Time{}
	}
	return b, err
}

// storeError wraps a failure that leaves the index valid.
func storeError(err error) error { return fmt.Errorf("read the store: %w", err) }

// followLog indexes the batch after the current position.
func (x *Index) followLog() (*batch, error) {
	at := x.progress.Load().logPosition
	b, err := readBatch(x.cfg.Rows, at, cmp.Or(x.erased, new(erasures)))
	switch through := max(at.messagesThrough, at.editsThrough); {
	case err != nil:
		return nil, storeError(err)
	case b.storeIndex < through:
		err = fmt.Errorf("the index is at entry %d, the store only at %d", through, b.storeIndex)
	case len(b.documents) > 0:
		b.gap = x.gaps.newestGap
		err = x.file.writeBatch(b, x.partBytes)
	}
	if err == nil {
		err = x.file.readVocabulary()
	}
	if err != nil {
		return nil, errors.Join(err, x.discard(errIndexFailed))
	}
	x.publishBatch(b)
	return b, nil
}

// publishBatch publishes the state after a batch was written.
func (x *Index) publishBatch(b *batch) {
	if b.erasures.version != cmp.Or(x.erased, new(erasures)).version {
		trySend(x.newErasures, struct{}{})
	}
	x.erased = b.erasures
	x.publish(b.logPosition, nil)
}

// open opens the index file. If the file is already open, it checks that the file still exists.
func (x *Index) open() error {
	if x.file.DB != nil {
		_, err := os.Stat(filepath.Join(x.cfg.Dir, fileName))
		return err
	}
	f, at, err := openFile(x.cfg.Dir, x.cfg.History)
	if errors.Is(err, errOtherFormat) { // expected after an upgrade, so not a failure
		x.cfg.Log.Info("rebuilding the search index, because it was created by another version")
		x.rebuildStart = time.Now()
		if err = os.RemoveAll(x.cfg.Dir); err == nil {
			f, at, err = openFile(x.cfg.Dir, x.cfg.History)
		}
	}
	if err != nil {
		return err
	}
	if x.cfg.Opened != nil {
		x.cfg.Opened()
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.file = f
	x.requiredSpace = 0
	x.erased = nil
	x.erasureVersions = map[uint64]uint64{}
	x.gaps = backfill{}
	if err := x.gaps.load(f); err != nil {
		return err
	}
	x.publish(at, nil)
	return nil
}

func (x *Index) close() {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.file.DB != nil {
		_ = x.file.Close() // the next open detects any problem
		x.file = indexDB{}
	}
}

func (x *Index) discard(why error) error {
	x.gaps = backfill{}
	if x.progress.Load().unavailable != why {
		x.cfg.Log.Warn("search is temporarily unavailable on this server", "reason", why)
		x.publish(logPosition{}, why)
	}
	x.close()
	return os.RemoveAll(x.cfg.Dir)
}

func (x *Index) publish(at logPosition, off error) {
	close(x.progress.Swap(&indexState{at, off, x.gaps.progress(at), make(chan struct{})}).superseded)
}

// Find executes the search q, which was requested at the time asked. The limit on waiting for the index to catch up is
// measured from that time.
func (x *Index) Find(ctx context.Context, q *replica.Match, asked time.Time) replica.Matched {
	answer := replica.Matched{ID: q.ID}
	query, err := queryOf(q)
	if err != nil {
		answer.Code = replica.BadSearch
		answer.Why = err.Error()
		return answer
	}
	x.awaitIndexed(ctx, q.Through, asked.Add(maxCatchUpWait))
	begin := time.Now()
	var stopped partialResultError
	if entries, at, err := x.find(ctx, query, q); err == nil || errors.As(err, &stopped) {
		answer.Entries = entries
		answer.Indexed = at.indexedThrough()
		answer.Building = at.build != nil
		answer.StoppedAt = uint64(stopped)
	} else {
		answer.Code = replica.NoSearch
		answer.Why = err.Error()
	}
	answer.Took = time.Since(begin)
	return answer
}

// queryOf validates q and parses its words.
func queryOf(q *replica.Match) (searchtext.Query, error) {
	isNarrowed := q.Account == 0 || q.Filter != (replica.Filter{}) || len(q.NotFrom)+len(q.NotIn) > 0
	switch {
	case (q.Filter.With|q.Filter.Without)&^knownTraits != 0:
		return searchtext.Query{}, errors.New("the search has a filter that this server does not support")
	case q.Words == "" && isNarrowed:
		return searchtext.Query{}, nil
	}
	query, err := searchtext.ParseQuery(q.Words, q.Forgiving)
	if q.ExcludeForms {
		query = query.ExcludingInflections()
	}
	return query.WithAliases(q.Aliases), err
}

// awaitIndexed waits until the index has reached the entry through, or until the deadline. It doesn't wait for a long backlog
// of edits.
func (x *Index) awaitIndexed(ctx context.Context, through raft.Index, until time.Time) {
	ctx, stop := context.WithDeadline(ctx, until)
	defer stop()
	x.awaitProgress(ctx, func(p *indexState) bool {
		if p.unavailable != nil {
			return p.unavailable != errStarting && p.unavailable != errIndexFailed
		}
		return p.messagesThrough >= through && (p.editsThrough >= through || through-p.editsThrough > maxLag)
	})
}

// awaitProgress makes Run index without throttling until enough returns true. It returns false if ctx is cancelled
// first.
func (x *Index) awaitProgress(ctx context.Context, enough func(*indexState) bool) bool {
	x.numWaiters.Add(1)
	defer x.numWaiters.Add(-1)
	trySend(x.wake, struct{}{})
	for p := x.progress.Load(); !enough(p); p = x.progress.Load() {
		select {
		case <-p.superseded:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

func (x *Index) find(ctx context.Context, query searchtext.Query, q *replica.Match) ([]uint64, *indexState, error) {
	ctx, stop := context.WithTimeout(ctx, searchTimeout)
	defer stop()
	x.mu.RLock()
	defer x.mu.RUnlock()
	p := x.progress.Load()
	if p.unavailable != nil || x.file.DB == nil {
		return nil, nil, cmp.Or(p.unavailable, errStarting)
	}
	entries, err := x.file.find(ctx, query, q)
	switch {
	case err == nil, errors.As(err, new(partialResultError)):
		return entries, p, err
	case ctx.Err() != nil:
		return nil, nil, errSearchTimeout
	case !isCorruption(err):
		return nil, nil, fmt.Errorf("read the search index: %w", err)
	}
	trySend(x.discardRequests, err)
	trySend(x.wake, struct{}{})
	return nil, nil, errIndexFailed
}
