package archive

import (
	"bytes"
	"encoding/json/jsontext"
	"io"
)

// IsBlank reports whether a JSON text contains only empty values. For example, Slack writes [""] for an empty list.
func IsBlank(text []byte) bool {
	d := jsontext.NewDecoder(bytes.NewBuffer(text), lenientJSON)
	for {
		token, err := d.ReadToken()
		if err != nil {
			return err == io.EOF
		}
		within, read := d.StackIndex(d.StackDepth())
		isName := within == '{' && read%2 == 1
		switch kind := token.Kind(); {
		case kind == 't', kind == '0' && token.String() != "0":
			return false
		case kind == '"' && !isName && len(bytes.TrimSpace([]byte(token.String()))) > 0:
			return false
		}
	}
}

// IsBlank reports whether f is a small file with only empty JSON values. It doesn't have to be a list.
func (f *File) IsBlank() bool {
	var text bytes.Buffer
	return f.readSmall(&text) && IsBlank(text.Bytes())
}
