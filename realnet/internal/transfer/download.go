package transfer

import (
	"errors"
	"io"
	"io/fs"
	"time"

	"parley/core/chat"
	"parley/internal/sys/disk"
	"parley/realnet/internal/blob"
)

// Download reads an attachment for an authorised client. It never returns corrupt data: if the local copy is corrupt,
// it waits for a repaired copy and continues. Reads fail only with io.EOF or a *Rejection. Only ReadAt is safe for
// concurrent use.
type Download struct {
	File chat.File

	// SetDeadline sets the deadline for writes to the client. If it is not nil, each Read advances the deadline, so
	// that a client that reads too slowly is disconnected.
	SetDeadline func(time.Time) error

	source        Source
	section       *io.SectionReader
	budget        TimeBudget
	lastReadBytes int       // number of bytes that the last Read returned
	lastReadAt    time.Time // when the last Read returned

	mu      disk.Mutex
	reader  *blob.Reader // nil until the copy is opened
	repairs int
}

// Source gives a Download access to the server's attachment storage.
type Source struct {
	Store       *blob.Store
	ReadMonitor *blob.DiskMonitor // if nil, reads wait for a stalled disk
	// MaxStall is the longest time for which the client may stop reading before it is disconnected.
	MaxStall time.Duration
	// Fetch waits for a copy that this server may never have received. It is set to nil after it succeeds.
	Fetch       func() error
	Repair      func() error      // reports a corrupt or missing copy and waits for a new one
	ToRejection func(error) error // converts a storage error to a *Rejection
	HasSpace    func(int64) bool  // reports whether a preview of this size fits on the disk
	Release     func()            // called by Close
}

// maxRepairs limits the repairs during one download, in case the disk corrupts every new copy.
const maxRepairs = 3

// NewDownload returns a Download that opens the file lazily. The data isn't needed if the client has it cached or only
// wants a preview.
func NewDownload(file chat.File, from Source) *Download {
	d := &Download{File: file, source: from, budget: TimeBudget{MaxStall: from.MaxStall}}
	d.section = io.NewSectionReader(readerAt(d.readAt), 0, file.Size)
	return d
}

type readerAt func([]byte, int64) (int, error)

func (f readerAt) ReadAt(b []byte, at int64) (int, error) { return f(b, at) }

// Key returns the file's key as a string.
func (d *Download) Key() string { return d.File.Key().String() }

// Open waits until an intact copy is available locally. The first read does that too, but by then the response may
// already have started.
func (d *Download) Open() error {
	_, err := d.readAt(nil, 0)
	return err
}

func (d *Download) readAt(b []byte, at int64) (n int, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for {
		if d.reader == nil {
			d.reader, err = d.source.Store.OpenUnlessStalled(d.source.ReadMonitor, d.File.Key(), d.File.Size)
		}
		if d.reader != nil && len(b) > 0 {
			n, err = d.reader.ReadAt(b, at)
		}
		if err == nil {
			return n, nil
		}
		d.closeCopy()
		if fetch := d.source.Fetch; fetch != nil && errors.Is(err, fs.ErrNotExist) {
			if err := fetch(); err != nil {
				return 0, err
			}
			d.source.Fetch = nil
			continue
		}
		if d.repairs++; d.repairs > maxRepairs ||
			(!errors.Is(err, blob.ErrCorrupt) && !errors.Is(err, fs.ErrNotExist)) {
			return 0, d.source.ToRejection(err)
		}
		if err := d.source.Repair(); err != nil {
			return 0, err
		}
	}
}

// Read implements io.Reader. It treats the time since the previous Read as spent sending that data to the client, and
// updates the write deadline accordingly.
func (d *Download) Read(b []byte) (int, error) {
	if d.SetDeadline == nil {
		return d.section.Read(b)
	}
	if d.lastReadBytes > 0 {
		d.budget.Record(d.lastReadBytes, time.Since(d.lastReadAt))
	}
	_ = d.SetDeadline(time.Time{}) // time spent on a repair doesn't count against the client
	n, err := d.section.Read(b)
	d.lastReadBytes = n
	d.lastReadAt = time.Now()
	_ = d.SetDeadline(d.lastReadAt.Add(d.budget.Remaining())) // the next write reports a closed connection
	return n, err
}

// ReadAt implements io.ReaderAt.
func (d *Download) ReadAt(b []byte, at int64) (int, error) { return d.section.ReadAt(b, at) }

// Seek implements io.Seeker.
func (d *Download) Seek(offset int64, whence int) (int64, error) {
	return d.section.Seek(offset, whence)
}

// Preview returns the file's cached preview of the given kind, calling draw to generate it on a cache miss. kind must
// contain only letters and digits.
func (d *Download) Preview(kind string, draw func() ([]byte, error)) ([]byte, error) {
	store := d.source.Store
	read := func() ([]byte, error) { return store.Preview(d.File.Key(), kind) }
	if data, err := blob.Await(d.source.ReadMonitor, read, nil); err == nil {
		return data, nil
	}
	data, err := draw()
	if err == nil && !store.IO.Stalled() && d.source.HasSpace(int64(len(data))) {
		// If caching fails, the preview is generated again next time.
		store.IO.Run(func() { _ = store.PutPreview(d.File.Key(), kind, data) })
	}
	return data, err
}

// Close closes the file and releases the download's slot.
func (d *Download) Close() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.closeCopy()
	d.source.Release()
	return nil
}

func (d *Download) closeCopy() {
	if d.reader != nil {
		_ = d.reader.Close() // read-only, so errors don't matter
		d.reader = nil
	}
}
