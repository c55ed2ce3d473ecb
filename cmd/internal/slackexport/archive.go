package slackexport

import (
	"archive/zip"
	"bufio"
	"compress/flate"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"time"
)

// zipWriter writes a zip whose entries are JSON lists or attachments.
type archive struct {
	out *bufio.Writer
	zip *zip.Writer

	packers map[int]*flate.Writer // by compression level; reused because each takes a megabyte
	level   int                   // compression level of the next entry

	list    io.Writer // the JSON list being written, or nil
	records int       // records written to openList
}

func newArchive(out io.Writer) *archive {
	a := &archive{out: bufio.NewWriterSize(out, 256<<10), packers: map[int]*flate.Writer{}}
	a.zip = zip.NewWriter(a.out)
	a.zip.RegisterCompressor(zip.Deflate, func(to io.Writer) (_ io.WriteCloser, err error) {
		if a.packers[a.level] == nil {
			a.packers[a.level], err = flate.NewWriter(to, a.level)
		}
		a.packers[a.level].Reset(to)
		return a.packers[a.level], err
	})
	return a
}

// create starts a new entry. Every entry uses deflate, even at level 0, because some streaming readers can't find the
// end of a stored entry.
func (a *archive) create(name string, date time.Time, level int) (io.Writer, error) {
	if err := a.endList(); err != nil {
		return nil, err
	}
	head := &zip.FileHeader{Name: name, Method: zip.Deflate, Modified: date.UTC()}
	head.SetMode(0o600)
	a.level = level
	return a.zip.CreateHeader(head)
}

func (a *archive) beginList(name string, date time.Time) (err error) {
	if a.list, err = a.create(name, date, flate.BestSpeed); err == nil {
		a.records = 0
		_, err = io.WriteString(a.list, "[\n")
	}
	return err
}

// add appends a record to the open list, on its own line.
func (a *archive) add(record any) error {
	if a.records++; a.records > 1 {
		if _, err := io.WriteString(a.list, ","); err != nil {
			return err
		}
	}
	enc := json.NewEncoder(a.list)
	enc.SetEscapeHTML(false)
	return enc.Encode(record)
}

func (a *archive) endList() (err error) {
	if a.list != nil {
		_, err = io.WriteString(a.list, "]\n")
		a.list = nil
	}
	return err
}

// addFile adds an attachment without compressing it. Most attachments are already compressed, and one with an extreme
// compression ratio would look like a zip bomb to readers.
func (a *archive) addFile(name string, date time.Time, from io.Reader, size int64) error {
	to, err := a.create(name, date, flate.NoCompression)
	if err == nil {
		_, err = io.CopyN(to, from, size)
	}
	if err != nil {
		return fmt.Errorf("write %q: %w", name, err)
	}
	return nil
}

func (a *archive) close() error {
	if err := a.endList(); err != nil {
		return err
	}
	if err := a.zip.Close(); err != nil {
		return err
	}
	return a.out.Flush()
}

// tempFile is a private temporary file that is reused: written, read back and reset.
type tempFile struct {
	*os.File
	hasName bool // not yet unlinked, because Windows can't delete an open file
}

func newTempFile(dir string) (*tempFile, error) {
	f, err := os.CreateTemp(dir, ".parley-export-")
	if err != nil {
		return nil, err
	}
	// Unlink the file now, so that it disappears however the process exits.
	return &tempFile{f, os.Remove(f.Name()) != nil}, nil
}

func (f *tempFile) empty() error {
	if err := f.Truncate(0); err != nil {
		return err
	}
	return f.rewind()
}

func (f *tempFile) rewind() error {
	_, err := f.Seek(0, io.SeekStart)
	return err
}

func (f *tempFile) remove() {
	_ = f.Close() // the contents are no longer needed
	if f.hasName {
		_ = os.Remove(f.Name())
	}
}
