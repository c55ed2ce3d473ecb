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

// Value formats any value readably, such as {name "ann", way passkey, admin yes}. It omits only zero fields, so two
// values of one type have the same text only if their contents are equal.
func Value(v any) string { return valueText(reflect.ValueOf(v)) }

// ValueWithType is like Value, but starts with the name of the type, such as list messages {kind pins}.
func ValueWithType(v any) string { return typedText(reflect.ValueOf(v)) }

// Kind returns the type name of cmd or, if that is nil, of q. An operator's query is named after its command.
func Kind(cmd chat.Command, q replica.Query) string {
	if operate, ok := q.(replica.Operate); ok {
		cmd = operate.Command
	}
	if cmd == nil {
		return splitCamelCase(reflect.TypeOf(q).Name())
	}
	return splitCamelCase(reflect.TypeOf(cmd).Name())
}

func typedText(v reflect.Value) string {
	if !v.IsValid() {
		return "none"
	}
	return strings.TrimSuffix(splitCamelCase(v.Type().Name())+" "+valueText(v), " {}")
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
		return ifElse(v.Bool(), "yes", "no")
	case reflect.String:
		return strconv.Quote(v.String())
	case reflect.Uint8:
		return constantName(v.Type(), v.Uint())
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Field(i); !f.IsZero() && (f.Kind() != reflect.Slice || f.Len() > 0) {
				parts = append(parts, splitCamelCase(v.Type().Field(i).Name)+" "+valueText(f))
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

// bytesText formats bytes in hexadecimal. It omits an array's trailing zeros, because the length is known.
func bytesText(v reflect.Value) string {
	b := bytesOf(v)
	if v.Kind() == reflect.Array {
		b = bytes.TrimRight(b, "\x00")
	}
	return ifElse(len(b) == 0, "none", Hex(b))
}

// Hex formats bytes in hexadecimal. It adds 0x if the digits look like a client name, such as c3, which reports would
// replace with a user's name.
func Hex(b []byte) string {
	text := fmt.Sprintf("%x", b)
	if len(b) <= 2 && strings.HasPrefix(text, "c") && strings.Trim(text[1:], "0123456789") == "" {
		return "0x" + text
	}
	return text
}

// Hash formats a prefix of a hash or key, plus a checksum of the whole, because keys may differ only at the end. It
// skips zero bytes, because simulated keys are often counters.
func Hash(hash []byte) string {
	rest := bytes.ReplaceAll(hash, []byte{0}, nil)
	return ifElse(len(rest) == 0, "0", Hex(rest[:min(3, len(rest))])+"."+checksum(hash))
}

// checksum returns a five-digit checksum of b.
func checksum(b []byte) string { return fmt.Sprintf("%05d", crc32.ChecksumIEEE(b)%100_000) }

// KeyBytes returns the contents of value if it is a byte array, such as a hash or a key.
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

// splitCamelCase converts a Go name into lower-case words, such as "to uid" for ToUID.
func splitCamelCase(name string) string {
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

// Walk calls visit with value and, recursively, with each of its non-zero exported fields and elements.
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
