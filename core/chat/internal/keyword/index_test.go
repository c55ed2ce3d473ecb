package keyword

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"testing"
)

func matches(rules Rules, word, body string) bool {
	x := Index{Rules: rules}
	x.Set(1, []string{word})
	return len(x.Matches(body)) > 0
}

// matchingCase has a keyword and messages that are separated by "|".
type matchingCase struct{ keyword, matches, misses string }

func (c matchingCase) check(t *testing.T, rules Rules) {
	t.Helper()
	for want, bodies := range map[bool]string{true: c.matches, false: c.misses} {
		for body := range strings.SplitSeq(bodies, "|") {
			if body != "" && matches(rules, c.keyword, body) != want {
				t.Errorf("%+q in %+q: want %v", c.keyword, body, want)
			}
		}
	}
}

// A keyword matches every spelling of the same word, whichever of them the user has typed as the keyword.
func TestSpellingsOfAWord(t *testing.T) {
	for _, spellings := range []string{
		"o'neil|O’Neil|oʼneil|O‘NEIL", "sev 1|sev\u00a01|SEV  1|sev\u202f1|ｓｅｖ\u3000１", "on-call|on\u2011call|On–Call",
		"café|cafe\u0301|CAFÉ", "việt|VIỆT|viê\u0323t|vie\u0323\u0302t", "ışık|Işık|IŞIK", "İzmir|izmir|i\u0307zmir",
		"σφάλμα|ΣΦΑΛΜΑ|Σφάλμα", "λάθος|ΛΑΘΟΣ", "սխալ|Սխալ", "ədalət|Ədalət", "straße|STRASSE|STRAẞE", "ѓубре|ЃУБРЕ",
		"ёлка|ЕЛКА", "ქარი|ᲥᲐᲠᲘ", "ședință|ŞEDINŢĂ", "ɗaki|Ɗaki", "office|oﬃce|of\u00adfice|of\u200bfice",
		"バグ|ﾊﾞｸﾞ|ハ\u3099ク\u3099", "장애|\u110c\u1161\u11bc\u110b\u1162", "❤|❤\ufe0f",
		"\u0643\u062a\u0628|\u06a9\u064e\u062a\u0640\u0628", "\u0958|\u0915\u093c",
	} {
		for word := range strings.SplitSeq(spellings, "|") {
			matchingCase{word, "see " + strings.ReplaceAll(spellings, "|", ".|(") + ")", ""}.check(t, Level14)
		}
	}
}

// Letters that make another word don't match.
func TestOtherWords(t *testing.T) {
	for _, c := range []matchingCase{
		{"cafe", "cafe's", "café|cafe\u0301"},
		{"über", "über-", "uber|überall"},
		{"мой", "МОЙ", "мои"},
		{"か", "いかが", "が|か\u3099"},
		{"가", "가다", "간|\u1100\u1161\u11ab"},
		{"ሰላም", "ሰላም።", "ሰላምታ"},
		{"a*", "use A* here", "a b"},
		{"\u0640", "", "a|\u0640"},
	} {
		c.check(t, Level14)
	}
}

// A keyword matches only the text that a reader sees.
func TestOnlyVisibleWordsMatch(t *testing.T) {
	for _, c := range []matchingCase{
		{"billing", "[billing](www.x)|[billing](https://a.example)|`:billing:`|www.a.example billing|awww.billing",
			"www.a.example/billing|(WWW.billing.example)|[mail](mailto:billing@a.example)|`https://a.example/billing`"},
		{"billing", "billing\n[file: a.pdf]|[file: billing] is wrong|Poll: billing?\n1. a\n2. b",
			"[file: billing.pdf]|see\n[file: billing.pdf]\n[file: b.pdf]"},
		{"react", "Poll: x?\n1. React\n2. b|To vote, react with 1", "Poll: x?\n1. a\n2. b\nTo vote, react with 1 or 2."},
		{"fire", "a:fire:b|std::fire::x|:fire", ":fire:|hot :tada::fire:"},
		{":fire:", "hot :fire:!", "fire"},
		{"on call", "on\ncall|*on* call|on `call`|[on](https://a.example) call|**on _call_**", "on https://a.example call"},
		{"snake_case", "*snake_case*", "snake case|snakecase"},
		{"障害", "https://a.example/xで障害|www.a.example/。障害", "https://a.example/障害"},
		{"www.a.example", "", "www.b.example|https://b.example"},
		{"障害、停止", "障害です|停止", "、"},
	} {
		c.check(t, Level14)
	}
}

// Feature level 13 keeps its rules.
func TestLevel13(t *testing.T) {
	for _, c := range []matchingCase{
		{"billing", "www.a.example/billing|[file: billing.pdf]|:billing:", "https://a.example/billing|ｂｉｌｌｉｎｇ"},
		{"o'neil", "O'Neil", "O’Neil"},
		{"on call", "On Call", "on  call|*on* call"},
		{"障害、停止", "障害、停止", "障害"},
	} {
		c.check(t, Level13)
	}
}

// The reduced spelling of every character is fixed, because servers that disagree about one would diverge.
func TestSpellingsAreFixed(t *testing.T) {
	sum := crc32.NewIEEE()
	for r := range rune(0x20000) {
		reduced := tokens{tokenStart, 'a'}
		reduced.add(r)
		fmt.Fprint(sum, string(reduced))
	}
	if got := sum.Sum32(); got != 0x850074d {
		t.Errorf("the checksum is %#x; a change to the tables needs a new feature level", got)
	}
}

// A keyword that can match is found in itself, and removing it leaves nothing behind.
func FuzzIndex(f *testing.F) {
	f.Add("on call", "who is on call?")
	f.Add("İ、`:a:`", "https://a.example/\xff[a](http://b)\u3099")
	f.Fuzz(func(t *testing.T, word, body string) {
		if word == "" {
			return
		}
		for _, rules := range []Rules{Level13, Level14} {
			x := Index{Rules: rules}
			x.Set(2, []string{word})
			x.Set(1, []string{word, word})
			if slices.ContainsFunc(x.Matches(body), func(list []uint64) bool { return !slices.IsSorted(list) }) {
				t.Error("the accounts are not sorted")
			}
			isPlain := withoutHiddenLines(word) == word && !strings.ContainsFunc(word, IsComma)
			if rules == Level14 && isPlain && Key(word) != "" && len(x.Matches(word)) == 0 {
				t.Error("the keyword does not match itself")
			}
			x.Set(1, nil)
			x.Set(2, nil)
			if !x.IsEmpty() {
				t.Error("the index is not empty")
			}
		}
	})
}
