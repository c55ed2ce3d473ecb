// The command that starts, leaves or removes a code block.

/** @import { FieldState } from './field.js' */
import { lineAround, withCaret } from './field.js';
import { markerOf } from './styled_line.js';
import { leaveStyles, stylesAtCaret } from './styles.js';

const FENCE = '```';
const BLOCK = /`{3,}\n?([^]*?)(\n?`{3,}|$)/g;

/**
 * blockIn returns the first code block that the selection touches. The block may be unclosed.
 * @param {FieldState} state
 */
export const blockIn = ({ value, start, end }) =>
  [...value.matchAll(BLOCK)].find(
    ({ 0: all, 2: closer, index }) => index < end && (start < index + all.length || !closer),
  );

/** @param {FieldState} state */
function wrap(state) {
  const { value, ...selection } = leaveStyles(state, stylesAtCaret(state).all) ?? state;
  let { start, end } = selection;
  // A fence would separate a style's delimiters, so the block takes the rest of that line.
  const isStyled = (/** @type {number} */ at) =>
    selection.start < selection.end && stylesAtCaret(withCaret(value, at)).all;
  if (isStyled(start)) [start] = lineAround(value, start);
  if (isStyled(end)) [, end] = lineAround(value, end);
  const [lineStart] = lineAround(value, start);
  const lead = value.slice(lineStart, start);
  const head = `${value.slice(0, lineStart)}${lead === markerOf(lead) ? '' : `${lead}\n`}${FENCE}\n`;
  const rest = value.slice(end).replace(/^(?=[^\n])/, '\n');
  return {
    value: `${head}${value.slice(start, end)}\n${FENCE}${rest}`,
    start: head.length,
    end: head.length + end - start,
  };
}

/**
 * toggleBlock puts the selection into a code block. At the end of a block's code, it moves the caret below the block,
 * and elsewhere in a block it removes the fences.
 * @param {FieldState} state
 * @returns {FieldState}
 */
export function toggleBlock(state) {
  const block = blockIn(state);
  if (!block) return wrap(state);
  const { value, start, end } = state;
  const { 0: all, 1: code, 2: closer, index } = block;
  const after = value.slice(index + all.length);
  if (code.trim() && start === end && end >= index + all.length - closer.length) {
    const head = `${value.slice(0, index)}${closer ? all : `${all.trimEnd()}\n${FENCE}`}\n`;
    return withCaret(head + after.replace(/^\n/, ''), head.length);
  }
  return {
    value: value.slice(0, index) + code + after,
    start: index + (start < end ? 0 : code.length),
    end: index + code.length,
  };
}
