// How texts and times are shown. A message has links, `code`, code blocks and quotes; nothing else is interpreted.

import { el } from './dom.js';
import { linkAt } from './links.js';

const RIGHT_TO_LEFT = /[\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc]/;

/** @param {string} text */
export function renderText(text) {
  const lines = text.split(/\r?\n/);
  /** @param {string} line */
  const isQuote = (line) => /^>( |$)/.test(line);
  const lastFence = lines.lastIndexOf('```');
  /** @param {number} i */
  const opensBlock = (i) => i < lastFence && /^```[\w+-]*$/.test(lines[i]);
  const blocks = [];
  for (let i = 0, end; i < lines.length; i = end) {
    if (opensBlock(i)) {
      end = lines.indexOf('```', i + 1) + 1;
      blocks.push(el('pre', lines.slice(i + 1, end - 1).join('\n')));
      continue;
    }
    const quote = isQuote(lines[i]);
    for (end = i + 1; end < lines.length && !opensBlock(end) && isQuote(lines[end]) === quote;) end++;
    const part = lines.slice(i, end).map((line) => (quote ? line.slice(2) : line));
    blocks.push(el(quote ? 'blockquote' : 'p', { dir: 'auto' }, renderInline(part.join('\n'))));
  }
  return blocks;
}

/** @param {string} text */
function renderInline(text) {
  const starts = /`[^`\n]+`|(?<![a-z0-9])https?:\/\/(?=[\p{L}\p{N}[])/giu;
  const plain = RIGHT_TO_LEFT.test(text) ? isolateNames : String;
  const parts = [];
  let done = 0;
  for (let found; (found = starts.exec(text));) {
    const isCode = found[0].startsWith('`');
    const source = isCode ? found[0] : linkAt(text, found.index);
    if (!source) continue;
    parts.push(plain(text.slice(done, found.index)), isCode ? el('code', { dir: 'ltr' }, source.slice(1, -1))
      : el('a', { href: source, target: '_blank', rel: 'noopener noreferrer', dir: 'ltr' }, source));
    done = starts.lastIndex = found.index + source.length;
  }
  return [parts, plain(text.slice(done))];
}

/**
 * isolateNames keeps @names, #rooms and addresses whole in a line that runs right to left. Nor do they decide its direction.
 * @param {string} text
 */
function isolateNames(text) {
  return text.split(/((?<![a-z0-9])(?:[@#]|https?:\/\/)[a-z0-9](?:[\w./?=&#%:~-]*[\w/])?)/i).map((part, i) => (i % 2 ? el('bdi', { dir: 'ltr' }, part) : part));
}

/** renderExcerpt shows a text within a line of other words. @param {string} text */
export const renderExcerpt = (text) => el('bdi', RIGHT_TO_LEFT.test(text) ? isolateNames(text) : text);

/** beginning gives the first 200 characters of a text, and cuts none in two. @param {string} text */
export const beginning = (text) => [...text.slice(0, 400)].slice(0, 200).join('');

/**
 * mentions follows chat.Mentions.
 * @param {string} text @param {string} name
 */
export function mentions(text, name) {
  return new RegExp(`(^|[^a-z0-9])@${name.replaceAll('.', '\\.')}[._-]*(?![\\w.-])`, 'i').test(text);
}

/** @param {number} n @param {string} one */
export const count = (n, one, many = `${one}s`) => `${n.toLocaleString()} ${n === 1 ? one : many}`;

export const clock = new Intl.DateTimeFormat([], { timeStyle: 'short' }).format;
export const dateAndTime = new Intl.DateTimeFormat([], { dateStyle: 'medium', timeStyle: 'short' }).format;
export const day = new Intl.DateTimeFormat([], { dateStyle: 'full' }).format;

/** @param {string} text */
export const utf8 = (text) => new TextEncoder().encode(text);
/** @param {Uint8Array} bytes */
export const base64 = (bytes) => btoa(Array.from(bytes, (b) => String.fromCharCode(b)).join(''));
