// Finds where a URL in a message ends, using heuristics that match a reader's expectation. internal/text/markup/links.go
// explains the rules.

import { UNSPACED_SCRIPT } from './style_edges.js';

/** @type {Record<string, string | undefined>} */
const CLOSERS = { '(': ')', '[': ']', '{': '}' };
const BEGINS_PART = /(?:[/=#_+:-]|_\(|(?:^|\/)www\.)[^を]$/u;
const NOT_IN_HOST = /[,;!'*|(]/;
const MAX_OPEN = 32;
const TRAILING = ".,;:!?'*|~";

// Patterns with Unicode property classes are inside functions, because compiling them eagerly would delay startup.
const endsLink = (/** @type {string} */ text) => /[^!-~\p{L}\p{M}\p{N}]|[<>"`]/u.test(text);
const joinsWords = (/** @type {string} */ text) => /^[\p{L}\p{N}][–’·・][\p{L}\p{N}]$/u.test(text);
const beginsWithHost = (/** @type {string} */ text) =>
  /^(?:[^/?#\\@]*@)?(?:\[[\da-fA-F:.]+\]|[\p{L}\p{N}][^/?#\\@:[\]]*)(?::\d*)?(?:[/?#]|$)/u.test(text);

/** @param {string} link */
const hasHost = (link) => beginsWithHost(link.replace(/^(?:https?:\/\/|www\.|mailto:)/i, ''));

/**
 * isLink reports whether the url in [label](url) is valid.
 * @param {string} url
 */
export const isLink = (url) => !endsLink(url.replace(/[–’·・]/g, '')) && hasHost(url);

/**
 * linkAt returns the link that begins at start with http://, https:// or www., or an empty string if it isn't a valid
 * URL.
 * @param {string} text
 * @param {number} start
 */
export function linkAt(text, start) {
  /**
   * The offsets of the unclosed brackets.
   * @type {number[]}
   */
  const open = [];
  const host = /w/i.test(text[start]) ? start + 4 : text.indexOf('//', start) + 2;
  let end = host;
  let inHost = true;
  let unspaced = false;
  for (const c of text.slice(end)) {
    if (endsLink(c) && !joinsWords(text.slice(end - 1, end + 2))) break;
    if (inHost && '/?#'.includes(c)) {
      if (!hasHost(text.slice(start, end))) break;
      inHost = false;
    }
    if ((inHost && NOT_IN_HOST.test(c)) || /^[,;|]https?:/i.test(text.slice(end, end + 7))) break;
    if (!unspaced && UNSPACED_SCRIPT.test(c) && /[\p{L}\p{N}]/u.test(c)) {
      if (!BEGINS_PART.test(text.slice(Math.max(start, end - 5), end) + c)) break;
      unspaced = true;
    }
    if (CLOSERS[c] && open.push(end) > MAX_OPEN) break;
    if (')]}'.includes(c)) {
      if (CLOSERS[text[open.at(-1) ?? -1]] !== c) break;
      open.pop();
    }
    unspaced &&= !'/?&#'.includes(c);
    end += c.length;
  }
  end = open[0] ?? end;
  while (end > host && TRAILING.includes(text[end - 1])) end--;
  const link = text.slice(start, end);
  return hasHost(link) ? link : '';
}
