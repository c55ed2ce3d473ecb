package linearizability

import (
	"bytes"
	"os"
	"reflect"
	"strings"
	"testing"
)

func readExample(t testing.TB) []byte {
	t.Helper()
	b, err := os.ReadFile("testdata/example.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// What was read is written again byte for byte.
func TestRoundTrip(t *testing.T) {
	want := readExample(t)
	h, err := Read(bytes.NewReader(want))
	if err != nil {
		t.Fatal(err)
	}
	var got bytes.Buffer
	if err := h.Write(&got); err != nil {
		t.Fatal(err)
	}
	if got.String() != string(want) {
		t.Errorf("got\n%s\nwant\n%s", &got, want)
	}
}

// Each field of an event and of a row has a name in the file. Otherwise only histories in memory would have it.
func TestEveryFieldHasAName(t *testing.T) {
	var e Event
	var r Row
	named := map[uintptr]bool{}
	for _, c := range codeOf {
		named[reflect.ValueOf(c.in(&e)).Pointer()] = true
	}
	for _, f := range rowShape {
		named[reflect.ValueOf(f.at(&r)).Pointer()] = true
	}
	for _, of := range []any{&e, &r} {
		for field, v := range reflect.ValueOf(of).Elem().Fields() {
			if !named[v.Addr().Pointer()] {
				t.Errorf("shape.go lacks the field %s of %T", field.Name, of)
			}
		}
	}
}

// A call gains no field that it does not use, because the judges of earlier releases refuse what they do not know.
func TestCallsKeepTheirFields(t *testing.T) {
	text := dump(script(t, never0, "d1 room join #ops = 13#1 uid=11 @13\n d1 admin resume bob = @14"))
	for _, want := range []string{`"kind":"join","to":"#ops"}`, `"kind":"resume","name":"bob","conv":[]}`} {
		if !strings.Contains(text, want) {
			t.Errorf("no line ends in %s:\n%s", want, text)
		}
	}
}
