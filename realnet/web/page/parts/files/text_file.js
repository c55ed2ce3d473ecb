// Shows a text attachment inline below its card. The content becomes text nodes, so HTML, SVG and Markdown are
// displayed as source.

/** @import { Child } from '../../lib/dom.js' */
import { button, el, fill, icon } from '../../lib/dom.js';
import { size } from '../../lib/numbers.js';
import { renderColours } from './ansi.js';
import { ENCODINGS, guessEncoding } from './encoding.js';
import { readBeginning } from './source.js';

const MAX_BYTES = 256 << 10;

// Servers detect only image, audio and video types. The file extension therefore decides whether a text preview is
// offered, and the content is checked when it opens.
const ENDINGS = [
  'txt text log out err md markdown rst adoc org tex bib csv tsv json jsonl ndjson ipynb xml svg htm html xhtml css scss',
  'yaml yml toml ini cfg conf config env properties lock mod sum service tf hcl nix proto graphql sql diff patch',
  'sh bash zsh fish bat cmd ps1 mk cmake gradle c h cc cpp hpp cs go rs zig java kt scala swift m dart py rb php pl lua r',
  'js mjs cjs jsx ts tsx vue svelte ex exs erl hs ml clj el vim pem crt pub asc eml ics vcf srt vtt po example',
].flatMap((line) => line.split(' '));

/**
 * mayBeText reports whether a file's name suggests text. That includes names such as Makefile, .profile and app.log.1.
 * @param {Received.File} f
 */
export function mayBeText({ name, type }) {
  const ending = name.replace(/\.[\d-]+$/, '').match(/.\.([^.]+)$/)?.[1];
  return !type.startsWith('image/') && (!ending || ENDINGS.includes(ending.toLowerCase()));
}

/**
 * certainEncoding returns the encoding if the bytes identify it unambiguously, and otherwise an empty string.
 * @param {Uint8Array} bytes
 */
function certainEncoding(bytes) {
  const marked = { '255,254': 'utf-16le', '254,255': 'utf-16be', '239,187': 'utf-8' }[bytes.slice(0, 2).join()];
  if (marked) return marked;
  const text = new TextDecoder().decode(bytes, { stream: bytes.length === MAX_BYTES });
  if (text.includes('\x1b$B')) return 'iso-2022-jp';
  // Tolerate a few invalid sequences, as in a corrupt log. Other encodings form valid UTF-8 only by chance.
  const [valid, invalid] = [/[\x80-\ufffc]/g, /\ufffd/g].map((pattern) => text.match(pattern)?.length ?? 0);
  return valid >= 3 * invalid ? 'utf-8' : '';
}

/**
 * renderChoice renders a menu in which the user can correct a guessed encoding.
 * @param {string} guess
 * @param {(encoding: string) => unknown} show
 */
function renderChoice(guess, show) {
  const options = Object.entries(ENCODINGS).map(([value, [name]]) => el('option', { value }, `${name} (${value})`));
  const select = el(
    'select',
    { onchange: () => show(select.value) },
    options,
    el('option', { value: 'utf-8' }, 'UTF-8'),
  );
  select.value = guess;
  return el('small', el('label', 'If the text looks wrong, choose another encoding: ', select));
}

/** @param {Received.File} f */
async function renderContent(f) {
  const isCut = f.size > MAX_BYTES;
  const bytes = await readBeginning(f, MAX_BYTES);
  const certain = certainEncoding(bytes);
  if (!certain.startsWith('utf-16') && bytes.includes(0))
    return el('div.file-text', el('small', 'This is not a text file. You can download it instead.'));
  const lines = el('pre');
  const show = (/** @type {string} */ encoding) =>
    fill(lines, renderColours(new TextDecoder(encoding).decode(bytes, { stream: isCut }).replace(/\r\n?/g, '\n')));
  const encoding = certain || guessEncoding(bytes, navigator.languages);
  const content = el(
    'div.file-text',
    el('section', { tabIndex: 0 }, show(encoding)),
    !certain && renderChoice(encoding, show),
    isCut && el('small', `Showing the first ${size(MAX_BYTES)} of ${size(f.size)}. Download the file to see the rest.`),
  );
  // Stop propagation, because the arrow keys would select another message and a tap would open the action sheet.
  content.onkeydown = (event) => void (/^Arrow/.test(event.key) && !event.altKey && event.stopPropagation());
  content.onclick = (event) => event.stopPropagation();
  return content;
}

/**
 * renderTextFile renders a card that expands to show a text file.
 * @param {Received.File} f
 * @param {Child} words
 * @param {Child} download
 */
export function renderTextFile(f, words, download) {
  const toggle = button([el('span.unseen', 'Show '), words, icon('m5 8 5 5 5-5')], openOrClose, '.file');
  const card = el('div.text-card', toggle, download);
  async function openOrClose() {
    const content = card.nextElementSibling;
    if (content) content.remove();
    else card.after(await renderContent(f));
    toggle.ariaExpanded = `${!content}`;
    // Scroll the card into view after the next frame, because a timeline that auto-scrolls to its end may have pushed
    // it off the screen by then.
    requestAnimationFrame(() => setTimeout(() => card.parentElement?.scrollIntoView({ block: 'nearest' })));
  }
  toggle.ariaExpanded = 'false';
  return card;
}
