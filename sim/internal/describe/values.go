package describe

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"reflect"
	"strconv"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
)

// Value shows any value in words: {name "ann", way passkey, admin yes}. It leaves out fields that are zero, and nothing
// else. So two values of one type have the same text only if their contents are equal.
func Value(v any) string { return valueText(reflect.ValueOf(v)) }

// Typed is Value with the name of the type: list messages {kind pins}.
func Typed(v any) string { return typedText(reflect.ValueOf(v)) }

// Kind names the type of a command, or else of a query. An operator's query is named after its command.
func Kind(cmd chat.Command, q replica.Query) string {
	if operate, ok := q.(replica.Operate); ok {
		cmd = operate.Command
	}
	if cmd == nil {
		return words(reflect.TypeOf(q).Name())
	}
	return words(reflect.TypeOf(cmd).Name())
}

func typedText(v reflect.Value) string {
	if !v.IsValid() {
		return "none"
	}
	return strings.TrimSuffix(words(v.Type().Name())+" "+valueText(v), " {}")
}

func valueText(v reflect.Value) string {
	var parts []string
	switch v.Kind() {
	case reflect.Invalid:
		return "none"
	case reflect.Pointer:
		return valueText(v.Elem())
	case reflect.Interface:
		return typedText(v.Elem())
	case reflect.Bool:
		return either(v.Bool(), "yes", "no")
	case reflect.String:
		return strconv.Quote(v.String())
	case reflect.Uint8:
		return constantName(v.Type(), v.Uint())
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Field(i); !f.IsZero() && (f.Kind() != reflect.Slice || f.Len() > 0) {
				parts = append(parts, words(v.Type().Field(i).Name)+" "+valueText(f))
			}
		}
		return "{" + strings.Join(parts, ", ") + "}"
	case reflect.Array, reflect.Slice:
		if isBytes(v) {
			return bytesText(v)
		}
		for i := range v.Len() {
			parts = append(parts, valueText(v.Index(i)))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	}
	return fmt.Sprint(v)
}

func isBytes(list reflect.Value) bool { return list.Type().Elem() == reflect.TypeFor[byte]() }

// bytesText is hexadecimal. An array has a known length, so it needs no zeros at its end.
func bytesText(v reflect.Value) string {
	b := bytesOf(v)
	if v.Kind() == reflect.Array {
		b = bytes.TrimRight(b, "\x00")
	}
	return either(len(b) == 0, "none", Hex(b))
}

// Hex puts 0x before digits that would be taken for a client, such as c3, and be replaced by a first name.
func Hex(b []byte) string {
	text := fmt.Sprintf("%x", b)
	if len(b) <= 2 && strings.HasPrefix(text, "c") && strings.Trim(text[1:], "0123456789") == "" {
		return "0x" + text
	}
	return text
}

// Hash shows the beginning of a hash or a key, and a checksum of all of it, because keys may differ only at their ends.
// It skips zeros, because those of crowds are counters.
func Hash(hash []byte) string {
	rest := bytes.ReplaceAll(hash, []byte{0}, nil)
	return either(len(rest) == 0, "0", Hex(rest[:min(3, len(rest))])+"."+checksum(hash))
}

// checksum has five digits.
func checksum(b []byte) string { return fmt.Sprintf("%05d", crc32.ChecksumIEEE(b)%100_000) }

// KeyBytes returns the bytes of a value that is an array of them, such as a hash or a key.
func KeyBytes(value any) (key []byte, ok bool) {
	v := reflect.ValueOf(value)
	if v.Kind() != reflect.Array || !isBytes(v) {
		return nil, false
	}
	return bytesOf(v), true
}

func bytesOf(v reflect.Value) []byte {
	b := make([]byte, v.Len())
	for i := range b {
		b[i] = byte(v.Index(i).Uint())
	}
	return b
}

// words splits a name of Go: "to uid" for ToUID.
func words(name string) string {
	text := make([]byte, 0, len(name)+4)
	for i := range len(name) {
		c := name[i]
		if 'A' <= c && c <= 'Z' {
			if i > 0 && name[i-1] >= 'a' {
				text = append(text, ' ')
			}
			c += 'a' - 'A'
		}
		text = append(text, c)
	}
	return string(text)
}

// Difference names the fields in which two structs differ, with the values of each: "admin yes" and "admin no". Both
// texts are empty for other types.
func Difference[T any](a, b T) (ofA, ofB string) {
	var as, bs []string
	compareFields("", reflect.ValueOf(a), reflect.ValueOf(b), func(path, x, y string) {
		if path != "" {
			as = append(as, path+x)
			bs = append(bs, path+y)
		}
	})
	return strings.Join(as, ", "), strings.Join(bs, ", ")
}

func compareFields(path string, a, b reflect.Value, differs func(path, a, b string)) {
	switch x, y := valueText(a), valueText(b); {
	case x == y:
	case a.Kind() == reflect.Pointer && !a.IsNil() && !b.IsNil():
		compareFields(path, a.Elem(), b.Elem(), differs)
	case a.Kind() == reflect.Struct:
		for i := range a.NumField() {
			f := a.Type().Field(i)
			compareFields(path+either(f.Anonymous, "", words(f.Name)+" "), a.Field(i), b.Field(i), differs)
		}
	case a.Kind() == reflect.Slice && a.Len() == b.Len() && !isBytes(a):
		for i := range a.Len() {
			compareFields(fmt.Sprintf("%sitem %d ", path, i+1), a.Index(i), b.Index(i), differs)
		}
	default:
		differs(path, x, y)
	}
}

// Contrast puts the fields in which two values differ before their whole texts, if these fields are only
// a small part of them.
func Contrast[T any](a, b T, textA, textB string) (string, string) {
	ofA, ofB := Difference(a, b)
	if ofA == "" || (textA != textB && 3*(len(ofA)+len(ofB)) > 2*(len(textA)+len(textB))) {
		return textA, textB
	}
	return ofA + "; in full: " + textA, ofB + "; in full: " + textB
}

// Mismatch is the lines "got" and "expected" of a failure.
func Mismatch[T any](got, want T) string {
	a, b := Contrast(got, want, Value(got), Value(want))
	return "got: " + a + "\nexpected: " + b
}

// Walk calls a function with a value, and with each exported field and item in it that is not zero.
func Walk(value any, visit func(any)) { walk(reflect.ValueOf(value), visit) }

func walk(v reflect.Value, visit func(any)) {
	if !v.IsValid() || !v.CanInterface() || v.IsZero() {
		return
	}
	visit(v.Interface())
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		walk(v.Elem(), visit)
	case reflect.Struct:
		for i := range v.NumField() {
			walk(v.Field(i), visit)
		}
	case reflect.Array, reflect.Slice:
		for i := 0; i < v.Len() && !isBytes(v); i++ {
			walk(v.Index(i), visit)
		}
	}
}
