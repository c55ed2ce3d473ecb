package editor

import "testing"

// A notification is said in the terminal's own way, passes through tmux and screen, and other people's
// text cannot end it or begin another sequence.
func TestNotification(t *testing.T) {
	env := func(m map[string]string) func(string) string { return func(k string) string { return m[k] } }
	for _, c := range []struct {
		name, title, text string
		env               map[string]string
		want              string
	}{
		{"most terminals", "bob", "hi; there", nil, "\x1b]777;notify;bob;hi; there\x1b\\"},
		{"iTerm2", "bob", "hi", map[string]string{"LC_TERMINAL": "iTerm2"}, "\x1b]9;bob: hi\x1b\\"},
		{"tmux", "bob", "hi", map[string]string{"TMUX": "/tmp/x,1,0"},
			"\x1bPtmux;\x1b\x1b]777;notify;bob;hi\x1b\x1b\\\x1b\\"},
		{"screen", "bob", "hi", map[string]string{"STY": "1.x"}, "\x1bP\x1b]777;notify;bob;hi\a\x1b\\"},
		{"console", "bob", "hi", map[string]string{"TERM": "linux"}, ""},
		{"hostile", "a;b", "x\x1b\\\x1b]0;t\a\ny\u009c", nil,
			"\x1b]777;notify;a,b;x\\x1b\\\\x1b]0;t\\x07 y\\u009c\x1b\\"},
	} {
		if got := Notification(c.title, c.text, env(c.env)); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}
