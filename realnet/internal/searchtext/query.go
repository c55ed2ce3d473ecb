package searchtext

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// The limits of a query.
const (
	maxQueryBytes    = 256
	maxWords         = 16
	maxTerms         = 64
	maxAliases       = 32
	minPrefixLetters = 3 // short prefixes are slow, as FTS5 reads every message that matches
)

// Query is a parsed search. A text matches if it contains all the phrases and none of the excluded ones.
type Query struct {
	phrases, excluded []phrase
	// englishMarkers are common English words. A text that contains any of them doesn't match the inflected forms of
	// other languages.
	englishMarkers []string
}

// phrase is a single word or a quoted part of a query.
type phrase struct {
	words    []string // terms that must appear consecutively
	isPrefix bool     // the last word matches as a prefix
	// signedWords are words with adjacent signs that must also match. For example, C++ needs both the word c and the
	// signed word c++.
	signedWords []phrase

	hasWildcard        bool     // the user typed a trailing *
	matchesInflections bool     // the last word also matches its inflected forms
	alternatives       []phrase // phrases that match in place of this one
	nonEnglishForms    []phrase // alternatives that match only in non-English texts
}

// ParseQuery parses a search query. Its errors are worded for the user. See replica.Search.Forgiving for the meaning of
// forgiving.
func ParseQuery(text string, forgiving bool) (q Query, err error) {
	if len(text) > maxQueryBytes {
		return q, fmt.Errorf("the search has %d bytes, but the limit is %d", len(text), maxQueryBytes)
	}
	count := 0
	for _, part := range splitQuery(text) {
		p, err := parsePhrase(expandShortcodes(part.text), forgiving && !part.quoted)
		count += len(p.words)
		switch {
		case err != nil:
			return Query{}, err
		case len(p.words) == 0:
		case forgiving && part.negated:
			q.excluded = append(q.excluded, p)
		default:
			q.phrases = append(q.phrases, p)
		}
	}
	switch {
	case count == 0:
		return Query{}, errors.New("the search contains no words; punctuation is not indexed")
	case len(q.phrases)+len(q.excluded) > maxWords || count > maxTerms:
		return Query{}, fmt.Errorf("the search is too long: at most %d words, or %d in quotes", maxWords, maxTerms)
	}
	return q, nil
}

var quoteReplacer = strings.NewReplacer("“", `"`, "”", `"`, "„", `"`, "«", `"`, "»", `"`, "＂", `"`, "＊", "*")

// queryPart is a single word or a quoted section of the query text.
type queryPart struct {
	text   string
	quoted bool
	// negated is set if exactly one minus sign precedes the part, so it isn't set for --force.
	negated bool
}

// minusSigns lists the minus characters that input methods produce.
const minusSigns = "-−－"

// splitQuery splits a query at the spaces outside quotes.
func splitQuery(query string) (parts []queryPart) {
	pieces := strings.Split(quoteReplacer.Replace(query), `"`)
	for i, piece := range pieces {
		if i%2 == 1 {
			before := strings.Fields(pieces[i-1] + `"`)
			last := before[len(before)-1]
			parts = append(parts, queryPart{piece, true, hasMinus(last) && utf8.RuneCountInString(last) == len(`-"`)})
			continue
		}
		for n, word := range strings.Fields(piece) {
			isHyphen := i > 0 && n == 0 && strings.HasPrefix(piece, word) // as in "Raft"-based
			parts = append(parts, queryPart{word, false, hasMinus(word) && !isHyphen})
		}
	}
	return parts
}

func hasMinus(word string) bool {
	rest := strings.TrimLeft(word, minusSigns)
	return utf8.RuneCountInString(strings.TrimSuffix(word, rest)) == 1 && !strings.HasPrefix(rest, ">")
}

// allowsPrefixMatch reports whether word should also match longer words. It is false for short words and for numbers,
// so that 404 doesn't find 4040.
func allowsPrefixMatch(word string) bool {
	letters := 0
	for _, r := range word {
		if r > '9' {
			letters++
		}
	}
	return letters >= minPrefixLetters
}

func parsePhrase(text string, longerForms bool) (p phrase, err error) {
	t := tokenize(text)
	if len(t.words) == 0 {
		t.words = t.trademarks[:min(1, len(t.trademarks))]
	}
	if len(t.words) == 0 {
		return p, nil
	}
	for _, w := range t.words {
		p.words = append(p.words, w.text)
	}
	last := t.words[len(t.words)-1]
	first, _ := utf8.DecodeRuneInString(last.text)
	p.isPrefix = (strings.HasSuffix(text, "*") || (longerForms && allowsPrefixMatch(last.text))) && classOf(first) == letter
	for _, name := range t.signedWords {
		if name.End > last.End { // treat C++* as C++
			p.isPrefix = false
		}
	}
	if p.isPrefix && utf8.RuneCountInString(last.text) < minPrefixLetters {
		return p, fmt.Errorf("a * needs at least %d letters before it", minPrefixLetters)
	}
	for _, name := range t.signedWords {
		p.signedWords = append(p.signedWords, phrase{words: []string{name.text}, isPrefix: p.isPrefix && name.End == last.End})
	}
	p.hasWildcard = strings.HasSuffix(text, "*")
	p.matchesInflections = p.isPrefix && !p.hasWildcard && len(p.signedWords) == 0
	return p, nil
}

// WithAliases adds alternative words that some of the query's words also match. See replica.Search.Aliases for the
// format. Excluded words get no aliases.
func (q Query) WithAliases(aliases string) Query {
	q.phrases = slices.Clone(q.phrases)
	lines := strings.Split(aliases, "\n")
	for _, line := range lines[:min(len(lines), maxAliases)] {
		if len(line) > maxQueryBytes {
			continue
		}
		alias, typed, _ := strings.Cut(line, " ")
		other, _ := parsePhrase(strings.TrimRight(alias, "*"), false) // only a trailing * can cause an error
		meant, _ := parsePhrase(strings.TrimRight(typed, "*"), false)
		for i := range q.phrases {
			if p := &q.phrases[i]; len(other.words) > 0 && slices.Equal(p.words, meant.words) {
				p.alternatives = append(slices.Clip(p.alternatives), other)
			}
		}
	}
	return q
}

// FTS5 returns the query as an FTS5 expression over an index of Terms, restricted to the rows that match the expression
// among.
func (q Query) FTS5(among string) string {
	expression := ""
	for _, p := range q.phrases {
		expression += q.alternativesExpr(p) + " AND "
	}
	expression = "(" + expression + "(" + among + "))"
	for _, p := range q.excluded {
		expression += " NOT " + q.alternativesExpr(p)
	}
	return expression
}

// alternativesExpr returns the FTS5 expression that matches p or any of its alternatives.
func (q Query) alternativesExpr(p phrase) string {
	expression := anyOf(append([]phrase{p}, p.alternatives...))
	if len(p.nonEnglishForms) == 0 {
		return expression
	}
	foreign := anyOf(p.nonEnglishForms)
	if len(q.englishMarkers) > 0 {
		foreign += ` NOT ("` + strings.Join(q.englishMarkers, `" OR "`) + `")`
	}
	return "(" + expression + " OR (" + foreign + "))"
}

func anyOf(phrases []phrase) string {
	list := make([]string, len(phrases))
	for i, p := range phrases {
		list[i] = p.fts5() // AND binds more tightly than OR
	}
	return "(" + strings.Join(list, " OR ") + ")"
}

func (p phrase) fts5() string {
	var text strings.Builder
	text.WriteString(`"` + strings.Join(p.words, " ") + `"`)
	if p.isPrefix {
		text.WriteString("*")
	}
	for _, name := range p.signedWords {
		text.WriteString(" AND " + name.fts5())
	}
	return text.String()
}

// Matches returns the spans of text that the query's phrases match, including inflected forms. The spans are sorted,
// and neither overlap nor touch.
func (q Query) Matches(text string) (merged []Span) {
	t := tokenize(text)
	others := slices.Concat(t.signedWords, t.trademarks, t.aliases)
	shown := displayedWords(text, t.words)
	var spans []Span
	for _, p := range q.phrasesFor(slices.Concat(t.words, others)) {
		found := append(p.find(t.words), p.find(shown)...)
		if len(p.words) == 1 {
			found = append(found, p.find(others)...)
		}
		for _, name := range p.signedWords {
			found = extendToSigns(sortSpans(found), sortSpans(name.find(others)))
		}
		spans = append(spans, found...)
	}
	for _, s := range sortSpans(spans) {
		if n := len(merged); n > 0 && s.Start <= merged[n-1].End {
			merged[n-1].End = max(merged[n-1].End, s.End)
		} else {
			merged = append(merged, s)
		}
	}
	return merged
}

// phrasesFor returns the phrases to look for in a text with the given terms, including their alternatives and inflected
// forms.
func (q Query) phrasesFor(terms []term) (sought []phrase) {
	has := map[string]bool{}
	for _, t := range terms {
		has[t.text] = true
	}
	inEnglish := slices.ContainsFunc(englishWords, func(word string) bool { return has[word] })
	for _, p := range q.WithInflections(func(term string) bool { return has[term] }).phrases {
		sought = append(sought, p)
		sought = append(sought, p.alternatives...)
		if !inEnglish {
			sought = append(sought, p.nonEnglishForms...)
		}
	}
	return sought
}

func sortSpans(spans []Span) []Span {
	slices.SortFunc(spans, func(a, b Span) int { return cmp.Compare(a.Start, b.Start) })
	return spans
}

// find returns the spans in which the phrase's words appear consecutively in terms.
func (p phrase) find(terms []term) (spans []Span) {
	last := len(p.words) - 1
	for i := 0; i+last < len(terms); i++ {
		end := terms[i+last]
		if (end.text == p.words[last] || (p.isPrefix && strings.HasPrefix(end.text, p.words[last]))) &&
			slices.EqualFunc(terms[i:i+last], p.words[:last], func(t term, word string) bool {
				return t.text == word
			}) {
			spans = append(spans, Span{terms[i].Start, end.End})
		}
	}
	return spans
}

// extendToSigns keeps the spans that overlap a signed word such as C++, and extends them to include its signs. Both
// lists must be sorted.
func extendToSigns(spans, names []Span) (kept []Span) {
	for _, s := range spans {
		for len(names) > 0 && names[0].End <= s.Start {
			names = names[1:]
		}
		if len(names) > 0 && names[0].Start < s.End {
			kept = append(kept, Span{min(s.Start, names[0].Start), max(s.End, names[0].End)})
		}
	}
	return kept
}
