package transfer

import (
	"errors"
	"io"
	"io/fs"
	"time"

	"parley/core/chat"
	"parley/internal/disk"
	"parley/realnet/internal/blob"
)

// Download is a file that somebody may read. It never gives a wrong byte: where the copy is damaged, it waits for a
// good one and goes on. Its reads fail with io.EOF or a *Refusal. It is for one goroutine, but for ReadAt.
type Download struct {
	File chat.File

	// SetDeadline makes writes to the client fail after the given time. If it is set, each Read moves that deadline, so
	// that a client that reads too slowly is cut off.
	SetDeadline func(time.Time) error

	source  Source
	section *io.SectionReader
	pace    Pace
	given   int       // bytes of the last Read …
	givenAt time.Time // … and when

	mu      disk.Mutex
	copy    *blob.Reader // nil: not opened yet
	repairs int
}

// Source is where a Download gets its bytes.
type Source struct {
	Store   *blob.Store
	Reads   *blob.Monitor     // nil: wait for a stalled disk
	Pause   time.Duration     // see Pace
	Fetch   func() error      // waits for a copy that this server may never have had; nil once it has
	Repair  func() error      // reports the copy as wrong or gone, and waits for another
	Refuse  func(error) error // makes a *Refusal of the store's error
	HasRoom func(int64) bool  // for a preview of so many bytes
	Release func()            // is called by Close
}

// mostRepairs ends a download from a disk that damages each new copy.
const mostRepairs = 3

// NewDownload opens nothing yet: a client that has the file in its cache, or wants a preview, needs none of its bytes.
func NewDownload(file chat.File, from Source) *Download {
	d := &Download{File: file, source: from, pace: Pace{Pause: from.Pause}}
	d.section = io.NewSectionReader(readerAt(d.readAt), 0, file.Size)
	return d
}

type readerAt func([]byte, int64) (int, error)

func (f readerAt) ReadAt(b []byte, at int64) (int, error) { return f(b, at) }

// Key is the file's key.
func (d *Download) Key() string { return d.File.Key().String() }

// Open makes sure that a good copy is here. The first read does that too, but by then an answer may have begun.
func (d *Download) Open() error {
	_, err := d.readAt(nil, 0)
	return err
}

func (d *Download) readAt(b []byte, at int64) (n int, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for {
		if d.copy == nil {
			d.copy, err = d.source.Store.OpenUnlessStalled(d.source.Reads, d.File.Key(), d.File.Size)
		}
		if d.copy != nil && len(b) > 0 {
			n, err = d.copy.ReadAt(b, at)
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
		if d.repairs++; d.repairs > mostRepairs ||
			(!errors.Is(err, blob.ErrDamaged) && !errors.Is(err, fs.ErrNotExist)) {
			return 0, d.source.Refuse(err)
		}
		if err := d.source.Repair(); err != nil {
			return 0, err
		}
	}
}

// Read counts the time since the last Read as spent on giving its bytes to the client.
func (d *Download) Read(b []byte) (int, error) {
	if d.SetDeadline == nil {
		return d.section.Read(b)
	}
	if d.given > 0 {
		d.pace.Moved(d.given, time.Since(d.givenAt))
	}
	_ = d.SetDeadline(time.Time{}) // a repair is not the client's fault
	n, err := d.section.Read(b)
	d.given = n
	d.givenAt = time.Now()
	_ = d.SetDeadline(d.givenAt.Add(d.pace.Left())) // if the connection is closed, the write says so
	return n, err
}

// ReadAt implements io.ReaderAt.
func (d *Download) ReadAt(b []byte, at int64) (int, error) { return d.section.ReadAt(b, at) }

// Seek implements io.Seeker.
func (d *Download) Seek(offset int64, whence int) (int64, error) {
	return d.section.Seek(offset, whence)
}

// Preview gives the file's preview of a kind, and has draw make it if none is kept. kind has only letters and digits.
func (d *Download) Preview(kind string, draw func() ([]byte, error)) ([]byte, error) {
	store := d.source.Store
	read := func() ([]byte, error) { return store.Preview(d.File.Key(), kind) }
	if data, err := blob.Await(d.source.Reads, read, nil); err == nil {
		return data, nil
	}
	data, err := draw()
	if err == nil && !store.IO.Stalled() && d.source.HasRoom(int64(len(data))) {
		store.IO.Run(func() { _ = store.KeepPreview(d.File.Key(), kind, data) }) // else it is drawn again
	}
	return data, err
}

// Close makes room for another download.
func (d *Download) Close() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.closeCopy()
	d.source.Release()
	return nil
}

func (d *Download) closeCopy() {
	if d.copy != nil {
		_ = d.copy.Close() // it was only read
		d.copy = nil
	}
}
