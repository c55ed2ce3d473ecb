package main

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
)

// A real server's inputs and outputs contain private keys in commands, log entries, rows and snapshot chunks. Strings
// and byte slices are therefore displayed only as their length, unless their field is on an allowlist. New fields are
// hidden by default.

// displayedFields is the allowlist of field names whose strings and bytes are displayed.
var displayedFields = []string{"Device", "Name", "To", "Code", "Why", "Fatal"}

// redacted formats an input or output as one line, omitting zero fields and hiding sensitive data.
func redacted(value any) string { return redactedValue(reflect.ValueOf(&value).Elem(), false) }

func redactedValue(v reflect.Value, harmless bool) string {
	if v.CanInterface() && !v.IsZero() {
		switch known := v.Interface().(type) {
		case *raft.Message:
			return known.String() // shows only the indexes of entries
		case *row.Table:
			return known.Name
		case chat.Letter:
			known.To = "" // unlike other To fields, this one is an email address
			return redactedStruct(reflect.ValueOf(known))
		}
	}
	switch v.Kind() {
	case reflect.Interface, reflect.Pointer:
		if v.IsNil() {
			return "nil"
		}
		if v.Kind() == reflect.Interface {
			return v.Elem().Type().String() + " " + redactedValue(v.Elem(), false)
		}
		return redactedValue(v.Elem(), false)
	case reflect.Struct:
		return redactedStruct(v)
	case reflect.Slice, reflect.Array:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			return redactedBytes(v, "%x", harmless)
		}
		var items []string
		for i := range v.Len() {
			items = append(items, redactedValue(v.Index(i), false))
		}
		return "[" + strings.Join(items, " ") + "]"
	case reflect.String:
		return redactedBytes(v, "%q", harmless)
	case reflect.Map:
		return fmt.Sprintf("(%d items)", v.Len())
	}
	return fmt.Sprint(v)
}

func redactedStruct(v reflect.Value) string {
	var fields []string
	for i := range v.NumField() {
		if name := v.Type().Field(i).Name; !v.Field(i).IsZero() {
			fields = append(fields, name+":"+redactedValue(v.Field(i), slices.Contains(displayedFields, name)))
		}
	}
	return "{" + strings.Join(fields, " ") + "}"
}

func redactedBytes(v reflect.Value, format string, harmless bool) string {
	if harmless {
		return fmt.Sprintf(format, v)
	}
	return fmt.Sprintf("(%d bytes)", v.Len())
}
