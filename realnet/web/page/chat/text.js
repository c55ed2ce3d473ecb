// How texts and times are shown.

import { RIGHT_TO_LEFT, el } from '../lib/dom.js';
import { emojiNamed, loadEmoji } from './emoji.js';
/** @import { Span } from './markup.js' */
import { hasBroadcasts, state } from '../lib/state.js';
import { BROADCASTS, parse } from './markup.js';
import { nameOf, personOf, showPerson } from './people.js';

export { broadcastIn, mentions } from './markup.js';

const MAX_ELEMENTS = 2000; // of one text; 20,000 take a browser a second

/**
 * renderText uses neither dir=auto nor normalize(): with thousands of children they take a browser quadratic time.
 * @param {string} text
 */
export function renderText(text) {
  const lines = parse(text);
  const parts = lines.flatMap((line) => [line, ...line.spans]).filter((part) => part.kind !== 'text' || ('style' in part && part.style));
  if (parts.length > MAX_ELEMENTS) return el('div.body', el('p', text));
  const body = el('div.body');
  /** @type {HTMLElement} */
  let parent = body;
  let plain = ''; // not yet in parent
  let gap = '\n'; // empty lines show only within a paragraph
  const flush = () => { if (plain) parent.append(plain); plain = ''; };
  for (const { kind, marker, spans } of lines) {
    if (kind === 'text' && spans.every((span) => !span.text.trim())) {
      gap += '\n';
      continue;
    }
    const number = parseInt(marker, 10);
    const tag = kind === 'code' ? 'pre' : kind === 'quote' ? 'blockquote' : kind === 'text' ? 'p' : number >= 0 ? 'ol' : 'ul';
    if (body.lastElementChild?.localName !== tag || tag === 'pre' || (tag !== 'p' && gap !== '\n')) {
      flush();
      parent = body.appendChild(el(tag, { dir: directionOf(spans) }));
    } else if (kind !== 'item') plain += gap;
    if (kind === 'item') {
      flush();
      parent = el('li', { className: `in${Math.min(Math.ceil(marker.search(/\S/) / 4), 2)}`, ...number >= 0 && { value: number } });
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

/** @param {Span[]} spans */
const directionOf = (spans) => (RIGHT_TO_LEFT.test(spans.map((span) => (span.kind === 'text' ? span.text : '')).join('').match(/\p{L}/u)?.[0] ?? '') ? 'rtl' : 'ltr');

/** @param {Span} span */
const styled = (span) => /** @type {const} */ (['b', 'i', 's']).reduce((node, tag, i) => (span.style >> i & 1 ? el(tag, node) : node), renderSpan(span));

/** @param {Span} span @returns {Node | string} */
function renderSpan({ kind, text, target }) {
  if (kind === 'code') return el('code', { dir: 'ltr' }, text);
  if (kind === 'name') return renderName(text);
  if (kind === 'emoji') return renderEmoji(text);
  if (!target) return text;
  const link = el('a', { href: target, target: '_blank', rel: 'noopener noreferrer', dir: 'ltr' }, kind === 'link' ? text : el('bdi', text));
  if (kind === 'link') return link;
  link.title = target;
  return el('span', link, ' ', el('small', { dir: 'ltr' }, `(${link.host || target})`));
}

/** isBroadcast says whether a name behind @ mentions many members at once. @param {string} name */
export const isBroadcast = (name) => hasBroadcasts() && BROADCASTS.includes(name.toLowerCase());

/** @param {string} typed with its @ or # */
function renderName(typed) {
  const name = typed.slice(1);
  if (typed[0] === '#') return el('a.named', { href: `#/to/${encodeURIComponent(typed)}`, dir: 'ltr' }, typed);
  if (isBroadcast(name)) return el('span.named.me', { dir: 'ltr' }, typed);
  const isMe = name.toLowerCase() === state.me.name?.toLowerCase();
  return el(isMe ? 'a.named.me' : 'a.named', { href: `#/to/${name}`, title: typed, dir: 'ltr', onclick: (event) => openCard(event, name) }, '@', nameOf(name));
}

/** openCard leaves the click to the link if it asks for a new tab, or if the page has no profile to show. @param {MouseEvent} event @param {string} name */
function openCard(event, name) {
  if (!personOf(name) || event.ctrlKey || event.metaKey || event.shiftKey) return;
  event.preventDefault();
  event.stopPropagation();
  showPerson(name);
}

/** renderEmoji shows the name until the table has arrived. @param {string} typed */
function renderEmoji(typed) {
  const [, name, , tone] = typed.split(':');
  const node = el('span', typed);
  loadEmoji().then(() => {
    const emoji = emojiNamed(name, Number(tone?.at(-1) ?? 0));
    if (emoji) Object.assign(node, { textContent: emoji, title: typed, className: 'emoji' });
  });
  return node;
}

/** renderPlain shows a message in one line, without links. Of the styles it keeps the strike, which changes the meaning. @param {string} text */
export const renderPlain = (text) => el('bdi', parse(text).map(({ spans }, i) => [i > 0 && ' ',
  spans.map((span) => {
    const isPerson = span.kind === 'name' && span.text[0] === '@' && !isBroadcast(span.text.slice(1));
    const shown = span.kind === 'emoji' ? renderEmoji(span.text) : isPerson ? el('bdi', { dir: 'ltr' }, '@', nameOf(span.text.slice(1))) : isolateNames(span.text);
    return span.style & 4 ? el('s', shown) : shown;
  })]));

/**
 * isolateNames keeps @names, #rooms and addresses whole in a line that runs right to left. Nor do they decide its direction.
 * @param {string} text
 */
function isolateNames(text) {
  return text.split(/((?<![a-z0-9])(?:[@#]|https?:\/\/)[a-z0-9](?:[\w./?=&#%:~-]*[\w/])?)/i).map((part, i) => (i % 2 ? el('bdi', { dir: 'ltr' }, part) : part));
}

/** renderExcerpt shows a text within a line of other words. @param {string} text */
export const renderExcerpt = (text) => el('bdi', RIGHT_TO_LEFT.test(text) ? isolateNames(text) : text);

/** fold is for finding names: it leaves out case and accents. @param {string} text */
export const fold = (text) => text.normalize('NFKD').replace(/\p{M}/gu, '').toLowerCase();

/** beginning gives the first 200 characters of a text, and cuts none in two. @param {string} text */
export const beginning = (text) => [...text.slice(0, 400)].slice(0, 200).join('');

const lists = new Intl.ListFormat('en');

/** listed is "ada, bob, and cy". @param {string[]} names */
export const listed = (names) => lists.format(names);

export const clock = new Intl.DateTimeFormat([], { timeStyle: 'short' }).format;
export const dateAndTime = new Intl.DateTimeFormat([], { dateStyle: 'medium', timeStyle: 'short' }).format;
export const day = new Intl.DateTimeFormat([], { dateStyle: 'full' }).format;
const shortDay = new Intl.DateTimeFormat([], { dateStyle: 'medium' }).format;

/** when is the time of a date that is today, and otherwise its day. @param {number} date */
export const when = (date) => (shortDay(date) === shortDay(Date.now()) ? clock(date) : shortDay(date));
