//go:build slow || nightly

package markup

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/dop251/goja"
	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"parley/core/chat"
	"parley/core/chat/texttest"
)

// reading is what the page makes of a text.
type reading struct {
	Lines     []Line
	Names     []string // of mentionedNames
	Mentioned []string // those of texttest.People for whom mentions is true
}

// pageFunction sets a Go function to one that may call the page's parsers. goja has no modules, so their
// files become one script.
func pageFunction(t testing.TB, target any, source string) {
	// goja's own matchAll compiles its pattern at each call.
	script := "String.prototype.matchAll = function (re) { const all = []; for (let m; m = re.exec(this);) all.push(m); return all; };\n"
	for _, name := range []string{"chat/style_edges.js", "chat/links.js", "chat/markup.js", "chat/blocks.js",
		"lib/fold.js", "chat/typed_names.js", "parts/writing/clipboard.js"} {
		text, err := os.ReadFile("../../../realnet/web/page/" + name)
		if err != nil {
			t.Fatal(err)
		}
		script += regexp.MustCompile(`(?m)^import [^;]*;|^export `).ReplaceAllString(string(text), "")
	}
	vm := goja.New()
	function, err := vm.RunString(script + source)
	if err == nil {
		err = vm.ExportTo(function, target)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func pageReader(t testing.TB) func(testing.TB, string) reading {
	var read func(string, []string) (string, error)
	pageFunction(t, &read, `(text, people) =>
		JSON.stringify({lines: parse(text), names: mentionedNames(text), mentioned: people.filter((name) => mentions(text, name))})`)
	return func(t testing.TB, text string) (r reading) {
		answer, err := read(text, texttest.People)
		if err == nil {
			err = json.Unmarshal([]byte(answer), &r)
		}
		if err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		return r
	}
}

// words are what the fuzzer's second argument is made of, a word for each byte. Random bytes would seldom make a link.
var words = strings.Split("*|**|_|~|`|``|```|[|]|(|)|](|http://|HTTPS://a.b/|www.|mailto:|@|@ada|@Bob|#|"+
	"a|1|.|-|:|:a:|:skin-tone-2:| | |\n|\r|>|\"|,|/|\\|é|東|，|–|🎉|\u200b|ſ|月|𠮷|่|２", "|")

var safeTarget = regexp.MustCompile(`^(?i:https?://|mailto:)[^\x00- \x7f\pC\pZ]+$`)

// The page and the terminal find the same formatting. Both show as a name just what the server counts as a mention, and
// only safe addresses as links. The seeds are the table of examples, so what the terminal's test proves of it holds for
// the page too.
func FuzzPageAgrees(f *testing.F) {
	for _, e := range texttest.All {
		f.Add(e.Typed, []byte{})
	}
	page := pageReader(f)
	f.Fuzz(func(t *testing.T, text string, more []byte) {
		for _, b := range more {
			text += words[int(b)%len(words)]
		}
		lines := Parse(text)
		if !utf8.ValidString(text) { // servers refuse it
			return
		}
		theirs := page(t, text)
		if diff := cmp.Diff(lines, theirs.Lines, cmpopts.EquateEmpty()); diff != "" {
			t.Fatalf("%q (-terminal +page):\n%s", text, diff)
		}
		var shown []string
		for _, l := range lines {
			for _, span := range l.Spans {
				if span.Target != "" && !safeTarget.MatchString(span.Target) {
					t.Errorf("%q links to %q", text, span.Target)
				}
				name, isPerson := strings.CutPrefix(strings.ToLower(span.Text), "@")
				if span.Kind == Name && isPerson && len(name) <= 32 && !slices.Contains(shown, name) {
					shown = append(shown, name)
				}
			}
		}
		if !slices.Equal(shown, theirs.Names) {
			t.Errorf("%q shows %q, and the page says that it mentions %q", text, shown, theirs.Names)
		}
		for _, name := range slices.Concat(shown, texttest.People) {
			counted := chat.Mentions(text, name)
			if counted != slices.Contains(shown, name) ||
				(slices.Contains(texttest.People, name) && counted != slices.Contains(theirs.Mentioned, name)) {
				t.Errorf("%q: the server's answer for %s is %t; shown are %q, the page marks %q",
					text, name, counted, shown, theirs.Mentioned)
			}
		}
	})
}
