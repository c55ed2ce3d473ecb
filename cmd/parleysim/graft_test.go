package main

import (
	"strings"
	"testing"
)

const ungrafted = `package a

import (
	"fmt"
	"strings"
)

type t struct{ n int }

func (x *t) add(n int, more ...string) int { return x.n + n + len(strings.Join(more, "")) }

func say(n int) { fmt.Println(n) }
`

// A mutant that changes the insides of functions is planted beside them; one that changes more needs a program
// of its own.
func TestWhatCanBeGrafted(t *testing.T) {
	was, err := parsed([]byte(ungrafted))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ from, to, old, now, refused string }{
		{"x.n + n +", "x.n - twice(n) +", `more ...string) int { if planted == "M1" { return x.add_M1(n, more...) };  return x.n + n`,
			"package a\n\nimport \"strings\"\n\nfunc (x *t) add_M1(n int, more ...string) int { return x.n - twice(n) +", ""},
		{"{ fmt.Println(n) }", "{}", `func say(n int) { if planted == "M1" { say_M1(n); return };  fmt.Println(n) }`, "package a\n\nfunc say_M1(n int) {}\n", ""},
		{"say(n int)", "say(n int64)", "", "", "changes the signature"},
		{"n int }", "n int8 }", "", "", "changes types, constants or variables"},
	} {
		now, err := parsed([]byte(strings.Replace(ungrafted, c.from, c.to, 1) + "\nfunc twice(n int) int { return 2 * n }\n"))
		if err != nil {
			t.Fatal(err)
		}
		cut, err := was.compare(now, "M1")
		if c.refused != "" {
			if err == nil || !strings.Contains(err.Error(), c.refused) {
				t.Errorf("%s: %v, want %q", c.to, err, c.refused)
			}
			continue
		}
		if err != nil {
			t.Errorf("%s: %v", c.to, err)
			continue
		}
		if old := string(inserted(was.text, cut.lines)); !strings.Contains(old, c.old) || !strings.HasPrefix(cut.file, c.now) || !strings.Contains(cut.file, "func twice") {
			t.Errorf("%s: the old file\n%s\nand the new one\n%s", c.to, old, cut.file)
		}
	}
}
