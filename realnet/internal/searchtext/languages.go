package searchtext

import (
	"strings"
	"sync"
	"unicode"

	"github.com/blevesearch/snowballstem/english"
	"github.com/blevesearch/snowballstem/french"
	"github.com/blevesearch/snowballstem/german"
	"github.com/blevesearch/snowballstem/russian"
	"github.com/blevesearch/snowballstem/spanish"
)

// languages returns the languages whose inflections search supports. English comes first, so that a form that it shares
// with another language matches in all messages. Superfluous suffixes are harmless, because the stemmer verifies every
// candidate.
var languages = sync.OnceValue(func() []language {
	return []language{
		{script: unicode.Latin, stemmer: english.Stem, suffixes: parseSuffixes(englishEndings)},
		{script: unicode.Latin, stemmer: german.Stem, suffixes: parseSuffixes(germanEndings), notInEnglish: true,
			extraForms: germanVerbForms},
		{script: unicode.Latin, stemmer: french.Stem, suffixes: parseSuffixes(frenchEndings), notInEnglish: true},
		{script: unicode.Latin, stemmer: spanish.Stem, suffixes: parseSuffixes(spanishEndings), notInEnglish: true},
		{script: unicode.Cyrillic, stemmer: russian.Stem,
			suffixes: parseSuffixes(russianEndings + russianVerbEndings + withReflexiveSuffix(russianVerbEndings))},
	}
})

// englishWords identify a message as English. They are common in English and rare in the other supported languages.
var englishWords = strings.Fields("the to and of is for that you we this with not are have can them off from what just")

const (
	englishEndings = `s e es ed ing ings y ys ie ies ied ying ly ment ments ion ions ation ations`

	germanEndings = `e s em en er es ern ens st ste stem sten ster stes est este esten ere eren erer eres end ende enden ung ungen`

	frenchEndings = `s e es al ale ales aux x eux euse euses if ifs ive ives er ers ère ères é ée és ées ez iez ions ais ait aient ant
		ante ants antes èrent erai eras era erons erez eront erais erait erions eriez eraient
		ir i ie is ies it issons issez issent issait issaient issant irai ira irons iront irait ation ations ement ements`

	spanishEndings = `s o a e os as es ar er ir an en amos emos imos áis éis ís é í ó ió aste iste aron ieron aba abas aban ábamos
		ía ías ían íamos ado ada ados adas ido ida idos idas ando iendo aré ará arás arán aremos aría arían eré erá erán eremos ería
		iré irá irán iremos iría ara aran iera ieran arse erse irse ación aciones amiento amientos`

	russianEndings = `а я о е ы и у ю ь й ом ем ой ей ою ею ам ям ах ях ов ев ами ями ью ье ья ьи ьев ьям ьях ьями
		ия ие ии ию ий ией ием иям иях иями ый ая яя ое ее ые ого его ому ему ым им ую юю ых их ыми ими `

	russianVerbEndings = `ть ти л ла ло ли ю у ешь ет ем ете ут ют ишь ит им ите ат ят й йте и ить ил ила ило или ыть ыл ыла ыло ыли
		уй уйте ую ует уют н на но ны ен ена ено ены нный нная нное нные `
)

// germanVerbForms conjugates word if it could be the infinitive of a regular verb. The Snowball stemmer doesn't strip a
// verb's -t ending.
func germanVerbForms(word string) (forms []string) {
	root, isInfinitive := strings.CutSuffix(word, "en")
	if !isInfinitive || !allowsPrefixMatch(root) {
		return nil
	}
	if strings.HasSuffix(root, "t") || strings.HasSuffix(root, "d") {
		root += "e"
	}
	return []string{root + "t", root + "te", root + "ten", root + "test", "ge" + root + "t"}
}

// withReflexiveSuffix appends the reflexive suffix to each Russian verb ending in a space-separated list.
func withReflexiveSuffix(endings string) (list string) {
	for e := range strings.FieldsSeq(endings) {
		suffix := "ся "
		if strings.TrimRight(e, "аеиоуюя") != e {
			suffix = "сь "
		}
		list += e + suffix
	}
	return list
}
