package backuplog

import (
	"cmp"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"time"

	"parley/core/chat"
	"parley/internal/backup/backupcrypt"
	"parley/internal/backup/backupfiles"
	"parley/internal/sys/disk"
)

// An attachment is normally encrypted while it is uploaded from the server's disk. Servers delete an erased attachment
// after five minutes, so one that has waited for spoolAfter is encrypted into the spool instead, if it fits. If the
// attachment is deleted before either succeeds, an empty object records that it is missing.

const (
	spoolAfter = time.Minute
	// giveUpAfter is how long an attachment is retried if a source doesn't respond or has a corrupt copy.
	giveUpAfter = time.Hour
)

func (s *Shipper) listAttachments() ([]spoolItem, error) {
	return s.listQueue(s.attachments, func(st *shipperState) *backlog { return &st.attachments })
}

// copyAttachments uploads the queued attachments. One that can't be read doesn't delay the others.
func (s *Shipper) copyAttachments(ctx context.Context) (err error) {
	defer func() {
		s.recordResult("copy an attachment", err, func(st *shipperState) *error { return &st.copyErr })
	}()
	items, err := s.listAttachments()
	if err != nil || len(items) == 0 {
		clear(s.lateUploads)
		return err
	}
	origins, err := s.deleteOrphanedOrigins()
	if err != nil {
		return err
	}
	from, done := s.sources(s.tap.Bucket())
	defer done()
	var unreadable error
	for i, it := range items {
		if err = s.copyAttachment(ctx, it, origins[it.Seq], from); errors.Is(err, errUnreadable) {
			unreadable = err
			err = nil
		} else if err != nil {
			break
		}
		if i%256 == 255 {
			_, _ = s.listAttachments() // publish the progress so far
		}
	}
	_, _ = s.deleteOrphanedOrigins() // the next call tries again
	_, unlisted := s.listAttachments()
	return cmp.Or(err, unreadable, unlisted, s.attachments.disk.Sync(s.attachments.dir))
}

// deleteOrphanedOrigins deletes the origin markers of attachments that have left the queue, and returns the remaining
// markers by Seq.
func (s *Shipper) deleteOrphanedOrigins() (map[uint64][]spoolItem, error) {
	items, err := s.attachments.listAll()
	isQueued := map[uint64]bool{}
	for _, it := range items {
		isQueued[it.Seq] = isQueued[it.Seq] || it.State != origin
	}
	origins := map[uint64][]spoolItem{}
	for _, it := range items {
		if it.State == origin && isQueued[it.Seq] {
			origins[it.Seq] = append(origins[it.Seq], it)
		} else if it.State == origin && err == nil {
			err = s.attachments.remove(it)
		}
	}
	return origins, err
}

func (s *Shipper) copyAttachment(ctx context.Context, it spoolItem, origins []spoolItem, from backupfiles.Sources) error {
	to, err := s.destination()
	if err != nil {
		return err
	}
	upload := func(it spoolItem, r io.Reader) error {
		sum := md5.New()
		if err := to.Put(ctx, s.server.path(it.Subfolder, it.Object), it.Size, io.TeeReader(r, sum)); err != nil {
			return err
		}
		s.receipts.add(to, it.Subfolder, uploadReceipt{Name: it.Object, Size: it.Size, MD5: fmt.Sprintf("%x", sum.Sum(nil))})
		if name, _ := parseAttachmentName(it.Object); name.IsMissing {
			s.updateState(func(st *shipperState) { st.suspectUploads++ })
		}
		return nil
	}
	if it.State == wanted {
		return s.encryptAttachment(ctx, it, from, func(object spoolItem, r io.Reader) error {
			err := upload(object, r)
			if err == nil && time.Since(time.UnixMilli(it.Since)) >= spoolAfter {
				s.lateUploads[s.server.path(object.Subfolder, object.Object)] = true
			}
			return err
		})
	} else if s.lateUploads[s.server.path(it.Subfolder, it.Object)] {
		return s.attachments.remove(it)
	}
	f, err := s.attachments.disk.Open(s.attachments.path(it), os.O_RDONLY)
	if err != nil {
		return err
	}
	if want, isIntact := checkSpooled(f, it, origins); !isIntact {
		return errors.Join(f.Close(), s.replaceCorruptAttachment(it, want))
	}
	if err := errors.Join(upload(it, io.NewSectionReader(f, 0, it.Size)), f.Close()); err != nil {
		return err
	}
	return s.attachments.remove(it)
}

// checkSpooled verifies a spooled attachment against the checksum in its origin marker, and returns the queue item from
// which it was made. Version 0.8 wrote no such marker. In that case only the size is checked, and the result has no
// State.
func checkSpooled(f disk.File, it spoolItem, origins []spoolItem) (want spoolItem, isIntact bool) {
	sum := md5.New()
	size, err := io.Copy(sum, io.NewSectionReader(f, 0, it.Size+1))
	name, _ := parseAttachmentName(it.Object)
	matches := false
	for _, o := range origins {
		text, recorded, _ := strings.Cut(o.Object, ".")
		if key, _ := chat.ParseFileKey(text); key.ID == name.ID && o.Subfolder == it.Subfolder && !name.IsMissing {
			want = spoolItem{o.Seq, o.Since, o.Size, o.Subfolder, text, wanted}
			matches = matches || recorded == fmt.Sprintf("%x", sum.Sum(nil))
		}
	}
	return want, err == nil && size == it.Size && (matches || want.State != wanted)
}

// replaceCorruptAttachment handles a corrupt attachment in the spool. It queues the attachment to be read from the
// server's disk again or, if that is impossible, records that it is missing.
func (s *Shipper) replaceCorruptAttachment(corrupt, want spoolItem) (err error) {
	name, _ := parseAttachmentName(corrupt.Object)
	s.log.Error("an attachment in the spool of continuous backup is corrupt: check the server's disk", "file", name.ID)
	if want.State == wanted {
		err = s.attachments.putEmpty(want)
	} else if !name.IsMissing {
		err = s.recordMissingAttachment(corrupt, name, backupfiles.NoCopy)
	}
	if err != nil {
		return err
	}
	wake(s.attachmentsQueued)
	return s.attachments.remove(corrupt)
}

// spoolAttachment adds an attachment's ciphertext to the queue, together with an origin marker that records its
// checksum.
func (s *Shipper) spoolAttachment(want, object spoolItem, ciphertext io.Reader) error {
	sum := md5.New()
	return s.attachments.putWithCallback(object, io.TeeReader(ciphertext, sum), func() error {
		want.State = origin
		want.Object += fmt.Sprintf(".%x", sum.Sum(nil))
		return s.attachments.putEmpty(want)
	})
}

var errUnreadable = errors.New("it cannot be read")

// encryptAttachment encrypts a queued attachment and passes it to put. It then removes the attachment from the queue.
func (s *Shipper) encryptAttachment(
	ctx context.Context, want spoolItem, from backupfiles.Sources, put func(spoolItem, io.Reader) error,
) error {
	key, isValid := chat.ParseFileKey(want.Object)
	if _, err := s.attachments.disk.Stat(s.attachments.path(want)); errors.Is(err, fs.ErrNotExist) {
		return nil // the other goroutine has handled it
	} else if !isValid {
		return s.attachments.remove(want)
	}
	to, err := backupcrypt.ParseRecipients(s.currentState().recipients)
	if err != nil {
		return s.dropAttachmentIfDisabled(want)
	}
	name := attachmentName{Index: want.Seq, ID: key.ID}
	object := spoolItem{want.Seq, want.Since, to.Size(want.Size), want.Subfolder, name.String(), ready}
	file := chat.File{ID: key.ID, Sum: key.Sum, Size: want.Size, State: chat.FileStored}
	missing, err := backupfiles.Copy(ctx, "", []chat.File{file}, from,
		func(_ context.Context, _ chat.File, plain io.Reader) error {
			r, err := to.EncryptReader(plain)
			if err != nil {
				return err
			}
			return put(object, r)
		})
	if err == nil && len(missing) > 0 {
		err = s.recordMissingAttachment(object, name, missing[0].Why)
	}
	if err != nil {
		return err
	}
	return s.attachments.remove(want)
}

// dropAttachmentIfDisabled handles an attachment that was queued before a restart, while the encryption keys are still
// unknown. It drops the attachment if continuous backup has been turned off.
func (s *Shipper) dropAttachmentIfDisabled(want spoolItem) error {
	if st := s.currentState(); st.hasTapStarted && st.head.Series == "" {
		return s.attachments.remove(want)
	}
	return fmt.Errorf("%w before the server knows the setting %s", errUnreadable, backupcrypt.Setting)
}

// recordMissingAttachment queues an empty object that marks an attachment as missing, unless a copy may still appear.
func (s *Shipper) recordMissingAttachment(object spoolItem, name attachmentName, why string) error {
	if why != backupfiles.NoCopy && time.Since(time.UnixMilli(object.Since)) < giveUpAfter {
		return fmt.Errorf("file %d: %w: %s", name.ID, errUnreadable, why)
	}
	name.IsMissing = true
	object.Object = name.String()
	object.Size = 0
	if err := s.attachments.putEmpty(object); err != nil {
		return err
	}
	s.log.Warn("continuous backup is missing an attachment", "file", name.ID, "why", why)
	s.updateState(func(st *shipperState) { st.missingAttachments++ })
	wake(s.attachmentsQueued)
	return nil
}

func (s *Shipper) keepSpoolingAttachments(ctx context.Context) {
	tick := time.NewTicker(spoolAfter / 4)
	defer tick.Stop()
	retries := time.Tick(retryReceiptsEvery)
	for {
		select {
		case <-tick.C:
		case <-retries:
			s.receipts.retryUnsaved()
			continue
		case <-ctx.Done():
			return
		}
		if s.currentState().attachments.Count > 0 {
			s.spoolAttachments(ctx, time.Now().Add(-spoolAfter))
		}
	}
}

// spoolAttachments encrypts the attachments that were captured before the given time into the spool. It ignores errors,
// because the attachments stay queued and copyAttachments reports their problems.
func (s *Shipper) spoolAttachments(ctx context.Context, before time.Time) {
	items, _ := s.listAttachments()
	used := backlogOf(items).Bytes
	from, done := s.sources(s.tap.Bucket())
	defer done()
	for _, it := range items {
		isOld := it.State == wanted && it.Since <= before.UnixMilli()
		if isOld && ctx.Err() == nil && s.attachments.fits(used, it.Size) {
			used += it.Size
			_ = s.encryptAttachment(ctx, it, from,
				func(object spoolItem, r io.Reader) error { return s.spoolAttachment(it, object, r) })
			wake(s.attachmentsQueued)
		}
	}
	if len(items) > 0 {
		_ = s.attachments.disk.Sync(s.attachments.dir)
	}
}
