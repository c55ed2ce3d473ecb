// Shows a text attachment inline below its card. The content becomes text nodes, so HTML, SVG and Markdown are
// displayed as source.

/** @import { Child } from '../../lib/dom.js' */
import { button, el, fill, icon } from '../../lib/dom.js';
import { size } from '../../lib/numbers.js';
import { renderColours } from './ansi.js';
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

// The encodings in the menu, with their display names. The first is the default.
const ENCODINGS = {
  'utf-8': 'Unicode',
  'windows-1252': 'Western',
  'windows-1250': 'Central European',
  'windows-1254': 'Turkish',
  'windows-1257': 'Baltic',
  'windows-1251': 'Cyrillic',
  'koi8-u': 'Cyrillic',
  ibm866: 'Cyrillic',
  'windows-1253': 'Greek',
  'windows-1255': 'Hebrew',
  'windows-1256': 'Arabic',
  'windows-874': 'Thai',
  'euc-kr': 'Korean',
  gbk: 'Simplified Chinese',
  big5: 'Traditional Chinese',
  shift_jis: 'Japanese',
  'euc-jp': 'Japanese',
  'iso-2022-jp': 'Japanese',
};

/**
 * renderChoice renders a menu in which the user can choose the encoding.
 * @param {(encoding: string) => unknown} show
 */
function renderChoice(show) {
  const options = Object.entries(ENCODINGS).map(([value, name]) => el('option', { value }, `${name} (${value})`));
  const select = el('select', { onchange: () => show(select.value) }, options);
  return el('small', el('label', 'This file is not UTF-8. Choose its encoding: ', select));
}

/** @param {Received.File} f */
async function renderContent(f) {
  const isCut = f.size > MAX_BYTES;
  const bytes = await readBeginning(f, MAX_BYTES);
  // TextDecoder strips a byte order mark, but doesn't choose the encoding from it.
  const encoding = { '255,254': 'utf-16le', '254,255': 'utf-16be' }[bytes.slice(0, 2).join()] ?? 'utf-8';
  const decode = (/** @type {string} */ label) => new TextDecoder(label).decode(bytes, { stream: isCut });
  if (encoding === 'utf-8' && bytes.includes(0)) {
    const reason = 'This is not a text file, or it is UTF-16 without a byte order mark. You can download it instead.';
    return el('div.file-text', el('small', reason));
  }
  const lines = el('pre');
  const show = (/** @type {string} */ label) => fill(lines, renderColours(decode(label).replace(/\r\n?/g, '\n')));
  // ISO-2022-JP is also valid UTF-8, so its escape sequence offers the menu too.
  const needsChoice = encoding === 'utf-8' && ['\ufffd', '\x1b$B'].some((sign) => decode(encoding).includes(sign));
  const content = el(
    'div.file-text',
    el('section', { tabIndex: 0 }, show(encoding)),
    needsChoice && renderChoice(show),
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
