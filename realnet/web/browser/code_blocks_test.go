//go:build slow || nightly

package browser

import (
	"fmt"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// colouredCode renders a code block, and returns its text with each token in brackets.
const colouredCode = `await (async (code) => {
	const block = Object.assign(document.createElement('pre'), { textContent: code });
	const body = document.createElement('div');
	block.dataset.language = $[0];
	body.append(block);
	(await (await import('/chat/on_demand.js')).richViews()).drawCode(body);
	if (block.textContent !== code) throw new Error('the text has changed');
	return [...block.childNodes].map((n) => n.localName === 'span' ? '[' + n.className.slice(5) + ' ' + n.textContent + ']' : n.textContent).join('');
})($[1])`

// hardCode has the pieces that, when repeated, would make a naive highlighter scan the same text many times.
var hardCode = []string{`"`, `"\`, `'\`, "'a ", "/*", "/* *", "`", `"""`, "<!--", "1.", "a", "#", "=\"", "+\n", "if "}

// A code block has colours if it names a known language, and a button that copies exactly its text.
func TestCodeBlocks(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	for _, e := range []struct{ language, code, want string }{
		{"go", `if utf8 > 0x1F { return "a\"//" } // if`,
			`[keyword if] utf8 > [number 0x1F] { [keyword return] [string "a\"//"] } [comment // if]`},
		{"Python", "x = '''a\nb''' # c", "x = [string '''a\nb'''] [comment # c]"},
		{"rust", "fn f<'a>(c: &'a u8) { 'x' }", "[keyword fn] f<'a>(c: &'a u8) { [string 'x'] }"},
		{"sql", "SELECT 1.5 -- a", "[keyword SELECT] [number 1.5] [comment -- a]"},
		{"yaml", "a: don't b#c # d", "a: don't b#c [comment # d]"},
		{"js", "'open\nlet /* open", "[string 'open]\n[keyword let] [comment /* open]"},
		{"diff", "--- a\n@@ -1 +1 @@\n-a\n+b\n c", "[comment --- a]\n[comment @@ -1 +1 @@]\n[removed -a]\n[added +b]\n c"},
		{"constructor", "if 1", "if 1"},
		{"", "if 1", "if 1"},
	} {
		if got := value[string](ada, colouredCode, e.language, e.code); got != e.want {
			t.Errorf("%s:\n got %q\nwant %q", e.language, got, e.want)
		}
	}
	for _, language := range []string{"go", "js", "python", "sh", "html", "diff"} {
		for _, piece := range hardCode {
			ada.is("("+strings.Replace(colouredCode, "})($[1])", "})($[1].repeat(200000))", 1)+
				").split('[').length <= 2001", language, piece)
		}
	}

	const code = "// " + markup + "\nconst n = 42, s = 'a';"
	c.person(chat.Signup{Name: "bob"}).say("#general", "```js\n"+code+"\n```\n```diff\n-a\n+b\n```\n```plain```")
	ada.until("all('pre .copy').length === 3 && all('.code-keyword').length === 1 && !all('pre img').length")
	ada.is("all('pre .copy').every((button) => button.tabIndex === -1)")
	ada.look("code-block")
	ada.until("navigator.clipboard.writeText = async (text) => (window.copied = text), all('article').at(-1).focus(), true")
	ada.tabTo("Copy code")
	ada.keys("\r")
	ada.until("window.copied === $[0]", code)
}

// The time to colour code, for each byte, is the same for both sizes.
func BenchmarkHardCode(b *testing.B) {
	ada := open(b, startCluster(b, 1).url).signUp("ada")
	for _, size := range []int{16 << 10, 64 << 10} {
		slowest := 0.0
		for _, piece := range hardCode {
			slowest = max(slowest, value[float64](ada, `await importFile('parts/rich/highlight.js').then(({ tokensOf }) =>
				Math.max(...['go', 'js', 'python', 'sh', 'html', 'diff'].map((language) => Math.min(...[1, 2, 3].map(() => {
					const begin = performance.now();
					Array.from(tokensOf($[0], language));
					return performance.now() - begin;
				})))))`, strings.Repeat(piece, size/len(piece))))
		}
		b.ReportMetric(slowest, fmt.Sprintf("ms/%dKiB", size>>10))
	}
}
