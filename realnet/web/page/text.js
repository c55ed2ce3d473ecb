// How texts and times are shown. A message has links, `code`, code blocks and quotes; nothing else is interpreted.

import { el } from './dom.js';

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

/**
 * A link ends at any invisible character, so it leads where it says.
 * @param {string} text
 */
function renderInline(text) {
  return text.split(/(`[^`\n]+`|\bhttps?:\/\/[^\s<>"`\p{C}]+)/u).map((part, i) => {
    if (i % 2 === 0) return part;
    return part.startsWith('`') ? el('code', part.slice(1, -1)) : renderLink(part);
  });
}

/** @param {string} text */
function renderLink(text) {
  const punctuation = text.includes('(') ? ".,;:!?'" : ".,;:!?')]";
  let end = text.length;
  while (punctuation.includes(text[end - 1])) end--;
  const href = text.slice(0, end);
  if (!URL.canParse(href)) return text;
  return [el('a', { href, target: '_blank', rel: 'noopener noreferrer', dir: 'ltr' }, href), text.slice(end)];
}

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
