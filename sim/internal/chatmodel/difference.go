package chatmodel

import (
	"fmt"
	"slices"

	"parley/sim/internal/describe"
)

// A difference describes the first mismatch between the product and the model. It is built only after a comparison has
// failed, so it costs nothing in a passing run.
type difference struct {
	got, want string
	fields    []string // a line for each differing field, if the values have fields
}

// mismatch fails the run because the product differs from the model. context holds pairs of a label and a text, which
// are printed before the difference.
func (m *Model) mismatch(checker, what string, d *difference, context ...string) {
	m.fail(checker, what, slices.Concat(context, d.details())...)
}

// details returns the difference as pairs of a label and a text.
func (d *difference) details() (pairs []string) {
	for _, line := range d.fields {
		pairs = append(pairs, "field", line)
	}
	return append(pairs, "expected", d.want, "got", d.got)
}

// inField names the field that a difference is in, for values that have no fields of their own. d may be nil.
func (d *difference) inField(name string) *difference {
	if d != nil && d.fields == nil {
		d.fields = []string{name}
	}
	return d
}

// textDifference returns a difference that consists of two descriptions.
func textDifference(got, want string) *difference { return &difference{got: got, want: want} }

func valueDifference[T comparable](got, want T, text func(*T) string) *difference {
	if got == want {
		return nil
	}
	// Copy the values, so that they escape to the heap only on this path.
	a := got
	b := want
	return knownDifference(a, b, text(&a), text(&b))
}

// contentsDiffer returns the difference between two structs, or nil if they are equal. It compares their formatted
// text, so they may contain slices.
func contentsDiffer[T any](got, want *T) *difference {
	if a, b := formatFields(got), formatFields(want); a != b {
		return knownDifference(got, want, a, b)
	}
	return nil
}

// knownDifference returns the difference between two values that are known to differ.
func knownDifference[T any](got, want T, gotText, wantText string) *difference {
	return &difference{got: gotText, want: wantText, fields: describe.DifferingFields(got, want)}
}

func listsDiffer[T comparable](got, want []T, text func(*T) string) *difference {
	return listsDifferBy(func(a, b T) bool { return a == b }, got, want, text)
}

func listsDifferBy[T any](same func(a, b T) bool, got, want []T, text func(*T) string) *difference {
	i := 0
	for i < len(got) && i < len(want) && same(got[i], want[i]) {
		i++
	}
	item := func(list []T) string {
		if i == len(list) {
			return fmt.Sprintf("the end of the list, after %d items", i)
		}
		return fmt.Sprintf("item %d of %d: %s", i+1, len(list), text(&list[i]))
	}
	if i == len(got) && i == len(want) {
		return nil
	}
	if i < len(got) && i < len(want) {
		return knownDifference(got[i], want[i], item(got), item(want))
	}
	return textDifference(item(got), item(want))
}

func formatFields[T any](v *T) string { return describe.Value(v) }
