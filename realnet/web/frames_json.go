package web

import (
	"encoding/base64"
	"reflect"
	"strconv"
	"strings"
	"sync"

	"github.com/go-json-experiment/json/jsontext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// appendJSON writes a message as scripts want it. Unlike in protobuf's JSON form, all numbers are numbers, a body is text, and zeros and
// empty lists are there. Nothing that the page uses exceeds 2^53.
//
// A server does this for each delivery. So it reads the generated structs, by a list of fields that it makes once for each type:
// protobuf's own reflection takes several times as long.
func appendJSON(b []byte, message proto.Message) []byte {
	v := reflect.ValueOf(message)
	return layoutOf(v.Type()).append(b, v)
}

// jsonOf is appendJSON for a value that package json writes.
func jsonOf(message proto.Message) jsontext.Value { return appendJSON(nil, message) }

// layout is the fields of a generated struct. It knows the kinds of fields that a ServerFrame has, as TestJSONHasEveryField checks.
type layout struct {
	zero   reflect.Value
	fields []jsonField
}

type jsonField struct {
	index   int    // in the struct
	key     string // with its quotes and colon
	desc    protoreflect.FieldDescriptor
	kind    protoreflect.Kind
	message func() *layout // of its messages; a function, because types may contain themselves
}

var layouts sync.Map // by the type of a pointer to the struct

func layoutOf(t reflect.Type) *layout {
	if l, ok := layouts.Load(t); ok {
		return l.(*layout)
	}
	l := &layout{zero: reflect.Zero(t.Elem())}
	described := reflect.Zero(t).Interface().(proto.Message).ProtoReflect().Descriptor().Fields()
	for f := range t.Elem().Fields() {
		_, name, ok := strings.Cut(f.Tag.Get("protobuf"), ",name=")
		if !ok {
			continue
		}
		name, _, _ = strings.Cut(name, ",")
		desc, inner := described.ByName(protoreflect.Name(name)), f.Type
		if desc.IsList() {
			inner = inner.Elem()
		}
		l.fields = append(l.fields, jsonField{f.Index[0], strconv.Quote(desc.JSONName()) + ":", desc, desc.Kind(),
			sync.OnceValue(func() *layout { return layoutOf(inner) })})
	}
	layouts.Store(t, l)
	return l
}

// append writes the message that pointer points to.
func (l *layout) append(b []byte, pointer reflect.Value) []byte {
	message := l.zero
	if !pointer.IsNil() {
		message = pointer.Elem()
	}
	b = append(b, '{')
	for i := range l.fields {
		f := &l.fields[i]
		switch v := message.Field(f.index); {
		case v.Kind() == reflect.Pointer && v.IsNil():
			continue
		case v.Kind() == reflect.Slice && f.desc.IsList():
			b = append(append(b, f.key...), '[')
			for j := range v.Len() {
				b = append(f.appendValue(b, v.Index(j)), ',')
			}
			b = closeJSON(b, ']')
		default:
			b = f.appendValue(append(b, f.key...), v)
		}
		b = append(b, ',')
	}
	return closeJSON(b, '}')
}

// closeJSON ends a list or an object in which a comma follows each member.
func closeJSON(b []byte, end byte) []byte {
	if b[len(b)-1] == ',' {
		b = b[:len(b)-1]
	}
	return append(b, end)
}

func (f *jsonField) appendValue(b []byte, v reflect.Value) []byte {
	switch {
	case f.kind == protoreflect.MessageKind:
		return f.message().append(b, v)
	case v.CanUint():
		return strconv.AppendUint(b, v.Uint(), 10)
	case f.kind == protoreflect.BoolKind:
		return strconv.AppendBool(b, v.Bool())
	case f.kind == protoreflect.StringKind:
		return appendText(b, v.String())
	case f.kind == protoreflect.BytesKind:
		return f.appendBytes(b, v.Bytes())
	case f.kind == protoreflect.EnumKind:
		if named := f.desc.Enum().Values().ByNumber(protoreflect.EnumNumber(v.Int())); named != nil {
			return appendText(b, string(named.Name()))
		}
	}
	return strconv.AppendInt(b, v.Int(), 10)
}

func (f *jsonField) appendBytes(b, value []byte) []byte {
	switch {
	case f.desc.Name() == "body":
		return appendText(b, value)
	case len(value) == 0:
		return append(b, "null"...)
	}
	return append(base64.StdEncoding.AppendEncode(append(b, '"'), value), '"')
}

func appendText[T string | []byte](b []byte, text T) []byte {
	if len(text) == 0 {
		return append(b, `""`...)
	}
	b, _ = jsontext.AppendQuote(b, text) // it has replaced what is not UTF-8
	return b
}
