// Lists and quotes in plain text: the commands that add or remove their markers, and the continuation of a list on a
// new line. Each returns the field's next state.

/** @import { FieldState } from './field.js' */
import { blockIn } from './code_block.js';
import { lineAround, withCaret } from './field.js';

const LINE = /^( *)((?:[-*•>]|\d{1,2}\.) |)([^]*)$/;

/** @param {string} line */
function partsOf(line) {
  const [, indent, marker, text] = LINE.exec(line) ?? [];
  return { indent, marker, text, kind: marker.replace(/\d+/, '1').replace(/[*•]/, '-') };
}

/** @param {string} value @param {number} at */
const lineNumberAt = (value, at) => value.slice(0, at).split('\n').length - 1;

/**
 * renumber numbers the items in lines[first..last], and those that follow them in the same list. Each continues from
 * the item above it, or starts at 1. It stops at a later item that was out of sequence, such as the date "17. Juni".
 * @param {string[]} lines changed in place
 * @param {number} first
 * @param {number} last
 * @param {string} oldLast lines[last] before the change
 */
function renumber(lines, first, last, oldLast) {
  const depth = partsOf(lines[first]).indent.length;
  const isNested = (/** @type {string} */ line) => partsOf(line).indent.length > depth;
  const isItem = (/** @type {string} */ line) => partsOf(line).kind === '1. ' && partsOf(line).indent.length === depth;
  const above = lines.slice(0, first).findLast((line) => !isNested(line)) ?? '';
  let n = isItem(above) ? parseInt(above, 10) : 0;
  let previous = isItem(oldLast) ? parseInt(oldLast, 10) : 0;
  for (let i = first; i < lines.length; i++) {
    if (i > last && isItem(lines[i])) {
      const old = parseInt(lines[i], 10);
      if (previous ? old !== previous + 1 : old > n + 1) return;
      previous = old;
    }
    if (isItem(lines[i])) lines[i] = lines[i].replace(/\d+/, `${++n}`);
    else if (isNested(lines[i])) continue;
    else if (i > last) return;
    else if (lines[i].trim() || i === last) n = 0;
  }
}

/**
 * offsetIn returns the offset that is some characters before the end of a line, but not in its marker.
 * @param {string[]} lines
 * @param {number} i
 * @param {number} fromEnd
 */
const offsetIn = (lines, i, fromEnd) =>
  lines.slice(0, i + 1).join('\n').length - Math.min(fromEnd, partsOf(lines[i]).text.length);

/**
 * toggleMarker gives the selected lines a marker, or removes it if they all have it. Blank lines between them stay
 * blank. It returns undefined in a code block.
 * @param {FieldState} state
 * @param {'1. ' | '- ' | '> '} kind
 */
export function toggleMarker({ value, start, end }, kind) {
  const stop = start < end && value[end - 1] === '\n' ? end - 1 : end;
  const [[from, firstEnd], [, to]] = [lineAround(value, start), lineAround(value, stop)];
  if (blockIn({ value, start: from, end: to })) return undefined;
  const [first, last] = [lineNumberAt(value, start), lineNumberAt(value, stop)];
  const old = value.split('\n');
  const isChosen = (/** @type {string} */ line, /** @type {number} */ i) =>
    i >= first && i <= last && (first === last || line.trim() !== '');
  const isOn = !old.filter(isChosen).every((line) => partsOf(line).kind === kind);
  const lines = old.map((line, i) => {
    const { indent, text } = partsOf(line);
    return isChosen(line, i) ? (kind === '> ' ? '' : indent) + (isOn ? kind : '') + text : line;
  });
  if (kind === '1. ' || old.filter(isChosen).some((line) => partsOf(line).kind === '1. '))
    renumber(lines, first, last, old[last]);
  return {
    value: lines.join('\n'),
    start: offsetIn(lines, first, firstEnd - start),
    end: offsetIn(lines, last, to - stop),
  };
}

/**
 * continueList starts the next item, or ends the list if the current item is empty. It returns undefined outside a list.
 * @param {FieldState} state
 */
export function continueList(state) {
  const { value, start, end } = state;
  const [[from], [lastFrom, to]] = [lineAround(value, start), lineAround(value, end)];
  const { indent, marker, text, kind } = partsOf(value.slice(from, start));
  if (!marker || kind === '> ' || blockIn(state)) return undefined;
  const rest = value.slice(end, to).trimStart();
  const endsList = !text.trim() && !rest;
  const head = endsList ? value.slice(0, from) : `${value.slice(0, start)}\n${indent}${marker}`;
  const lines = (head + rest + value.slice(to)).split('\n');
  const i = lineNumberAt(head, head.length);
  if (kind === '1. ') renumber(lines, i, i, value.slice(lastFrom, to));
  return withCaret(lines.join('\n'), offsetIn(lines, i, rest.length));
}
