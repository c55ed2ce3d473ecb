// Package searchtext implements the text rules for search: how messages and queries are split into terms, and where a
// query matches a text. The index, the terminal client and the web app all rely on it. docs/using/search.md documents
// the rules.
package searchtext

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// Version identifies the tokenisation rules. An index built with different rules is unusable, so any change to the
// terms needs a new number. It includes the Unicode versions, because another Go release may have different tables.
const Version = "3/" + unicode.Version + "/" + norm.Version

// Span is a range of byte offsets in a text.
type Span struct{ Start, End int }

// term is a folded word, one character of a script without spaces, or one emoji. Its only ASCII characters are letters
// and digits, so it never has a special meaning in FTS5's query syntax.
type term struct {
	text string
	Span
}

// These represent the signs in the terms for words such as C++, C# and .NET. Folding removes full-width forms, so no
// ordinary word contains them.
const (
	plus  = "＋"
	sharp = "＃"
	dot   = "．"
)

// termSet holds all the terms of one text.
type termSet struct {
	words []term // in text order, for phrase matching

	// The remaining terms are never part of a phrase.
	signedWords []term // words with signs (C++, .NET, +1), which a query matches exactly
	// trademarks holds ™ and similar signs. A query requires one only if the sign stands alone.
	trademarks []term
	aliases    []term // other terms that find the text: dont for don't, .NET for ASP.NET
}

// Terms returns the index terms of a text, separated by spaces: first its words in order, then all other terms.
func Terms(text string) string {
	t := tokenize(text)
	var b strings.Builder
	b.Grow(len(text) + 8)
	for _, w := range t.words {
		b.WriteString(w.text)
		b.WriteByte(' ')
	}
	for i, w := range displayedWords(text, t.words) {
		if i == 0 {
			b.WriteString(dot + " ")
		}
		b.WriteString(w.text + " ")
	}
	for _, list := range [][]term{t.signedWords, t.trademarks, t.aliases} {
		for _, w := range list {
			// Separate the term with a sign. No phrase contains a sign, so no phrase can match across one.
			if !strings.ContainsAny(w.text, plus+sharp+dot) {
				b.WriteString(dot + " ")
			}
			b.WriteString(w.text)
			b.WriteByte(' ')
		}
	}
	return strings.TrimSuffix(b.String(), " ")
}

// scanner splits a text into terms. FTS5's built-in tokenisers would treat a Chinese sentence as a single word.
type scanner struct {
	termSet
	text string

	currentClass charClass // class of the current term (letter, unspaced, symbol), or separator if none
	buf          []byte    // the current term's text so far
	span         Span
	lastRune     rune // the current term's last character
	hasMarks     bool // the current term contains combining marks

	// joiners holds the positions of invisible characters, such as zero-width spaces, within the current term.
	joiners         []joinerPosition
	joinedWord      term // concatenation of the preceding words that apostrophes connect
	afterApostrophe bool // the previous word ended with an apostrophe
}

// joinerPosition locates a joiner (an invisible character such as a zero-width space) within the current term and
// within the text.
type joinerPosition struct {
	inTerm int
	Span
}

func tokenize(text string) termSet {
	s := scanner{text: text, words: make([]term, 0, len(text)/6+1)}
	for i := 0; i < len(text); {
		if c := text[i]; s.currentClass == letter && 'a' <= c && c <= 'z' { // fast path for the most common case
			i++
			s.buf = append(s.buf, c)
			s.lastRune = rune(c)
			s.span.End = i
			continue
		}
		r, size := utf8.DecodeRuneInString(text[i:])
		if n := keycapLen(text[i:]); n > 0 {
			s.beginTerm(symbol, i)
			s.appendRune(r-'!'+'！', i+n)
			s.appendRune('\u20e3', i+n)
			i += n
			continue
		}
		for _, c := range foldCached(r) {
			s.consume(c, Span{i, i + size})
		}
		i += size
	}
	s.endTerm(false)
	return s.termSet
}

// keycapLen returns the length of a keycap emoji such as 1️⃣ or #️⃣ at the start of text, or 0 if there is none.
func keycapLen(text string) int {
	if len(text) < 4 || text[1] < utf8.RuneSelf || !strings.Contains("0123456789#*", text[:1]) {
		return 0
	}
	if rest, ok := strings.CutPrefix(strings.TrimPrefix(text[1:], "\ufe0f"), "\u20e3"); ok {
		return len(text) - len(rest)
	}
	return 0
}

// consume processes one folded character, which originates from the span at.
func (s *scanner) consume(c foldedChar, at Span) {
	switch c.class {
	case letter:
		if s.currentClass != letter {
			s.beginTerm(letter, at.Start)
		}
		s.appendRune(c.r, at.End)
	case mark:
		if s.currentClass != letter && s.currentClass != unspaced {
			s.beginTerm(letter, at.Start)
		}
		s.appendRune(c.r, at.End)
		s.hasMarks = true
	case accent:
		if s.currentClass == letter && formsDistinctLetter(s.lastRune, c.r) {
			s.consume(foldedChar{c.r, mark}, at)
		}
		s.span.End = at.End
	case joiner:
		if s.currentClass == letter &&
			(len(s.joiners) == 0 ||
				(s.joiners[len(s.joiners)-1].inTerm < len(s.buf) && s.joiners[len(s.joiners)-1].End < at.Start)) {
			s.joiners = append(s.joiners, joinerPosition{len(s.buf), at})
		}
	case unspaced, symbol:
		if isFlag := s.currentClass == symbol && isRegionalIndicator(c.r) && isRegionalIndicator(s.lastRune) &&
			len(s.buf) == 4; !isFlag {
			s.beginTerm(c.class, at.Start)
		}
		s.appendRune(c.r, at.End)
	case modifier:
		if s.currentClass != symbol {
			s.consume(foldedChar{c.r, symbol}, at)
		}
		s.span.End = at.End
	case tag:
		if s.currentClass == symbol {
			s.appendRune(c.r, at.End)
		}
	case trademark:
		s.endTerm(false)
		s.trademarks = append(s.trademarks, term{string(c.r), at})
	default:
		s.endTerm(c.class == apostrophe)
	}
}

// isRegionalIndicator reports whether r is a regional indicator symbol. A pair of them forms a country's flag.
func isRegionalIndicator(r rune) bool { return 0x1f1e6 <= r && r <= 0x1f1ff }

func (s *scanner) beginTerm(c charClass, start int) {
	if s.currentClass != separator || c != letter {
		s.endTerm(false)
	}
	s.currentClass = c
	s.span.Start = start
}

func (s *scanner) appendRune(r rune, end int) {
	s.buf = utf8.AppendRune(s.buf, r)
	s.lastRune = r
	s.span.End = end
}

// endTerm finishes the current term, if there is one. ties is true if an apostrophe ends it.
func (s *scanner) endTerm(ties bool) {
	if s.currentClass != separator {
		w := term{s.text[s.span.Start:s.span.End], s.span}
		if s.hasMarks || w.text != string(s.buf) { // most words can share the text's memory
			w.text = s.compose(s.buf)
		}
		s.words = append(s.words, w)
		if s.currentClass == letter {
			s.addJoinerParts(w)
			s.addSignedWords(w)
			s.addWithoutApostrophes(w)
		}
	}
	s.afterApostrophe = ties && s.currentClass == letter
	s.currentClass = separator
	s.buf = s.buf[:0]
	s.joiners = s.joiners[:0]
	s.hasMarks = false
}

func (s *scanner) compose(b []byte) string {
	if s.hasMarks {
		b = norm.NFC.Bytes(b)
	}
	return string(b)
}

// addJoinerParts splits a word at its invisible characters, such as zero-width spaces, and indexes each part as an
// additional term.
func (s *scanner) addJoinerParts(w term) {
	if len(s.joiners) == 0 {
		return
	}
	from := joinerPosition{0, Span{w.Start, w.Start}}
	for _, to := range append(s.joiners, joinerPosition{len(s.buf), Span{w.End, w.End}}) {
		if from.inTerm < to.inTerm {
			s.aliases = append(s.aliases, term{s.compose(s.buf[from.inTerm:to.inTerm]), Span{from.Start, to.Start}})
		}
		from = to
	}
}

// maxJoinedWordBytes limits the length of a word with apostrophes, each of which adds another term.
const maxJoinedWordBytes = 48

// addWithoutApostrophes adds an alias without the apostrophes for a word that contains them.
func (s *scanner) addWithoutApostrophes(w term) {
	if !s.afterApostrophe || len(s.joinedWord.text)+len(w.text) > maxJoinedWordBytes {
		s.joinedWord = w
		return
	}
	s.joinedWord.text += w.text
	s.joinedWord.End = w.End
	s.aliases = append(s.aliases, s.joinedWord)
}

// addSignedWords adds terms for w together with its adjacent signs. A sign between two words, as in ASP.NET or
// issue#12, may just be punctuation. That term becomes an alias, so it finds the text but isn't required when it
// appears in a query.
func (s *scanner) addSignedWords(w term) {
	add := func(name term, beyond foldedChar) {
		if beyond.class == letter {
			s.aliases = append(s.aliases, name)
		} else {
			s.signedWords = append(s.signedWords, name)
		}
	}
	switch sign, end := s.charAfter(w.End); sign.r {
	case '+':
		if next, twice := s.charAfter(end); next.r == '+' {
			add(term{w.text + plus + plus, Span{w.Start, twice}}, foldedChar{})
		} else {
			add(term{w.text + plus, Span{w.Start, end}}, next)
		}
	case '#':
		next, _ := s.charAfter(end)
		add(term{w.text + sharp, Span{w.Start, end}}, next)
	}
	isNumber := '0' <= w.text[0] && w.text[0] <= '9'
	if sign, start := s.charBefore(w.Start); sign.r == '+' && isNumber {
		previous, _ := s.charBefore(start)
		add(term{plus + w.text, Span{start, w.End}}, previous)
	} else if sign.r == '.' && !isNumber {
		if previous, _ := s.charBefore(start); previous.r != '.' {
			add(term{dot + w.text, Span{start, w.End}}, previous)
		}
	}
}

// charAfter returns the character that starts at offset, and its end offset.
func (s *scanner) charAfter(offset int) (foldedChar, int) {
	r, size := utf8.DecodeRuneInString(s.text[offset:])
	if keycapLen(s.text[offset:]) > 0 {
		return foldedChar{}, offset
	}
	return foldToOne(r), offset + size
}

// charBefore returns the character that ends at offset, and its start offset.
func (s *scanner) charBefore(offset int) (foldedChar, int) {
	r, size := utf8.DecodeLastRuneInString(s.text[:offset])
	return foldToOne(r), offset - size
}

// foldToOne folds r to a single character. Any character that is part of a word is returned as a letter. Other
// characters that fold to several are returned as separators, so that … isn't mistaken for a dot.
func foldToOne(r rune) foldedChar {
	if r == utf8.RuneError { // also returned at either end of the text
		return foldedChar{}
	}
	switch chars := foldCached(r); {
	case chars[0].class == letter || chars[0].class == mark || chars[0].class == accent:
		return foldedChar{class: letter}
	case len(chars) == 1:
		return chars[0]
	}
	return foldedChar{}
}
