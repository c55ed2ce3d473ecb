package web

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"parley/realnet/wire"
)

// reflected is the JSON that released pages read, made the slow way.
func reflected(message proto.Message) object {
	m := message.ProtoReflect()
	o := object{}
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		switch f := fields.Get(i); {
		case f.IsList():
			list := m.Get(f).List()
			values := make([]any, list.Len())
			for j := range values {
				values[j] = reflectedValue(f, list.Get(j))
			}
			o[f.JSONName()] = values
		case m.Has(f) || !f.HasPresence():
			o[f.JSONName()] = reflectedValue(f, m.Get(f))
		}
	}
	return o
}

func reflectedValue(f protoreflect.FieldDescriptor, v protoreflect.Value) any {
	switch {
	case f.Kind() == protoreflect.MessageKind:
		return reflected(v.Message().Interface())
	case f.Kind() == protoreflect.BytesKind && f.Name() == "body":
		return string(v.Bytes())
	case f.Kind() == protoreflect.EnumKind:
		if named := f.Enum().Values().ByNumber(v.Enum()); named != nil {
			return named.Name()
		}
	}
	return v.Interface()
}

func checkJSON(t *testing.T, frame *wire.ServerFrame) {
	t.Helper()
	slow, err := json.Marshal(reflected(frame))
	check(t, err)
	var got, want any
	check(t, json.Unmarshal(slow, &want))
	if fast := appendServerFrameJSON(nil, frame); json.Unmarshal(fast, &got) != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got\n%s\nwant\n%s", fast, slow)
	}
}

// The JSON of a frame has every field that protobuf's reflection finds, with the same value.
func TestJSONHasEveryField(t *testing.T) {
	checkJSON(t, &wire.ServerFrame{Pushes: []*wire.Push{nil}})
	for _, enum := range []protoreflect.EnumNumber{0, 1, 999} {
		frame := &wire.ServerFrame{}
		populate(frame.ProtoReflect(), enum != 0, enum)
		checkJSON(t, frame)
	}
}

// Whatever people write stays one string of a frame.
func FuzzJSONText(f *testing.F) {
	for _, text := range []string{
		"", `","error":"`, "\\\x00\n\u2028</script>", "half \xe2\x82", "\xed\xa0\x80", strings.Repeat("👍", 300),
	} {
		f.Add(text, int64(-len(text)))
	}
	f.Fuzz(func(t *testing.T, text string, n int64) {
		checkJSON(t, &wire.ServerFrame{Pushes: []*wire.Push{
			{Room: text, Message: &wire.Message{Body: []byte(text), Chain: []byte(text), Date: n, Seq: uint64(n)}},
		}})
	})
}
