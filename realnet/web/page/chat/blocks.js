// Parses the formatting that only the web app renders: headings, tables and email addresses. It only regroups the spans
// from markup.js, so it can't change who is mentioned.

/** @import { Line, Span } from './markup.js' */
import { parse } from './markup.js';

/**
 * Block is a parsed line of a message that can also be a heading or a table row. Only a table's first row has aligns,
 * the column alignments.
 * @typedef {Line & {cells?: Span[][], aligns?: string[]}} Block
 */

const HEADING = /^(#{1,6}) +(?! |of )/; // in "# of users", # means "number"
// MAIL matches an email address. Its repetitions are bounded, so matching takes linear time. It excludes
// git@host.example:path and icon@2x.png.
const MAIL =
  /((?<![\w.%+/@\u00c0-\u052f-])\w[\w.+'-]{0,63}@(?!\dx\.)(?:[a-zA-Z\d-]{1,63}\.){1,8}[a-zA-Z]{2,24}(?![\w@/\u00c0-\u052f-]|[.:][\w/~]))/;

/** @param {Span[]} spans */
export const isBlank = (spans) => spans.every((span) => !span.text.trim());

/**
 * withMail turns email addresses into links. It first merges text spans that an unmatched delimiter has split, as in
 * first_last@a.example.
 * @param {Span[]} spans
 */
function withMail(spans) {
  /** @type {Span[]} */
  const joined = [];
  for (const span of spans) {
    const last = joined.at(-1);
    if (span.kind === 'text' && last?.kind === 'text' && last.style === span.style) last.text += span.text;
    else if (span.text) joined.push(span);
  }
  return joined.flatMap((span) =>
    span.kind === 'text' && span.text.includes('@')
      ? span.text
          .split(MAIL)
          .map((text, i) => (i % 2 ? { ...span, kind: 'link', text, target: `mailto:${text}` } : { ...span, text }))
      : span,
  );
}

/**
 * cellsOf splits a line into table cells, and returns none if it has no "|". A "|" inside code or a link isn't a
 * separator.
 * @param {Line} [line]
 */
function cellsOf(line) {
  /** @type {Span[][]} */
  const cells = [[]];
  for (const span of line?.kind === 'text' ? line.spans : []) {
    const texts =
      span.kind === 'text' ? span.text.split(/(?<!\\)\|/).map((text) => text.replaceAll('\\|', '|')) : [span.text];
    texts.forEach((text, i) => (i ? cells.push([{ ...span, text }]) : cells.at(-1)?.push({ ...span, text })));
  }
  return cells.filter((cell, i) => cells.length > 1 && !((i === 0 || i === cells.length - 1) && isBlank(cell)));
}

/**
 * alignsOf returns the column alignments from a table's delimiter row, such as "--- | --:". That row isn't rendered, so
 * it must not contain a link.
 * @param {Line} [line]
 */
function alignsOf(line) {
  const rules = cellsOf(line).map((cell) =>
    cell
      .map((span) => span.text + span.target)
      .join('')
      .trim(),
  );
  return rules.every((rule) => /^:?-+:?$/.test(rule))
    ? rules.map((rule) => (rule.endsWith('-') ? 'start' : rule[0] === ':' ? 'center' : 'end'))
    : [];
}

/**
 * blocksOf parses a text into blocks. Table rows are neither truncated, which would hide text, nor padded, which would
 * take quadratic time.
 * @param {string} text
 */
export function blocksOf(text) {
  const lines = parse(text).map((line) => ({ ...line, spans: withMail(line.spans) }));
  /** @type {Block[]} */
  const blocks = [];
  for (let i = 0; i < lines.length; i++) {
    const line = lines[i];
    const [first, ...rest] = line.spans;
    const cells = cellsOf(line);
    const aligns = cells.length > 0 ? alignsOf(lines[i + 1]) : [];
    const heading = line.kind === 'text' && first?.kind === 'text' && !first.style && first.text.match(HEADING);
    const title = heading ? [{ ...first, text: first.text.slice(heading[0].length) }, ...rest] : [];
    if (cells.length > 0 && blocks.at(-1)?.cells) blocks.push({ ...line, kind: 'row', cells });
    else if (cells.length > 0 && aligns.length === cells.length)
      blocks.push({ ...lines[i++], kind: 'row', cells, aligns });
    else blocks.push(heading && !isBlank(title) ? { kind: 'heading', marker: heading[1], spans: title } : line);
  }
  return blocks;
}
