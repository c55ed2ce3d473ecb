package linearizability

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"fmt"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// unwrap removes the encodings that editors, shells and mail clients add to a file: gzip, UTF-16 and a byte order mark.
func unwrap(r io.Reader) (text *bufio.Reader, isUTF16 bool, err error) {
	in := bufio.NewReaderSize(r, 1<<16)
	if head, _ := in.Peek(2); bytes.Equal(head, []byte("\x1f\x8b")) {
		unpacked, err := gzip.NewReader(in)
		if err != nil {
			return nil, false, fmt.Errorf("unpack gzip: %w", err)
		}
		in = bufio.NewReaderSize(gzipErrorReader{unpacked}, 1<<16)
	}
	head, _ := in.Peek(2)
	isUTF16 = string(head) == "\xff\xfe" || string(head) == "\xfe\xff"
	return bufio.NewReaderSize(transform.NewReader(in, unicode.BOMOverride(transform.Nop)), 1<<16), isUTF16, nil
}

// gzipErrorReader is a gzip.Reader that identifies gzip as the source of its errors.
type gzipErrorReader struct{ *gzip.Reader }

func (z gzipErrorReader) Read(p []byte) (int, error) {
	n, err := z.Reader.Read(p)
	if err != nil && err != io.EOF {
		err = fmt.Errorf("unpack gzip: %w", err)
	}
	return n, err
}

// byteOrderMark is the UTF-8 byte order mark, with which Windows tools often start a file.
var byteOrderMark = []byte("\ufeff")
