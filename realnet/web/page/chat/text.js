// How texts and times are shown.

/** @import { Block } from './blocks.js' */
/** @import { Span } from './markup.js' */
import { directed, directionOf } from '../lib/direction.js';
import { el } from '../lib/dom.js';
import { emit, on, sleep, state } from '../lib/state.js';
import { blocksOf, isBlank } from './blocks.js';
import { asCustom, customKey } from './custom_emoji.js';
import { emojiNamed, loadEmoji } from './emoji.js';
import { isBroadcast, renderName } from './names.js';
import { forwardIn, ownHash } from './own_links.js';
import { labelOf, nameOf } from './people.js';

export { fold } from '../lib/fold.js';

const MAX_ELEMENTS = 2000; // of one text; 20,000 take a browser a second
const CLOCK_MS = 3000;

/**
 * linesOf gives a forward words in the place of its address.
 * @param {string} text
 * @param {string[]} shown the places of the forwards to leave out, because their messages stand below the text
 */
const linesOf = (text, shown = []) =>
  blocksOf(text).flatMap((line) => {
    const hash = text.includes('#/c/') && forwardIn(line);
    if (!hash) return line;
    const spans = line.spans.map((span) => (span.target ? { ...span, text: 'Forwarded message' } : span));
    return shown.includes(hash) ? [] : { ...line, spans };
  });

/**
 * renderText uses neither dir=auto nor normalize(): with thousands of children they take a browser quadratic time.
 * @param {string} text
 * @param {string[]} [forwarded] as for linesOf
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
  let plain = ''; // not yet in parent
  let gap = '\n'; // empty lines show only within a paragraph
  const flush = () => {
    if (plain) parent.append(plain);
    plain = '';
  };
  /** @type {string[]} of the last table's columns */
  let aligns = [];
  let dir = 'ltr'; // a line without letters has that of the line before
  let turns = 0; // each takes an element
  for (const line of lines) {
    const { kind, marker, spans } = line;
    const own = kind === 'code' ? 'ltr' : directionOf(proseOf(spans)) || dir;
    const hasTurned = own !== dir && turns < MAX_ELEMENTS;
    if (hasTurned) turns++;
    dir = own;
    // keys can scroll it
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

/** @param {number} style of a span @param {Node | string} content */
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

/** @param {string} typed */
function emojiOf(typed) {
  const [, name, , tone] = typed.split(':');
  return emojiNamed(name, Number(tone?.at(-1) ?? 0));
}

/** renderEmoji shows the name until the table has arrived. @param {string} typed */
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
 * inOneLine gives the spans of all lines. A list keeps its numbers, which may be part of a sentence.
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

/** renderLine shows a short text, such as a topic, with its styles and links. @param {string} text */
export const renderLine = (text = '') => inOneLine(blocksOf(text.replace(/\p{Bidi_C}/gu, ''))).map(styled);

/**
 * renderPlain shows a message in one line, without links. Of the styles it keeps the strike, which changes the meaning.
 * @param {string} text
 * @param {number} limit in characters. It cuts what is shown, so no mark loses its other half
 * @param {string} more stands behind a cut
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

/** awaitEmoji waits a moment for the table of emoji, if a text needs it. @param {string} text */
export const awaitEmoji = (text) => /:[a-z+-][\w+-]*:|:100:/.test(text) && Promise.race([loadEmoji(), sleep(1500)]);

/** shownSpans have the characters that a reader sees: emoji, and people's display names. @param {string} text */
export const shownSpans = (text) =>
  inOneLine(linesOf(text)).map((span) => ({
    ...span,
    text:
      (span.kind === 'emoji' && emojiOf(span.text)) || (isPerson(span) ? `@${labelOf(span.text.slice(1))}` : span.text),
  }));

/**
 * plainText is for places that take only a string. Struck words keep their tildes, or they would read as meant.
 * @param {string} text
 */
export const plainText = (text) =>
  shownSpans(text)
    .map((span) => (span.style & 4 ? `~${span.text}~` : span.text))
    .join('');

/**
 * isolateNames keeps @names, #rooms and addresses whole in a line that runs right to left.
 * Nor do they decide its direction.
 * @param {string} text
 */
function isolateNames(text) {
  return text
    .split(/((?<![a-z0-9])(?:[@#]|https?:\/\/)[a-z0-9](?:[\w./?=&#%:~-]*[\w/])?)/i)
    .map((part, i) => (i % 2 ? el('bdi', { dir: 'ltr' }, part) : part));
}

/** @type {Intl.ListFormat | undefined} */
let lists;

/** listed is "ada, bob, and cy". @param {string[]} names */
export function listed(names) {
  if (names.length < 2) return names.join();
  lists ??= new Intl.ListFormat('en');
  return lists.format(names);
}

/** @type {Map<object, Intl.DateTimeFormat>} by their options. Each keeps the time zone in which it was made */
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

/** dayKey is the same for all dates of one local day. @param {number} date */
export const dayKey = (date) => new Date(date).toDateString();

/** nearDay is Today, Yesterday, or empty. A day need not have 24 hours. @param {number} date */
function nearDay(date) {
  const now = new Date(Date.now());
  if (dayKey(date) === dayKey(now.getTime())) return 'Today';
  return dayKey(date) === dayKey(now.setDate(now.getDate() - 1)) ? 'Yesterday' : '';
}

/** dayTitle stands above the messages of a day. @param {number} date */
export const dayTitle = (date) => nearDay(date) || day(date);

/** dayAndTime is dateAndTime for a label, not for a sentence. @param {number} date */
export const dayAndTime = (date) => (nearDay(date) ? `${nearDay(date)}, ${clock(date)}` : dateAndTime(date));

/** when is the time of a date that is today, and otherwise its day. @param {number} date */
export const when = (date) => (nearDay(date) === 'Today' ? clock(date) : nearDay(date).toLowerCase() || shortDay(date));

/** @type {WeakMap<Element, () => string>} */
const timeTexts = new WeakMap();

/**
 * timeOf makes an element that follows the time zone and the calendar.
 * @param {number} date @param {(date: number) => string} format
 */
export function timeOf(date, format) {
  const node = el('time', format(date));
  timeTexts.set(node, () => format(date));
  return node;
}

let today = dayKey(Date.now());

// No event tells that the computer has moved to another time zone, or that a day has begun.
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

// The first use of Intl takes a slow phone over 100 ms, and patterns are compiled at their first use.
// Both fit into the wait for the first answers.
on('returning', () => setTimeout(() => renderText(dateAndTime(0) + clock(0) + day(0))));
