// Renders the ANSI escape sequences (ECMA-48) in terminal logs. Foreground colours and bold are shown, and all other
// sequences, including backgrounds, are dropped. Each colour maps to one of six hues, so that the text is legible in
// both the light and dark themes.

import { el } from '../../lib/dom.js';

const MAX_SPANS = 5000; // text beyond this many spans is unstyled
// SEQUENCE matches a control sequence (capturing its parameters and final byte), an OSC string such as a link or title,
// or any other escape sequence.
// eslint-disable-next-line no-control-regex
const SEQUENCE = /\x1b(?:\[([0-?]*)[ -/]*([@-~]|$)|\][^\x07\x1b\n]*\x07?|[ -/]*[0-~]?)/;

/**
 * hueOf maps an RGB colour to a hue with the bits 1 for red, 2 for green and 4 for blue, as in codes 30 to 37.
 * @param {number[]} rgb
 */
const hueOf = (rgb) => rgb.reduce((bits, part, i) => bits | (part > 0.6 * Math.max(...rgb) ? 1 << i : 0), 0);

/** @param {number} n an index in the 256-colour palette: 16 basic colours, a 6 × 6 × 6 cube, and greys */
const hueOfNumber = (n) =>
  n < 16 ? n % 8 : n < 232 ? hueOf([36, 6, 1].map((unit) => Math.floor((n - 16) / unit) % 6)) : 0;

/** @typedef {{hue: number, bold: boolean}} Style */

/**
 * styleAfter applies the parameters of an SGR sequence (one that ends in m) to a style.
 * @param {Style} style
 * @param {string} parameters
 */
function styleAfter({ hue, bold }, parameters) {
  const codes = parameters.replace('2::', '2:').split(/[;:]/).map(Number);
  while (codes.length > 0) {
    const [code] = codes.splice(0, 1);
    const values = [38, 48, 58].includes(code) ? codes.splice(0, codes[0] === 5 ? 2 : 4).slice(1) : [];
    if (code === 38) hue = values.length === 1 ? hueOfNumber(values[0]) : hueOf(values);
    if (/^[39][0-7]$/.test(`${code}`)) hue = code % 10;
    if (code === 0 || code === 39) hue = 0;
    if ([0, 1, 22].includes(code)) bold = code === 1;
  }
  return { hue, bold };
}

/**
 * renderColours converts text with escape sequences to nodes. Text without any is returned as a single string.
 * @param {string} text
 */
export function renderColours(text) {
  // The result repeats in threes: a piece of text, and then the next sequence's parameters and final byte.
  const pieces = text.split(SEQUENCE);
  /** @type {(Node | string)[]} */
  const nodes = [];
  let style = { hue: 0, bold: false };
  let plain = pieces[0];
  for (let i = 3; i < pieces.length; i += 3) {
    if (pieces[i - 1] === 'm') style = styleAfter(style, pieces[i - 2]);
    if (pieces[i] && (style.hue || style.bold) && nodes.length < 2 * MAX_SPANS) {
      nodes.push(plain, el(style.bold ? 'b' : 'span', { className: `hue${style.hue}` }, pieces[i]));
      plain = '';
    } else plain += pieces[i];
  }
  return [...nodes, plain];
}
