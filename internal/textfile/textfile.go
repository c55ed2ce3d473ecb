// Package textfile reads a small text file regardless of how an editor, shell or spreadsheet encoded it. It has no
// dependencies, so the simulator can use it too. For streams, use package textio.
package textfile

import (
	"bytes"
	"encoding/binary"
	"strings"
	"unicode/utf16"
)

// Decode returns the text of a file in UTF-8 or UTF-16, with or without a byte order mark. It converts CRLF and CR line
// endings to LF. Bytes in other encodings are left unchanged, so that the caller can report them.
func Decode(data []byte) string {
	text := string(data)
	if order := orderOfUTF16(data); order != nil {
		units := make([]uint16, len(data)/2)
		for i := range units {
			units[i] = order.Uint16(data[2*i:])
		}
		text = string(utf16.Decode(units))
	}
	text = strings.TrimPrefix(text, "\ufeff")
	return strings.ReplaceAll(strings.ReplaceAll(text, "\r\n", "\n"), "\r", "\n")
}

// ASCII is like Decode for a key file, which may be a concatenation of several files. Keys are ASCII, so it also drops
// byte order marks and UTF-16 zero bytes later in the file.
func ASCII(data []byte) string {
	return strings.NewReplacer("\x00", "", "\ufeff", "").Replace(Decode(data))
}

// orderOfUTF16 returns the byte order of UTF-16 data, or nil for other encodings. If there is no byte order mark, it
// uses the position of the zero byte in the first character, because text contains no NUL.
func orderOfUTF16(data []byte) binary.ByteOrder {
	switch {
	case bytes.HasPrefix(data, []byte("\xff\xfe")):
		return binary.LittleEndian
	case bytes.HasPrefix(data, []byte("\xfe\xff")):
		return binary.BigEndian
	case len(data) < 2 || len(data)%2 != 0:
	case data[0] != 0 && data[1] == 0:
		return binary.LittleEndian
	case data[0] == 0 && data[1] != 0:
		return binary.BigEndian
	}
	return nil
}
