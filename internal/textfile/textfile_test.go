package textfile

import (
	"encoding/binary"
	"strings"
	"testing"
	"unicode/utf16"
	"unicode/utf8"
)

// Each encoding and each line end gives the same text.
func FuzzDecode(f *testing.F) {
	f.Add("grüß dich 🎉\n\ntwo\n")
	f.Add("\xe9\x00")
	f.Fuzz(func(t *testing.T, rest string) {
		Decode([]byte(rest))
		text := "a" + rest
		if !utf8.ValidString(text) || strings.ContainsAny(text, "\r\x00") {
			return
		}
		for _, end := range []string{"\n", "\r\n", "\r"} {
			for _, mark := range []string{"", "\ufeff"} {
				saved := mark + strings.ReplaceAll(text, "\n", end)
				var little, big []byte
				for _, unit := range utf16.Encode([]rune(saved)) {
					little = binary.LittleEndian.AppendUint16(little, unit)
					big = binary.BigEndian.AppendUint16(big, unit)
				}
				for _, data := range [][]byte{[]byte(saved), little, big} {
					if got := Decode(data); got != text {
						t.Errorf("%q is read as %q, want %q", data, got, text)
					}
				}
			}
		}
	})
}
