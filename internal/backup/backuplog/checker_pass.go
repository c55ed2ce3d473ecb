package backuplog

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"parley/core/chat"
	"parley/internal/backup/objstore"
)

// checkPass is one check in progress.
type checkPass struct {
	*Checker
	CheckOptions
	afterIndex uint64 // only objects needed for points after this log index are read

	sample      []*uploadedObject // a uniform selection of the objects that look intact
	intactCount int               // number of objects that look intact
}

// uploadedObject is an object that the server has uploaded.
type uploadedObject struct {
	uploadReceipt
	savedReceipt    uploadReceipt // the receipt as stored in the spool; zero if there is none
	subfolder       Subfolder
	listed          objstore.Entry // zero if it is missing
	isReceiptEdited bool           // the receipt must be saved
}

// checkSubfolder lists a subfolder and checks its objects.
func (p *checkPass) checkSubfolder(ctx context.Context, in Subfolder) (subfolderListing, error) {
	// Load the receipts before listing, so that the listing must contain every object that has a receipt.
	byName, pruned := p.shipper.receipts.load(p.store, in)
	l, err := listSubfolder(ctx, p.store, p.shipper.server, in)
	if err != nil {
		return l, err
	}
	if len(l.markers) > 0 && in.Series != p.Head.Series { // an operator may delete an abandoned branch at any time
		p.shipper.receipts.removeUpTo(p.store, in, math.MaxUint64)
		delete(p.damage, in)
		return l, nil
	}
	objects := p.matchReceipts(in, byName, pruned, l)
	var toRead []*uploadedObject
	for _, o := range objects {
		if p.mustRead(o) {
			toRead = append(toRead, o)
		}
	}
	err = p.readAll(ctx, toRead)
	p.saveReceipts(objects) // even after an error, so that the next pass doesn't read the same objects again
	p.damage[in] = p.findDamage(objects)
	return l, err
}

// matchReceipts pairs upload receipts with listed objects, in log order. It creates a receipt for an object that has
// none, unless the uploader may be about to write one.
func (p *checkPass) matchReceipts(in Subfolder, byName map[string]uploadReceipt, pruned uint64,
	l subfolderListing) (objects []*uploadedObject) {
	abandoned := l.abandonedSegments()
	for _, e := range l.entries {
		r, hasReceipt := byName[e.Name]
		saved := r
		delete(byName, e.Name)
		if !hasReceipt {
			n, isSegment := parseSegmentName(e.Name)
			r = uploadReceipt{Name: e.Name, Size: e.Size, Version: e.Version, IsUnread: isSegment && n.To.Index > p.Latest}
			if r.index() <= pruned || r.index() > p.Head.Link.Index || abandoned[n] {
				continue
			}
		}
		objects = append(objects, &uploadedObject{uploadReceipt: r, savedReceipt: saved, subfolder: in, listed: e,
			isReceiptEdited: !hasReceipt})
	}
	for _, r := range byName {
		objects = append(objects, &uploadedObject{uploadReceipt: r, savedReceipt: r, subfolder: in})
	}
	// If the database was rolled back without the spool, an earlier series of segments may be ahead of the log.
	objects = slices.DeleteFunc(objects, func(o *uploadedObject) bool {
		return in.Series != p.Head.Series && o.index() > p.Head.Link.Index
	})
	slices.SortFunc(objects, func(a, b *uploadedObject) int { return cmp.Compare(a.index(), b.index()) })
	return objects
}

// listingProblem returns the damage that is evident without reading the object, or "".
func (o *uploadedObject) listingProblem() string {
	switch {
	case o.listed.Name == "":
		return "is missing"
	case o.listed.IsArchived:
		return "is in an archive storage class"
	case o.listed.Size != o.Size:
		return fmt.Sprintf("has %d bytes instead of %d", o.listed.Size, o.Size)
	}
	return ""
}

// mustRead decides whether to read an object now. Otherwise it may add the object to the sample.
func (p *checkPass) mustRead(o *uploadedObject) bool {
	if o.listingProblem() != "" || o.index() <= p.afterIndex {
		return false
	}
	// The ETag of a multipart upload is no MD5, and comparing it with the next listing is cheaper than a download.
	if o.Version == "" && len(o.listed.Version) != len(o.MD5) && p.store.Traits().IsMetered {
		o.Version = o.listed.Version
		o.isReceiptEdited = o.isReceiptEdited || o.Version != ""
	}
	_, isSegment := parseSegmentName(o.Name)
	isChanged := o.listed.Version != "" && o.listed.Version != cmp.Or(o.Version, o.MD5)
	isSelected := p.Reread == RereadAll || (p.Reread == RereadSegments && isSegment)
	if isChanged || isSelected || o.IsUnread {
		return true
	}
	if p.Reread == RereadSample && o.Damage == "" {
		p.intactCount++
		if len(p.sample) < maxSample {
			p.sample = append(p.sample, o)
		} else if i := rand.N(p.intactCount); i < maxSample {
			p.sample[i] = o
		}
	}
	return false
}

func (p *checkPass) readSample(ctx context.Context) (hasFailed bool, err error) {
	rand.Shuffle(len(p.sample), func(i, j int) { p.sample[i], p.sample[j] = p.sample[j], p.sample[i] })
	left := int64(maxSampleBytes)
	var chosen []*uploadedObject
	for _, o := range p.sample {
		if o.Size <= left && len(chosen) < max(minSample, p.intactCount/sampleRatio) {
			chosen = append(chosen, o)
			left -= o.Size
		}
	}
	err = p.readAll(ctx, chosen)
	for _, o := range chosen {
		p.saveReceipts([]*uploadedObject{o})
		p.damage[o.subfolder] = append(p.damage[o.subfolder], p.findDamage([]*uploadedObject{o})...)
		hasFailed = hasFailed || o.Damage != ""
	}
	return hasFailed, err
}

func (p *checkPass) readAll(ctx context.Context, objects []*uploadedObject) error {
	return objstore.ForEach(ctx, objects, func(o *uploadedObject) error { return p.read(ctx, o) })
}

// read updates an object's receipt with what the location returns.
func (p *checkPass) read(ctx context.Context, o *uploadedObject) error {
	name, isSegment := parseSegmentName(o.Name)
	var data bytes.Buffer
	contents := io.Discard
	if isSegment && o.Size <= maxSegmentBytes {
		contents = &data
	}
	sum, err := readMD5(ctx, p.store, p.shipper.server.path(o.subfolder, o.Name), contents)
	if err != nil && !objstore.IsMissingOrCorrupt(err) {
		return err
	}
	isIntact := sum == o.MD5
	if o.MD5 == "" && isSegment {
		_, corrupt := checkSegment(data.Bytes(), name)
		isIntact = !errors.Is(corrupt, ErrCorrupt)
	} else if o.MD5 == "" {
		isIntact = o.listed.Version == o.Version
	}
	if !isIntact && !isSegment {
		if isReplaced, err := p.mayHaveBeenReuploaded(o); isReplaced || err != nil {
			o.IsUnread = true // the next check decides whether it is corrupt
			o.isReceiptEdited = true
			return err
		}
	}
	before := o.uploadReceipt
	o.IsUnread = false
	o.Damage = ""
	switch {
	case err != nil:
		o.Damage = "cannot be read: " + err.Error()
	case !isIntact:
		o.Damage = "is corrupt"
	default:
		o.MD5 = sum
	}
	if o.MD5 != "" && o.listed.Version != cmp.Or(o.Version, o.MD5) {
		o.Version = o.listed.Version
	}
	o.isReceiptEdited = o.isReceiptEdited || o.uploadReceipt != before
	return nil
}

// mayHaveBeenReuploaded reports whether the shipper may have uploaded an attachment again, with a different ciphertext,
// since its receipt was loaded. It looks at the queue first, because an attachment leaves the queue after its new
// receipt is added.
func (p *checkPass) mayHaveBeenReuploaded(o *uploadedObject) (bool, error) {
	queued, err := p.shipper.attachments.list()
	if err != nil {
		return false, err
	}
	isQueued := slices.ContainsFunc(queued, func(it spoolItem) bool {
		name := it.Object
		if key, isKey := chat.ParseFileKey(it.Object); it.State == wanted && isKey {
			name = attachmentName{Index: it.Seq, ID: key.ID}.String()
		}
		return name == o.Name && it.Subfolder == o.subfolder
	})
	byName, _ := p.shipper.receipts.load(p.store, o.subfolder)
	return isQueued || isSuperseded(byName, o.Name, o.savedReceipt), nil
}

// saveReceipts stores the edited receipts of objects in one subfolder.
func (p *checkPass) saveReceipts(objects []*uploadedObject) {
	var edits []receiptEdit
	for _, o := range objects {
		if o.isReceiptEdited {
			edits = append(edits, receiptEdit{o.savedReceipt, o.uploadReceipt})
			o.savedReceipt = o.uploadReceipt
			o.isReceiptEdited = false
		}
	}
	if len(edits) > 0 {
		p.shipper.receipts.edit(p.store, objects[0].subfolder, edits)
	}
}

// findDamage returns the damage among objects that are in log order.
func (p *checkPass) findDamage(objects []*uploadedObject) (found []DamagedObject) {
	var previous time.Time // the date of the last segment
	for _, o := range objects {
		d := DamagedObject{Path: p.shipper.server.path(o.subfolder, o.Name), Why: cmp.Or(o.listingProblem(), o.Damage),
			Index: o.index()}
		if n, isSegment := parseSegmentName(o.Name); isSegment {
			d.IsSegment = true
			d.Since = previous
			previous = time.UnixMilli(n.Date)
		} else if n, _ := parseAttachmentName(o.Name); n.IsMissing {
			d.Why = "records that an attachment could not be copied"
			d.WasNeverCopied = true
		}
		if d.Why != "" {
			found = append(found, d)
		}
	}
	return found
}

// readMD5 copies an object to w and returns its MD5.
func readMD5(ctx context.Context, store objstore.Store, name string, w io.Writer) (string, error) {
	r, err := store.Get(ctx, name)
	if err != nil {
		return "", err
	}
	defer r.Close()
	sum := md5.New()
	_, err = io.Copy(io.MultiWriter(w, sum), objstore.Interruptible(ctx, r))
	return fmt.Sprintf("%x", sum.Sum(nil)), err
}
