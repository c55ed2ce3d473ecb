package words

// A forgiving search finds the forms of a word. The index has words as they are written, so the query is widened
// instead: a word's ending is exchanged for each other ending of a language, and that language's Snowball stemmer says
// which results are the same word.

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/blevesearch/snowballstem"
)

// language has what is needed to guess and to check the forms of a word.
type language struct {
	script  *unicode.RangeTable
	stemmer func(*snowballstem.Env) bool
	endings []ending                   // the first is the empty one
	more    func(word string) []string // if set, it gives the forms that the stemmer does not know

	// notInEnglish keeps its forms out of English texts. To the German stemmer, "note" is a form of "not".
	notInEnglish bool
}

// ending is kept twice, because stemmers need accents, and terms have none.
type ending struct{ spelled, folded string }

func endingsOf(list string) []ending {
	endings := []ending{{}}
	for spelled := range strings.FieldsSeq(list) {
		endings = append(endings, ending{spelled, Terms(spelled)})
	}
	return endings
}

// minRoot is how many letters a word keeps without its ending, as "us" in "using".
const minRoot = 2

// forms lists the other forms of a folded word, as far as mayExist lets them pass. It is asked first,
// because stemming is slower.
func (l *language) forms(word string, mayExist func(term string) bool) (forms []string) {
	if l.more != nil {
		forms = slices.DeleteFunc(l.more(word), func(form string) bool { return !mayExist(form) })
	}
	for _, own := range l.endings {
		root, fits := strings.CutSuffix(word, own.folded)
		if !fits || utf8.RuneCountInString(root) < minRoot {
			continue
		}
		stem := l.stem(root + own.spelled)
		for _, root := range spellingsOf(root) {
			for _, e := range l.endings {
				if form := root + e.folded; mayExist(form) && l.stem(root+e.spelled) == stem {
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

// spellingsOf gives a root with a single and with a doubled last consonant: "run" and "runn".
func spellingsOf(root string) []string {
	last := root[len(root)-1:]
	switch {
	case !strings.Contains("bdfglmnprst", last):
		return []string{root}
	case strings.HasSuffix(root, last+last):
		return []string{root, root[:len(root)-1]}
	}
	return []string{root, root + last}
}

// ExcludingForms makes each excluded word match its forms instead of acting as a prefix, unless it ends in *.
func (q Query) ExcludingForms() Query {
	q.excluded = slices.Clone(q.excluded)
	for i := range q.excluded {
		if p := &q.excluded[i]; !p.starred {
			p.prefix = false
			p.names = slices.Clone(p.names)
			for j := range p.names {
				p.names[j].prefix = false
			}
		}
	}
	return q
}

// WithForms lets the words of a forgiving query find their other forms. mayExist spares the query the terms that no
// text has. Excluded words get forms only after ExcludingForms.
func (q Query) WithForms(mayExist func(term string) bool) Query {
	q.phrases = slices.Clone(q.phrases)
	for i := range q.phrases {
		if p := &q.phrases[i]; p.inflects {
			p.addForms(mayExist)
		}
	}
	q.excluded = slices.Clone(q.excluded)
	for i := range q.excluded {
		if p := &q.excluded[i]; p.inflects && !p.prefix {
			p.addForms(mayExist)
		}
	}
	q.english = slices.DeleteFunc(slices.Clone(englishWords), func(word string) bool { return !mayExist(word) })
	return q
}

func (p *phrase) addForms(mayExist func(term string) bool) {
	first := p.words[:len(p.words)-1]
	word := p.words[len(first)]
	var added []string
	isNew := func(form string) bool {
		isFound := form == word || (p.prefix && strings.HasPrefix(form, word))
		return !isFound && mayExist(form) && hasLongerForms(form) && !slices.Contains(added, form)
	}
	for _, l := range languages() {
		if strings.ContainsFunc(word, func(r rune) bool { return !unicode.Is(l.script, r) }) {
			continue
		}
		for _, form := range l.forms(word, isNew) {
			if slices.Contains(added, form) {
				continue
			}
			added = append(added, form)
			other := phrase{words: append(slices.Clone(first), form)}
			if l.notInEnglish {
				p.foreign = append(slices.Clip(p.foreign), other)
			} else {
				p.others = append(slices.Clip(p.others), other)
			}
		}
	}
}
