package mcp

import (
	"strings"
	"testing"
)

// A message on standard output stays one line of the same JSON, without characters that a terminal would obey.
func TestOutputIsEscaped(t *testing.T) {
	var out strings.Builder
	_, err := escapingWriter{&out}.Write([]byte("{\"text\":\"ä\u009b\u202e\"}\n"))
	if want := `{"text":"ä\u009b\u202e"}` + "\n"; err != nil || out.String() != want {
		t.Errorf("got %q, %v, want %q", &out, err, want)
	}
}
