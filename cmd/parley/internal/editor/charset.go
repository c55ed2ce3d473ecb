package editor

import (
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// charset is what a terminal speaks: UTF-8 if table is nil, otherwise one byte for each character.
type charset struct{ table *charmap.Charmap }

// newCharset asks the environment, as every program does. Only a name after the dot counts: what de_DE
// alone means differs from system to system.
func newCharset(getenv func(string) string) *charset {
	locale := ""
	for _, name := range []string{"LC_ALL", "LC_CTYPE", "LANG"} {
		if locale = getenv(name); locale != "" {
			break
		}
	}
	_, name, _ := strings.Cut(locale, ".")
	name, _, _ = strings.Cut(name, "@")
	name = strings.Replace(plainName(name), "cp125", "windows125", 1)
	for _, e := range charmap.All {
		if table, ok := e.(*charmap.Charmap); ok && plainName(table.String()) == name {
			return &charset{table}
		}
	}
	return &charset{}
}

// plainName makes ISO-8859-1, iso88591 and "ISO 8859-1" one.
func plainName(s string) string {
	return strings.NewReplacer("-", "", "_", "", " ", "").Replace(strings.ToLower(s))
}

// decode makes UTF-8 of what a terminal sent. A terminal that sends UTF-8 speaks it, whatever the
// environment says: other text does not look like that by chance.
func (c *charset) decode(chunk []byte) []byte {
	ascii := true
	for _, b := range chunk {
		ascii = ascii && b < utf8.RuneSelf
	}
	switch {
	case c.table == nil || ascii:
		return chunk
	case utf8.Valid(chunk):
		c.table = nil
		return chunk
	}
	var text []byte
	for _, b := range chunk {
		text = utf8.AppendRune(text, c.table.DecodeByte(b))
	}
	return text
}

// has reports whether the terminal can show r.
func (c *charset) has(r rune) bool {
	if c.table == nil {
		return true
	}
	_, ok := c.table.EncodeRune(r)
	return ok
}

// encode is text as the terminal takes it.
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
