package exporter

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
type zipWriter struct {
	out *bufio.Writer
	zip *zip.Writer

	compressors map[int]*flate.Writer // by compression level; reused because each takes a megabyte
	level       int                   // compression level of the next entry

	openList    io.Writer // the JSON list being written, or nil
	recordCount int       // records written to openList
}

func newZipWriter(out io.Writer) *zipWriter {
	a := &zipWriter{out: bufio.NewWriterSize(out, 256<<10), compressors: map[int]*flate.Writer{}}
	a.zip = zip.NewWriter(a.out)
	a.zip.RegisterCompressor(zip.Deflate, func(to io.Writer) (_ io.WriteCloser, err error) {
		if a.compressors[a.level] == nil {
			a.compressors[a.level], err = flate.NewWriter(to, a.level)
		}
		a.compressors[a.level].Reset(to)
		return a.compressors[a.level], err
	})
	return a
}

// create starts a new entry. Every entry uses deflate, even at level 0, because some streaming readers can't find the
// end of a stored entry.
func (a *zipWriter) create(name string, date time.Time, level int) (io.Writer, error) {
	if err := a.endList(); err != nil {
		return nil, err
	}
	head := &zip.FileHeader{Name: name, Method: zip.Deflate, Modified: date.UTC()}
	head.SetMode(0o600)
	a.level = level
	return a.zip.CreateHeader(head)
}

func (a *zipWriter) beginList(name string, date time.Time) (err error) {
	if a.openList, err = a.create(name, date, flate.BestSpeed); err == nil {
		a.recordCount = 0
		_, err = io.WriteString(a.openList, "[\n")
	}
	return err
}

// add appends a record to the open list, on its own line.
func (a *zipWriter) add(record any) error {
	if a.recordCount++; a.recordCount > 1 {
		if _, err := io.WriteString(a.openList, ","); err != nil {
			return err
		}
	}
	enc := json.NewEncoder(a.openList)
	enc.SetEscapeHTML(false)
	return enc.Encode(record)
}

func (a *zipWriter) endList() (err error) {
	if a.openList != nil {
		_, err = io.WriteString(a.openList, "]\n")
		a.openList = nil
	}
	return err
}

// addFile adds an attachment without compressing it. Most attachments are already compressed, and one with an extreme
// compression ratio would look like a zip bomb to readers.
func (a *zipWriter) addFile(name string, date time.Time, from io.Reader, size int64) error {
	to, err := a.create(name, date, flate.NoCompression)
	if err == nil {
		_, err = io.CopyN(to, from, size)
	}
	if err != nil {
		return fmt.Errorf("write %q: %w", name, err)
	}
	return nil
}

func (a *zipWriter) close() error {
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

func (f *tempFile) reset() error {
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
