package editor

import (
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// charset is a terminal's character encoding: UTF-8 if table is nil, and otherwise a single-byte encoding.
type charset struct{ table *charmap.Charmap }

// newCharset determines the encoding from the locale variables. It uses only an explicit encoding after the dot,
// because the default for a locale such as de_DE varies between systems.
func newCharset(getenv func(string) string) *charset {
	locale := ""
	for _, name := range []string{"LC_ALL", "LC_CTYPE", "LANG"} {
		if locale = getenv(name); locale != "" {
			break
		}
	}
	_, name, _ := strings.Cut(locale, ".")
	name, _, _ = strings.Cut(name, "@")
	name = strings.Replace(normalizeCharsetName(name), "cp125", "windows125", 1)
	for _, e := range charmap.All {
		if table, ok := e.(*charmap.Charmap); ok && normalizeCharsetName(table.String()) == name {
			return &charset{table}
		}
	}
	return &charset{}
}

// normalizeCharsetName maps spellings such as ISO-8859-1, iso88591 and "ISO 8859-1" to the same string.
func normalizeCharsetName(s string) string {
	return strings.NewReplacer("-", "", "_", "", " ", "").Replace(strings.ToLower(s))
}

// decode converts terminal input to UTF-8.
func (c *charset) decode(chunk []byte) []byte {
	if c.table == nil {
		return chunk
	}
	var text []byte
	for _, b := range chunk {
		text = utf8.AppendRune(text, c.table.DecodeByte(b))
	}
	return text
}

// has reports whether the terminal's encoding includes r.
func (c *charset) has(r rune) bool {
	if c.table == nil {
		return true
	}
	_, ok := c.table.EncodeRune(r)
	return ok
}

// encode converts UTF-8 text to the terminal's encoding, dropping characters that it can't represent.
func (c *charset) encode(text []byte) []byte {
	if c.table == nil {
		return text
	}
	var out []byte
	for _, r := range string(text) {
		if b, ok := c.table.EncodeRune(r); ok {
			out = append(out, b)
		}
	}
	return out
}
