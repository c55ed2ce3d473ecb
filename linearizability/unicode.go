package linearizability

import (
	"bytes"
	"encoding/binary"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/transform"
)

// JSON and UTF-16 decoders replace invalid characters with U+FFFD. Two different texts could then compare equal, and a
// history with an altered message would pass. The reader therefore rejects lines that contain invalid characters.

// loneSurrogate returns the first escape sequence in valid JSON that is an unpaired surrogate, or nil if there is none.
func loneSurrogate(b []byte) []byte {
	const size = len(`\ud800`)
	unit := func(b []byte) rune {
		if !bytes.HasPrefix(b, []byte(`\u`)) {
			return 0
		}
		n, _ := strconv.ParseUint(string(b[2:size]), 16, 16)
		return rune(n)
	}
	for {
		i := bytes.IndexByte(b, '\\')
		if i < 0 {
			return nil
		}
		switch b = b[i:]; {
		case !utf16.IsSurrogate(unit(b)):
			b = b[2:] // skip the escaped character too, which may be a backslash
		case utf16.DecodeRune(unit(b), unit(b[size:])) == utf8.RuneError:
			return b[:size]
		default:
			b = b[2*size:]
		}
	}
}

// halfAPair is a surrogate encoded as UTF-8, which makes it invalid UTF-8.
const halfAPair = "\xed\xa0\x80"

// fromUTF16 is a transformer from UTF-16 to UTF-8. It converts an unpaired surrogate to halfAPair, so that its line is
// rejected. It drops a character that is truncated by the end of the file.
type fromUTF16 struct {
	transform.NopResetter
	order binary.ByteOrder
}

func (u fromUTF16) Transform(dst, src []byte, atEOF bool) (written, read int, err error) {
	for read < len(src) {
		rest := src[read:]
		if len(dst)-written < utf8.UTFMax {
			return written, read, transform.ErrShortDst
		}
		if len(rest) < 2 || (len(rest) < 4 && utf16.IsSurrogate(rune(u.order.Uint16(rest)))) {
			if atEOF {
				return written, len(src), nil
			}
			return written, read, transform.ErrShortSrc
		}
		r := rune(u.order.Uint16(rest))
		if !utf16.IsSurrogate(r) {
			written += utf8.EncodeRune(dst[written:], r)
			read += 2
		} else if r = utf16.DecodeRune(r, rune(u.order.Uint16(rest[2:]))); r != utf8.RuneError {
			written += utf8.EncodeRune(dst[written:], r)
			read += 4
		} else {
			written += copy(dst[written:], halfAPair)
			read += 2
		}
	}
	return written, read, nil
}
