// Renders message text, and formats dates and times.

/** @import { Block } from './blocks.js' */
/** @import { Span } from './markup.js' */
import { directed, directionOf } from '../lib/direction.js';
import { el } from '../lib/dom.js';
import { emit, on, sleep, state } from '../lib/state.js';
import { blocksOf, isBlank } from './blocks.js';
import { asCustom, customKey } from './custom_emoji.js';
import { emojiNamed, loadEmoji } from './emoji.js';
import { isBroadcast, renderName } from './mentions.js';
import { withRichViews } from './on_demand.js';
import { forwardIn, ownHash } from './own_links.js';
import { labelOf, nameOf } from './people.js';

export { fold } from '../lib/fold.js';

// The element limit for one message. Rendering 20,000 elements takes a browser about a second.
const MAX_ELEMENTS = 2000;
const CLOCK_MS = 3000;

/**
 * linesOf parses a text into blocks, replacing the URL of each forward with the label "Forwarded message".
 * @param {string} text
 * @param {string[]} shown the URL fragments of the forwards to omit, because their messages are displayed below the
 *   text
 */
const linesOf = (text, shown = []) =>
  blocksOf(text).flatMap((line) => {
    const hash = text.includes('#/c/') && forwardIn(line);
    if (!hash) return line;
    const spans = line.spans.map((span) => (span.target ? { ...span, text: 'Forwarded message' } : span));
    return shown.includes(hash) ? [] : { ...line, spans };
  });

/**
 * renderText renders a message's formatted text. It avoids dir=auto and normalize(), which take quadratic time with
 * thousands of children.
 * @param {string} text
 * @param {string[]} [forwarded] the forwards to omit, as for linesOf
 */
export function renderText(text, forwarded) {
  const lines = linesOf(text, forwarded);
  const parts = lines
    .flatMap((line) => [line, ...line.spans])
    .filter((part) => part.kind !== 'text' || ('style' in part && part.style));
  if (parts.length + lines.flatMap((line) => line.cells ?? []).length > MAX_ELEMENTS)
    return el('div.body', el('p', text));
  const body = el('div.body');
  /** @type {HTMLElement} */
  let parent = body;
  let plain = ''; // buffered text that hasn't been appended to parent
  let gap = '\n'; // pending newlines; blank lines are kept only within a paragraph
  const flush = () => {
    if (plain) parent.append(plain);
    plain = '';
  };
  /**
   * The column alignments of the current table.
   * @type {string[]}
   */
  let aligns = [];
  let dir = 'ltr'; // a line without letters inherits the previous direction
  let turns = 0; // direction changes so far; each costs an element
  for (const line of lines) {
    const { kind, marker, spans } = line;
    const own = kind === 'code' ? 'ltr' : directionOf(proseOf(spans)) || dir;
    const hasTurned = own !== dir && turns < MAX_ELEMENTS;
    if (hasTurned) turns++;
    dir = own;
    // tabIndex lets the keyboard scroll the table.
    if (line.aligns) body.append(el('section.table', { tabIndex: 0 }, el('table', { dir })));
    if (kind === 'row')
      body.lastElementChild?.firstElementChild?.append(renderCells(line, (aligns = line.aligns ?? aligns)));
    if (kind === 'heading') body.append(el('h3', { className: `h${marker.length}`, dir }, spans.map(styled)));
    if (kind === 'row' || kind === 'heading') continue;
    if (kind === 'text' && isBlank(spans)) {
      gap += '\n';
      continue;
    }
    const number = parseInt(marker, 10);
    const tag =
      kind === 'code' ? 'pre' : kind === 'quote' ? 'blockquote' : kind === 'text' ? 'p' : number >= 0 ? 'ol' : 'ul';
    const continues = body.lastElementChild?.localName === tag;
    if (!continues || hasTurned || tag === 'pre' || (tag !== 'p' && gap !== '\n')) {
      flush();
      parent = body.appendChild(el(tag, { dir }));
      if (continues && tag === 'p') plain = gap.slice(1);
    } else if (kind !== 'item') plain += gap;
    if (kind === 'item') {
      flush();
      parent = el('li', {
        className: `in${Math.min(Math.ceil(marker.search(/\S/) / 4), 2)}`,
        ...(number >= 0 && { value: number }),
      });
      body.lastElementChild?.append(parent);
    } else if (marker) parent.dataset.language = marker;
    for (const node of spans.map((span) => (tag === 'pre' ? span.text : styled(span)))) {
      if (typeof node === 'string') plain += node;
      else {
        flush();
        parent.append(node);
      }
    }
    gap = '\n';
  }
  flush();
  if (text.includes('```')) withRichViews(body, (loaded) => loaded.drawCode(body));
  return body;
}

/** @param {Block} row @param {string[]} aligns */
const renderCells = (row, aligns) =>
  el(
    'tr',
    row.cells?.map((cell, i) =>
      el(row.aligns && !isBlank(cell) ? 'th' : 'td', { className: aligns[i] ?? '' }, cell.map(styled)),
    ),
  );

/** @param {Span[]} spans */
const proseOf = (spans) =>
  spans.map((span) => (span.kind === 'text' || span.kind === 'label' ? span.text : '')).join('');

/**
 * @param {number} style a span's style bits
 * @param {Node | string} content
 */
export const inStyle = (style, content) =>
  /** @type {const} */ (['b', 'i', 's']).reduce((node, tag, i) => ((style >> i) & 1 ? el(tag, node) : node), content);

/** @param {Span} span */
const styled = (span) => inStyle(span.style, renderSpan(span));

/** @param {Span} span @returns {Node | string} */
function renderSpan({ kind, text, target, word }) {
  if (kind === 'code') return el('code', { dir: 'ltr' }, text);
  if (kind === 'name') return renderName(text, word);
  if (kind === 'emoji') return renderEmoji(text);
  if (!target) return text;
  const link = el(
    'a',
    { href: target, target: '_blank', rel: 'noopener noreferrer', dir: 'ltr' },
    kind === 'link' ? text : el('bdi', text),
  );
  const hash = ownHash(target);
  if (hash || /^m/i.test(target)) Object.assign(link, { href: hash || target, target: '' });
  if (kind === 'link') return link;
  link.title = target;
  return el('span', link, ' ', el('small', { dir: 'ltr' }, `(${link.host || target})`));
}

/** emojiOf returns the standard emoji for a :name:, or an empty string. @param {string} typed */
export function emojiOf(typed) {
  const [, name, , tone] = typed.split(':');
  return emojiNamed(name, Number(tone?.at(-1) ?? 0));
}

/**
 * renderEmoji renders an emoji that was typed as :name:. It shows that text until the emoji table has loaded.
 * @param {string} typed
 */
function renderEmoji(typed) {
  const node = el('span', typed);
  const [, name] = typed.split(':');
  if (customKey(name)) return asCustom(node, name);
  loadEmoji().then(() => {
    const emoji = emojiOf(typed);
    if (emoji) Object.assign(node, { textContent: emoji, title: typed, className: 'emoji' });
    else asCustom(node, name);
  });
  return node;
}

/** @param {string} text @returns {Span} */
const plainSpan = (text) => ({ kind: 'text', text, target: '', style: 0 });

/**
 * inOneLine flattens blocks into one list of spans. List numbers are kept, because they may be part of a sentence.
 * @param {Block[]} lines
 */
const inOneLine = (lines) =>
  lines
    .filter(({ spans }) => !isBlank(spans))
    .flatMap(({ kind, marker, spans, cells }, i) => [
      plainSpan((i ? '\n' : '') + (kind === 'item' ? `${marker.trim().replace(/[-*]/, '•')} ` : '')),
      ...(cells?.flatMap((cell, j) => [plainSpan(j ? ' · ' : ''), ...cell]) ?? spans),
    ]);

/** @param {Span} span */
const isPerson = ({ kind, text }) => kind === 'name' && text[0] === '@' && !isBroadcast(text.slice(1));

/**
 * renderLine renders a short text, such as a topic, with its styles and links.
 * @param {string} text
 */
export const renderLine = (text = '') => inOneLine(blocksOf(text.replace(/\p{Bidi_C}/gu, ''))).map(styled);

/**
 * renderPlain renders a message on one line, without links. It drops all styles except strikethrough, which changes the
 * meaning.
 * @param {string} text
 * @param {number} limit the maximum length in characters. It applies after parsing, so truncation can't split a pair of
 *   delimiters
 * @param {string} more the suffix to append to truncated text
 */
export const renderPlain = (text, limit = 200, more = '') =>
  directed(
    el(
      'bdi',
      inOneLine(linesOf(text)).map((span) => {
        if (limit < 0) return '';
        const characters = [...span.text];
        const shown =
          span.kind === 'emoji'
            ? renderEmoji(span.text)
            : isPerson(span)
              ? el('bdi', { dir: 'ltr' }, '@', nameOf(span.text.slice(1)))
              : isolateNames(characters.slice(0, limit).join(''));
        limit -= characters.length;
        return [span.style & 4 ? el('s', shown) : shown, limit < 0 && more];
      }),
    ),
    text.replaceAll('\n', ' '),
  );

/**
 * awaitEmoji waits up to 1.5 s for the emoji table if a text needs it.
 * @param {string} text
 */
export const awaitEmoji = (text) => /:[a-z+-][\w+-]*:|:100:/.test(text) && Promise.race([loadEmoji(), sleep(1500)]);

/**
 * shownSpans returns a text's spans as a reader sees them, with emoji and display names substituted.
 * @param {string} text
 */
export const shownSpans = (text) =>
  inOneLine(linesOf(text)).map((span) => ({
    ...span,
    text:
      (span.kind === 'emoji' && emojiOf(span.text)) || (isPerson(span) ? `@${labelOf(span.text.slice(1))}` : span.text),
  }));

/**
 * plainText returns a message as a plain string. Struck-through words keep their tildes, because they would otherwise
 * read as intended text.
 * @param {string} text
 */
export const plainText = (text) =>
  shownSpans(text)
    .map((span) => (span.style & 4 ? `~${span.text}~` : span.text))
    .join('');

/**
 * isolateNames wraps @names, #rooms and URLs in bidi isolates, so that they stay intact in right-to-left text and don't
 * affect its direction.
 * @param {string} text
 */
function isolateNames(text) {
  return text
    .split(/((?<![a-z0-9])(?:[@#]|https?:\/\/)[a-z0-9](?:[\w./?=&#%:~-]*[\w/])?)/i)
    .map((part, i) => (i % 2 ? el('bdi', { dir: 'ltr' }, part) : part));
}

/** @type {Intl.ListFormat | undefined} */
let lists;

/**
 * listed joins names into a list such as "ada, bob, and cy".
 * @param {string[]} names
 */
export function listed(names) {
  if (names.length < 2) return names.join();
  lists ??= new Intl.ListFormat('en');
  return lists.format(names);
}

/**
 * Cached formatters by their options. Each one keeps the time zone in which it was created.
 * @type {Map<object, Intl.DateTimeFormat>}
 */
const formats = new Map();

/** @param {Intl.DateTimeFormatOptions} options @returns {(date?: number | Date) => string} */
export const dateFormat = (options) => (date) => {
  const made = formats.get(options) ?? new Intl.DateTimeFormat([], options);
  formats.set(options, made);
  return made.format(date);
};

export const clock = dateFormat({ timeStyle: 'short' });
export const dateAndTime = dateFormat({ dateStyle: 'medium', timeStyle: 'short' });
export const day = dateFormat({ dateStyle: 'full' });
export const shortDay = dateFormat({ dateStyle: 'medium' });

/**
 * dayKey returns a key that is equal for all times on the same local day.
 * @param {number} date
 */
export const dayKey = (date) => new Date(date).toDateString();

/**
 * nearDay returns "Today", "Yesterday" or an empty string. It uses calendar arithmetic, because a day may not have 24
 * hours.
 * @param {number} date
 */
function nearDay(date) {
  const now = new Date(Date.now());
  if (dayKey(date) === dayKey(now.getTime())) return 'Today';
  return dayKey(date) === dayKey(now.setDate(now.getDate() - 1)) ? 'Yesterday' : '';
}

/**
 * dayTitle returns the heading shown above a day's messages.
 * @param {number} date
 */
export const dayTitle = (date) => nearDay(date) || day(date);

/**
 * dayAndTime is like dateAndTime, but uses "Today" and "Yesterday". It suits a label, not the middle of a sentence.
 * @param {number} date
 */
export const dayAndTime = (date) => (nearDay(date) ? `${nearDay(date)}, ${clock(date)}` : dateAndTime(date));

/**
 * when returns the time of day for a date that is today, and otherwise the day.
 * @param {number} date
 */
export const when = (date) => (nearDay(date) === 'Today' ? clock(date) : nearDay(date).toLowerCase() || shortDay(date));

/** @type {WeakMap<Element, () => string>} */
const timeTexts = new WeakMap();

/**
 * timeOf creates a time element that updates when the time zone or the current day changes.
 * @param {number} date
 * @param {(date: number) => string} format
 */
export function timeOf(date, format) {
  const node = el('time', format(date));
  timeTexts.set(node, () => format(date));
  return node;
}

let today = dayKey(Date.now());

// checkClock polls for a change of time zone or day, because the browser has no event for either.
function checkClock() {
  const [oldest] = formats.values();
  if (!oldest || document.hidden) return;
  const hasMoved = oldest.resolvedOptions().timeZone !== new Intl.DateTimeFormat().resolvedOptions().timeZone;
  if (!hasMoved && today === dayKey(Date.now())) return;
  today = dayKey(Date.now());
  if (hasMoved) formats.clear();
  for (const node of document.querySelectorAll('time')) node.textContent = timeTexts.get(node)?.() ?? node.textContent;
  if (!hasMoved) return;
  state.zoneChanges++;
  emit('zoneChanged');
}

setInterval(checkClock, CLOCK_MS);
addEventListener('focus', checkClock);
document.addEventListener('visibilitychange', checkClock);

// Warm up Intl and the regular expressions while waiting for the first responses. The first use of Intl takes over 100
// ms on a slow phone, and patterns are compiled on first use.
on('returning', () => setTimeout(() => renderText(dateAndTime(0) + clock(0) + day(0))));
