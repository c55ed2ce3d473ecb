package format

import "testing"

// Only a run of single @names at the start of a line is a list of recipients.
func TestCutSeveralNames(t *testing.T) {
	for _, c := range []struct{ line, group, text string }{
		{"@bob @cy @di hi  there", "bob,cy,di", "hi  there"},
		{"@bob, @cy: @di is late", "bob,cy", "@di is late"},
		{"@bob @cy\none\ntwo", "bob,cy", "one\ntwo"},
		{"@bob @ada @cy", "bob,cy", ""},
		{"@bob @ada hi", "", "@bob @ada hi"},
		{"@bob @Bob hi", "", "@bob @Bob hi"},
		{"@bob @here hi", "", "@bob @here hi"},
		{"@bob @cy's laptop", "", "@bob @cy's laptop"},
		{"@bob,cy @bob look", "", "@bob,cy @bob look"},
		{"bob @cy hi", "", "bob @cy hi"},
		{"@", "", "@"},
	} {
		if group, text := CutSeveralNames(c.line, "ada"); group != c.group || text != c.text {
			t.Errorf("%q: got %q and %q, want %q and %q", c.line, group, text, c.group, c.text)
		}
	}
}
