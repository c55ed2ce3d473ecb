package backuplog

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/store"
	"parley/internal/backup/backupcrypt"
	"parley/internal/server/logtap"
)

// sealer collects batches of log entries from the tap into segments, and seals each segment: it encrypts it and adds it
// to the spool. After an error it stops taking batches and retries the same segment, so the segments of a series never
// overlap.
type sealer struct {
	*Shipper
	nextBatch func() *logtap.Batch // the tap's Next

	heldBatch          *logtap.Batch // taken from the tap, but not added to the current segment yet
	current            openSegment
	pendingAttachments []spoolItem // attachments to queue before the current segment is sealed
	sealedItem         spoolItem   // the current segment's spool item, if ciphertext is not nil
	ciphertext         []byte

	lastSeq            uint64 // sequence number of the last sealed segment
	subfolder          Subfolder
	objectsInSubfolder int // number of objects in the subfolder

	// These persist the time of the oldest change that can't be restored yet, so that a crash doesn't reset the
	// reported lag.
	unsealedStamp, unprotectedStamp durableTime
}

// openSegment is the segment that is being collected.
type openSegment struct {
	segment
	recipients      string
	bytes           int
	isBacklog       bool      // it has entries from before the server started
	firstCapturedAt time.Time // when its first entry was captured
	firstChangeAt   time.Time // like firstCapturedAt, but ignoring lease renewals; may be zero
}

const (
	// pollInterval is how often the sealer polls the tap. It adds up to ten seconds with sealAfter.
	pollInterval = time.Second
	sealAfter    = 9 * time.Second
	// sealRenewalsAfter is the delay before sealing a segment that has only lease renewals. It is long, so that
	// connected but idle users don't cause an upload every ten seconds.
	sealRenewalsAfter = 5 * time.Minute
)

func (d *openSegment) add(b *logtap.Batch) {
	if len(d.Entries) == 0 {
		d.After = b.After
		d.firstCapturedAt = b.Since
	}
	for i := 0; i < len(b.Entries) && d.firstChangeAt.IsZero(); i++ {
		if !isLeaseRenewal(&b.Entries[i].Entry) {
			d.firstChangeAt = b.Since
		}
	}
	d.Entries = append(d.Entries, b.Entries...)
	for _, digest := range b.Digests {
		d.Digests = logtap.AddDigest(d.Digests, digest)
	}
	d.bytes += b.Bytes
	d.isBacklog = d.isBacklog || b.IsBacklog
	if b.Recipients != "" {
		d.Level = b.Level
		d.recipients = b.Recipients
	}
}

func isLeaseRenewal(e *raft.Entry) bool {
	if e.Kind != raft.Command {
		return false
	}
	request, _ := store.DecodeRequest(e.Data) // on error, the entry is not a renewal
	_, is := request.Command.(chat.Heard)
	return is
}

// isDueForSealing reports whether the segment must be encrypted and spooled now.
func (d *openSegment) isDueForSealing(now time.Time) bool {
	switch {
	case len(d.Entries) == 0:
		return false
	case d.bytes >= logtap.BatchBytes || d.isBacklog:
		return true
	case d.firstChangeAt.IsZero():
		return now.Sub(d.firstCapturedAt) >= sealRenewalsAfter
	}
	return now.Sub(d.firstChangeAt) >= sealAfter
}

// step takes batches and seals segments until nothing is due. If isFinal is set, it also seals an incomplete segment.
func (s *sealer) step(now time.Time, isFinal bool) error {
	hadBacklog := s.tap.HasBacklog() // read first, because the tap queues the backlog before it clears this
	err := s.sealDueSegments(now, isFinal)
	if !hadBacklog && err == nil {
		s.updateState(func(st *shipperState) { st.backlogSince = time.Time{} })
	}
	s.saveLagTimestamps()
	return err
}

func (s *sealer) saveLagTimestamps() {
	st := s.currentState()
	since := earliest(st.backlogSince, st.openSegmentSince)
	if !since.IsZero() && s.unsealedStamp.at.IsZero() {
		_ = s.segments.create() // creates the folder for the timestamps; sealing reports any error
	}
	s.unsealedStamp.set(since)
	if st.lacksFullBackup || st.unprotectedSince.IsZero() {
		s.unprotectedStamp.set(st.unprotectedSince)
	}
}

func (s *sealer) sealDueSegments(now time.Time, isFinal bool) error {
	for {
		if s.heldBatch == nil {
			s.heldBatch = s.nextBatch()
		}
		if err := s.queuePendingAttachments(); err != nil {
			return err
		}
		endsSeries := s.heldBatch != nil && s.heldBatch.Kind != logtap.SeriesContinuation
		isLast := endsSeries || (isFinal && s.heldBatch == nil)
		// A segment that is due only because of its age first takes the queued batches, so that a backlog yields full
		// segments.
		isDue := s.current.isDueForSealing(now) && (s.heldBatch == nil || s.current.bytes >= logtap.BatchBytes)
		if s.ciphertext != nil || isDue || (isLast && len(s.current.Entries) > 0) {
			if err := s.sealSegment(); err != nil {
				return err
			}
		}
		if s.heldBatch == nil {
			return nil
		}
		s.addBatch(s.heldBatch)
		s.heldBatch = nil
	}
}

func (s *sealer) addBatch(b *logtap.Batch) {
	switch b.Kind {
	case logtap.SeriesEnd:
		s.current = openSegment{}
		s.beginSeries(Head{Link: Link{Index: uint64(b.After.Index)}})
		return
	case logtap.SeriesStart:
		var series [4]byte
		rand.Read(series[:])
		s.current = openSegment{}
		s.subfolder = Subfolder{uint64(b.After.Index), fmt.Sprintf("%x", series)}
		s.objectsInSubfolder = 0
		s.tap.MarkSpooled(s.subfolder.After)
		s.beginSeries(Head{Series: s.subfolder.Series, Link: logtap.LinkOf(b.After.Index, b.After.Chain)})
	}
	if b.IsBacklog {
		b.Since = earliest(b.Since, s.currentState().backlogSince)
	}
	s.current.add(b)
	for _, f := range b.Files {
		s.pendingAttachments = append(s.pendingAttachments,
			spoolItem{f.Index, b.Since.UnixMilli(), f.Size, s.subfolder, f.Key.String(), wanted})
	}
	s.objectsInSubfolder += len(b.Files)
	s.updateState(func(st *shipperState) {
		st.openSegmentSince = s.current.firstChangeAt
		st.recipients = s.current.recipients
	})
}

// queuePendingAttachments queues the attachments that the current segment refers to. That must happen before the
// segment is spooled, because a restart resumes after the last spooled segment.
func (s *sealer) queuePendingAttachments() error {
	if len(s.pendingAttachments) == 0 {
		return nil
	}
	if err := s.attachments.putEmpty(s.pendingAttachments...); err != nil {
		return err
	}
	s.pendingAttachments = nil
	_, _ = s.listAttachments() // publish the backlog, even if the upload of an earlier attachment hangs
	wake(s.attachmentsQueued)
	return nil
}

var errSpoolFull = errors.New("the spool is full")

func (s *sealer) sealSegment() error {
	if s.ciphertext == nil {
		if err := s.encrypt(); err != nil {
			return err
		}
	}
	if !s.segments.fits(s.currentState().segments.Bytes, s.sealedItem.Size) {
		return errSpoolFull
	}
	if err := s.segments.put(s.sealedItem, bytes.NewReader(s.ciphertext)); err != nil {
		return err
	}
	defer wake(s.segmentsQueued)
	if _, err := s.listSegments(); err != nil {
		return err
	}
	end := uint64(s.current.Entries[len(s.current.Entries)-1].Index)
	s.tap.MarkSpooled(end)
	s.ciphertext = nil
	s.current = openSegment{recipients: s.current.recipients}
	s.updateState(func(st *shipperState) { st.openSegmentSince = time.Time{} })
	s.objectsInSubfolder++
	if s.objectsInSubfolder >= s.maxObjectsPerSubfolder {
		s.subfolder.After = end
		s.objectsInSubfolder = 0
	}
	return nil
}

func (s *sealer) encrypt() error {
	to, err := backupcrypt.ParseRecipients(s.current.recipients)
	if err != nil {
		return fmt.Errorf("the setting %s: %w", backupcrypt.Setting, err)
	}
	if s.ciphertext, err = s.current.encode(to); err != nil {
		return err
	}
	s.lastSeq++
	s.sealedItem = spoolItem{Seq: s.lastSeq, Size: int64(len(s.ciphertext)), Subfolder: s.subfolder,
		Object: s.current.name().String(), State: ready}
	if !s.current.firstChangeAt.IsZero() {
		s.sealedItem.Since = s.current.firstChangeAt.UnixMilli()
	}
	return nil
}
