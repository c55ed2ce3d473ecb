package backuplog

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"parley/internal/backup/backupfiles"
	"parley/internal/backup/objstore"
	"parley/internal/server/logtap"
	"parley/internal/sys/disk"
)

// Shipper copies one server's log entries and attachments to its backup location. Sealing, uploading segments and
// copying attachments run in separate goroutines, so that none waits for another.
type Shipper struct {
	server                 ServerID
	tap                    Tap
	log                    *slog.Logger
	sources                func(bucket string) (from backupfiles.Sources, done func())
	maxObjectsPerSubfolder int
	sealer                 sealer

	segments, attachments             *spoolQueue
	segmentsQueued, attachmentsQueued chan struct{}
	receipts                          *receiptStore
	listingMu                         disk.Mutex // makes listing a queue and publishing its backlog atomic

	// lateUploads holds the attachments whose upload took so long that they may also have been spooled. Only
	// copyAttachments uses it.
	lateUploads map[string]bool

	mu    sync.Mutex
	state shipperState
}

// Config describes the server that a Shipper works for.
type Config struct {
	Disk    disk.Disk
	DataDir string
	Server  ServerID
	Tap     Tap
	Log     *slog.Logger
	// Sources returns where to look for attachments, given the URL of the cluster's attachment bucket.
	Sources func(bucket string) (from backupfiles.Sources, done func())
}

// Tap has the methods of logtap.Tap that a Shipper uses.
type Tap interface {
	ResumeAt(Link)
	HasBacklog() bool
	Next() *logtap.Batch
	BatchReady() <-chan struct{}
	Oldest() time.Time
	MarkSpooled(index uint64)
	Bucket() string
}

// shipperState is what a Shipper's goroutines share.
type shipperState struct {
	dest    objstore.Store // nil if nothing may be uploaded
	destErr error          // the reason

	hasTapStarted bool // the tap has reported whether the feature is on
	head          Head
	recipients    string

	// unprotectedSince is when the current series of segments began, or was found to have no full backup to start from.
	// It is zero once there is such a backup.
	unprotectedSince      time.Time
	lacksFullBackup       bool      // a listing has confirmed that there is no such backup
	backlogSince          time.Time // capture time of unsealed entries from before the server started
	openSegmentSince      time.Time // see openSegment.firstChangeAt
	segments, attachments backlog
	missingAttachments    int64 // attachments that could not be copied

	// suspectUploads counts the uploads that a Checker must verify soon, and checkedSuspectUploads those that it has
	// verified.
	suspectUploads, checkedSuspectUploads int
	unverifiedSince                       time.Time // time of the oldest segment that could not be read back

	sealErr, uploadErr, copyErr error
}

// Head is the end of the history that a server has uploaded.
type Head struct {
	Series string // empty if the feature is off
	// Link is the last entry uploaded in this series or, before the first upload, the entry before the series. If
	// continuous backup is off, only its Index is set: an upper bound on the segments of the server's current history,
	// or 0 if that is unknown.
	Link   Link
	Losses int // how many corrupt segments were dropped from the spool
}

// Status is the progress of a Shipper.
type Status struct {
	Lag        time.Duration // the age of the oldest change that can't be restored yet
	Reason     string        // why the lag is growing, if that is known
	Index      uint64        // the last entry uploaded
	SpoolBytes int64
	// IsProtected is true if the uploaded segments are known to follow a full backup.
	IsProtected bool

	WaitingFiles int64
	FileLag      time.Duration // age of the oldest attachment that is not uploaded yet
	FileReason   string        // why attachments are delayed, if that is known
	MissingFiles int64         // attachments that could not be copied since the server started
}

// Open reads the spool and tells the tap where to resume. It must be called after the server has locked its data
// directory, and before its event loop starts.
func Open(c Config) *Shipper {
	root := filepath.Join(c.DataDir, SpoolName)
	s := &Shipper{server: c.Server, tap: c.Tap, log: c.Log, sources: c.Sources, maxObjectsPerSubfolder: maxObjects,
		lateUploads:    map[string]bool{},
		segmentsQueued: make(chan struct{}, 1), attachmentsQueued: make(chan struct{}, 1)}
	s.segments, s.attachments = queuesOf(c.Disk, root, c.Server)
	s.sealer = sealer{Shipper: s, nextBatch: c.Tap.Next}
	s.state.destErr = errUnchecked
	// A recovered server belongs to a new cluster, which must not extend the old cluster's history.
	servers, _ := c.Disk.Names(root)
	for _, name := range servers {
		if name != string(c.Server) {
			_ = c.Disk.RemoveAll(filepath.Join(root, name)) // the next start tries again
			_ = c.Disk.Sync(root)
		}
	}
	s.segments.removeTempFiles()
	s.attachments.removeTempFiles()
	dir := filepath.Dir(s.segments.dir)
	s.receipts = newReceiptStore(c.Disk, filepath.Join(dir, "receipts"))
	s.sealer.unsealedStamp = loadDurableTime(c.Disk, dir, unsealedPrefix)
	s.sealer.unprotectedStamp = loadDurableTime(c.Disk, dir, "unprotected-since-")
	s.state.unprotectedSince = s.sealer.unprotectedStamp.at
	c.Tap.ResumeAt(s.lastSpooledEntry())
	if c.Tap.HasBacklog() {
		s.state.backlogSince = cmp.Or(s.sealer.unsealedStamp.at, time.Now())
		s.sealer.saveLagTimestamps()
	}
	return s
}

var errUnchecked = errors.New("the backup location has not been checked yet")

// lastSpooledEntry returns the last log entry in the spool. If that is unknown, it returns the zero Link, which causes
// a new full backup.
func (s *Shipper) lastSpooledEntry() Link {
	items, err := s.listSegments()
	if err != nil || len(items) == 0 {
		return Link{}
	}
	last := items[len(items)-1]
	s.sealer.lastSeq = last.Seq
	name, _ := parseSegmentName(last.Object)
	return name.To
}

const (
	// finalUploadTimeout is how long a stopping server tries to upload. The rest stays in the spool.
	finalUploadTimeout = 2 * time.Second
	// maxRetryDelay is short, so that the backup catches up within seconds of the end of an outage.
	maxRetryDelay = 4 * time.Second
)

// Run ships until ctx is done, and then ships the remaining entries and attachments. The event loop should have ended by
// then.
func (s *Shipper) Run(ctx context.Context) {
	uploading, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	sealed := make(chan struct{})
	var workers sync.WaitGroup
	workers.Go(func() {
		runWhenWoken(sealed, s.segmentsQueued, func() error { return s.uploadSegments(uploading) })
		if s.currentState().segments.Count > 0 {
			_ = s.uploadSegments(uploading) // it logs its error
		}
	})
	workers.Go(func() {
		runWhenWoken(sealed, s.attachmentsQueued, func() error { return s.copyAttachments(uploading) })
		if s.currentState().attachments.Count > 0 {
			_ = s.copyAttachments(uploading) // it logs its error
		}
	})
	workers.Go(func() { s.keepSpoolingAttachments(ctx) })
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for isFinal := false; !isFinal; {
		select {
		case <-tick.C:
		case <-s.tap.BatchReady():
		case <-ctx.Done():
			isFinal = true
		}
		err := s.sealer.step(time.Now(), isFinal)
		s.recordResult("write to the spool", err, func(st *shipperState) *error { return &st.sealErr })
	}
	close(sealed)
	defer time.AfterFunc(finalUploadTimeout, stop).Stop()
	workers.Wait()
	s.logUnshippedChanges()
}

// logUnshippedChanges tells the operator what a stopped server has left out of its backup.
func (s *Shipper) logUnshippedChanges() {
	st := s.currentState()
	since := earliest(st.openSegmentSince, st.segments.Oldest)
	if st.attachments.Count == 0 && since.IsZero() {
		return
	}
	details := []any{"attachments", st.attachments.Count}
	if !since.IsZero() {
		details = append(details, "changes-since", since.UTC().Format(time.RFC3339))
	}
	s.log.Warn("continuous backup is incomplete: the latest changes may exist only on this server's disk. "+
		"Keep the disk, because the server uploads them at its next start", details...)
}

// runWhenWoken calls work once, and then whenever it is woken or has failed, until done is closed.
func runWhenWoken(done, woken <-chan struct{}, work func() error) {
	for delay := time.Duration(0); ; {
		next := woken
		var retry <-chan time.Time
		if err := work(); err == nil || errors.Is(err, errUnchecked) { // SetDestination wakes the worker
			delay = 0
		} else {
			delay = min(max(2*delay, time.Second/2), maxRetryDelay)
			next = nil
			retry = time.After(delay)
		}
		select {
		case <-next:
		case <-retry:
		case <-done:
			return
		}
	}
}

func wake(worker chan<- struct{}) {
	select {
	case worker <- struct{}{}:
	default:
	}
}

// uploadSegments uploads the spooled segments in order, until there are none or one fails.
func (s *Shipper) uploadSegments(ctx context.Context) (err error) {
	const perListing = 64
	defer func() {
		s.recordResult("upload a segment", err, func(st *shipperState) *error { return &st.uploadErr })
	}()
	for {
		items, err := s.listSegments()
		if err != nil {
			return err
		}
		first := slices.IndexFunc(items, func(it spoolItem) bool { return it.State == ready })
		if err := s.deleteShippedSegments(items); err != nil || first < 0 {
			return err
		}
		for _, it := range items[first:min(first+perListing, len(items))] {
			if err := s.uploadSegment(ctx, it); err != nil {
				_, _ = s.listSegments() // publish the progress so far
				return err
			}
		}
		if err := s.segments.disk.Sync(s.segments.dir); err != nil {
			return err
		}
	}
}

// deleteShippedSegments deletes the uploaded segments from the spool, except for the last, after which a restart
// resumes. Once continuous backup is off it deletes that one too, so that turning it on again doesn't upload what was
// erased in between.
func (s *Shipper) deleteShippedSegments(items []spoolItem) error {
	st := s.currentState()
	isOff := st.hasTapStarted && st.head.Series == ""
	dropped := false
	for i, it := range items {
		if it.State == shipped && (i < len(items)-1 || isOff) {
			if err := s.segments.remove(it); err != nil {
				return err
			}
			dropped = true
		}
	}
	if !dropped {
		return nil
	}
	return s.segments.disk.Sync(s.segments.dir)
}

func (s *Shipper) uploadSegment(ctx context.Context, it spoolItem) error {
	if it.State != ready {
		return nil
	}
	to, err := s.destination()
	if err != nil {
		return err
	}
	data, err := disk.ReadFile(s.segments.disk, s.segments.path(it), maxSegmentBytes)
	if err != nil {
		return err
	}
	name, _ := parseSegmentName(it.Object)
	_, corrupt := checkSegment(data, name)
	if corrupt != nil {
		s.log.Error("continuous backup has lost a segment from its spool, and will take a full backup. Check the disk",
			"segment", it.Object, "err", corrupt)
	} else if err := s.putAndReadBack(ctx, to, it, data); err != nil {
		return err
	}
	s.updateState(func(st *shipperState) {
		if it.Subfolder.Series == st.head.Series && name.To.Index > st.head.Link.Index {
			st.head.Link = name.To
		}
		if corrupt != nil {
			st.head.Losses++
		}
	})
	done := it
	done.State = shipped
	return s.segments.disk.Rename(s.segments.path(it), s.segments.path(done))
}

// putAndReadBack uploads a segment and checks that the location returns it. A service that accepts writes but fails to
// read must not stop the uploads, so the segment is then left to the Checker, and its age counts as lag.
func (s *Shipper) putAndReadBack(ctx context.Context, to objstore.Store, it spoolItem, data []byte) error {
	name := s.server.path(it.Subfolder, it.Object)
	if err := to.Put(ctx, name, it.Size, bytes.NewReader(data)); err != nil {
		return err
	}
	r := uploadReceipt{Name: it.Object, Size: it.Size, MD5: fmt.Sprintf("%x", md5.Sum(data))}
	sum, err := readMD5(ctx, to, name, io.Discard)
	if err == nil && sum != r.MD5 {
		err = ErrCorrupt
	}
	if objstore.IsMissingOrCorrupt(err) {
		return fmt.Errorf("read back %s: %w", to.Path(name), err)
	}
	r.IsUnread = err != nil
	s.receipts.add(to, it.Subfolder, r)
	if r.IsUnread {
		s.updateState(func(st *shipperState) {
			st.suspectUploads++
			if it.Since != 0 {
				st.unverifiedSince = earliest(st.unverifiedSince, time.UnixMilli(it.Since))
			}
		})
	}
	return nil
}

func (s *Shipper) listSegments() ([]spoolItem, error) {
	return s.listQueue(s.segments, func(st *shipperState) *backlog { return &st.segments })
}

// listQueue returns the items in a queue, and updates the queue's backlog in the shipper's status.
func (s *Shipper) listQueue(q *spoolQueue, field func(*shipperState) *backlog) ([]spoolItem, error) {
	s.listingMu.Lock()
	defer s.listingMu.Unlock()
	items, err := q.list()
	if err == nil {
		b := backlogOf(items)
		s.updateState(func(st *shipperState) { *field(st) = b })
	}
	return items, err
}

// recordResult records the result of sealing, uploading or copying, and logs when that activity starts or stops failing.
func (s *Shipper) recordResult(activity string, err error, field func(*shipperState) *error) {
	if errors.Is(err, context.Canceled) || errors.Is(err, errUnchecked) {
		return
	}
	if err != nil {
		err = fmt.Errorf("%s: %w", activity, err)
	}
	var before error
	s.updateState(func(st *shipperState) {
		before = *field(st)
		*field(st) = err
	})
	if before == nil && err != nil {
		s.log.Warn("continuous backup is delayed", "err", err)
	} else if before != nil && err == nil {
		s.log.Info("continuous backup can " + activity + " again")
	}
}

func (s *Shipper) updateState(change func(*shipperState)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.state)
}

func (s *Shipper) currentState() shipperState {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state
}

func (s *Shipper) beginSeries(head Head) {
	s.updateState(func(st *shipperState) {
		st.hasTapStarted = true
		st.head = head
		if head.Series == "" {
			st.unprotectedSince = time.Time{}
		} else if st.unprotectedSince.IsZero() {
			st.unprotectedSince = time.Now()
		}
	})
	wake(s.segmentsQueued)
}

func (s *Shipper) destination() (objstore.Store, error) {
	st := s.currentState()
	if st.destErr != nil {
		return nil, st.destErr
	}
	return st.dest, nil
}

// SetDestination sets the backup location. If unusable is not nil, uploads wait, for example for a disk to be mounted.
func (s *Shipper) SetDestination(p objstore.Store, unusable error) {
	var isFirst bool
	s.updateState(func(st *shipperState) {
		isFirst = errors.Is(st.destErr, errUnchecked)
		st.dest = p
		st.destErr = unusable
	})
	if isFirst {
		wake(s.segmentsQueued)
		wake(s.attachmentsQueued)
	}
}

// Head returns the end of the uploaded history. ok is false until it is known and all earlier series are uploaded,
// because the folder would appear to have a gap before then.
func (s *Shipper) Head() (head Head, ok bool) {
	st := s.currentState()
	return st.head, st.hasTapStarted && (st.segments.Count == 0 || st.segments.First.Series == st.head.Series)
}

// SetProtected records whether the location has a full backup from which the segments of a series can be reached.
func (s *Shipper) SetProtected(series string, is bool) {
	s.updateState(func(st *shipperState) {
		if series != st.head.Series {
			return
		}
		st.lacksFullBackup = !is
		if is {
			st.unprotectedSince = time.Time{}
		} else if st.unprotectedSince.IsZero() {
			st.unprotectedSince = time.Now()
		}
	})
}

// Status returns the progress without blocking. isOn is false if the feature is off.
func (s *Shipper) Status(now time.Time) (status Status, isOn bool) {
	st := s.currentState()
	age := func(since time.Time) time.Duration { return max(now.Sub(cmp.Or(since, now)), 0) }
	status = Status{
		Lag: age(earliest(s.tap.Oldest(), st.backlogSince, st.openSegmentSince, st.segments.Oldest, st.unverifiedSince,
			st.unprotectedSince)),
		IsProtected: st.unprotectedSince.IsZero(), Index: st.head.Link.Index, SpoolBytes: st.segments.Bytes + st.attachments.Bytes,
		WaitingFiles: int64(st.attachments.Count), FileLag: age(st.attachments.Oldest), MissingFiles: st.missingAttachments,
	}
	if err := cmp.Or(st.uploadErr, st.sealErr); err != nil {
		status.Reason = err.Error()
	} else if !st.unprotectedSince.IsZero() {
		status.Reason = "it is waiting for a full backup"
	} else if !st.unverifiedSince.IsZero() {
		status.Reason = "the uploaded segments cannot be read back"
	}
	if st.copyErr != nil {
		status.FileReason = st.copyErr.Error()
	}
	return status, st.head.Series != ""
}
