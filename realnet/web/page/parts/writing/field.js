// The formatting commands are functions from one state of a text field to the next. This file applies their results.

import { typeInto } from '../../lib/dom.js';

/**
 * The text of a field and its selection.
 * @typedef {{value: string, start: number, end: number}} FieldState
 */

/** composerField returns the composer's field if it is the target of an event. @param {Event} event */
export const composerField = ({ target }) =>
  target instanceof HTMLTextAreaElement && target.closest('.composer') ? target : null;

/** @param {HTMLTextAreaElement} input @returns {FieldState} */
export const stateOf = (input) => ({ value: input.value, start: input.selectionStart, end: input.selectionEnd });

/** @param {string} value @param {number} caret @returns {FieldState} */
export const withCaret = (value, caret) => ({ value, start: caret, end: caret });

/**
 * setState changes a field in one step that the user can undo.
 * @param {HTMLTextAreaElement} input
 * @param {FieldState} state
 */
export function setState(input, { value, start, end }) {
  const [was, now] = [[...input.value], [...value]];
  const shortest = Math.min(was.length, now.length);
  let head = 0;
  let tail = 0;
  while (head < shortest && was[head] === now[head]) head++;
  while (head + tail < shortest && was.at(-1 - tail) === now.at(-1 - tail)) tail++;
  const from = was.slice(0, head).join('').length;
  const to = was.slice(0, was.length - tail).join('').length;
  input.focus();
  if (value !== input.value) typeInto(input, now.slice(head, now.length - tail).join(''), from, to);
  input.setSelectionRange(start, end);
}

/**
 * lineAround returns the start and end of the line that contains an offset.
 * @param {string} value
 * @param {number} at
 */
export const lineAround = (value, at) => [value.slice(0, at).lastIndexOf('\n') + 1, `${value}\n`.indexOf('\n', at)];
