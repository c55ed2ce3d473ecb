// Parses message formatting. It mirrors internal/text/markup, which explains the rules.

import { isLink, linkAt } from './links.js';
import { closesStyle, opensStyle } from './style_edges.js';

/**
 * A run of text with one kind and style. word is a mentioned name including its trailing punctuation.
 * @typedef {{kind: string, text: string, target: string, style: number, word?: string}} Span
 */
/** @typedef {{kind: string, marker: string, spans: Span[]}} Line */

// PIECES matches the tokens that determine who is mentioned, as in core/chat/internal/textscan: code block, inline code,
// [label](url), URL and @name.
const PIECES =
  /(?<!`)(?:`{3,}(?!`)([^]+?)`{3,}|(``?)([^`\n]+)\2(?!`))|\[([^[\]\n]+)\]\(((?:https?:\/\/|mailto:)(?:[^\0- ()]|\([^\0- ()]*\))+)\)|(?<![a-z\d])(?:(?:https?:\/\/|(?<![./-])www\.)(?:[^\0- <>"`@]|(?<=[!-\x7f])@)*|@([\w.-]+))/gi;
// MARKS matches the formatting tokens in the text outside code, links and mentions: line prefixes, emoji, #room and
// style delimiters.
const MARKS =
  /\n(?:(>)(?![=>_.<:\d-]) ?|( *(?:[-*•]|\d{1,2}\.)) )?|(?<![a-zA-Z\d:])(?::[a-z\d_+'-]+:)+(?![a-zA-Z\d:])|(?<![a-zA-Z\d&/])#|\*+|_+|~+/gu;
/**
 * Maps a delimiter to its style bits: 1 is bold, 2 is italic and 4 is strikethrough.
 * @type {Record<string, number | undefined>}
 */
const STYLES = { '*': 1, '**': 1, '***': 3, _: 2, '~': 4, '~~': 4 };

const ACCENT_START = /^(?:[\u0300-\u036f]|[\u1ab0-\u1aff]|[\ufe20-\ufe2f])/;
const LATIN_START = /^[a-zA-Z\dªºÀ-ÖØ-öø-\u02bb\u1d00-\u1eff\u2c60-\u2c7f\ua720-\ua7ff\uab30-\uab6f\ufb00-\ufb06]/;

/**
 * continuesWord reports whether text starts with a Latin letter, digit or accent, before which a name can't end. It
 * mirrors chat.ContinuesWord.
 * @param {string} text
 */
export const continuesWord = (text) => ACCENT_START.test(text) || LATIN_START.test(text);

/**
 * nameIn returns the name in word, without trailing punctuation.
 * @param {string} word
 */
export const nameIn = (word) => word.match(/^[a-z\d](?:.*[a-z\d])?/i)?.[0] ?? '';

/** @param {string} text */
const afterAts = (text) =>
  [...text.matchAll(PIECES)].flatMap(({ 0: piece, 6: word, index }) =>
    word && !continuesWord(text.charAt(index + piece.length)) ? word.toLowerCase() : [],
  );

/**
 * mentionedNames returns the distinct mentioned names, in lower case. Trailing punctuation may belong to the name or to
 * the sentence, so servers try both readings. exists reports whether a name exists.
 * @param {string} text
 * @param {(name: string) => unknown} exists
 */
export function mentionedNames(text, exists = () => false) {
  const names = afterAts(text).flatMap((word) => (exists(word) ? [word, nameIn(word)].filter(exists) : nameIn(word)));
  return [...new Set(names)].filter((name) => name && name.length <= 32);
}

/**
 * mentions reports whether text mentions name. It mirrors chat.Mentions.
 * @param {string} text
 * @param {string} name
 */
export const mentions = (text, name) =>
  afterAts(text).some((word) => [word, nameIn(word)].includes(name.toLowerCase()));

/**
 * placesOfAts returns the offsets of each @ outside code and links that may start a name in any script.
 * @param {string} text
 */
export const placesOfAts = (text) =>
  [
    ...text
      .replace(PIECES, (piece) => (piece[0] === '@' ? piece : ' '.repeat(piece.length)))
      .matchAll(/(?<![a-z\d])@/gi),
  ].map((at) => at.index);

/**
 * endsInBlock reports whether text ends inside an unclosed code block.
 * @param {string} text
 */
export const endsInBlock = (text) => text.split(/`{3,}/).length % 2 === 0;

/**
 * endsInCode reports whether text ends inside an unclosed code block or inline code.
 * @param {string} text
 */
export const endsInCode = (text) =>
  endsInBlock(text) || (text.split(/`{3,}|\n/).at(-1) ?? '').split('`').length % 2 === 0;

// BROADCASTS are the names that mention many members at once.
export const BROADCASTS = ['channel', 'everyone', 'here'];

/**
 * broadcastIn returns the widest broadcast mention in a text, as chat.MentionScopeOf does.
 * @param {string} text
 */
export function broadcastIn(text) {
  const names = mentionedNames(text);
  return BROADCASTS.find((name) => names.includes(name));
}

/**
 * isTold reports whether the server has already marked a message as mentioning, or not mentioning, the user.
 * @param {{mention?: Received.Mention}} m
 */
export const isTold = (m) => m.mention === 'MENTION_YES' || m.mention === 'MENTION_NO';

/**
 * mentionsReader reports whether a message mentions the user. It uses the server's decision if there is one, and
 * otherwise infers it as chat.Message.MentionsReader does.
 * @param {{body: string, author: number, notice: boolean, mention?: Received.Mention}} m
 * @param {{uid: number, name: string}} me
 * @param {boolean} isShared whether @channel and quoted replies count as mentions in this conversation
 * @param {unknown} [quotesMe]
 */
export function mentionsReader(m, me, isShared, quotesMe) {
  if (!m.body || m.notice || m.author === me.uid) return false;
  if (isTold(m)) return m.mention === 'MENTION_YES';
  return mentions(m.body, me.name) || (isShared && Boolean(quotesMe || broadcastIn(m.body)));
}

/** @type {RegExp | undefined} */
let marksInAnyScript;

/**
 * marksFor returns MARKS, extended to emoji names in any script only if the text may contain one, because the extended
 * pattern is slow to compile.
 * @param {string} text
 */
function marksFor(text) {
  if (!/:[\w+'-]*[^\0-\x7f][^\s:]*:/.test(text)) return MARKS;
  marksInAnyScript ??= new RegExp(MARKS.source.replace('[a-z\\d_', '[\\p{Ll}\\p{Lm}\\p{Lo}\\p{M}\\p{N}_'), 'gu');
  return marksInAnyScript;
}

/**
 * roomAt returns the room name at the start of text. It is separate from MARKS because it is slow to compile and most
 * messages name no room.
 * @param {string} text
 */
const roomAt = (text) =>
  text.match(/^#(?=(?:\p{N}[\p{N}._-]*)?\p{L})[\p{L}\p{M}\p{N}._-]*[\p{L}\p{M}\p{N}]/u)?.[0] ?? '';

/** @param {string} typed */
export function parse(typed) {
  const text = `\n${typed.replaceAll('\r\n', '\n')}`;
  /** @type {Line[]} */
  const lines = [];
  /** @type {Span[]} */
  let spans = [];
  /**
   * Maps each unclosed style delimiter to the index of its span.
   * @type {Record<string, number | undefined>}
   */
  let open = {};
  let done = 0;
  const marks = marksFor(text);

  /** @param {string} kind */
  function begin(kind, marker = '') {
    lines.push({ kind, marker, spans: (spans = []) });
    open = {};
  }

  /** @param {string} kind @param {string} shown */
  function add(kind, shown, target = '', length = shown.length) {
    if (shown) spans.push({ kind, text: shown, target, style: 0 });
    done += length;
  }

  /** @param {string} mark @param {number} at */
  function style(mark, at) {
    const [before, after] = [text.slice(0, at), text.slice(at + mark.length)];
    const [bits, first] = [STYLES[mark], open[mark]];
    if (bits && first !== undefined && closesStyle(before, mark, after)) {
      spans[first].text = '';
      for (const span of spans.slice(first)) span.style |= bits;
      open[mark] = undefined;
      done += mark.length;
    } else {
      if (bits && opensStyle(before, mark, after)) open[mark] = spans.length;
      add('text', mark);
    }
  }

  /** @param {number} end */
  function prose(end) {
    const start = done;
    for (const { 0: mark, 1: quote, 2: item, index } of text.slice(start, end).matchAll(marks)) {
      const room = mark === '#' && roomAt(text.slice(start + index, end));
      // Skip a # that starts no room name, and any match inside a room name that was already consumed.
      if (room === '' || start + index < done) continue;
      add('text', text.slice(done, start + index));
      if (mark[0] === '\n') {
        begin(quote ? 'quote' : item ? 'item' : 'text', item);
        done += mark.length;
      } else if (mark[0] === ':')
        for (const [name] of mark.matchAll(/:[^:]+:(?::skin-tone-[2-6]:)?/g)) add('emoji', name);
      else if (room) add('name', room);
      else style(mark, done);
    }
    add('text', text.slice(done, end));
  }

  /** @param {string} piece @param {number} start */
  function links(piece, start) {
    for (const { index } of piece.matchAll(/^www\.|(?<![a-z\d])https?:\/\//gi)) {
      let link = start + index >= done && linkAt(piece, index);
      if (!link) continue;
      prose(start + index);
      if (open._ !== undefined) link = link.replace(/_$/, '');
      add('link', link, /^w/i.test(link) ? `https://${link}` : link);
    }
  }

  for (const { 0: piece, 1: block, 3: code, 4: label, 5: url, 6: word, index } of text.matchAll(PIECES)) {
    prose(index);
    if (block) {
      const language = (block.endsWith('\n') && block.match(/^[\w+-]+(?=\n.)/s)?.[0]) || '';
      begin('code', language);
      add('code', block.slice(language.length).replace(/^\n|\n$/g, ''), '', piece.length);
      for (begin('text'); text[done] === ' ';) done++;
    } else if (code) add('code', code, '', piece.length);
    else if (word) {
      const name = continuesWord(text.charAt(index + piece.length)) ? '' : nameIn(word);
      add('name', name && `@${name}`);
      if (name && name !== word) spans[spans.length - 1].word = word;
    } else if (label && isLink(url)) add('label', label, url, piece.length);
    else links(piece, index);
  }
  prose(text.length);
  return lines;
}
