// Converts a line of markup to styled cells and back.
//
// Whether a delimiter such as * takes effect depends on its neighbours, so inserting one can break others. The
// formatting commands therefore change the styles of cells, and this file writes the line again. It parses what it has
// written, and returns nothing if readers would see other text or other styles.

/** @import { Span } from '../../chat/markup.js' */
import { parse } from '../../chat/markup.js';

/**
 * A character of a line, or a token that can't be split, such as a link or a mention. text is its markup and at is its
 * offset in the line. Delimiters are not cells.
 * @typedef {{text: string, style: number, at: number, token?: Span}} Cell
 */

// The style bits. All but CODE are those of chat/markup.js.
export const BOLD = 1;
export const ITALIC = 2;
export const STRIKE = 4;
export const CODE = 8;

/** @type {Record<number, string>[]} */
const SPELLINGS = [
  { [BOLD]: '*', [ITALIC]: '_', [STRIKE]: '~', [CODE]: '`' },
  // A single delimiter may be read as a range, a product or a tone marker, as in 3日~10時 or 好的~谢谢~.
  { [BOLD]: '**', [ITALIC]: '_', [STRIKE]: '~~', [CODE]: '`' },
];

/**
 * markerOf returns the start of a line that makes it a quote, a list item or a heading.
 * @param {string} line
 */
export const markerOf = (line) => line.match(/^(?:>(?![=>_.<:\d-]) ?| *(?:[-*•]|\d{1,2}\.) |#{1,6} )/)?.[0] ?? '';

/**
 * readCells returns the cells after a line's marker. The line must not contain a code fence.
 * @param {string} line
 * @returns {Cell[]}
 */
export function readCells(line) {
  const marker = markerOf(line);
  let next = marker[0] === '#' ? 0 : marker.length; // the parser leaves a heading's marker in the text
  const cells = parse(line)[0].spans.flatMap((span) => {
    const text = span.kind === 'label' ? `[${span.text}](${span.target})` : span.text;
    const isCode = span.kind === 'code';
    const style = span.style | (isCode ? CODE : 0);
    const at = isCode ? line.indexOf(`\`${text}\``, next) + 1 : line.indexOf(text, next);
    next = at + text.length + Number(isCode);
    if (span.kind !== 'text' && !isCode) return { text, style, at, token: span };
    return [...text.matchAll(/[^]/gu)].map(({ 0: character, index }) => ({ text: character, style, at: at + index }));
  });
  return cells.filter((cell) => cell.at >= marker.length);
}

/** isGap reports whether a cell is a space at which no style may start or end. @param {Cell} cell */
export const isGap = (cell) => !cell.text.trim() && !(cell.style & CODE);

/**
 * stylesStartingAt returns the bits of a style in the order of their opening delimiters. The style that lasts longest
 * is outermost, and code is innermost because delimiters mean nothing inside it.
 * @param {Cell[]} cells
 * @param {number} i
 * @param {number} style
 */
function stylesStartingAt(cells, i, style) {
  const endOf = (/** @type {number} */ bit) => {
    let end = i;
    while (cells[end]?.style & bit) end++;
    return bit === CODE ? 0 : end;
  };
  return [BOLD, ITALIC, STRIKE, CODE].filter((bit) => style & bit).sort((a, b) => endOf(b) - endOf(a));
}

/**
 * spell returns the markup for a line, and the offset of each cell in it.
 * @param {string} marker
 * @param {Cell[]} cells
 * @param {Record<number, string>} delimiters
 */
function spell(marker, cells, delimiters) {
  let text = marker;
  /** @type {number[]} */
  const offsets = [];
  /** @type {number[]} */
  let open = []; // the open styles, innermost first
  /** @type {Cell[]} */
  let gaps = [];
  let previous = 0;
  for (const [i, cell] of [...cells, null].entries()) {
    if (cell && isGap(cell)) {
      gaps.push(cell);
      continue;
    }
    const style = cell?.style ?? 0;
    const kept = gaps.reduce((bits, gap) => bits & gap.style, previous & style & (style === previous ? ~0 : ~CODE));
    for (const bit of open) text += kept & bit ? '' : delimiters[bit];
    open = open.filter((bit) => kept & bit);
    for (const gap of gaps) {
      offsets.push(text.length);
      text += gap.text;
    }
    for (const bit of stylesStartingAt(cells, i, style & ~kept)) {
      text += delimiters[bit];
      open.unshift(bit);
    }
    offsets.push(text.length);
    text += cell?.text ?? '';
    gaps = [];
    previous = style;
  }
  return { text, offsets };
}

/** appearanceOf describes what a reader sees. @param {Cell[]} cells */
const appearanceOf = (cells) =>
  cells.flatMap(({ text, style }) => [...text].map((c) => (c.trim() ? `${c}${style}` : c))).join();

/**
 * writeCells returns the markup for a line and the offset of each cell in it, or undefined if the markup can't express
 * the cells.
 * @param {string} marker
 * @param {Cell[]} cells
 */
export const writeCells = (marker, cells) =>
  SPELLINGS.map((delimiters) => spell(marker, cells, delimiters)).find(
    ({ text }) => !text.includes('```') && appearanceOf(readCells(text)) === appearanceOf(cells),
  );

/**
 * writeUnchecked is like writeCells, but lets the text of the cells be read as markup.
 * @param {string} marker
 * @param {Cell[]} cells
 */
export const writeUnchecked = (marker, cells) => spell(marker, cells, SPELLINGS[0]);
