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
	after uint64 // it reads only the objects that are needed for points after this log index

	sample []*object // a uniform selection of the objects that look intact
	intact int       // how many such objects there are
}

// object is an object that the server has uploaded.
type object struct {
	receipt
	saved    receipt // what this pass expects the spool to have; zero if it has no receipt
	in       Subfolder
	listed   objstore.Entry // zero if it is missing
	isEdited bool           // the receipt must be saved
}

// list lists a subfolder and checks its objects.
func (p *checkPass) list(ctx context.Context, in Subfolder) (subfolderListing, error) {
	// Load the receipts first, so that each belongs to an upload that the listing must show.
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
	objects := p.match(in, byName, pruned, l)
	var toRead []*object
	for _, o := range objects {
		if p.mustRead(o) {
			toRead = append(toRead, o)
		}
	}
	err = p.readAll(ctx, toRead)
	p.save(objects) // even after an error, so that the next pass doesn't read the same objects again
	p.damage[in] = p.findDamage(objects)
	return l, err
}

// match pairs receipts with listed objects, in log order. An object without a receipt gets one, unless the uploader may
// be about to write it.
func (p *checkPass) match(in Subfolder, byName map[string]receipt, pruned uint64, l subfolderListing) (objects []*object) {
	abandoned := l.abandoned()
	for _, e := range l.entries {
		r, hasReceipt := byName[e.Name]
		saved := r
		delete(byName, e.Name)
		if !hasReceipt {
			n, isSegment := parseSegmentName(e.Name)
			r = receipt{Name: e.Name, Size: e.Size, Version: e.Version, IsUnread: isSegment && n.To.Index > p.Latest}
			if r.index() <= pruned || r.index() > p.Head.Link.Index || abandoned[n] {
				continue
			}
		}
		objects = append(objects, &object{receipt: r, saved: saved, in: in, listed: e, isEdited: !hasReceipt})
	}
	for _, r := range byName {
		objects = append(objects, &object{receipt: r, saved: r, in: in})
	}
	// After a rollback without the spool, an earlier series may be ahead of the log.
	objects = slices.DeleteFunc(objects, func(o *object) bool {
		return in.Series != p.Head.Series && o.index() > p.Head.Link.Index
	})
	slices.SortFunc(objects, func(a, b *object) int { return cmp.Compare(a.index(), b.index()) })
	return objects
}

// listingProblem returns the damage that is evident without reading the object, or "".
func (o *object) listingProblem() string {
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
func (p *checkPass) mustRead(o *object) bool {
	if o.listingProblem() != "" || o.index() <= p.after {
		return false
	}
	// The ETag of a multipart upload is no MD5, and comparing it with the next listing is cheaper than a download.
	if o.Version == "" && len(o.listed.Version) != len(o.MD5) && p.store.Traits().IsMetered {
		o.Version = o.listed.Version
		o.isEdited = o.isEdited || o.Version != ""
	}
	_, isSegment := parseSegmentName(o.Name)
	isChanged := o.listed.Version != "" && o.listed.Version != cmp.Or(o.Version, o.MD5)
	isSelected := p.Reread == RereadAll || (p.Reread == RereadSegments && isSegment)
	if isChanged || isSelected || o.IsUnread {
		return true
	}
	if p.Reread == RereadSample && o.Damage == "" {
		p.intact++
		if len(p.sample) < maxSample {
			p.sample = append(p.sample, o)
		} else if i := rand.N(p.intact); i < maxSample {
			p.sample[i] = o
		}
	}
	return false
}

func (p *checkPass) readSample(ctx context.Context) (hasFailed bool, err error) {
	rand.Shuffle(len(p.sample), func(i, j int) { p.sample[i], p.sample[j] = p.sample[j], p.sample[i] })
	left := int64(maxSampleBytes)
	var chosen []*object
	for _, o := range p.sample {
		if o.Size <= left && len(chosen) < max(minSample, p.intact/sampleRatio) {
			chosen = append(chosen, o)
			left -= o.Size
		}
	}
	err = p.readAll(ctx, chosen)
	for _, o := range chosen {
		p.save([]*object{o})
		p.damage[o.in] = append(p.damage[o.in], p.findDamage([]*object{o})...)
		hasFailed = hasFailed || o.Damage != ""
	}
	return hasFailed, err
}

func (p *checkPass) readAll(ctx context.Context, objects []*object) error {
	return objstore.ForEach(ctx, objects, func(o *object) error { return p.read(ctx, o) })
}

// read updates an object's receipt with what the location returns.
func (p *checkPass) read(ctx context.Context, o *object) error {
	name, isSegment := parseSegmentName(o.Name)
	var data bytes.Buffer
	contents := io.Discard
	if isSegment && o.Size <= maxSegmentBytes {
		contents = &data
	}
	sum, err := readMD5(ctx, p.store, p.shipper.server.path(o.in, o.Name), contents)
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
		if isReplaced, err := p.mayBeReplaced(o); isReplaced || err != nil {
			o.IsUnread = true // the next check decides whether it is corrupt
			o.isEdited = true
			return err
		}
	}
	before := o.receipt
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
	o.isEdited = o.isEdited || o.receipt != before
	return nil
}

// mayBeReplaced reports whether the shipper may have uploaded an attachment again, with a different ciphertext, since
// its receipt was loaded. It looks at the queue first, because an attachment leaves the queue after its new receipt is
// added.
func (p *checkPass) mayBeReplaced(o *object) (bool, error) {
	queued, err := p.shipper.attachments.list()
	if err != nil {
		return false, err
	}
	isQueued := slices.ContainsFunc(queued, func(it item) bool {
		name := it.Object
		if key, isKey := chat.ParseFileKey(it.Object); it.State == wanted && isKey {
			name = attachmentName{Index: it.Seq, ID: key.ID}.String()
		}
		return name == o.Name && it.Subfolder == o.in
	})
	byName, _ := p.shipper.receipts.load(p.store, o.in)
	return isQueued || isSuperseded(byName, o.Name, o.saved), nil
}

// save stores the edited receipts of objects in one subfolder.
func (p *checkPass) save(objects []*object) {
	var edits []receiptEdit
	for _, o := range objects {
		if o.isEdited {
			edits = append(edits, receiptEdit{o.saved, o.receipt})
			o.saved = o.receipt
			o.isEdited = false
		}
	}
	if len(edits) > 0 {
		p.shipper.receipts.edit(p.store, objects[0].in, edits)
	}
}

// findDamage returns the damage among objects that are in log order.
func (p *checkPass) findDamage(objects []*object) (found []DamagedObject) {
	var previous time.Time // the date of the last segment
	for _, o := range objects {
		d := DamagedObject{Path: p.shipper.server.path(o.in, o.Name), Why: cmp.Or(o.listingProblem(), o.Damage), Index: o.index()}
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
