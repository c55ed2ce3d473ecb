package released

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// objectsOf reads JSON objects, one after the other.
func objectsOf(t testing.TB, text string) (list []map[string]any) {
	t.Helper()
	for d := json.NewDecoder(strings.NewReader(text)); d.More(); {
		var object map[string]any
		if err := d.Decode(&object); err != nil {
			t.Fatalf("%v in\n%s", err, text)
		}
		list = append(list, object)
	}
	return list
}

// sameObjects demands as many JSON objects as want has. Each has the fields of its counterpart with their values, and
// may have more. The fields named in varying must only keep their types.
func sameObjects(t testing.TB, got, want string, varying ...string) {
	t.Helper()
	objects := objectsOf(t, got)
	wanted := objectsOf(t, want)
	if len(objects) != len(wanted) {
		t.Fatalf("%d objects, want %d:\n%s\nwant\n%s", len(objects), len(wanted), got, want)
	}
	for i := range wanted {
		for _, d := range differences("", objects[i], wanted[i], varying...) {
			t.Errorf("object %d: %s", i+1, d)
		}
	}
}

// differences says what a JSON value lacks of an earlier one, at any depth. Objects may have gained fields. Fields
// whose names are in varying must only keep their type.
func differences(path string, got, want any, varying ...string) (list []string) {
	if fmt.Sprintf("%T", got) != fmt.Sprintf("%T", want) {
		return []string{fmt.Sprintf("%s is %#v, want %#v", path, got, want)}
	}
	switch want := want.(type) {
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(want)) {
			value, there := got.(map[string]any)[name]
			if !there {
				list = append(list, fmt.Sprintf("%s.%s is missing", path, name))
			} else if !slices.Contains(varying, name) || fmt.Sprintf("%T", value) != fmt.Sprintf("%T", want[name]) {
				list = append(list, differences(path+"."+name, value, want[name], varying...)...)
			}
		}
	case []any:
		if len(got.([]any)) != len(want) {
			return []string{fmt.Sprintf("%s is %v, want %v", path, got, want)}
		}
		for i, value := range got.([]any) {
			list = append(list, differences(fmt.Sprintf("%s[%d]", path, i), value, want[i], varying...)...)
		}
	default:
		if got != want {
			return []string{fmt.Sprintf("%s is %#v, want %#v", path, got, want)}
		}
	}
	return list
}

// New fields and new values of varying ones pass. Everything else is found.
func TestDifferences(t *testing.T) {
	want := objectsOf(t, `{"at":1,"list":[{"body":"x"}]}`)[0]
	for got, found := range map[string]string{
		`{"at":2,"list":[{"body":"x","new":1}],"new":1}`: ``,
		`{"list":[{"body":"x"}]}`:                        `.at is missing`,
		`{"at":"1","list":[{"body":"x"}]}`:               `.at is "1", want 1`,
		`{"at":1,"list":[{"body":"y"}]}`:                 `.list[0].body is "y", want "x"`,
		`{"at":1,"list":[]}`:                             `.list is [], want [map[body:x]]`,
	} {
		if d := strings.Join(differences("", objectsOf(t, got)[0], want, "at"), "; "); d != found {
			t.Errorf("%s: found %q, want %q", got, d, found)
		}
	}
}
