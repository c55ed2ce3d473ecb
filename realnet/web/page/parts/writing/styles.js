// The commands that change bold, italic, strikethrough, inline code and links. Each returns the field's next state, or
// undefined if it doesn't apply or the markup can't express the result.

/** @import { FieldState } from './field.js' */
/** @import { Cell } from './styled_line.js' */
import { linkAt } from '../../chat/links.js';
import { endsInBlock } from '../../chat/markup.js';
import { isUnspacedEdge } from '../../chat/style_edges.js';
import { labelled } from './clipboard.js';
import { withCaret } from './field.js';
import { CODE, ITALIC, isGap, markerOf, readCells, writeCells, writeUnchecked } from './styled_line.js';

/**
 * A line that the selection touches. The selection covers the cells in [first, last).
 * @typedef {{from: number, to: number, marker: string, cells: Cell[], first: number, last: number}} Line
 */

// While nothing is selected, the caret is a cell with this text. That gives it a style, even in "*|*" or "*world |*",
// which don't parse until more is typed. A delimiter is valid on either side of this character.
const CARET = '\ufffc';

/**
 * linesIn returns the lines that the selection touches, except for those of code blocks.
 * @param {FieldState} state
 * @returns {Line[]}
 */
function linesIn({ value, start, end }) {
  let isInBlock = false;
  return [...value.matchAll(/(?<=^|\n)[^\n]*/g)].flatMap(({ 0: text, index: from }) => {
    const to = from + text.length;
    isInBlock = isInBlock !== endsInBlock(text);
    if (to < start || from > end || isInBlock || text.includes('```')) return [];
    const cells = readCells(text);
    const isSelected = (/** @type {Cell} */ cell) =>
      !isGap(cell) && from + cell.at < end && start < from + cell.at + cell.text.length;
    const first = Math.max(0, cells.findIndex(isSelected));
    return { from, to, marker: markerOf(text), cells, first, last: cells.findLastIndex(isSelected) + 1 };
  });
}

/** @param {Line} line */
const selectedIn = ({ cells, first, last }) => cells.slice(first, last);

/**
 * lineAtCaret returns the caret's line, with the caret as its selected cell. A caret in a token moves to its end.
 * @param {FieldState} state
 * @returns {Line | undefined}
 */
function lineAtCaret({ value, end }) {
  const [line] = linesIn(withCaret(value, end));
  if (!line) return undefined;
  const [token] = selectedIn(line);
  const at = token ? token.at + token.text.length : Math.max(end - line.from, line.marker.length);
  const cells = readCells(value.slice(line.from, line.from + at) + CARET + value.slice(line.from + at, line.to));
  const first = cells.findIndex((cell) => cell.at === at && cell.text === CARET);
  return first < 0 ? undefined : { ...line, cells, first, last: first + 1 };
}

/**
 * writeAtCaret replaces a line with new cells, of which one is the caret.
 * @param {string} value
 * @param {Line} line
 * @param {Cell[]} cells
 * @param {number} caret
 */
function writeAtCaret(value, { from, to, marker }, cells, caret, written = writeCells(marker, cells)) {
  if (!written) return undefined;
  const at = written.offsets[caret];
  const text = written.text.slice(0, at) + written.text.slice(at + CARET.length);
  return withCaret(value.slice(0, from) + text + value.slice(to), from + at);
}

/**
 * widened returns a line whose selection has grown on both sides.
 * @param {Line} line
 * @param {(outside: Cell, inside: Cell) => unknown} joins
 */
function widened(line, joins) {
  const { cells } = line;
  let { first, last } = line;
  while (cells[first - 1] && joins(cells[first - 1], cells[first])) first--;
  while (cells[last] && joins(cells[last], cells[last - 1])) last++;
  return { ...line, first, last };
}

/**
 * toWords widens a selection to whole words, because a delimiter is invalid inside one.
 * @param {Line} line
 * @param {number} bit
 */
const toWords = (line, bit) =>
  widened(
    line,
    (outside, inside) =>
      /[\p{L}\p{M}\p{N}]/u.test(outside.text) &&
      outside.style === inside.style &&
      !isUnspacedEdge(bit === ITALIC ? '_' : '*', outside.text, inside.text),
  );

/**
 * restyled returns a line's cells with some style bits replaced in the selection.
 * @param {Line} line
 * @param {number} bits
 * @param {boolean} isOn
 */
function restyled(line, bits, isOn) {
  // Where the change splits inline code, the spaces at the split stop being code.
  const splitsCode = selectedIn(line).some((cell) => cell.style & CODE) && !(isOn && bits === CODE);
  const { cells, first, last } = splitsCode ? widened(line, (outside) => !outside.text.trim()) : line;
  return cells.map((cell, i) => {
    if (i >= line.first && i < line.last) return { ...cell, style: isOn ? cell.style | bits : cell.style & ~bits };
    return i >= first && i < last ? { ...cell, style: cell.style & ~CODE } : cell;
  });
}

/**
 * restyle adds or removes a style in a line's selection, which it widens to the nearest spaces if the markup requires
 * that.
 * @param {Line} line
 * @param {number} bit
 * @param {boolean} isOn
 */
function restyle(line, bit, isOn) {
  for (const wider of [line, widened(line, (outside) => !isGap(outside))]) {
    const cells = restyled(wider, bit, isOn);
    const written = writeCells(line.marker, cells);
    if (written) return { ...wider, cells, written };
  }
  // Text that is no longer code may be markup, as *args* is.
  const cells = restyled(line, bit, isOn);
  return bit === CODE && !isOn ? { ...line, cells, written: writeUnchecked(line.marker, cells) } : undefined;
}

/**
 * literally makes one cell of the selected markup, so that *args* keeps its asterisks as code. It leaves the line
 * alone if the selection contains only one delimiter of a pair.
 * @param {Line} line
 * @param {string} text the selected markup
 */
function literally(line, text) {
  const [alone, selected] = [readCells(text), selectedIn(line)];
  if (text.includes('`') || alone.length !== selected.length || !alone.some((cell) => cell.style)) return line;
  const cell = { text, at: selected[0].at, style: selected[0].style & ~alone[0].style };
  return { ...line, cells: line.cells.toSpliced(line.first, selected.length, cell), last: line.first + 1 };
}

/** @param {FieldState} state @param {Line[]} lines @param {number} bit */
function toggleSelection({ value, start, end }, lines, bit) {
  const isOn = !lines.flatMap(selectedIn).every((cell) => isGap(cell) || cell.style & bit);
  const result = { value: '', start: -1, end: 0 };
  let done = 0;
  for (const line of lines) {
    const chosen = bit === CODE && isOn ? literally(line, value.slice(start, end).trim()) : line;
    const changed = restyle(toWords(chosen, bit), bit, isOn);
    if (!changed) return undefined;
    const { cells, first, last, written } = changed;
    result.value += value.slice(done, line.from);
    if (result.start < 0) result.start = result.value.length + written.offsets[first];
    result.end = result.value.length + written.offsets[last - 1] + cells[last - 1].text.length;
    result.value += written.text;
    done = line.to;
  }
  return { ...result, value: result.value + value.slice(done) };
}

// The state after the last command that formatted the word at the caret. Until the user types, the next command applies
// to that word too.
let afterWord = '';

/** @param {FieldState} state @param {number} bit */
function toggleAtCaret(state, bit) {
  const line = lineAtCaret(state);
  if (!line) return undefined;
  const { cells, first: caret } = line;
  const isOn = !(cells[caret].style & bit);
  const endsStyle = !isOn && !(cells[caret + 1]?.style & bit) && JSON.stringify(state) !== afterWord;
  afterWord = '';
  const word = endsStyle ? line : toWords(line, bit);
  const isWord = word.last - word.first > 1;
  const changed = isWord && restyle(word, bit, isOn);
  if (changed) {
    const result = writeAtCaret(state.value, line, changed.cells, caret, changed.written);
    afterWord = JSON.stringify(result);
    return result;
  }
  const plain = restyled(line, bit, isOn);
  // A style can't start directly after most punctuation.
  const spaced = plain.toSpliced(caret, 0, { ...plain[caret], text: ' ', style: cells[caret].style & ~bit & ~CODE });
  return writeAtCaret(state.value, line, plain, caret) ?? writeAtCaret(state.value, line, spaced, caret + 1);
}

/**
 * toggleStyle adds or removes a style on the selection, or on the word at the caret. Elsewhere, it starts or ends the
 * style for the text that is typed next.
 * @param {FieldState} state
 * @param {number} bit
 */
export function toggleStyle(state, bit) {
  const lines = state.start < state.end ? linesIn(state).filter((line) => line.last > 0) : [];
  return lines.length > 0 ? toggleSelection(state, lines, bit) : toggleAtCaret(state, bit);
}

/**
 * stylesAtCaret returns the styles of the text that is typed next, and which of them start and end at the caret.
 * @param {FieldState} state
 */
export function stylesAtCaret(state) {
  const { cells = [], first = 0 } = (state.start === state.end && lineAtCaret(state)) || {};
  const [before, all, after] = [first - 1, first, first + 1].map((i) => cells[i]?.style ?? 0);
  return { all, starting: all & ~before, ending: all & ~after };
}

/**
 * leaveStyles moves the caret out of some styles. It removes those that are empty, and closes the others before any
 * trailing spaces.
 * @param {FieldState} state
 * @param {number} bits
 */
export function leaveStyles(state, bits) {
  const line = bits ? lineAtCaret(state) : undefined;
  return line && writeAtCaret(state.value, line, restyled(line, bits, false), line.first);
}

/**
 * spaceBeforeStyles inserts spaces before the styles that start at the caret, because a style can't start with one.
 * @param {FieldState} state
 * @param {string} spaces
 */
export function spaceBeforeStyles(state, spaces) {
  const line = lineAtCaret(state);
  if (!line) return undefined;
  const { cells, first } = line;
  const gap = { ...cells[first], text: spaces, style: cells[first].style & (cells[first - 1]?.style ?? 0) & ~CODE };
  return writeAtCaret(state.value, line, cells.toSpliced(first, 0, gap), first + 1);
}

/** lineToLink returns the first line with selected text, or with a link at the caret. @param {FieldState} state */
function lineToLink(state) {
  const isMeant = (/** @type {Cell} */ cell) => state.start < state.end || cell.token?.target;
  return linesIn(state).find((line) => selectedIn(line).some(isMeant)) ?? lineAtCaret(state);
}

/**
 * linkIn returns the text that setLink would replace, and the addresses of the links that it contains.
 * @param {FieldState} state
 */
export function linkIn(state) {
  const line = lineToLink(state);
  if (!line) return undefined;
  const cells = selectedIn(line).filter((cell) => cell.text !== CARET);
  const labels = cells.map(({ text, token }) =>
    token?.kind === 'link' && cells.length === 1 ? '' : (token?.text ?? text),
  );
  return { label: labels.join(''), urls: cells.flatMap((cell) => cell.token?.target || []) };
}

/**
 * setLink replaces the selection with a link, and leaves the caret after it.
 * @param {FieldState} state
 * @param {string} label if empty, the link shows its address
 * @param {string} url
 */
export function setLink(state, label, url) {
  const line = lineToLink(state);
  if (!line) return undefined;
  const { first, last } = line;
  const cells = restyled(line, CODE, false);
  const style = cells.slice(first, last).reduce((bits, cell) => bits & cell.style, ~0);
  const standsAlone = [cells[first - 1], cells[last]].every((cell) => !cell || isGap(cell));
  const isBare = !label && standsAlone && /^https?:/i.test(url) && linkAt(url, 0) === url;
  const link = { text: isBare ? url : labelled(label || url.replace(/^mailto:/i, ''), url), style, at: 0 };
  const caret = { text: CARET, style: cells[first].text === CARET ? style : style & (cells[last]?.style ?? 0), at: 0 };
  return writeAtCaret(state.value, line, cells.toSpliced(first, last - first, link, caret), first + 1);
}
