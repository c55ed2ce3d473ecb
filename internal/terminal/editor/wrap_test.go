package editor

import (
	"strings"
	"testing"
)

// Long lines break at spaces, with the text below the text; links stay whole, colours and wide letters
// count as what they take.
func TestWrap(t *testing.T) {
	for _, x := range []struct {
		width, hang int
		text, want  string
	}{
		{20, 6, "09:00 R[bob] short", "09:00 R[bob] short"},
		{20, 6, "09:00 R[bob] one two three four", "09:00 R[bob] one two|      three four"},
		{20, 6, "09:00 R[bob] one two|      three four five", "09:00 R[bob] one two|      three four|      five"},
		{20, 6, "09:00 R[bob] 世界 你好 世界", "09:00 R[bob] 世界|      你好 世界"},
		{20, 6, "09:00 R[bob] שלום עולם", "09:00 R[bob] שלום|      עולם"},
		{20, 6, "09:00 R[\x1b[31mbob\x1b[0m] one two", "09:00 R[\x1b[31mbob\x1b[0m] one two"},
		{20, 6, "see https://example.com/a/long/link now", "see https://example.com/a/long/link now"},
		{20, 6, "09:00 R[bob] 汉字汉字汉字汉字汉字汉字", "09:00 R[bob] 汉字汉|      字汉字汉字汉字|      汉字"},
		{20, 6, "09:00 R[bob] 👩‍👧👩‍👧👩‍👧👩‍👧", "09:00 R[bob] 👩‍👧|      👩‍👧👩‍👧👩‍👧"},
		{20, 6, "two  spaces  stay  here  too", "two  spaces  stay |      here  too"},
		{8, 6, "a help text", "a help|  text"},
	} {
		got := strings.ReplaceAll(Wrap(strings.ReplaceAll(x.text, "|", "\n"), x.width, x.hang), "\n", "|")
		if got != x.want {
			t.Errorf("%q on %d columns:\n got %q\nwant %q", x.text, x.width, got, x.want)
		}
	}
}

// The further rows of an item stand below its text, and those of a quote have its bar.
func TestWrapKeepsItemsAndQuotes(t *testing.T) {
	got := Wrap("  • one two three\n  10. one two three\n  │ one two three four five", 14, 2)
	if want := "  • one two\n    three\n  10. one two\n      three\n  │ one two\n  │ three four\n  │ five"; got !=
		want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
