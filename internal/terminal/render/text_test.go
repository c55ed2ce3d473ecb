package render

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"parley/core/chat/texttest"
	"parley/internal/terminal/event"
	"parley/internal/terminal/safe"
)

var (
	formatting = NewPainter("auto", true, func(string) string { return "" }).ForHumans()
	painted    = regexp.MustCompile("\x1b\\[([0-9;]+)m([^\x1b]*)\x1b\\[0m")
)

// asSeen writes attributes as the table of examples does.
func asSeen(text string) string {
	letters := map[string]string{"1": "b", "3": "i", "9": "s", "36": "c", "4": "a", "35": "n"}
	var b strings.Builder
	last := ""
	write := func(now, text string) {
		if text == "" {
			return
		}
		if now != last && last != "" {
			b.WriteString("⟧")
		}
		if now != last && now != "" {
			b.WriteString("⟦" + now + " ")
		}
		b.WriteString(text)
		last = now
	}
	done := 0
	for _, m := range painted.FindAllStringSubmatchIndex(text, -1) {
		now := ""
		for code := range strings.SplitSeq(text[m[2]:m[3]], ";") {
			now += letters[code]
		}
		write("", text[done:m[0]])
		write(now, text[m[4]:m[5]])
		done = m[1]
	}
	write("", text[done:]+"\n")
	return strings.Trim(strings.ReplaceAll(b.String(), safe.Continuation, "\n"), "\n")
}

// A terminal shows the examples as the table says.
func TestTerminalShowsExamples(t *testing.T) {
	for _, e := range texttest.All {
		if got := asSeen(formatting.Text(e.Typed)); got != e.Want() {
			t.Errorf("%q\n got %q\nwant %q", e.Typed, got, e.Want())
		}
	}
}

// Only a terminal that can show the formatting gets it. All others get the text as it was typed.
func TestOnlyTerminalsFormat(t *testing.T) {
	for _, c := range []struct {
		color    string
		terminal bool
		env      string
		formats  bool
	}{
		{"auto", true, "LANG=de_DE.UTF-8", true}, {"always", true, "NO_COLOR=1", true}, {"always", false, "", false},
		{"never", true, "", false},
		{"auto", true, "NO_COLOR=1", false}, {"auto", true, "TERM=dumb", false},
		{"auto", true, "LC_ALL=de_DE.ISO-8859-1", false},
	} {
		name, value, _ := strings.Cut(c.env, "=")
		p := NewPainter(c.color, c.terminal, func(asked string) string { return map[string]string{name: value}[asked] })
		if got := p.Text("*a*"); got != "*a*" {
			t.Errorf("%+v: a program gets %q", c, got)
		}
		if got := p.ForHumans().Text("*a*"); (got != "*a*") != c.formats {
			t.Errorf("%+v: people get %q", c, got)
		}
	}
}

// Messages, edits and one's own texts are formatted. A quote loses its marks, and a line for programs keeps them.
func TestLinesAreFormatted(t *testing.T) {
	reply := inOps(2, 2, "- *a*\n- b")
	edit := inOps(2, 2, "*a*")
	reply.ReplyTo = 1
	reply.Quote = &event.Quote{From: "eve", Body: "_so_\n:tada:"}
	edit.Kind = event.KindEdit
	p := formatting.WithoutNameColours()
	for got, want := range map[string]string{
		p.Line(&reply):       "R[#ops bob] (re eve: \"so 🎉\") \n• ⟦b a⟧\n• b",
		p.Line(&edit):        "-- #ops: bob edited message 2: ⟦b a⟧",
		p.Sent("bob", "*a*"): "S[bob] ⟦b a⟧",
		p.OneLine(&reply):    `R[#ops bob] (re eve: "_so_ :tada:") - *a*\n- b`,
	} {
		if asSeen(got) != want {
			t.Errorf("got %q, want %q", asSeen(got), want)
		}
	}
}

// Whatever is typed, a terminal gets only our attributes, each ended in its row, and no row that could
// pose as a line of ours.
func FuzzTextIsSafe(f *testing.F) {
	for _, form := range []string{
		"%s", "*%s*", "`%s`", "```%s\n%[1]s\n```", "[%s](http://a/%[1]s)", "> %s", "- %s", ":%s:", "http://a/%s",
	} {
		for _, hostile := range []string{
			"\x1b[31mx\x1b[0m", "\u009b2J\u202e", "a\rR[eve]\x9b", "\x1b]8;;x\a", "\nR[eve] hi",
		} {
			f.Add(fmt.Sprintf(form, hostile))
		}
	}
	ours := regexp.MustCompile("\x1b\\[(?:(?:[12349]|3[56]);?)+m([^\x1b\n]+)\x1b\\[0m")
	f.Fuzz(func(t *testing.T, typed string) {
		shown := formatting.Text(typed)
		rest := strings.ReplaceAll(ours.ReplaceAllString(shown, "$1"), safe.Continuation, "")
		if safe.Text(rest) != rest || strings.Count(shown, `\x1b`) < strings.Count(typed, "\x1b") {
			t.Errorf("%q is shown as %q", typed, shown)
		}
	})
}

// The time for each byte is the same for both sizes.
func BenchmarkHardTexts(b *testing.B) {
	for _, size := range []int{16 << 10, 64 << 10} {
		for name, text := range texttest.PathologicalTexts(size) {
			b.Run(fmt.Sprint(name, "/", size>>10, "KiB"), func(b *testing.B) {
				b.SetBytes(int64(len(text)))
				for b.Loop() {
					formatting.Text(text)
				}
			})
		}
	}
}

// A quote drops the formatting, but what was struck must not read as meant.
func TestExcerptKeepsStrikes(t *testing.T) {
	if got, want := (Painter{formats: true}).Excerpt("*so* ~not `at` all~ approved ~3~"),
		"so ~not at all~ approved ~3~"; strings.TrimSpace(got) != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
