package search

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"
)

// The limits of a query.
const (
	maxQueryBytes = 256
	maxWords      = 16
	maxTerms      = 64
	minPrefix     = 3 // characters: FTS5 reads all messages that have a word with the prefix
)

// unspaced are scripts in which spaces do not tell where a word ends, and symbols such as emoji.
var unspaced = []*unicode.RangeTable{unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Hangul,
	unicode.Thai, unicode.Lao, unicode.Khmer, unicode.Myanmar, unicode.So}

// terms gives the terms of a text, separated by spaces. A term is a run of letters and digits, or one character of an unspaced
// script. FTS5's own tokenizers would take a Chinese sentence for one word. Of ASCII only letters and digits get through, so a
// term means nothing to FTS5's query syntax. A change here needs a new format.
func terms(text string) string {
	var b strings.Builder
	b.Grow(len(text))
	inWord := false
	for _, r := range fold(text) {
		alone := r >= utf8.RuneSelf && (r == 'ー' || unicode.In(r, unspaced...))
		if !alone && !unicode.IsLetter(r) && !unicode.IsNumber(r) && !unicode.IsMark(r) {
			inWord = false
			continue
		}
		if b.Len() > 0 && (alone || !inWord) {
			b.WriteByte(' ')
		}
		b.WriteRune(r)
		inWord = !alone
	}
	return b.String()
}

// fold removes differences of case, width and accents. Marks of other scripts stay: が is not か.
func fold(text string) string {
	if !strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf }) {
		return strings.ToLower(text)
	}
	return norm.NFC.String(strings.Map(func(r rune) rune {
		if 0x300 <= r && r <= 0x36f || unicode.Is(unicode.Variation_Selector, r) {
			return -1
		}
		return r
	}, cases.Fold().String(norm.NFKD.String(text))))
}

// parse turns what a person typed into an FTS5 expression. Each word, and each part in quotes, becomes a phrase of its terms.
func parse(query string) (string, error) {
	if len(query) > maxQueryBytes {
		return "", fmt.Errorf("the search has %d bytes, at most %d", len(query), maxQueryBytes)
	}
	var phrases []string
	for _, word := range split(query) {
		phrase := terms(word)
		last := []rune(phrase[strings.LastIndexByte(phrase, ' ')+1:])
		switch {
		case phrase == "":
		case !strings.HasSuffix(word, "*") || unicode.In(last[0], unspaced...):
			phrases = append(phrases, `"`+phrase+`"`)
		case len(last) < minPrefix:
			return "", fmt.Errorf("a * needs at least %d letters before it", minPrefix)
		default:
			phrases = append(phrases, `"`+phrase+`"*`)
		}
	}
	all := strings.Join(phrases, " ")
	switch {
	case all == "":
		return "", errors.New("the search has no word: punctuation is not indexed")
	case len(phrases) > maxWords || strings.Count(all, " ") >= maxTerms:
		return "", fmt.Errorf("the search is too long: at most %d words, or %d in quotes", maxWords, maxTerms)
	}
	return all, nil
}

// split cuts a query at spaces outside of quotes.
func split(query string) (words []string) {
	for i, part := range strings.Split(strings.NewReplacer("“", `"`, "”", `"`).Replace(query), `"`) {
		if i%2 == 1 {
			words = append(words, part)
		} else {
			words = append(words, strings.Fields(part)...)
		}
	}
	return words
}
