package archive

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"io"
	"sync"
)

// smallFileBytes is the size limit for the fast path of Messages. Records scans each record to find its end, and Decode
// then scans it again. Nearly all day files are small, so Messages reads them into memory and scans them once. It falls
// back to Records for large or malformed files, because Records produces the detailed errors.

const smallFileBytes = 1 << 20

var (
	smallFileBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}
	errNeedsRecords  = errors.New("the file is too large or invalid")
)

// Messages is like Records, but for a day file, and also decodes each record.
func (f *File) Messages(each func(m *Message, record []byte, at RecordSpan) error) error {
	given, err := f.scanOnce(each)
	if !errors.Is(err, errNeedsRecords) {
		return err
	}
	return f.Records(func(record []byte, at RecordSpan) error {
		if at.Offset < given {
			return nil
		}
		m, err := Decode[Message](record)
		if err != nil {
			return f.ErrorAt(at, err)
		}
		return each(m, record, at)
	})
}

// scanOnce is the fast path of Messages. It returns the offset up to which records were passed to each, so that the
// fallback can resume there.
func (f *File) scanOnce(each func(*Message, []byte, RecordSpan) error) (given int64, _ error) {
	buffer := smallFileBuffers.Get().(*bytes.Buffer)
	defer smallFileBuffers.Put(buffer)
	buffer.Reset()
	if !f.readSmall(buffer) {
		return 0, errNeedsRecords
	}
	text := buffer.Bytes()
	d := jsontext.NewDecoder(bytes.NewBuffer(text), lenientJSON)
	if first, err := d.ReadToken(); err != nil || first.Kind() != '[' {
		return 0, errNeedsRecords
	}
	count := 0
	for given = d.InputOffset(); d.PeekKind() != ']'; given = d.InputOffset() {
		count++
		if err := f.CheckRecordCount(count); err != nil {
			return given, err
		}
		var m Object[Message]
		if json.UnmarshalDecode(d, &m) != nil {
			return given, errNeedsRecords
		}
		record := bytes.TrimLeft(text[given:d.InputOffset()], ", \t\r\n")
		if tooDeep(record) {
			return given, errNeedsRecords
		}
		if err := each(&m.Is, record, RecordSpan{d.InputOffset() - int64(len(record)), int32(len(record))}); err != nil {
			return given, err
		}
	}
	if string(bytes.Trim(text[given:], " \t\r\n")) != "]" {
		return given, errNeedsRecords
	}
	return given, nil
}

// readSmall reads the file into a buffer and reports whether it succeeded. It fails for files of smallFileBytes or
// more.
func (f *File) readSmall(into *bytes.Buffer) bool {
	if f.Size >= smallFileBytes {
		return false
	}
	c, err := f.Text()
	if err != nil {
		return false
	}
	defer c.Close()
	n, err := into.ReadFrom(io.LimitReader(c, smallFileBytes))
	return err == nil && n < smallFileBytes
}
