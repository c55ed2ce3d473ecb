package linearizability

import (
	"bytes"
	"encoding/binary"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/transform"
)

// Decoders of JSON and of UTF-16 put U+FFFD in place of what is no character. Two different texts would then be equal,
// and a history with a changed message would pass. So the reader refuses such a line.

// loneSurrogate finds, in valid JSON, the first escape that is half of a surrogate pair without its other half. It
// gives nil if there is none.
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
			b = b[2:] // the second may be a backslash
		case utf16.DecodeRune(unit(b), unit(b[size:])) == utf8.RuneError:
			return b[:size]
		default:
			b = b[2*size:]
		}
	}
}

// halfAPair is a surrogate in the form of UTF-8, which forbids it.
const halfAPair = "\xed\xa0\x80"

// fromUTF16 converts to UTF-8. A surrogate without its other half becomes halfAPair, so its line is refused. A
// character that the end of the file cuts is dropped.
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
