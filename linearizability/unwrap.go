package linearizability

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"fmt"
	"io"

	"golang.org/x/text/transform"
)

// unwrap removes the encodings that editors, shells and mail clients add to a file: gzip, UTF-16 and a byte order mark.
func unwrap(r io.Reader) (*bufio.Reader, error) {
	in := bufio.NewReaderSize(r, 1<<16)
	if head, _ := in.Peek(2); bytes.Equal(head, []byte("\x1f\x8b")) {
		unpacked, err := gzip.NewReader(in)
		if err != nil {
			return nil, fmt.Errorf("unpack gzip: %w", err)
		}
		in = bufio.NewReaderSize(gzipErrorReader{unpacked}, 1<<16)
	}
	const tarMagicEnd = 262
	head, _ := in.Peek(tarMagicEnd)
	if bytes.HasSuffix(head, []byte("\x00ustar")) {
		return nil, &FormatError{1, "", "it is packed with tar: unpack it first"}
	}
	for magic, name := range map[string]string{
		"\x28\xb5\x2f\xfd": "zstd", "\xfd7zX": "xz", "BZh": "bzip2", "PK\x03\x04": "zip", "\x1f\x8b": "gzip",
	} {
		if bytes.HasPrefix(head, []byte(magic)) {
			return nil, &FormatError{1, "", "it is packed with " + name + ": unpack it first"}
		}
	}
	var order binary.ByteOrder = binary.LittleEndian
	switch {
	case bytes.HasPrefix(head, byteOrderMark):
		return skipByteOrderMark(in), nil
	case bytes.HasPrefix(head, []byte("\xfe\xff")), bytes.HasPrefix(head, []byte("\x00{")):
		order = binary.BigEndian
	case bytes.HasPrefix(head, []byte("\xff\xfe")), bytes.HasPrefix(head, []byte("{\x00")):
	default:
		return in, nil
	}
	return skipByteOrderMark(bufio.NewReaderSize(transform.NewReader(in, fromUTF16{order: order}), 1<<16)), nil
}

func skipByteOrderMark(in *bufio.Reader) *bufio.Reader {
	if head, _ := in.Peek(len(byteOrderMark)); bytes.Equal(head, byteOrderMark) {
		_, _ = in.Discard(len(head)) // can't fail, because the bytes are buffered
	}
	return in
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
