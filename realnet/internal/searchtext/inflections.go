package searchtext

// A forgiving search also finds the inflected forms of a word. The index stores unstemmed words, so the query is
// expanded instead: the word's suffix is replaced with every other suffix of a language, and the language's Snowball
// stemmer determines which of the candidates have the same stem.

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/blevesearch/snowballstem"
)

// language holds the rules for generating and verifying the inflected forms of a word in one language.
type language struct {
	script     *unicode.RangeTable
	stemmer    func(*snowballstem.Env) bool
	suffixes   []suffix                   // the first is the empty suffix
	extraForms func(word string) []string // optional; returns forms that the stemmer doesn't recognise

	// notInEnglish prevents this language's forms from matching English messages. The German stemmer, for example,
	// treats "note" as a form of "not".
	notInEnglish bool
}

// suffix is an inflectional ending. It is stored in two spellings, because stemmers need accents and index terms have
// none.
type suffix struct{ accented, folded string }

func parseSuffixes(list string) []suffix {
	endings := []suffix{{}}
	for spelled := range strings.FieldsSeq(list) {
		endings = append(endings, suffix{spelled, Terms(spelled)})
	}
	return endings
}

// minRootLetters is the minimum length of a word without its suffix, such as "us" in "using".
const minRootLetters = 2

// inflectedForms returns the inflected forms of a folded word that mayExist accepts. mayExist is called before the
// stemmer, which is slower.
func (l *language) inflectedForms(word string, mayExist func(term string) bool) (forms []string) {
	if l.extraForms != nil {
		forms = slices.DeleteFunc(l.extraForms(word), func(form string) bool { return !mayExist(form) })
	}
	for _, own := range l.suffixes {
		root, fits := strings.CutSuffix(word, own.folded)
		if !fits || utf8.RuneCountInString(root) < minRootLetters {
			continue
		}
		stem := l.stem(root + own.accented)
		for _, root := range rootSpellings(root) {
			for _, e := range l.suffixes {
				if form := root + e.folded; mayExist(form) && l.stem(root+e.accented) == stem {
					forms = append(forms, form)
				}
			}
		}
	}
	return forms
}

func (l *language) stem(word string) string {
	env := snowballstem.NewEnv(word)
	l.stemmer(env)
	return Terms(env.Current())
}

// rootSpellings returns root with its final consonant both single and doubled, such as "run" and "runn".
func rootSpellings(root string) []string {
	last := root[len(root)-1:]
	switch {
	case !strings.Contains("bdfglmnprst", last):
		return []string{root}
	case strings.HasSuffix(root, last+last):
		return []string{root, root[:len(root)-1]}
	}
	return []string{root, root + last}
}

// ExcludingInflections makes each excluded word (-word) match its inflected forms instead of acting as a prefix, unless
// it ends in *.
func (q Query) ExcludingInflections() Query {
	q.excluded = slices.Clone(q.excluded)
	for i := range q.excluded {
		if p := &q.excluded[i]; !p.hasWildcard {
			p.isPrefix = false
			p.signedWords = slices.Clone(p.signedWords)
			for j := range p.signedWords {
				p.signedWords[j].isPrefix = false
			}
		}
	}
	return q
}

// WithInflections expands the words of a forgiving query with their inflected forms. It omits the forms for which
// mayExist reports that no message contains them. Excluded words are expanded only after a call to
// ExcludingInflections.
func (q Query) WithInflections(mayExist func(term string) bool) Query {
	q.phrases = slices.Clone(q.phrases)
	for i := range q.phrases {
		if p := &q.phrases[i]; p.matchesInflections {
			p.addInflections(mayExist)
		}
	}
	q.excluded = slices.Clone(q.excluded)
	for i := range q.excluded {
		if p := &q.excluded[i]; p.matchesInflections && !p.isPrefix {
			p.addInflections(mayExist)
		}
	}
	q.englishMarkers = slices.DeleteFunc(slices.Clone(englishWords), func(word string) bool { return !mayExist(word) })
	return q
}

func (p *phrase) addInflections(mayExist func(term string) bool) {
	first := p.words[:len(p.words)-1]
	word := p.words[len(first)]
	var added []string
	isNew := func(form string) bool {
		isFound := form == word || (p.isPrefix && strings.HasPrefix(form, word))
		return !isFound && mayExist(form) && allowsPrefixMatch(form) && !slices.Contains(added, form)
	}
	for _, l := range languages() {
		if strings.ContainsFunc(word, func(r rune) bool { return !unicode.Is(l.script, r) }) {
			continue
		}
		for _, form := range l.inflectedForms(word, isNew) {
			if slices.Contains(added, form) {
				continue
			}
			added = append(added, form)
			other := phrase{words: append(slices.Clone(first), form)}
			if l.notInEnglish {
				p.nonEnglishForms = append(slices.Clip(p.nonEnglishForms), other)
			} else {
				p.alternatives = append(slices.Clip(p.alternatives), other)
			}
		}
	}
}
