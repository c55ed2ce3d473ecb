package linearizability

import (
	"bytes"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"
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

// replacedInUTF16 is the reason for rejecting a line of UTF-16 that contains U+FFFD after decoding.
const replacedInUTF16 = "not Unicode: it has half of a surrogate pair, or U+FFFD, which UTF-16 decoders put in its place. Use the original UTF-8 file"
