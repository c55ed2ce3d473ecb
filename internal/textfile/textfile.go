// Package textfile reads a small text file regardless of how an editor, shell or spreadsheet encoded it. It has no
// dependencies, so the simulator can use it too. For streams, use package textio.
package textfile

import (
	"bytes"
	"encoding/binary"
	"strings"
	"unicode/utf16"
)

// Decode returns the text of a file in UTF-8 or UTF-16, with or without a byte-order mark. Its lines end with LF,
// whether they ended so, with CRLF or with CR. Bytes of another encoding stay as they are, so that the caller can name
// them.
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

// ASCII is Decode for a file of keys, which may have been joined from several files. Keys are ASCII, so it also drops
// the byte-order marks and the zeros of UTF-16 that come later in the file.
func ASCII(data []byte) string {
	return strings.NewReplacer("\x00", "", "\ufeff", "").Replace(Decode(data))
}

// orderOfUTF16 returns nil for another encoding. Without a mark, it goes by the zero in the first
// character: text has no NUL.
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
