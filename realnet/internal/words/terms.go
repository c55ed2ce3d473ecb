// Package words implements the text rules for search: how messages and queries are split into terms, and where a query
// matches a text. The index, the terminal client and the web app all rely on it. docs/reference/search.md documents the
// rules.
package words

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// Version names the rules. An index that was made by other rules is of no use, so any change to the terms needs a new
// number. It has the versions of Unicode, because another Go may bring other tables.
const Version = "3/" + unicode.Version + "/" + norm.Version

// Span is a part of a text, in bytes.
type Span struct{ Start, End int }

// term is a folded word, or one character of an unspaced script, or one emoji. Of ASCII it has only letters and digits,
// so it means nothing to FTS5's query syntax.
type term struct {
	text string
	Span
}

// The signs in the terms of names such as C++, C# and .NET. Folding leaves no full-width form, so no word has these.
const (
	plus  = "＋"
	sharp = "＃"
	dot   = "．"
)

// terms are those of one text.
type terms struct {
	words []term // in order, for phrases

	// The others stand outside of phrases.
	names      []term // words with their signs: C++, .NET, +1. A query that has one demands it
	trademarks []term // a query demands one only if it stands alone
	aliases    []term // what else finds the text: dont for don't, .NET for ASP.NET
}

// Terms gives all terms of a text, separated by spaces: its words in order, then the others.
func Terms(text string) string {
	t := scan(text)
	var b strings.Builder
	b.Grow(len(text) + 8)
	for _, w := range t.words {
		b.WriteString(w.text)
		b.WriteByte(' ')
	}
	for i, w := range shownWords(text, t.words) {
		if i == 0 {
			b.WriteString(dot + " ")
		}
		b.WriteString(w.text + " ")
	}
	for _, list := range [][]term{t.names, t.trademarks, t.aliases} {
		for _, w := range list {
			if !strings.ContainsAny(w.text, plus+sharp+dot) { // no phrase has a sign, so none reaches across one
				b.WriteString(dot + " ")
			}
			b.WriteString(w.text)
			b.WriteByte(' ')
		}
	}
	return strings.TrimSuffix(b.String(), " ")
}

// scanner cuts a text into terms. FTS5's own tokenizers would take a Chinese sentence for one word.
type scanner struct {
	terms
	text string

	open     class  // of the term that is being read: letter, unspaced or symbol; separator if there is none
	buf      []byte // its text so far
	span     Span
	last     rune // its last character
	composes bool // it has marks

	parts  []cut // where joiners part it
	elided term  // the words before it that apostrophes tie to it, as one
	tied   bool  // an apostrophe has ended the last word
}

// cut is a joiner's place in a word's term, and in the text.
type cut struct {
	inTerm int
	Span
}

func scan(text string) terms {
	s := scanner{text: text, terms: terms{words: make([]term, 0, len(text)/6+1)}}
	for i := 0; i < len(text); {
		if c := text[i]; s.open == letter && 'a' <= c && c <= 'z' { // most of most texts
			i++
			s.buf = append(s.buf, c)
			s.last = rune(c)
			s.span.End = i
			continue
		}
		r, size := utf8.DecodeRuneInString(text[i:])
		if n := keycapLen(text[i:]); n > 0 {
			s.begin(symbol, i)
			s.add(r-'!'+'！', i+n)
			s.add('\u20e3', i+n)
			i += n
			continue
		}
		for _, c := range foldCached(r) {
			s.take(c, Span{i, i + size})
		}
		i += size
	}
	s.end(false)
	return s.terms
}

// keycapLen is the length of an emoji such as 1️⃣ or #️⃣ at the beginning of a text, or 0.
func keycapLen(text string) int {
	if len(text) < 4 || text[1] < utf8.RuneSelf || !strings.Contains("0123456789#*", text[:1]) {
		return 0
	}
	if rest, ok := strings.CutPrefix(strings.TrimPrefix(text[1:], "\ufe0f"), "\u20e3"); ok {
		return len(text) - len(rest)
	}
	return 0
}

// take reads one folded character, which comes from a part of the text.
func (s *scanner) take(c char, at Span) {
	switch c.class {
	case letter:
		if s.open != letter {
			s.begin(letter, at.Start)
		}
		s.add(c.r, at.End)
	case mark:
		if s.open != letter && s.open != unspaced {
			s.begin(letter, at.Start)
		}
		s.add(c.r, at.End)
		s.composes = true
	case accent:
		if s.open == letter && makesLetter(s.last, c.r) {
			s.take(char{c.r, mark}, at)
		}
		s.span.End = at.End
	case joiner:
		if s.open == letter &&
			(len(s.parts) == 0 ||
				(s.parts[len(s.parts)-1].inTerm < len(s.buf) && s.parts[len(s.parts)-1].End < at.Start)) {
			s.parts = append(s.parts, cut{len(s.buf), at})
		}
	case unspaced, symbol:
		if isFlag := s.open == symbol && isRegional(c.r) && isRegional(s.last) && len(s.buf) == 4; !isFlag {
			s.begin(c.class, at.Start)
		}
		s.add(c.r, at.End)
	case modifier:
		if s.open != symbol {
			s.take(char{c.r, symbol}, at)
		}
		s.span.End = at.End
	case tag:
		if s.open == symbol {
			s.add(c.r, at.End)
		}
	case trademark:
		s.end(false)
		s.trademarks = append(s.trademarks, term{string(c.r), at})
	default:
		s.end(c.class == apostrophe)
	}
}

// isRegional reports whether r is one of the two letters of a country's flag.
func isRegional(r rune) bool { return 0x1f1e6 <= r && r <= 0x1f1ff }

func (s *scanner) begin(c class, start int) {
	if s.open != separator || c != letter {
		s.end(false)
	}
	s.open = c
	s.span.Start = start
}

func (s *scanner) add(r rune, end int) {
	s.buf = utf8.AppendRune(s.buf, r)
	s.last = r
	s.span.End = end
}

// end ends the open term, if there is one. ties says that an apostrophe ends it.
func (s *scanner) end(ties bool) {
	if s.open != separator {
		w := term{s.text[s.span.Start:s.span.End], s.span}
		if s.composes || w.text != string(s.buf) { // most words need no copy
			w.text = s.compose(s.buf)
		}
		s.words = append(s.words, w)
		if s.open == letter {
			s.addParts(w)
			s.addNames(w)
			s.addElided(w)
		}
	}
	s.tied = ties && s.open == letter
	s.open = separator
	s.buf = s.buf[:0]
	s.parts = s.parts[:0]
	s.composes = false
}

func (s *scanner) compose(b []byte) string {
	if s.composes {
		b = norm.NFC.Bytes(b)
	}
	return string(b)
}

// addParts lets each part of a word with joiners find it.
func (s *scanner) addParts(w term) {
	if len(s.parts) == 0 {
		return
	}
	from := cut{0, Span{w.Start, w.Start}}
	for _, to := range append(s.parts, cut{len(s.buf), Span{w.End, w.End}}) {
		if from.inTerm < to.inTerm {
			s.aliases = append(s.aliases, term{s.compose(s.buf[from.inTerm:to.inTerm]), Span{from.Start, to.Start}})
		}
		from = to
	}
}

// maxElided bounds a word with apostrophes, in bytes. Each of its apostrophes makes one more term.
const maxElided = 48

// addElided lets a word with apostrophes be found without them.
func (s *scanner) addElided(w term) {
	if !s.tied || len(s.elided.text)+len(w.text) > maxElided {
		s.elided = w
		return
	}
	s.elided.text += w.text
	s.elided.End = w.End
	s.aliases = append(s.aliases, s.elided)
}

// addNames adds the word with the signs that touch it. Where a sign stands between two words, as in ASP.NET or
// issue#12, it may be mere punctuation: then the name finds the text, but a query does not demand it.
func (s *scanner) addNames(w term) {
	add := func(name term, beyond char) {
		if beyond.class == letter {
			s.aliases = append(s.aliases, name)
		} else {
			s.names = append(s.names, name)
		}
	}
	switch sign, end := s.charAfter(w.End); sign.r {
	case '+':
		if next, twice := s.charAfter(end); next.r == '+' {
			add(term{w.text + plus + plus, Span{w.Start, twice}}, char{})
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

// charAfter gives the character that begins at an offset, and its end.
func (s *scanner) charAfter(offset int) (char, int) {
	r, size := utf8.DecodeRuneInString(s.text[offset:])
	if keycapLen(s.text[offset:]) > 0 {
		return char{}, offset
	}
	return single(r), offset + size
}

// charBefore gives the character that ends at an offset, and its start.
func (s *scanner) charBefore(offset int) (char, int) {
	r, size := utf8.DecodeLastRuneInString(s.text[:offset])
	return single(r), offset - size
}

// single gives r as one character. Whatever belongs to a word counts as a letter, and … is no dot.
func single(r rune) char {
	if r == utf8.RuneError { // also the end of the text
		return char{}
	}
	switch chars := foldCached(r); {
	case chars[0].class == letter || chars[0].class == mark || chars[0].class == accent:
		return char{class: letter}
	case len(chars) == 1:
		return chars[0]
	}
	return char{}
}
