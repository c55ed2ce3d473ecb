package describe

import (
	"fmt"
	"reflect"
	"strings"
)

// maxFieldLines limits the differing fields that are listed, because a failure report has room for only a few lines.
const maxFieldLines = 3

// Mismatch returns the lines of a failure message that compare two values: the differing fields, then both values.
func Mismatch[T any](got, want T) string {
	var text strings.Builder
	for _, line := range DifferingFields(got, want) {
		text.WriteString("field: " + line + "\n")
	}
	return text.String() + "expected: " + Value(want) + "\ngot: " + Value(got)
}

// DifferingFields returns a line for each field in which two structs differ, such as
// `Activity.PinnedBy: expected "", got "ann"`. It uses Go names, so that they can be searched for. It returns nothing
// for values without fields.
func DifferingFields[T any](got, want T) (lines []string) {
	t := reflect.TypeFor[T]()
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	compareFields("", reflect.ValueOf(got), reflect.ValueOf(want), func(path, got, want string) {
		if path != "" {
			lines = append(lines, fmt.Sprintf("%s%s: expected %s, got %s", t.Name(), path, want, got))
		}
	})
	if len(lines) > maxFieldLines {
		lines[maxFieldLines-1] += fmt.Sprintf(" (and %d more)", len(lines)-maxFieldLines)
		return lines[:maxFieldLines]
	}
	return lines
}

// compareFields calls differs for each innermost field in which a and b differ.
func compareFields(path string, a, b reflect.Value, differs func(path, a, b string)) {
	switch x, y := valueText(a), valueText(b); {
	case x == y:
	case a.Kind() == reflect.Pointer && valueText(elemOrZero(a)) != valueText(elemOrZero(b)):
		compareFields(path, elemOrZero(a), elemOrZero(b), differs)
	case a.Kind() == reflect.Struct:
		for i := range a.NumField() {
			f := a.Type().Field(i)
			compareFields(path+ifElse(f.Anonymous, "", "."+f.Name), a.Field(i), b.Field(i), differs)
		}
	case a.Kind() == reflect.Slice && a.Len() == b.Len() && !isBytes(a):
		for i := range a.Len() {
			compareFields(fmt.Sprintf("%s[%d]", path, i), a.Index(i), b.Index(i), differs)
		}
	default:
		differs(path, x, y)
	}
}

// elemOrZero dereferences a pointer. For nil it returns the zero value, so that fields can still be compared.
func elemOrZero(pointer reflect.Value) reflect.Value {
	if pointer.IsNil() {
		return reflect.Zero(pointer.Type().Elem())
	}
	return pointer.Elem()
}
