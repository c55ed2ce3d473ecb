//go:build slow || nightly

package markup

// What only the page reads: headings, tables, mail addresses, and the clipboard.

import (
	"strings"
	"testing"
	"unicode/utf8"

	"parley/core/chat/texttest"
)

var blockExamples = [][2]string{
	{"# One\n### *Two*\n#ops\n# \n# of users\n####### x", "heading:One heading:Two #ops #  # of users ####### x"},
	{"| a | b |\n|:-:|--:|\n| `x|y` | 1 \\| 2 | 3 |\n| 4 |\nend", "row center,end:a¦b row:x|y¦1 | 2¦3 row:4 end"},
	{"a | b\n--|--\n|| @ada", "row start,start:a¦b row:¦@ada"},
	{"a|b\n-|[-](https://a.example)", "a|b -|-"},
	{"ls | wc\na | b\n---", "ls | wc a | b ---"},
	{"```\n# a\na|b\n-|-\n```", " code:# a\na|b\n-|- "},
	{"(first_last+x@mail.a.example), *o'b@a.example*.", "(<first_last+x@mail.a.example>), <o'b@a.example>."},
	{"git@a.b.example:x icon@2x.png me@ada jörg@a.example `a@a.example`",
		"git@a.b.example:x icon@2x.png me@ada jörg@a.example a@a.example"},
	{"a@a.example?bcc=x", "<a@a.example>?bcc=x"},
}

// The page finds headings, tables and mail addresses, and leaves alone what only looks like them.
func TestPageBlocks(t *testing.T) {
	var read func(string) string
	pageFunction(t, &read, `(text) => blocksOf(text).map(({kind, aligns, cells, spans}) => {
		const shown = (spans) => spans.map((s) => s.target === 'mailto:' + s.text ? '<' + s.text + '>' : s.text).join('');
		return (kind === 'text' ? '' : kind + (aligns ? ' ' + aligns : '') + ':') + (cells?.map((cell) => shown(cell).trim()).join('¦') ?? shown(spans));
	}).join(' ')`)
	for _, e := range blockExamples {
		if got := read(e[0]); got != e[1] {
			t.Errorf("%q\n got %q\nwant %q", e[0], got, e[1])
		}
	}
}

// Headings and tables hide nothing but their own marks, keep all names, and add only links that say where they lead.
func FuzzPageBlocks(f *testing.F) {
	for _, e := range blockExamples {
		f.Add(e[0], []byte{})
	}
	for _, e := range texttest.All {
		f.Add("a|b\n-|-\n|"+e.Typed, []byte{})
	}
	var read func(string) []string
	pageFunction(f, &read, `(text) => [parse(text), blocksOf(text)].map((lines) => lines.flatMap((l) => l.cells?.flat() ?? l.spans)
		.map((s) => (s.kind === 'name' ? '<name>' : s.target === 'mailto:' + s.text && !/[?%]/.test(s.text) ? '' : s.target) + s.text).join('').replace(/[\s#|:\\-]/g, ''))`)
	all := append([]string{"|", " | ", "\n-|-\n", "\n# ", "a@a.example"}, words...)
	f.Fuzz(func(t *testing.T, text string, more []byte) {
		for _, b := range more {
			text += all[int(b)%len(all)]
		}
		if got := read(text); got[0] != got[1] {
			t.Errorf("%q has %q, and shows %q", text, got[0], got[1])
		}
	})
}

// pastes are written after what such programs copy. Without want, the plain text stays.
var pastes = []struct{ name, plain, html, want string }{
	{"a page", "here and here", `here and <a class=x href="https://a.example/(x)?a=1&amp;b">he<b>re</b></a>`,
		"here and [here](https://a.example/%28x%29?a=1&b)"},
	{"an online document", "not now, later",
		`<meta charset='utf-8'><b style="font-weight:normal;"><p><span style="font-weight:700">not </span>` +
			`<span style="text-decoration:line-through">now</span>, l<i>at</i>er</p></b>`, "*not* ~now~, later"},
	{"a word processor", "Café [1]",
		"<html><style>p{}</style><!--[if x]><xml>y</xml><![endif]--><p>Caf&#233;\n<A\nHREF='https://a.example'>[1]</A><o:p></o:p></p>",
		"Café [(1)](https://a.example)"},
	{"lists", "Plan\na\nb\nc", "<h2>Plan</h2>\n<ol start=3><li><p>a</p><ul><li>b</li></ul></li>\n<li>c</li></ol>",
		"## Plan\n3. a\n    - b\n4. c"},
	{"a quote", "so\nrun x", "<blockquote><p>so</p></blockquote>run <code>x</code>", "> so\nrun `x`"},
	{"a spreadsheet", "a\tb\n\t1|2\n",
		"<table>\n<tr>\n<td>a</td>\n<td>b</td></tr><tr><td></td><td><p>1|2</p></td></tr></table>",
		"| a | b |\n| --- | --- |\n| | 1\\|2 |"},
	{"writing without spaces", "会議は月曜に", "会議は<b>月曜</b>に", "会議は*月曜*に"},
	{"one cell", "42", "<table><tr><td><b>42</b></td></tr></table>", ""},
	{"an editor", "# x\n  *y*",
		`<div style="font-family: Menlo, monospace;white-space: pre;"><div># x</div><div>  *y*</div></div>`,
		"```\n# x\n  *y*\n```"},
	{"an address bar", "https://a.example/", `<a href="https://a.example/">Title</a>`, ""},
	{"paragraphs", "a\n\nb", "<p>a</p><p>b</p>", ""},
	{"scripts", "a b", `<a href="javascript:x()">a</a> <script>c</script><img src=x onerror="y>">b`, ""},
	{"hidden words", "hi there", `hi <b>there</b><span style="opacity:0"> @channel</span>`, ""},
	{"a number that only the plain text has", "pay 100 now", `pay <input value=100> <b>now</b>`, ""},
	{"an emoji", "so good", `so <b>good</b> <img alt=":tada:">`, "so *good* :tada:"},
	{"a custom emoji in any script", "so good", `so <b>good</b> <img alt=":了解:">`, "so *good* :了解:"},
	{"a tab in an address", "a b", `a <a href="https://a.example/&#9;@channel">b</a>`,
		"a [b](https://a.example/%09@channel)"},
	{"an empty item", "a b", "<ul><li></li></ul>a <b>b</b>", "a *b*"},
	{"an unknown entity", "Grüße x", `Gr&uuml;&szlig;e <a href="https://a.example">x</a>`,
		"Grüße x\nhttps://a.example"},
}

// A paste keeps what its plain text would lose.
func TestPastedText(t *testing.T) {
	var paste func(plain, html string) string
	pageFunction(t, &paste, "pastedText")
	for _, p := range pastes {
		if p.want == "" {
			p.want = p.plain
		}
		if got := paste(p.plain, p.html); got != p.want {
			t.Errorf("%s: got %q, want %q", p.name, got, p.want)
		}
	}
}

// No HTML makes a paste throw, or lose a letter of the plain text.
func FuzzPastedText(f *testing.F) {
	for _, p := range pastes {
		f.Add(p.plain, p.html)
	}
	var paste func(plain, html string) string
	pageFunction(f, &paste, "pastedText")
	f.Fuzz(func(t *testing.T, plain, html string) {
		if !utf8.ValidString(plain) || !utf8.ValidString(html) { // browsers give no such text
			return
		}
		got := strings.ToLower(paste(plain, html))
		for c := 'a'; c <= 'z'; c++ {
			if strings.Count(got, string(c)) < strings.Count(plain, string(c)) {
				t.Fatalf("%q with %q gives %q", plain, html, got)
			}
		}
	})
}
