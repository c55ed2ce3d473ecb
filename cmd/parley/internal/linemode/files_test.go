package linemode

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"parley/core/chat"
	"parley/internal/terminal/event"
)

// Paths are read as a terminal pastes them, and the text stays as it was typed.
func TestCutPaths(t *testing.T) {
	for line, want := range map[string][]string{
		`a  'b c' d\ e "it's"`: {"a", "b c", "d e", "it's", ""},
		`a -- it's -- "so"`:    {"a", `it's -- "so"`},
		`'--' ''`:              {"--", "", ""},
		`it's`:                 nil,
	} {
		if words, text, whole := CutPaths(line); whole != (want != nil) ||
			(whole && !slices.Equal(append(words, text), want)) {
			t.Errorf("%s gives %q and %q, want %q", line, words, text, want)
		}
	}
}

// Tab completes paths with spaces, and offers hidden files only if asked.
func TestPathsOnTab(t *testing.T) {
	home := t.TempDir()
	for _, dir := range []string{"my files/sub", "my files/.hidden"} {
		if err := os.MkdirAll(filepath.Join(home, dir), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for line, want := range map[string]string{
		`\upload ~/m`: `~/my\ files/`, `\upload a ~/my\ f`: `files/`, `\upload ~/my\ files/`: `files/sub/`,
		`\upload ~/my\ files/.`: `files/.hidden/`,
	} {
		if got := completePaths(line, func(string) string { return home }); !slices.Equal(got, []string{want}) {
			t.Errorf("%s completes to %q, want %q", line, got, want)
		}
	}
}

// A message that is not sent after the question about @channel has its uploads removed.
func TestDeclinedMessageDropsItsFiles(t *testing.T) {
	d := &Dialogue{mode: atWork, me: "ada", to: "#ops", terminal: true}
	d.membersCounted(membersCounted{pendingSend{to: "#ops", body: "@channel", files: []event.File{{ID: 7}}},
		"Notify all?", nil})
	acts := d.answerQuestion("n")
	if _, drops := acts[len(acts)-1].(runJob); !drops {
		t.Errorf("no is followed by %v", acts)
	}
}

// An upload that the full screen gives a message to quote is a reply to it.
func TestUploadQuotes(t *testing.T) {
	d := atTerminal()
	d.to = "#ops"
	d.thread = thread{in: "#ops", replyTo: 3}
	acts := d.SendFiles("hi", nil)
	acts = acts[len(acts)-1].(runTransfer).then(d)
	if got := acts[0].(send).letter.command(); got.ReplyTo != 3 || got.Placement != chat.InConversation {
		t.Errorf("it sends %+v", got)
	}
}
