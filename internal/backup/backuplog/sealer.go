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

// sealer collects the tap's batches into segments, encrypts them and adds them to the spool. After an error it stops
// taking batches and retries the same segment, so the segments of a series never overlap.
type sealer struct {
	*Shipper
	next func() *logtap.Batch // the tap's Next

	held       *logtap.Batch // taken from the tap, but not added to the draft yet
	draft      openSegment
	wants      []item // attachments that must be in the spool before the draft
	sealed     item   // the encrypted draft, if ciphertext is not nil
	ciphertext []byte

	seq       uint64 // of the last segment
	subfolder Subfolder
	objects   int // in the subfolder

	// These carry the age of the oldest change that can't be restored over a crash, which would otherwise reset the lag.
	unsealed, unprotected durableTime
}

// openSegment is the segment that is being collected.
type openSegment struct {
	segment
	recipients  string
	bytes       int
	isBacklog   bool      // it has entries from before the server started
	since       time.Time // when its first entry was captured
	urgentSince time.Time // the same for its first entry that is not a lease renewal; zero if there is none
}

const (
	// pollInterval is how often the sealer looks at the tap. Together with sealAfter, it makes ten seconds.
	pollInterval = time.Second
	sealAfter    = 9 * time.Second
	// sealRenewalsAfter applies to lease renewals, so that connected but idle users don't cost a request every ten
	// seconds.
	sealRenewalsAfter = 5 * time.Minute
)

func (d *openSegment) add(b *logtap.Batch) {
	if len(d.Entries) == 0 {
		d.After = b.After
		d.since = b.Since
	}
	for i := 0; i < len(b.Entries) && d.urgentSince.IsZero(); i++ {
		if !isRenewal(&b.Entries[i].Entry) {
			d.urgentSince = b.Since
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

func isRenewal(e *raft.Entry) bool {
	if e.Kind != raft.Command {
		return false
	}
	request, _ := store.DecodeRequest(e.Data) // on error, the entry is not a renewal
	_, is := request.Command.(chat.Heard)
	return is
}

// isDue reports whether the draft must be sealed now.
func (d *openSegment) isDue(now time.Time) bool {
	switch {
	case len(d.Entries) == 0:
		return false
	case d.bytes >= logtap.BatchBytes || d.isBacklog:
		return true
	case d.urgentSince.IsZero():
		return now.Sub(d.since) >= sealRenewalsAfter
	}
	return now.Sub(d.urgentSince) >= sealAfter
}

// step takes batches and seals segments until nothing is due. If isFinal is set, it also seals an incomplete segment.
func (s *sealer) step(now time.Time, isFinal bool) error {
	hadBacklog := s.tap.HasBacklog() // read first, because the tap queues the backlog before it clears this
	err := s.sealDue(now, isFinal)
	if !hadBacklog && err == nil {
		s.update(func(st *state) { st.backlogSince = time.Time{} })
	}
	s.saveStamps()
	return err
}

func (s *sealer) saveStamps() {
	st := s.snapshot()
	since := earliest(st.backlogSince, st.draftSince)
	if !since.IsZero() && s.unsealed.at.IsZero() {
		_ = s.segments.create() // the stamps are next to the queue; sealing reports an error
	}
	s.unsealed.set(since)
	if st.lacksBase || st.unprotectedSince.IsZero() {
		s.unprotected.set(st.unprotectedSince)
	}
}

func (s *sealer) sealDue(now time.Time, isFinal bool) error {
	for {
		if s.held == nil {
			s.held = s.next()
		}
		if err := s.spoolWants(); err != nil {
			return err
		}
		endsSeries := s.held != nil && s.held.Kind != logtap.SeriesContinuation
		isLast := endsSeries || (isFinal && s.held == nil)
		// A draft that is merely old still takes the queued batches, so that a backlog yields full segments.
		isDue := s.draft.isDue(now) && (s.held == nil || s.draft.bytes >= logtap.BatchBytes)
		if s.ciphertext != nil || isDue || (isLast && len(s.draft.Entries) > 0) {
			if err := s.seal(); err != nil {
				return err
			}
		}
		if s.held == nil {
			return nil
		}
		s.take(s.held)
		s.held = nil
	}
}

func (s *sealer) take(b *logtap.Batch) {
	switch b.Kind {
	case logtap.SeriesEnd:
		s.draft = openSegment{}
		s.beginSeries(Head{Link: Link{Index: uint64(b.After.Index)}})
		return
	case logtap.SeriesStart:
		var series [4]byte
		rand.Read(series[:])
		s.draft = openSegment{}
		s.subfolder = Subfolder{uint64(b.After.Index), fmt.Sprintf("%x", series)}
		s.objects = 0
		s.tap.MarkSpooled(s.subfolder.After)
		s.beginSeries(Head{Series: s.subfolder.Series, Link: logtap.LinkOf(b.After.Index, b.After.Chain)})
	}
	if b.IsBacklog {
		b.Since = earliest(b.Since, s.snapshot().backlogSince)
	}
	s.draft.add(b)
	for _, f := range b.Files {
		s.wants = append(s.wants, item{f.Index, b.Since.UnixMilli(), f.Size, s.subfolder, f.Key.String(), wanted})
	}
	s.objects += len(b.Files)
	s.update(func(st *state) {
		st.draftSince = s.draft.urgentSince
		st.recipients = s.draft.recipients
	})
}

// spoolWants records the attachments to copy. That must precede the segment, because a restart resumes after it.
func (s *sealer) spoolWants() error {
	if len(s.wants) == 0 {
		return nil
	}
	if err := s.attachments.putEmpty(s.wants...); err != nil {
		return err
	}
	s.wants = nil
	_, _ = s.listAttachments() // publish the backlog, even if the upload of an earlier attachment hangs
	wake(s.attachmentsQueued)
	return nil
}

var errSpoolFull = errors.New("the spool is full")

func (s *sealer) seal() error {
	if s.ciphertext == nil {
		if err := s.encrypt(); err != nil {
			return err
		}
	}
	if !s.segments.fits(s.snapshot().segments.Bytes, s.sealed.Size) {
		return errSpoolFull
	}
	if err := s.segments.put(s.sealed, bytes.NewReader(s.ciphertext)); err != nil {
		return err
	}
	defer wake(s.segmentsQueued)
	if _, err := s.listSegments(); err != nil {
		return err
	}
	end := uint64(s.draft.Entries[len(s.draft.Entries)-1].Index)
	s.tap.MarkSpooled(end)
	s.ciphertext = nil
	s.draft = openSegment{recipients: s.draft.recipients}
	s.update(func(st *state) { st.draftSince = time.Time{} })
	s.objects++
	if s.objects >= s.maxObjects {
		s.subfolder.After = end
		s.objects = 0
	}
	return nil
}

func (s *sealer) encrypt() error {
	to, err := backupcrypt.ParseRecipients(s.draft.recipients)
	if err != nil {
		return fmt.Errorf("the setting %s: %w", backupcrypt.Setting, err)
	}
	if s.ciphertext, err = s.draft.encode(to); err != nil {
		return err
	}
	s.seq++
	s.sealed = item{Seq: s.seq, Size: int64(len(s.ciphertext)), Subfolder: s.subfolder, Object: s.draft.name().String(), State: ready}
	if !s.draft.urgentSince.IsZero() {
		s.sealed.Since = s.draft.urgentSince.UnixMilli()
	}
	return nil
}
