package webclient

// The web app's JSON differs from protojson: 64-bit numbers are not quoted, and servers write a message body as text
// instead of base64.

import (
	"bytes"
	"encoding/base64"
	"encoding/json"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"parley/core/replica"
	"parley/realnet/wire"
)

// frame is a frame from a server, including the fields that package web adds.
type frame struct {
	*wire.ServerFrame
	failure string
	servers []string
	address string
}

func decodeFrame(text []byte) (frame, error) {
	f := frame{ServerFrame: &wire.ServerFrame{}}
	if err := decode(text, f.ServerFrame); err != nil || proto.Size(f.ServerFrame) > 0 {
		return f, err
	}
	var added struct {
		Error, Address string
		Servers        []string
	}
	err := json.Unmarshal(text, &added)
	return frame{f.ServerFrame, added.Error, added.Servers, added.Address}, err
}

// decode parses the web app's JSON into m. It first converts each body to base64, which protojson expects for bytes.
func decode(text []byte, m proto.Message) error {
	const key = `"body":` // can't match inside a string, where quotes are escaped
	var standard []byte
	for {
		before, rest, found := bytes.Cut(text, []byte(key))
		standard = append(standard, before...)
		if !found {
			return protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(standard, m)
		}
		var body string
		value := json.NewDecoder(bytes.NewReader(rest))
		if err := value.Decode(&body); err != nil {
			return err
		}
		standard = append(base64.StdEncoding.AppendEncode(append(standard, key+`"`...), []byte(body)), '"')
		text = rest[value.InputOffset():]
	}
}

// encode encodes m as the web app's JSON.stringify would. Servers parse that on a faster path than protojson output.
func encode(m proto.Message) []byte {
	text, _ := json.Marshal(objectOf(m.ProtoReflect())) // no message has a floating-point field
	return text
}

func objectOf(m protoreflect.Message) map[string]any {
	object := map[string]any{}
	for field, v := range m.Range {
		if !field.IsList() {
			object[field.JSONName()] = valueOf(field, v)
			continue
		}
		var list []any
		for i := range v.List().Len() {
			list = append(list, valueOf(field, v.List().Get(i)))
		}
		object[field.JSONName()] = list
	}
	return object
}

func valueOf(field protoreflect.FieldDescriptor, v protoreflect.Value) any {
	switch field.Kind() {
	case protoreflect.MessageKind:
		return objectOf(v.Message())
	case protoreflect.EnumKind:
		if named := field.Enum().Values().ByNumber(v.Enum()); named != nil {
			return named.Name()
		}
	}
	return v.Interface()
}

// encodeCall encodes a call without the device credentials, which the server takes from the cookie.
func encodeCall(c *replica.Call) (*wire.Call, error) {
	w, err := wire.EncodeCall(c, &wire.Secrets{})
	if err != nil {
		return nil, err
	}
	w.Device = nil
	w.Secret = nil
	return w, nil
}
