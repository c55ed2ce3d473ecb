// Converts pasted HTML to message markup. The Content Security Policy forbids turning strings into elements, even with
// DOMParser, so this file tokenises the HTML itself. Its result is only ever used as text in a field.

import { closesStyle, opensStyle } from '../../chat/style_edges.js';

/**
 * The formatting state inside an element.
 * @typedef {{
 *   tag: string,
 *   marks: string,
 *   href: string,
 *   code: boolean,
 *   spaces: boolean,
 *   skip: boolean,
 *   cell: boolean,
 *   quote: boolean,
 *   list?: {depth: number, next: number},
 * }} Context
 */
/**
 * A run of text with uniform formatting. A run without marks is structure generated from a tag, such as a line break.
 * @typedef {{text: string, marks?: string, href?: string, code?: boolean}} Run
 */

const MAX_HTML = 4e6; // in characters
const MAX_DEPTH = 200;
const TOKENS = /<!--[^]*?(?:-->|$)|<(\/?)([a-z!?][^\s/>]*)((?:"[^"]*"?|[^">]+)*)>?|[^<]+|</gi;
/** @type {Record<string, string | undefined>} */
const ENTITIES = { '&amp;': '&', '&lt;': '<', '&gt;': '>', '&quot;': '"', '&apos;': "'", '&nbsp;': ' ' };

/** @param {string} text */
const decode = (text) =>
  text.replace(/&(?:#(\d{1,6}|x[\da-f]{1,5})|\w+);/gi, (all, code) =>
    code ? String.fromCodePoint(Number(`0${code}`)) : (ENTITIES[all] ?? all),
  );

/** @param {string} attributes @param {string} name */
const attribute = (attributes, name) =>
  decode(
    attributes.match(`\\s(?:${name}|${name.toUpperCase()})=(?:"([^"]*)|'([^']*)|(\\S*))`)?.slice(1).join('') ?? '',
  );

/**
 * labelled returns the markup for a link with a label.
 * @param {string} text
 * @param {string} url
 */
export const labelled = (text, url) =>
  `[${text.replaceAll('[', '(').replaceAll(']', ')')}](${url.replace(/[ ()<>"`]/g, (c) => `%${c.charCodeAt(0).toString(16)}`)})`;

/** @param {Context} outer @param {string} tag @param {string} attributes @returns {Context} */
function enter(outer, tag, attributes) {
  const looks = `<${tag}>${attribute(attributes, 'style')}`;
  const href =
    tag === 'a'
      ? attribute(attributes, 'href')
          .trim()
          .replace(/[^!-\uffff]/g, (c) => encodeURIComponent(c))
      : outer.href;
  const marks = Object.entries({
    '*': /^<(b|strong)>(?!.*weight: ?normal)|^<span>.*font-weight: ?(bold|[6-9])/,
    _: /^<(i|em)>|font-style: ?italic/,
    '~': /^<(s|del|strike)>|line-through/,
  });
  return {
    tag,
    href: /^(https?:\/\/|mailto:).{1,2000}$/i.test(href) ? href : '',
    marks: marks.map(([mark, has]) => (outer.marks.includes(mark) || has.test(looks) ? mark : '')).join(''),
    code: outer.code || /^<(pre|code)>|monospace/.test(looks),
    spaces: outer.spaces || /^<pre>|white-space: ?pre/.test(looks),
    skip: outer.skip || /^<(style|script|title|xml)>|display: ?none/.test(looks),
    cell: outer.cell || /^t[dh]$/.test(tag),
    quote: outer.quote || tag === 'blockquote',
    list: /^[ou]l$/.test(tag)
      ? { depth: (outer.list?.depth ?? -1) + 1, next: tag === 'ol' ? Number(attribute(attributes, 'start')) || 1 : NaN }
      : outer.list,
  };
}

/**
 * runsOf splits HTML into runs of uniformly formatted text.
 * @param {string} html
 * @param {boolean} hasTable whether to convert tables. Otherwise they are treated as layout only
 */
function runsOf(html, hasTable) {
  /** @type {Run[]} */
  const runs = [];
  /** @type {Context[]} */
  const open = [{ tag: '', marks: '', href: '', code: false, spaces: false, skip: false, cell: false, quote: false }];
  // gap and marker are the pending line break and list or heading marker, which are written before the next text.
  let [gap, marker, rows, columns] = ['', '', 0, 0];

  /** @param {string} text @param {Context} context */
  function write(text, { marks, href, code, spaces, skip, cell, quote }) {
    const isIndentation = code && spaces && /^[ \t]+$/.test(text);
    if (skip || (!text.trim() && !isIndentation && (gap || runs.at(-1)?.marks === undefined))) return;
    if (!spaces || (cell && hasTable)) text = (gap ? text.trimStart() : text).replace(/\s+/g, ' ');
    if (cell && hasTable) text = text.replaceAll('|', '\\|');
    if (gap) runs.push({ text: cell && hasTable ? ' ' : gap + (quote ? '> ' : '') + marker });
    gap = marker = '';
    const last = runs.at(-1);
    if (last?.href === href && last.code === code && (code || href || last.marks === marks)) last.text += text;
    else runs.push({ text, marks, href, code });
  }

  for (const [token, closes, name, attributes] of html.matchAll(TOKENS)) {
    const [tag, context] = [name?.toLowerCase(), open[open.length - 1]];
    const { list } = context;
    if (!tag && !token.startsWith('<!--')) write(decode(token), context);
    if (!tag) continue;
    // An image is kept only if its alt text is an emoji.
    if (tag === 'img')
      write(attribute(attributes, 'alt').match(/^(:[\p{L}\p{M}\p{N}_+'-]+:|[^ -~]+)$/u)?.[0] ?? '', context);
    if (tag === 'br' && context.code) write('\n', { ...context, spaces: true });
    else if (tag === 'div' && open.some((o) => o.tag === 'pre'))
      write(runs.at(-1)?.text.endsWith('\n') ? '' : '\n', context);
    else if (tag === 'br' || tag === 'table') gap += '\n';
    else if (/^(p|div|li|[ou]l|h\d|tr|td|d[dt]|pre|blockquote)$/.test(tag)) gap ||= '\n';
    if (closes && /^(li|h[1-6])$/.test(tag)) marker = ''; // an empty item's marker must not apply to the next text
    if (tag === 'li' && !closes) {
      marker = '    '.repeat(list?.depth ?? 0) + (list?.next ? `${list.next}. ` : '- ');
      if (list?.next) list.next++;
    }
    if (/^h[1-6]$/.test(tag) && !closes) marker = `${'#'.repeat(Number(tag[1]))} `;
    if (hasTable && /^t([dhr]|able)$/.test(tag)) {
      if (tag === 'table') rows = columns = 0;
      else if (tag === 'tr' && !closes) runs.push({ text: '\n|' });
      else if (tag === 'tr') {
        runs.push({ text: rows ? '' : `\n|${' --- |'.repeat(columns)}` });
        rows++;
      } else if (closes) runs.push({ text: ' |' });
      else [columns, gap] = [columns + 1, '\n'];
    }
    const depth = closes ? open.findLastIndex((o) => o.tag === tag) : 0;
    if (depth > 0) open.length = depth;
    if (!closes && open.length < MAX_DEPTH && !/^(br|img|meta|link|hr|col|input|wbr|\W.*)$/.test(tag))
      open.push(enter(context, tag, attributes));
  }
  return runs;
}

/**
 * withMarks returns a run as markup. It omits a style that starts or ends inside a word, where the delimiters would be
 * shown literally.
 * @param {Run} run
 * @param {number} i
 * @param {Run[]} runs
 */
function withMarks({ text, marks = '', href, code }, i, runs) {
  const words = text.trim();
  if (!words || (!marks && !href && !code)) return text;
  if (code && words.includes('\n')) return `\`\`\`\n${text.trimEnd()}\n\`\`\``;
  const [before, after] = [text.slice(0, text.length - text.trimStart().length), text.slice(text.trimEnd().length)];
  const isLink =
    href &&
    ![words, `${words}/`, `mailto:${words}`].includes(href) &&
    !(/^[@#]/.test(words) && href.includes('/#/to/'));
  const inner = isLink
    ? labelled(words.replaceAll('\n', ' '), href)
    : code && !words.includes('`')
      ? `\`${words}\``
      : words;
  const [left, right] = [before || runs[i - 1]?.text || '', after || runs[i + 1]?.text || ''];
  // Use two tildes where a single one would be read as a range or a tone marker.
  if (marks === '~' && !opensStyle(`\n${left}`, '~', `${inner}~${right}`)) marks = '~~';
  const outer = marks === '~~' ? marks : marks.slice(0, 1);
  const marked = marks + inner + [...marks].reverse().join('');
  // The delimiters of adjacent runs must not merge.
  const touches = /\S/.test(left.slice(-1)) && [...marks].some((mark) => runs[i - 1].marks?.includes(mark));
  const fits =
    !inner.includes('\n') &&
    !touches &&
    opensStyle(`\n${left}`, outer, marked.slice(outer.length) + right) &&
    closesStyle(marked.slice(0, -outer.length), outer, right);
  return before + (fits ? marked : inner) + after;
}

/**
 * hasLettersOf reports whether the letters and digits of other are a subsequence of text.
 * @param {string} text
 * @param {string} other
 */
function hasLettersOf(text, other) {
  const lower = text.toLowerCase();
  let at = 0;
  return (other.toLowerCase().match(/[\p{L}\p{N}]/gu) ?? []).every((letter) => (at = lower.indexOf(letter, at) + 1));
}

/**
 * pastedText returns the text to insert for a paste. It uses plain unless html adds formatting. If the two disagree, it
 * uses plain followed by the URLs of html's links.
 * @param {string} plain
 * @param {string} html
 */
export function pastedText(plain, html) {
  if (html.length > MAX_HTML || /^\s*https?:\S+\s*$/.test(plain)) return plain;
  const lines = plain.trim().split('\n');
  const hasTable = lines.filter((line) => line.includes('\t')).length > 1;
  const runs = runsOf(html, hasTable);
  const written = runs.filter((run) => run.marks !== undefined && run.text.trim());
  if (written.length === 0 || (lines.length === 1 && written.length === 1 && !written[0].href)) return plain;
  if (written.every((run) => run.code && !run.href))
    return lines.length > 1 && !plain.includes('```') ? `\`\`\`\n${plain.trimEnd()}\n\`\`\`` : plain;
  if (runs.every((run) => (run.marks === undefined ? !run.text.trim() : !run.marks && !run.href && !run.code)))
    return plain;
  const text = runs.map(withMarks).join('').replace(/^· +/gm, '- ').trim();
  const hasEntities = /&\w+;/.test(text) && !/&\w+;/.test(plain);
  // Words that appear only in html were hidden from the user. Emoji names are exempt, because they represent images.
  const hasHidden = !hasLettersOf(
    plain,
    written
      .map((run) => run.text)
      .join(' ')
      .replace(/:[\p{L}\p{M}\p{N}_+'-]+:/gu, ''),
  );
  // Merged cells would shift their neighbours into the wrong columns.
  const hasMergedCells = hasTable && /\s(col|row)span=["']?([2-9]|1\d)/i.test(html);
  return hasLettersOf(text, plain) && !hasEntities && !hasHidden && !hasMergedCells
    ? text
    : [plain, ...new Set(written.flatMap((run) => run.href || []))].join('\n');
}
