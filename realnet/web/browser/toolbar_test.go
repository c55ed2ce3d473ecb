//go:build slow || nightly

package browser

import (
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"parley/internal/testing/tier"
)

// Each button of the toolbar formats the selection. The toolbar works by keyboard, is in every composer, and stays
// open after a reload.
func TestFormattingToolbar(t *testing.T) {
	tier.Nightly(t, "page")
	_, ada := startTeam(t, 1)
	ada.click("Formatting toolbar")
	for label, want := range map[string]string{
		"Bold": "*word*", "Italic": "_word_", "Strikethrough": "~word~", "Numbered list": "1. word",
		"Bulleted list": "- word", "Block quote": "> word", "Code": "`word`", "Code block": "```\nword\n```",
	} {
		ada.write("#text", "word")
		ada.until("all('#text')[0].select(), true")
		ada.format(label)
		ada.hasDraft(want)
		ada.hasFocusOn("#text")
	}
	ada.write("#text", "word")
	ada.keys("\t" + kb.ArrowRight + "\r")
	ada.hasDraft("_word_")
	ada.keys("\r")
	ada.act("word", "Reply in thread")
	ada.until("all('.toolbar').length === 2")
	ada.keys("a reply")
	ada.look("toolbar")
	for _, width := range []int64{1920, 1366, 1340, 1310, 1280, 1250, 1220, 1190, 1160, 1100, 1024, 900, 720, 360} {
		ada.do(chromedp.EmulateViewport(width, 650))
		ada.sees("#thread .check .name", "Also send to #general")
		// The label is not cut off. Some fonts overflow their line by a pixel or two.
		ada.is("all('#thread .check .name').every((e) => e.scrollWidth <= e.clientWidth && e.scrollHeight < e.clientHeight + 4)")
		// A composer's buttons wrap together.
		ada.is(`all('.formats').every((first) => all('.send-later').every((last) =>
			last.form !== first.form || Math.abs(last.offsetTop - first.offsetTop) < 8))`)
	}
	ada.do(chromedp.Reload())
	ada.until("all('.toolbar').length === 2")
	ada.click("Formatting toolbar")
	ada.seesNo(".toolbar")
}

// After any sequence of up to four style buttons, the selected word has exactly the styles that were pressed an odd
// number of times, and no stray delimiter.
func TestStyleButtonsInAnyOrder(t *testing.T) {
	tier.Nightly(t, "page")
	tier.Again(t, "firefox")
	ada := open(t, startCluster(t, 1).url).signUp("ada")
	ada.click("Formatting toolbar")
	wrong := value[[]string](ada, `(({ parse }, input, bits) => {
		const extend = (all) => all.flatMap((labels) => Object.keys(bits).map((label) => [...labels, label]));
		return extend(extend(extend(extend([[]])))).flatMap((labels) => {
			input.value = 'one word here';
			input.setSelectionRange(4, 8);
			let want = 0;
			return labels.flatMap((label, i) => {
				document.querySelector('.toolbar [aria-label="' + label + '"]').click();
				want ^= bits[label];
				const spans = parse(input.value).flatMap((line) => line.spans);
				const word = spans.find((span) => span.text.includes('word'));
				const isRight = spans.map((span) => span.text).join('') === 'one word here' &&
					word.style + 8 * (word.kind === 'code') === want;
				return isRight ? [] : labels.slice(0, i + 1) + ': ' + input.value;
			});
		});
	})(await importFile('chat/markup.js'), all('#text')[0], { Bold: 1, Italic: 2, Strikethrough: 4, Code: 8 })`)
	if len(wrong) > 0 {
		t.Errorf("%d wrong results, such as %q", len(wrong), wrong[:min(len(wrong), 8)])
	}
}

// pressEnterWith presses Enter while it holds "Shift" or "Control".
func (p *tab) pressEnterWith(modifier string) {
	p.t.Helper()
	if w, isFirefox := p.window.(firefoxWindow); isFirefox {
		held := map[string]string{"Shift": "\uE008", "Control": "\uE009"}[modifier]
		actions := keyActions('\r')
		actions[0]["actions"] = slices.Concat([]object{{"type": "keyDown", "value": held}},
			actions[0]["actions"].([]object), []object{{"type": "keyUp", "value": held}})
		check(p.t, w.call("input.performActions", object{"context": w.id, "actions": actions}, nil))
		return
	}
	devtools(p, input.DispatchKeyEvent,
		`{"type":"keyDown","key":"Enter","text":"\r","windowsVirtualKeyCode":13,"modifiers":%d}`,
		map[string]int{"Shift": 8, "Control": 2}[modifier])
}

func (p *tab) breakLine() {
	p.t.Helper()
	p.pressEnterWith("Shift")
}

// format presses a button of the toolbar.
func (p *tab) format(label string) {
	p.t.Helper()
	p.clickAmong(".toolbar button", label)
}

// setDraft replaces the draft. In the text, ‹ and › mark the selection, or ‸ the caret.
func (p *tab) setDraft(marked string) {
	p.t.Helper()
	p.is(`((input, text) => {
		input.focus();
		input.value = text.replace(/[‹›]/g, '');
		input.dispatchEvent(new Event('input'));
		return input.setSelectionRange(text.indexOf('‹'), text.indexOf('›') - 1), true;
	})(all('#text')[0], $[0].replace('‸', '‹›'))`, marked)
}

// markedDraft returns the draft in the notation of setDraft.
func (p *tab) markedDraft() string {
	p.t.Helper()
	return value[string](p, `(({ value, selectionStart: start, selectionEnd: end }) =>
		(value.slice(0, start) + '‹' + value.slice(start, end) + '›' + value.slice(end)).replace('‹›', '‸'))(all('#text')[0])`)
}

// Each command leaves valid markup and a useful selection, wherever the caret is. A step is a button of the toolbar,
// "⏎" for a new line, or else text to type.
func TestFormattingCommandsInContext(t *testing.T) {
	tier.Nightly(t, "page")
	tier.Again(t, "firefox")
	ada := open(t, startCluster(t, 1).url).signUp("ada")
	ada.click("Formatting toolbar")
	buttons := value[[]string](ada, "all('.toolbar button').map((e) => e.ariaLabel)")
	for _, c := range []struct{ before, steps, want string }{
		{"hello‸", "Bold, you", "*hello you‸*"},
		{"hello ‸", "Bold, you", "hello  *you‸*"},
		{"hi,‸", "Bold,x", "hi, *x‸*"},
		{"‸", "Bold,a ,Italic,b,Bold, c", "*a _b* c‸_"},
		{"a ‸", "Bold,Italic,Bold,Italic", "a ‸"},
		{"*a ‹b› c*", "Bold", "*a* ‹b› *c*"},
		{"*a ‹b* c›", "Bold", "*a ‹b c›*"},
		{"an e-‹mail›", "Bold", "an *‹e-mail›*"},
		{"[the ‹plan›](https://a.example)", "Bold", "*‹[the plan](https://a.example)›*"},
		{"‹# a\n- b\n> c›", "Italic", "# _‹a_\n- _b_\n> _c›_"},
		{"*a‸ b*", "⏎", "*a*\n‸ *b*"},
		{"‸", "Code,x ,⏎,y", "`x` \ny‸"},
		{"f(‹*args*›)", "Code", "f(`‹*args*›`)"},
		{"`a ‹b› c`", "Code", "`a` ‹b› `c`"},
		{"see ‸", "Code block,x,Code block,y", "see \n```\nx\n```\ny‸"},
		{"‹a\nb›", "Code block,Code block", "‹a\nb›"},
		{"- ‸", "Code block", "```\n‸\n```"},
		{"```\n‹a›\n```", "Bold,Link,Bulleted list", "```\n‹a›\n```"},
		{"1. a\nb‸c\n1. d", "Numbered list", "1. a\n2. b‸c\n3. d"},
		{"1. a\n2. ‸b\n3. c", "Numbered list", "1. a\n‸b\n1. c"},
		{"‹a\n\nb›", "Numbered list", "1. ‹a\n\n2. b›"},
		{"- a\n  - b‸", "Numbered list", "- a\n  1. b‸"},
		{"1. ‸a\n2. b", "⏎", "1. \n2. ‸a\n3. b"},
		{"1. a‸\n2. b", "⏎,⏎,x", "1. a\nx‸\n1. b"},
		{"3. Mai‸\n17. Juni", "⏎", "3. Mai\n4. ‸\n17. Juni"},
		{"3. Mai‸\n17. Juni", "⏎,⏎", "3. Mai\n‸\n17. Juni"},
		{"a‸\n17. Juni", "Numbered list", "1. a‸\n17. Juni"},
		{"- a‸", "Block quote,Block quote", "a‸"},
	} {
		ada.setDraft(c.before)
		for step := range strings.SplitSeq(c.steps, ",") {
			switch {
			case slices.Contains(buttons, step):
				ada.format(step)
			case step == "⏎":
				ada.breakLine()
			default:
				ada.keys(step)
			}
		}
		if got := ada.markedDraft(); got != c.want {
			t.Errorf("%q after %s is %q, want %q", c.before, c.steps, got, c.want)
		}
	}

	ada.setDraft("```\n‸")
	ada.format("Italic")
	ada.sees("#toast", "does not apply in a code block")
	ada.setDraft("‹[a](https://a.example) and [b](https://b.example)›")
	ada.format("Link")
	ada.sees("#toast", "Select one link at a time.")
	ada.setDraft("*[the pl‸an](https://a.example)* now")
	ada.format("Link")
	ada.hasValue("text", "the plan")
	ada.lookInChromium("link-edit")
	ada.submit("url", "b.example")
	ada.hasDraft("*[the plan](https://b.example)* now")
}

// An open style stays valid when a line is pasted into it, and when the user leaves it by keyboard.
func TestOpenStyleStaysValid(t *testing.T) {
	tier.Nightly(t, "page")
	_, ada := startTeam(t, 1)
	ada.click("Formatting toolbar")
	start := func(style string) {
		ada.setDraft("‸")
		ada.format(style)
		ada.keys("world ")
	}
	for style, want := range map[string]string{"Bold": "*world - map*", "Code": "`world - map`"} {
		start(style)
		ada.until(pasteInto, "#text", "- map\r\n")
		ada.hasDraft(want)
	}

	start("Bold")
	ada.tabTo("Schedule for later")
	ada.keys("\r")
	ada.click("Close")
	ada.hasDraft("*world* ")

	start("Bold")
	ada.openSwitcher()
	ada.click("Close")
	ada.hasDraft("*world* ")
}

// What is typed key by key, with the toolbar's help, reaches the reader as it was meant.
func TestTypedFormattingReachesTheReader(t *testing.T) {
	tier.Nightly(t, "page")
	tier.Again(t, "firefox")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := open(t, c.url).signUp("bob")
	ada.click("Formatting toolbar")

	ada.keys("- milk")
	ada.breakLine()
	ada.keys("eggs")
	ada.breakLine()
	ada.breakLine()
	ada.keys("Thanks\r")
	bob.sees(".body", "Thanks")
	bob.hasTexts(".body li", "milk,eggs")

	ada.write("#text", "1. a\n2. c\n   1. x\n3. d\n\n3. other")
	ada.is("all('#text')[0].setSelectionRange(4, 4), true")
	ada.breakLine()
	ada.keys("b")
	ada.hasDraft("1. a\n2. b\n3. c\n   1. x\n4. d\n\n3. other")

	ada.write("#text", "hello ")
	ada.format("Bold")
	ada.keys("big world \r")
	bob.hasTexts(".body b", "big world")

	ada.keys("See the plan")
	ada.is("all('#text')[0].setSelectionRange(8, 12), true")
	ada.format("Link")
	ada.keys("not a link\r")
	ada.sees(".error", "Enter a web address")
	ada.lookInChromium("link")
	ada.submit("url", "a.example/plan_(2)")
	ada.hasFocusOn("#text")
	ada.keys(" before Friday\r")
	bob.sees(".body", " before Friday")
	bob.sees(`.body a[href="https://a.example/plan_%282%29"]`, "plan")

	ada.write("#text", "```\n@bob takes *args* only")
	ada.pressEnterWith("Control")
	bob.sees(".body pre", "@bob takes *args* only")
	bob.seesNo(".mentioned")
}
