package web

import (
	"encoding/base64"

	"github.com/go-json-experiment/json/jsontext"
)

// A page gets messages as scripts want them. Unlike in protobuf's JSON form, all numbers are numbers, a body is text,
// and zeros and empty lists are there. Nothing that the page uses exceeds 2^53. A server writes such JSON for each
// delivery, so the code for it is generated: reflection takes several times as long. This file has what that code
// calls.
//go:generate go run -C ../../tools ./protogen -json ../realnet/web/frames_json.gen.go -import parley/realnet/wire -dir ../realnet/wire parley.proto

// closeJSON ends a list or an object in which a comma follows each member.
func closeJSON(b []byte, end byte) []byte {
	if b[len(b)-1] == ',' {
		b = b[:len(b)-1]
	}
	return append(b, end)
}

func appendText[T string | []byte](b []byte, text T) []byte {
	if len(text) == 0 {
		return append(b, `""`...)
	}
	b, _ = jsontext.AppendQuote(b, text) // it has replaced what is not UTF-8
	return b
}

func appendBase64(b, value []byte) []byte {
	if value == nil {
		return append(b, "null"...)
	}
	return append(base64.StdEncoding.AppendEncode(append(b, '"'), value), '"')
}

// appendEnum writes a value's name, or its number if it has none.
func appendEnum[E interface{ String() string }](b []byte, value E) []byte {
	name := value.String()
	if name[0] < 'A' {
		return append(b, name...)
	}
	return append(append(append(b, '"'), name...), '"')
}
