package challenge

import (
	"reflect"
	"strings"
	"testing"
	"testing/fstest"
)

// A hunk is found by its text, and has the number of its first changed line. A source that has changed there is named.
func TestReadHunksFindsTheChangedLine(t *testing.T) {
	const patch = "id: M1\n\ndiff --git a/a.go b/a.go\n--- a/a.go\n+++ b/a.go\n" +
		"@@ -70,2 +70,2 @@\n one\n-two\n+2\n@@ -90,2 +90,3 @@\n four\n \n+five\n"
	tree := fstest.MapFS{"a.go": {Data: []byte("none\ntwo\none\ntwo\nfour\n\nsix\n")}}
	want := []Hunk{{"a.go", 4, []string{" one", "-two", "+2"}}, {"a.go", 7, []string{" four", " ", "+five"}}}
	got, err := ReadHunks(tree, patch)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
	tree["a.go"].Data = []byte("one\n2\nfour\n\n")
	_, err = ReadHunks(tree, patch)
	if err == nil || !strings.Contains(err.Error(), "a.go has changed") {
		t.Errorf("a patched source gives %v", err)
	}
}
