// Determines whether a text is left-to-right or right-to-left. Browsers use only the first letter, which may belong to
// a Latin term such as "API".

import { RIGHT_TO_LEFT } from './dom.js';

// NO_PROSE matches code, URLs, names and emoji codes, which use Latin letters in any language.
const NO_PROSE = /`[^`]*`|https?:\/\/\S+|[@#][\w.-]+|:[\w+-]+:/g;

/**
 * directionOf returns the direction of most of a text's letters, using the first letter to break a tie. It returns an
 * empty string for a text without letters.
 * @param {string} text
 */
export function directionOf(text) {
  if (!RIGHT_TO_LEFT.test(text)) return /[a-z]/i.test(text) || /\p{L}/u.test(text) ? 'ltr' : '';
  const votes = (text.replace(NO_PROSE, '').match(/\p{L}/gu) ?? []).map((c) => (RIGHT_TO_LEFT.test(c) ? 1 : -1));
  return (votes.reduce((sum, vote) => sum + vote, 0) || votes[0]) < 0 ? 'ltr' : 'rtl';
}

/**
 * directed sets an element's direction from its text. If the lines have different directions, the browser decides for
 * each line.
 * @template {HTMLElement} E
 * @param {E} node
 */
export function directed(node, text = node.textContent) {
  const all = RIGHT_TO_LEFT.test(text) ? text.split('\n').map(directionOf).filter(Boolean) : [];
  const dir = new Set(all).size === 1 ? all[0] : 'auto';
  if (node.dir !== dir) node.dir = dir;
  return node;
}
