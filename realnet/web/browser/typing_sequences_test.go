//go:build slow || nightly

package browser

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"parley/internal/testing/tier"
)

var typingSeeds = flag.Uint64("typing-seeds", 20, "how many messages TestGeneratedTypingReachesTheReader writes")

// After a random sequence of keys and toolbar buttons, the reader sees exactly the typed words, with the intended
// styles, links and list numbers.
func TestGeneratedTypingReachesTheReader(t *testing.T) {
	tier.Nightly(t, "page")
	tier.Again(t, "firefox")
	c := startCluster(t, 1)
	bob := open(t, c.url).signUp("bob")
	ada := open(t, c.url).signUp("ada")
	ada.click("Formatting toolbar")
	for seed := range *typingSeeds {
		w := &typist{tab: ada, random: rand.New(rand.NewPCG(seed, 0)), seed: seed, lines: []*meantLine{{}}}
		w.typeWord()
		for range 14 {
			steps := []func(){w.typeWord, w.typeWord, w.typeWord, w.toggleStyle, w.toggleStyle, w.toggleStyle,
				w.toggleStyle, w.breakLine, w.breakLine, w.toggleMarker, w.formatSelection, w.addLink, w.writeCodeBlock}
			steps[w.random.IntN(len(steps))]()
		}
		draft := ada.markedDraft()
		ada.keys("\r")
		first := w.lines[0].words[0].text
		bob.sees(".body", first)
		if got, want := value[[]string](bob, shownWords, first), w.meantWords(); !slices.Equal(got, want) {
			t.Errorf("seed %d: %q\nwrote %q\n got %q\nwant %q", seed, w.steps, draft, got, want)
		}
		ada.hasDraft("")
	}
}

// No button loses text or throws, even in a draft with unbalanced markup and with any selection.
func TestToolbarKeepsAnyText(t *testing.T) {
	tier.Nightly(t, "page")
	tier.Again(t, "firefox")
	ada := open(t, startCluster(t, 1).url).signUp("ada")
	ada.click("Formatting toolbar")
	pieces := []string{"a", "bc", "日本", "😀", " ", " ", "\n", "*", "**", "_", "~", "`", "``", "```", "- ", "2. ", "> ",
		"# ", ",", "|", "[d](https://a.example)", "https://a.example/e", "\ufffc"}
	random := rand.New(rand.NewPCG(1, 0))
	var trials [][]any
	for range 600 {
		var draft []string
		for range 8 {
			draft = append(draft, pieces[random.IntN(len(pieces))])
		}
		start := random.IntN(len(draft) + 1)
		trials = append(trials, []any{draft, start, min(start+random.IntN(4), len(draft)), random.Uint32()})
	}
	lost := value[[]string](ada, `((input, buttons, words) => $[0].flatMap(([draft, start, end, n]) => {
		const button = buttons[n % buttons.length];
		input.value = draft.join('');
		input.setSelectionRange(draft.slice(0, start).join('').length, draft.slice(0, end).join('').length);
		button.click();
		return words(input.value) === words(draft.join('')) ? [] : [draft, start, end, button.ariaLabel, input.value].join(' / ');
	}))(all('#text')[0], all('.toolbar button:not([aria-label=Link])'), (text) => text.replace(/[-*_~\x60>.\d\s]/g, ''))`, trials)
	if len(lost) > 0 {
		t.Errorf("%d drafts changed, such as %q", len(lost), lost[:min(len(lost), 8)])
	}
}

// shownWords describes the words of a message in the notation of meantWords. Words that lack a space between them
// count as one. It omits the host that is shown after a link.
const shownWords = `((body) => {
	const walker = document.createTreeWalker(body, NodeFilter.SHOW_TEXT), nodes = [];
	while (walker.nextNode()) nodes.push(walker.currentNode);
	const text = all('.body > :is(p, blockquote), .body li, .body pre').filter((e) => body.contains(e)).map((e) => e.textContent);
	return text.join(' ').replaceAll(' (a.example)', '').match(/\S+/g).map((word) => {
		const parent = nodes.find((node) => node.data.includes(word))?.parentElement ?? body;
		const item = parent.closest('.body > ol > li');
		const block = item ? item.value : (parent.closest('.body :is(ul, blockquote, pre)')?.localName ?? '');
		const styles = ['b', 'i', 's', 'code'].filter((tag) => block !== 'pre' && parent.closest(tag));
		return [word, block, styles.join('+'), parent.closest('a')?.href ?? ''].join('|');
	});
})(all('.body').find((e) => e.textContent.includes($[0])))`

// typist writes one message, and records what it means to write.
type typist struct {
	tab    *tab
	random *rand.Rand
	seed   uint64
	steps  []string
	lines  []*meantLine
	style  styleSet // of the text that is typed next
	// touching is the word directly before the caret, or nil if there is a space between them.
	touching *meantWord
	// hasFormattedWord is set if the last step formatted that word.
	hasFormattedWord bool
}

type meantLine struct {
	block string // the element that contains the line, or "" for a paragraph
	words []*meantWord
}

type meantWord struct {
	text, url string
	style     styleSet
}

// styleSet has one bit for each of styleButtons.
type styleSet uint8

const codeStyle styleSet = 1 << 3

var (
	styleButtons  = []struct{ label, tag string }{{"Bold", "b"}, {"Italic", "i"}, {"Strikethrough", "s"}, {"Code", "code"}}
	markerButtons = []struct{ label, tag string }{{"Numbered list", "ol"}, {"Bulleted list", "ul"}, {"Block quote", "blockquote"}}
)

func (w *typist) meantWords() (list []string) {
	number := 0
	for _, line := range w.lines {
		block := line.block
		number++
		if block == "ol" {
			block = fmt.Sprint(number)
		} else {
			number = 0
		}
		for _, word := range line.words {
			var tags []string
			for i, button := range styleButtons {
				if word.style&(1<<i) != 0 {
					tags = append(tags, button.tag)
				}
			}
			list = append(list, strings.Join([]string{word.text, block, strings.Join(tags, "+"), word.url}, "|"))
		}
	}
	return list
}

func (w *typist) record(step string) {
	w.steps = append(w.steps, step)
	w.hasFormattedWord = false
}

func (w *typist) keys(text string) {
	w.record(text)
	w.tab.keys(text)
}

func (w *typist) press(label string) {
	w.record("<" + label + ">")
	w.tab.format(label)
}

func (w *typist) line() *meantLine { return w.lines[len(w.lines)-1] }

func (w *typist) startLine(block string) {
	w.lines = append(w.lines, &meantLine{block: block})
	w.style = 0
	w.touching = nil
}

// newWord types a space if one is needed, and sometimes if not. It returns the next word, which the caller enters.
func (w *typist) newWord() *meantWord {
	line := w.line()
	if w.touching != nil || (len(line.words) > 0 && w.random.IntN(4) == 0) {
		w.keys(" ")
	}
	w.touching = &meantWord{text: fmt.Sprintf("q%dx%dz", w.seed, len(w.steps)), style: w.style}
	line.words = append(line.words, w.touching)
	return w.touching
}

func (w *typist) typeWord() {
	w.keys(w.newWord().text)
	if w.random.IntN(2) == 0 {
		w.keys(" ")
		w.touching = nil
	}
}

// toggleStyle starts or ends a style. Directly after a word, a new style applies to that word too.
func (w *typist) toggleStyle() {
	i := w.random.IntN(len(styleButtons))
	bit := styleSet(1 << i)
	word := w.touching
	formatsWord := word != nil && word.style == w.style && (w.style&bit == 0 || w.hasFormattedWord)
	if formatsWord && bit == codeStyle && word.url != "" {
		return // code would show the link's markup
	}
	before := w.tab.markedDraft()
	w.press(styleButtons[i].label)
	w.style ^= bit
	if formatsWord {
		word.style ^= bit
		w.hasFormattedWord = true
	} else if strings.Count(w.tab.markedDraft(), " ") > strings.Count(before, " ") {
		w.touching = nil // the markup needed a space
	}
}

// breakLine starts the next item, ends a list at an empty item, or starts a line of a paragraph.
func (w *typist) breakLine() {
	w.record("<Shift+Enter>")
	w.tab.breakLine()
	block := w.line().block
	isItem := block == "ol" || block == "ul"
	if isItem && len(w.line().words) == 0 {
		w.lines = w.lines[:len(w.lines)-1]
		isItem = false
	}
	if !isItem {
		block = ""
	}
	w.startLine(block)
}

func (w *typist) toggleMarkerOf(line *meantLine) {
	button := markerButtons[w.random.IntN(len(markerButtons))]
	w.press(button.label)
	if line.block == button.tag {
		line.block = ""
	} else {
		line.block = button.tag
	}
}

func (w *typist) toggleMarker() {
	w.toggleMarkerOf(w.line())
	w.typeWord()
}

// fillLink fills in the link dialog, without a scheme.
func (w *typist) fillLink(word *meantWord) {
	address := fmt.Sprintf("a.example/%d", len(w.steps))
	w.press("Link")
	w.tab.submit("text", word.text, "url", address)
	w.tab.hasFocusOn("#text")
	word.url = "https://" + address
	word.style &^= codeStyle
}

func (w *typist) addLink() {
	w.fillLink(w.newWord())
	w.style &^= codeStyle
}

// formatSelection selects one or two earlier words, formats them, and returns to the end of the draft.
func (w *typist) formatSelection() {
	line := w.lines[w.random.IntN(len(w.lines))]
	if len(line.words) == 0 || line.block == "pre" {
		return
	}
	w.keys(kb.End)
	w.style = 0
	words := line.words[w.random.IntN(len(line.words)):]
	i := w.random.IntN(len(styleButtons) + 2)
	count := 1
	if i < len(styleButtons)-1 {
		count += w.random.IntN(min(2, len(words)))
	}
	words = words[:count]
	w.record("<select " + words[0].text + " to " + words[count-1].text + ">")
	w.tab.is(`((e) => e.setSelectionRange(e.value.indexOf($[0]), e.value.indexOf($[1]) + $[1].length))(all('#text')[0]), true`,
		words[0].text, words[count-1].text)
	switch bit := styleSet(1 << i); {
	case i == len(styleButtons):
		w.toggleMarkerOf(line)
	case i > len(styleButtons) || (bit == codeStyle && words[0].url != ""):
		w.fillLink(words[0])
	default:
		w.press(styleButtons[i].label)
		isOff := words[0].style&words[count-1].style&bit != 0
		for _, word := range words {
			word.style |= bit
			if isOff {
				word.style &^= bit
			}
		}
	}
	w.tab.is("((e) => e.setSelectionRange(e.value.length, e.value.length))(all('#text')[0]), true")
}

// writeCodeBlock writes two lines of code that look like markup, and leaves the block.
func (w *typist) writeCodeBlock() {
	w.press("Code block")
	w.startLine("pre")
	for _, form := range []string{"*q%dx%dz*\r", "_q%dx%dz_"} {
		text := fmt.Sprintf(form, w.seed, len(w.steps))
		w.line().words = append(w.line().words, &meantWord{text: strings.TrimSpace(text)})
		w.keys(text)
	}
	w.press("Code block")
	w.startLine("")
}
