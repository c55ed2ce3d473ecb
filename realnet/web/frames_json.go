package web

import (
	"encoding/base64"
	"encoding/json/jsontext"
)

// Frames are sent to the web app in a JSON form that is convenient for scripts. Unlike in protobuf JSON, 64-bit
// integers are JSON numbers, message bodies are text, and zero values and empty lists are included. No number that the
// web app uses exceeds 2^53. Every delivery is encoded this way, so the encoder is generated: reflection takes several
// times as long. This file contains the functions that the generated code calls.
//go:generate go run -C ../../tools ./protogen -json ../realnet/web/frames_json.gen.go -import parley/realnet/wire -dir ../realnet/wire parley.proto

// closeJSON terminates an array or object with end, removing the comma after its last member.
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
	// The only possible error is invalid UTF-8, which AppendQuote has already replaced.
	b, _ = jsontext.AppendQuote(b, text)
	return b
}

func appendBase64(b, value []byte) []byte {
	if value == nil {
		return append(b, "null"...)
	}
	return append(base64.StdEncoding.AppendEncode(append(b, '"'), value), '"')
}

// appendEnum appends an enum value's name, or its number if it has no name.
func appendEnum[E interface{ String() string }](b []byte, value E) []byte {
	name := value.String()
	if name[0] < 'A' {
		return append(b, name...)
	}
	return append(append(append(b, '"'), name...), '"')
}
