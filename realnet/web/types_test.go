package web

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	"parley/core/chat"
	"parley/realnet/wire"
)

// declarations is the text of each type in a namespace of wire.d.ts, by name.
type declarations map[string]string

func receivedTypes(text string) declarations {
	_, text, _ = strings.Cut(text, "declare namespace Received")
	d := declarations{}
	for _, block := range strings.Split(text, "\n  type ")[1:] {
		name, body, _ := strings.Cut(block, " =")
		d[name] = body
	}
	return d
}

var declaredField = regexp.MustCompile(`(?m)^    (\w+)(\??): (.+);$`)

// mismatches lists where decoded JSON is not of the named type.
func (d declarations) mismatches(path, kind string, value any) (list []string) {
	var fits bool
	switch v := value.(type) {
	case nil:
		fits = strings.HasSuffix(kind, "| null")
	case bool:
		fits = kind == "boolean"
	case float64:
		fits = kind == "number" || strings.Contains(d[kind], "| number;")
	case string:
		isText := kind == "string" && (v == "text" || v == "")
		isBytes := strings.HasPrefix(kind, "Base64") && v == "dGV4dA=="
		fits = isText || isBytes || strings.Contains(d[kind], "'"+v+"'")
	case []any:
		kind, fits = strings.CutPrefix(kind, "Array<")
		for _, item := range v {
			list = append(list, d.mismatches(path, strings.TrimSuffix(kind, ">"), item)...)
		}
	case object:
		fits = d[kind] != ""
		list = d.fieldMismatches(kind, v)
	}
	if !fits {
		list = append(list, fmt.Sprintf("%s is %#v, declared as %s", path, value, kind))
	}
	return list
}

func (d declarations) fieldMismatches(kind string, o object) (list []string) {
	text := d[kind]
	for _, oneof := range regexp.MustCompile(`OneOf<(\w+)>`).FindAllStringSubmatch(text, -1) {
		text += strings.ReplaceAll(d[oneof[1]], ":", "?:")
	}
	fields := declaredField.FindAllStringSubmatch(text, -1)
	for _, f := range fields {
		if value, there := o[f[1]]; there {
			list = append(list, d.mismatches(kind+"."+f[1], f[3], value)...)
		} else if f[2] == "" {
			list = append(list, kind+"."+f[1]+" is missing")
		}
	}
	for name := range o {
		if !slices.ContainsFunc(fields, func(f []string) bool { return f[1] == name }) {
			list = append(list, kind+"."+name+" is not declared")
		}
	}
	return list
}

// populate gives m all its messages, and an item in each list. With scalars, it also sets all other fields; enums get
// the number enum.
func populate(m protoreflect.Message, scalars bool, enum protoreflect.EnumNumber) {
	for i := range m.Descriptor().Fields().Len() {
		f := m.Descriptor().Fields().Get(i)
		v := m.NewField(f)
		if f.IsList() {
			v = v.List().NewElement()
		}
		switch v.Interface().(type) {
		case protoreflect.Message:
			populate(v.Message(), scalars, enum)
		case string:
			v = protoreflect.ValueOfString("text")
		case []byte:
			v = protoreflect.ValueOfBytes([]byte("text"))
		case protoreflect.EnumNumber:
			v = protoreflect.ValueOfEnum(enum)
		}
		if f.IsList() {
			m.Mutable(f).List().Append(v)
		} else if scalars || f.Message() != nil {
			m.Set(f, v)
		}
	}
}

// What a server writes to a page has the types that wire.d.ts declares: with zeros, with values, and with enum values
// that have no name.
func TestPageTypesDescribeTheFrames(t *testing.T) {
	text, err := os.ReadFile("wire.d.ts")
	check(t, err)
	frames := []*wire.ServerFrame{{}, {}, {}, {}}
	populate(frames[1].ProtoReflect(), false, 0)
	populate(frames[2].ProtoReflect(), true, 1)
	populate(frames[3].ProtoReflect(), true, 999)
	mismatches := func(types string) (list []string) {
		for _, frame := range frames {
			written := appendServerFrameJSON(nil, frame)
			var read any
			check(t, json.Unmarshal(written, &read))
			list = append(list, receivedTypes(types).mismatches("the frame", "ServerFrame", read)...)
		}
		return list
	}
	if found := mismatches(string(text)); len(found) > 0 {
		t.Fatalf("run go generate ./realnet/web. If that does not help, the two outputs of tools/protogen disagree:\n%s",
			strings.Join(found, "\n"))
	}
	for right, wrong := range map[string]string{
		"seq: number": "seq: string", "body: string": "body: Base64", " | null": "", "hello?": "hello",
		" | number;": ";", "replyTo": "reply_to",
	} {
		if len(mismatches(strings.ReplaceAll(string(text), right, wrong))) == 0 {
			t.Errorf("%q in the place of %q is not noticed", wrong, right)
		}
	}
}

// The page knows the events of the server that it comes from. Otherwise it would show them as messages
// that say to upgrade.
func TestPageKnowsTheNewestLevel(t *testing.T) {
	script, err := os.ReadFile("page/net/connection.js")
	if want := fmt.Sprintf("const LEVEL = %d;", chat.NewestLevel); err != nil ||
		!strings.Contains(string(script), want) {
		t.Errorf("page/net/connection.js does not say %q (error: %v)", want, err)
	}
}
