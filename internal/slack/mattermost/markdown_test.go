package mattermost

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"parley/internal/slack/archive"
	"parley/realnet/slack"
)

var testNames = slack.Names{
	User:    func(id string) string { return map[string]string{"ada": "ada-2", "mary.jo_b": "mary"}[id] },
	Channel: func(id string) string { return map[string]string{"acme/dev": "dev", "sales/dev": "sales-dev"}[id] },
}

// Markdown becomes text that looks the same in Parley.
func TestMarkdown(t *testing.T) {
	const table = "| a | b |\n|:--|--:|\n| x \\| y | `z` |"
	for _, c := range [][2]string{
		{"*a* _b_ **c** __d__ ***e*** ~~f~~", "_a_ _b_ **c** **d** ***e*** ~~f~~"},
		{"2*3*4 snake_case_name a < b <i>c</i>", "2*3*4 snake_case_name a < b <i>c</i>"},
		{"**a\r\nb**", "**a**\n**b**"},
		{`\*a\* b`, "`*`a`*` b"},
		{`a\_b &amp; &copy; AT&T ¯\\\_(ツ)\_/¯`, `a_b & © AT&T ¯\_(ツ)_/¯`},
		{"@Ada, @mary.jo_b. @all @here @adam x@ada `@ada`", "@ada-2, @mary. @channel @here @adam x@ada `@ada`"},
		{"~dev. ~devs ~~dev~~ a~dev", "#dev. ~devs ~~dev~~ a~dev"},
		{"https://a.example/__b__/~dev/@ada *https://a.example/c*", "https://a.example/__b__/~dev/@ada _https://a.example/c_"},
		{"[a *b*](https://a.example/?x=1&y=2 \"t\") <https://b.example>", "[a b](https://a.example/?x=1&y=2) https://b.example"},
		{"[https://a.example](https://a.example) [a](/b) [c](javascript:d)", "https://a.example a (/b) c (javascript:d)"},
		{"[a][1]\n\n[1]: https://a.example", "[a](https://a.example)"},
		{"[ERROR]: timeout", "[ERROR]: timeout"},
		{"![a](https://a.example/a.png =20x10) ![](https://a.example/b.png)", "[a](https://a.example/a.png) https://a.example/b.png"},
		{"~~~go\n*a* @ada\n~~~\n\n    ~dev", "```go\n*a* @ada\n```\n\n```\n~dev\n```"},
		{"```a b\nc```", "```a b\nc\n```"},
		{"````\n```\na\n````", "```\n`\u200b`\u200b`\u200b\na\n```"},
		{"a\n===\n### b\n\n---", "# a\n### b\n\n---"},
		{"3. a\n3. b\n   + c\n\n> d\ne", "3. a\n4. b\n   - c\n\n> d\n> e"},
		{"- ```\n  a\n  ```", "-\n```\na\n```"},
		{":wave_medium_dark_skin_tone: :tada:", ":wave::skin-tone-5: :tada:"},
		{table, table},
	} {
		if got := convertMarkdown(c[0], "acme", testNames); got != c[1] {
			t.Errorf("%q becomes\n%q, want\n%q", c[0], got, c[1])
		}
	}
}

// A bot's card has Markdown too, and ~channel refers to the team of the post.
func TestCardsAndTeams(t *testing.T) {
	m := &archive.Message{}
	m.Body = "~dev"
	m.Attachments = []byte(`[{"title":"Build","text":"*a* <b> @ada","fields":[{"title":"n","value":7}]},null]`)
	const want = "#sales-dev\n*Build*\n_a_ <b> @ada-2\n*n:* 7"
	if got := textConverter("acme")(m, "sales/ops", testNames); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

var numberedWord = regexp.MustCompile(`w\d+w`)

// However markup is nested, no word is lost or repeated.
func TestMarkdownKeepsEveryWord(t *testing.T) {
	marks := []string{"*", "**", "_", "__", "`", "```", "~~~", "~", "\n", "\n\n", "\n    ", "\n> ", "\n- ", "\n1. ", "\n# ",
		"\n---\n", " ", " ", "[", "![", "](https://a.example) ", "<", ">", `\`, "&", "@", "|", "https://"}
	random := rand.New(rand.NewPCG(1, 2))
	for range 3000 {
		var markdown strings.Builder
		for n := range 12 {
			markdown.WriteString(marks[random.IntN(len(marks))])
			if random.IntN(2) == 0 {
				markdown.WriteString("w" + strings.Repeat("1", n+1) + "w")
			}
		}
		got := convertMarkdown(markdown.String(), "acme", testNames)
		words := func(text string) string { return strings.Join(numberedWord.FindAllString(text, -1), " ") }
		if words(got) != words(markdown.String()) {
			t.Fatalf("%q becomes %q", &markdown, got)
		}
	}
}

// Any text converts to valid text, which is blank only if the original is.
func FuzzMarkdown(f *testing.F) {
	f.Add("# *a* [b][c] `d`\n\n> - @ada ~dev\n\n[c]: https://a.example")
	f.Add("![a](b =1x) \\* &#0; :a_dark_skin_tone:\n\t```")
	f.Fuzz(func(t *testing.T, markdown string) {
		markdown = strings.ToValidUTF8(markdown, "?")
		got := convertMarkdown(markdown, "acme", testNames)
		if !utf8.ValidString(got) || (got == "") != (strings.TrimSpace(markdown) == "") {
			t.Errorf("%q becomes %q", markdown, got)
		}
	})
}
