package searchtext

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"parley/internal/testing/tier"
)

// Matches covers what the index finds, with its marks and signs, and nothing else.
func TestMatches(t *testing.T) {
	for query, want := range map[string]string{
		"lodz ışık":   "[Łódź] und [IŞIK], nicht Lodzer",
		"cafe":        "[cafe\u0301], [CAFÉ]",
		"C++":         "plan C, [C++] or C#",
		".net":        "a net, ASP[.NET]",
		`"roll back"`: "roll, then [roll back]",
		"dep* dont":   "[don’t] [deploy] adept",
		"北京 👍":        "在[北京]开会 [👍🏽]",
	} {
		q, err := ParseQuery(query, false)
		if err != nil {
			t.Fatal(err)
		}
		text := strings.NewReplacer("[", "", "]", "").Replace(want)
		got := ""
		at := 0
		for _, s := range q.Matches(text) {
			got = got + text[at:s.Start] + "[" + text[s.Start:s.End] + "]"
			at = s.End
		}
		if got += text[at:]; got != want {
			t.Errorf("%s: %s, want %s", query, got, want)
		}
	}
}

// In all scripts, a letter has the terms of its other cases and of its decomposed form.
func TestEveryLetterFolds(t *testing.T) {
	t.Parallel()
	for r := range rune(0x20000) {
		if !unicode.IsLetter(r) {
			continue
		}
		want := Terms(string(r))
		for _, same := range []string{
			string(unicode.ToUpper(r)), string(unicode.ToLower(r)), norm.NFD.String(string(r)),
		} {
			if got := Terms(same); got != want {
				t.Errorf("%U has the terms %+q, but %+q has %+q", r, want, same, got)
			}
		}
	}
}

// Whoever changes the terms must change Version, or servers would keep an index that queries do not fit.
func TestVersionNamesTheRules(t *testing.T) {
	t.Parallel()
	if !strings.HasSuffix(Version, "/17.0.0/17.0.0") {
		tier.Lacks(t, "the tables of Unicode 17, or a new sum: other tables change Version by themselves")
	}
	sum := sha256.New()
	fmt.Fprintln(sum, Terms("don’t C++17 C# ASP.NET +1 мой ёж 1️⃣ 🇩🇪🇪🇸 👍🏽 ไหม้"))
	for r := range rune(0x20000) {
		fmt.Fprintln(sum, Terms("a"+string(r)+"b"))
	}
	if got, want := fmt.Sprintf("%s %.8x", Version, sum.Sum(nil)), "3/17.0.0/17.0.0 f3fd29d7b78b1e6f"; got != want {
		t.Errorf("got %s, want %s: give other terms another Version", got, want)
	}
}

// Any text has terms that are inert in FTS5 and of bounded size. As a query it finds itself, in spans
// that can be cut out.
func FuzzTerms(f *testing.F) {
	for _, seed := range []string{
		"don’t C++17 .NET* \"a b\"", "a\u200cb²³\u200b\u0301+\xff", "1️⃣🇩🇪🏽™ ﷺ ｶﾞ и\u0306 _u1 ＿",
	} {
		f.Add(seed, seed)
	}
	f.Fuzz(func(t *testing.T, query, text string) {
		terms := Terms(text)
		if !utf8.ValidString(terms) || len(terms) > 40*len(text) || strings.Contains(terms, "  ") ||
			strings.ContainsFunc(terms, func(r rune) bool {
				return r < utf8.RuneSelf && r != ' ' && !unicode.IsLower(r) && !unicode.IsDigit(r)
			}) {
			t.Fatalf("%+q has the terms %+q", text, terms)
		}
		q, err := ParseQuery(query, false)
		if err != nil {
			return
		}
		if len(q.Matches(query)) == 0 {
			t.Errorf("%+q does not find itself", query)
		}
		text = strings.ToValidUTF8(text, "?")
		end := -1
		for _, s := range q.Matches(text) {
			if s.Start <= end || s.End < s.Start || !utf8.ValidString(text[s.Start:s.End]) {
				t.Errorf("%+q finds %v in %+q", query, q.Matches(text), text)
			}
			end = s.End
		}
	})
}
