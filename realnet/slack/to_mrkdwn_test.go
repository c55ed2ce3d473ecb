package slack

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"parley/core/chat/texttest"
)

// An export writes names, links and styles as Slack does.
func TestTextBecomesMrkdwn(t *testing.T) {
	for _, c := range [][2]string{
		{"@Ada. @carl ada@bob.example @here! #ops, #störungen #123 a#ops",
			"<@U1>. @carl ada@bob.example <!here>! <#C1|ops>, <#C2|störungen> #123 a#ops"},
		{"> a < b && <@U1>", "&gt; a &lt; b &amp;&amp; &lt;@U1&gt;"},
		{"(https://a.example/A_(b)?x=1&y=@ada). www.a.example",
			"(<https://a.example/A_(b)?x=1&amp;y=@ada>). <https://www.a.example|www.a.example>"},
		{"[a > b](https://a.example/a|b) [a](ftp://a) httpd", "<https://a.example/a%7Cb|a &gt; b> [a](ftp://a) httpd"},
		{"`@ada <x>` ```\n**a** https://a.example\n```", "`@ada &lt;x&gt;` ```\n**a** https://a.example\n```"},
		{"**a** **b c** ~~d~~ 2**3**4 **/x", "*a* *b c* ~d~ 2**3**4 **/x"},
	} {
		if got := Mrkdwn(c[0], userID, channelID); got != c[1] {
			t.Errorf("%q\n got %q\nwant %q", c[0], got, c[1])
		}
	}
}

// An export mentions the people whom the chat has mentioned.
func TestMrkdwnMentionsAsTheChatDoes(t *testing.T) {
	for _, e := range texttest.All {
		text := Mrkdwn(e.Typed, userID, nil)
		for _, name := range texttest.People {
			if strings.Contains(text, "<@"+userID(name)+">") != e.Mentions(name) {
				t.Errorf("%q mentions %q, and became %q", e.Typed, e.Mentioned, text)
			}
		}
	}
}

// A text of ordinary parts comes back from an export as it was.
func TestRoundTrip(t *testing.T) {
	part := rapid.SampledFrom([]string{"word", "Grüße", "東京", "@ada", "@carl", "@here", "#ops", "#none", "*bold*",
		"_a b_", "~s~", "<", ">", "&", "&lt;", "<@U1>",
		"`a <b> @ada`", "```\nx && y\n```", "https://a.example/x?a=1&b=2", "www.a.example",
		"[a & b](https://a.example/A_(b))", "[w](mailto:a@b.example)",
		"a@b.example", ":tada:", ":wave::skin-tone-4:", "🎉", "(@bob)", "*#ops*"})
	between := rapid.SampledFrom([]string{" ", ", ", ". ", "\n", "\n\n", "\n> ", "\n- "})
	rapid.Check(t, func(t *rapid.T) {
		text := part.Draw(t, "part")
		for range rapid.IntRange(0, 8).Draw(t, "parts") {
			text += between.Draw(t, "between") + part.Draw(t, "part")
		}
		if exported := Mrkdwn(text, userID, channelID); fromMrkdwn(exported) != text {
			t.Fatalf("%q became %q, and then %q", text, exported, fromMrkdwn(exported))
		}
	})
}

// Any text can be converted both ways. In an export, each angle bracket belongs to a name or a link.
func FuzzMrkdwn(f *testing.F) {
	for _, c := range texts {
		f.Add(c[0])
		f.Add(c[1])
	}
	f.Fuzz(func(t *testing.T, text string) {
		checkText(t, fromMrkdwn(text))
		exported := Mrkdwn(text, userID, channelID)
		for at := 0; at < len(exported); at++ {
			if exported[at] == '<' || exported[at] == '>' {
				_, size := names.parseReference(exported[at:])
				if size == 0 || exported[at] == '>' {
					t.Fatalf("%q became %q", text, exported)
				}
				at += size - 1
			}
		}
	})
}
