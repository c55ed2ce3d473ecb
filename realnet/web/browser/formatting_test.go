//go:build slow || nightly

package browser

import (
	"fmt"
	"testing"

	"parley/core/chat"
	"parley/core/chat/texttest"
	"parley/internal/testing/tier"
)

// asSeen renders a text, and writes the elements as the table of examples does. It gives a label's whole address, of
// which the page shows the host.
const asSeen = `await (async () => {
	const body = (await import('/chat/text.js')).renderText($[0]), runs = [];
	await (await import('/chat/emoji.js')).loadEmoji();
	const add = (letters, text) => (runs.at(-1)?.[0] === letters ? runs.at(-1)[1] += text : runs.push([letters, text]));
	const inline = (node, letters) => {
		const ordered = (more) => [...'biscan'].filter((c) => (letters + more).includes(c)).join('');
		if (node.data) return add(ordered(''), node.data);
		if (node.lastChild?.localName === 'small') {
			const {title, href, host, text} = node.firstChild;
			add(ordered(''), text + ' (');
			add(ordered('a'), href === new URL(title).href && node.lastChild.textContent === '(' + (host || title) + ')' ? title : 'another place');
			return add(ordered(''), ')');
		}
		const letter = node.matches('[data-name]') ? 'n' : {bdi: '', b: 'b', i: 'i', s: 's', code: 'c', a: 'a', span: '', p: '', li: '', blockquote: ''}[node.localName] ?? 'unknown';
		node.childNodes.forEach((child) => inline(child, letters + letter));
	};
	const seen = (node) => (runs.length = 0, inline(node, ''), runs.map(([letters, text]) => (letters ? '⟦' + letters + ' ' + text + '⟧' : text)).join(''));
	return [...body.querySelectorAll('p, blockquote, pre, li')].map((block) => {
		if (block.matches('li')) return '  '.repeat(block.className.at(-1)) + (block.matches('ol > *') ? block.value + '. ' : '• ') + seen(block);
		if (block.matches('pre')) return (block.dataset.language?.replace(/.+/, '  $&\n') ?? '') + block.textContent.replace(/.+/g, '  ⟦c $&⟧');
		return block.matches('p') ? seen(block) : seen(block).replace(/^/gm, '│ ');
	}).join('\n');
})()`

// The page shows the examples as the table says. It fetches the emoji when a text needs them, and names lead to their
// rooms and people.
func TestPageShowsExamples(t *testing.T) {
	tier.Nightly(t, "page")
	ada, bob := withSecret(t, startCluster(t, 1))
	const fetched = "performance.getEntriesByType('resource').filter((e) => e.name.endsWith('/emoji.json')).length"
	ada.until("performance.setResourceTimingBufferSize(10000), true") // the page's own files nearly fill the usual 250
	bob.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#open"}})
	bob.say("#secret", "at 12:30:45 in #open")
	ada.sees(".named", "#open")
	ada.is(fetched + " === 0")
	bob.say("#open", "`@ada` :tada: :+1: @bob")
	ada.click("#open")
	ada.sees(".body", "@ada 🎉 👍")
	ada.until(fetched + " > 0")
	ada.is(fetched + " === 1 && !all('.mentioned').length")
	ada.until("(await import('/chat/people.js')).personOf('bob')")
	ada.is("all('.body')[0].innerText === '@ada 🎉 👍 @bob'") // as it is copied
	ada.click("@bob")
	ada.sees(".profile", "bob")
	ada.is("await import('/chat/text.js').then(({renderText}) => [2000, 2001].map((n) => renderText('@a '.repeat(n)).querySelectorAll('a').length).join() === '2000,0')")
	for _, e := range texttest.All {
		if got := value[string](ada, asSeen, e.Typed); got != e.Want() {
			t.Errorf("%q\n got %q\nwant %q", e.Typed, got, e.Want())
		}
	}
}

// The page's time to make the elements of a text, for each byte, is the same for both sizes.
func BenchmarkHardTexts(b *testing.B) {
	ada := open(b, startCluster(b, 1).url)
	ada.sees("h1", "Create")
	for name, small := range texttest.PathologicalTexts(16 << 10) {
		for _, text := range []string{small, texttest.PathologicalTexts(64 << 10)[name]} {
			ms := value[float64](ada, `await import('/chat/text.js').then(({renderText}) => Math.min(...[1, 2, 3].map(() => {
				const begin = performance.now();
				renderText($[0]);
				return performance.now() - begin;
			})))`, text)
			b.ReportMetric(ms, fmt.Sprintf("ms/%s-%dKiB", name, (len(text)+512)>>10))
		}
	}
}
