// Editing aids for every composer: formatting shortcuts, their toolbar, and rich-text paste. This file is loaded after
// startup.

import { $, theDialog, typeInto } from '../../lib/dom.js';
import { latinKey } from '../../chat/keys.js';
import { endsInCode } from '../../chat/markup.js';
import { isUnspacedEdge, opensStyle } from '../../chat/style_edges.js';
import { labelled, pastedText } from './clipboard.js';
import { isApple, showHelp } from './help.js';
import { askForLink } from './link.js';
import { continueList } from './list_items.js';
import './open_style.js';
import { addToolbars } from './toolbar.js';
import './unsaved.js';

// For the browser tests.
export { pastedText };

export { showHelp };

/** @param {Event} event */
const fieldOf = ({ target }) => (target instanceof HTMLTextAreaElement && target.closest('.composer') ? target : null);

/**
 * replace replaces a range of the field and selects the new text, except for margin characters at each end.
 * @param {HTMLTextAreaElement} input
 * @param {number} start
 * @param {number} end
 * @param {string} text
 */
function replace(input, start, end, text, margin = 0) {
  typeInto(input, text, start, end);
  input.setSelectionRange(start + margin, start + text.length - margin);
}

/**
 * endStyle moves the caret past the closing delimiter that the same shortcut inserted. A delimiter after a space
 * wouldn't close the style, so it is first moved before any trailing spaces.
 * @param {HTMLTextAreaElement} input
 * @param {string} mark
 */
function endStyle(input, mark) {
  const { value, selectionEnd: caret } = input;
  const start = value.slice(0, caret).trimEnd().length;
  const isOpen = value.slice(value.lastIndexOf('\n', start - 1) + 1, start).split(mark).length % 2 === 0;
  if (isOpen && start < caret) typeInto(input, mark + value.slice(start, caret), start, caret + 1);
  else input.setSelectionRange(caret + 1, caret + 1);
}

/**
 * restOfWord returns how far a selection must grow on one side to reach a position where a delimiter is valid.
 * @param {string} mark
 * @param {string[]} outside the characters on that side, nearest first
 * @param {string} inside the selected character next to them
 */
function restOfWord(mark, outside, inside = '') {
  const isEdge = (/** @type {string} */ c, /** @type {number} */ i) =>
    !/[\p{L}\p{M}\p{N}]/u.test(c) || isUnspacedEdge(mark, c, outside[i - 1] ?? inside);
  return outside.slice(0, [...outside, ' '].findIndex(isEdge)).join('').length;
}

/**
 * removeOuterStyle removes a style that has other styles between it and a range, as bold has in *_word_*. It reports
 * whether there was one.
 * @param {HTMLTextAreaElement} input
 * @param {string} mark
 * @param {number} start
 * @param {number} end
 */
function removeOuterStyle(input, mark, start, end) {
  const { value } = input;
  const markAt = (/** @type {number} */ depth) =>
    value[start - depth - 1] === value[end + depth] ? (value[end + depth] ?? '') : '';
  let inner = 0;
  while (/[*_~`]/.test(markAt(inner)) && markAt(inner) !== mark) inner++;
  if (inner === 0 || markAt(inner) !== mark) return false;
  const outer = inner + (markAt(inner + 1) === mark ? 2 : 1);
  replace(input, start - outer, end + outer, value.slice(start - inner, end + inner), inner);
  return true;
}

/**
 * toggleStyle adds or removes a style on the selection. It extends to whole words and treats each line separately,
 * because the markup requires that.
 * @param {HTMLTextAreaElement} input
 * @param {string} mark
 */
function toggleStyle(input, mark) {
  const { value } = input;
  let { selectionStart: start, selectionEnd: end } = input;
  if (start === end && value[end] === mark && value[start - 1] !== mark) return endStyle(input, mark);
  if (mark === '`' && value.slice(start, end).includes('\n')) return codeBlock(input);
  while (start < end && /\s/.test(value[start])) start++;
  while (start < end && /\s/.test(value[end - 1])) end--;
  const selected = [...value.slice(start, end)];
  start -= restOfWord(mark, [...value.slice(0, start)].reverse(), selected[0]);
  end += restOfWord(mark, [...value.slice(end)], selected.at(-1));
  if (/[@#]/.test(value[start - 1] ?? '')) start--;
  if (removeOuterStyle(input, mark, start, end)) return;
  // Delimiters mean nothing inside code, so they go around it.
  const inCode = Number(mark !== '`' && start < end && value[start - 1] === '`' && value[end] === '`');
  start -= inCode;
  end += inCode;
  const [before, twice] = [`\n${value.slice(0, start)}`, mark + mark];
  // The delimiter is doubled where a single one would be read as a range, a product or a tone marker, as in 3日~10時 or
  // 好的~谢谢~.
  const chosen = value.slice(start, end);
  const opensWith = (/** @type {string} */ m) => opensStyle(before, m, chosen.replace(/$/m, m) + value.slice(end));
  const needsTwo = !opensWith(mark) && opensWith(twice);
  const hasTwo =
    (before.endsWith(twice) && value.startsWith(twice, end)) || (chosen.startsWith(twice) && chosen.endsWith(twice));
  if (start < end && '*~'.includes(mark) && (needsTwo || hasTwo)) mark = twice;
  const n = mark.length;
  if (before.endsWith(mark) && value.startsWith(mark, end)) [start, end] = [start - n, end + n];
  const text = value.slice(start, end);
  const isOn = text.length > n && text.endsWith(mark) && text.replace(/^([->]|\d+\.) /, '').startsWith(mark);
  const toggled = text.replace(
    /^( *(?:[->] |\d+\. )?)(.*\S)/gm,
    (_, marker, words) =>
      marker +
      (!isOn ? mark + words + mark : words.startsWith(mark) && words.endsWith(mark) ? words.slice(n, -n) : words),
  );
  replace(input, start, end, text ? toggled : mark + mark, isOn || text.includes('\n') ? 0 : n + inCode);
}

/** @param {HTMLTextAreaElement} input */
function codeBlock(input) {
  const { value, selectionStart: start, selectionEnd: end } = input;
  replace(input, start, end, `\`\`\`\n${value.slice(start, end)}\n\`\`\``, 4);
}

/** @param {HTMLTextAreaElement} input @param {string} marker */
function toggleLines(input, marker) {
  const { value, selectionStart, selectionEnd } = input;
  const [start, end] = [
    value.slice(0, selectionStart).lastIndexOf('\n') + 1,
    `${value}\n`.indexOf('\n', Math.max(selectionStart, selectionEnd - 1)),
  ];
  const isOn = value.startsWith(marker, start);
  const lines = value
    .slice(start, end)
    .split('\n')
    .map((line, i) => line.replace(/^(([->]|\d+\.) )?/, isOn ? '' : marker.replace('1', `${i + 1}`)));
  typeInto(input, lines.join('\n'), start, end);
  if (lines.length > 1) input.selectionStart = start;
}

/** @type {import('./toolbar.js').Format[]} */
const FORMATS = [
  { label: 'Bold', keys: ['B'], apply: (input) => toggleStyle(input, '*') },
  { label: 'Italic', keys: ['I'], apply: (input) => toggleStyle(input, '_') },
  { label: 'Strikethrough', keys: ['Shift+X'], apply: (input) => toggleStyle(input, '~') },
  { label: 'Link', keys: ['Shift+U'], apply: askForLink },
  { label: 'Numbered list', keys: ['Shift+7'], apply: (input) => toggleLines(input, '1. ') },
  { label: 'Bulleted list', keys: ['Shift+8'], apply: (input) => toggleLines(input, '- ') },
  { label: 'Block quote', keys: ['Shift+9'], apply: (input) => toggleLines(input, '> ') },
  { label: 'Code', keys: ['E', 'Shift+C'], apply: (input) => toggleStyle(input, '`') },
  { label: 'Code block', keys: ['Alt+Shift+C'], apply: codeBlock },
];

addToolbars(FORMATS);

/**
 * shortcutOf returns the key combination that was pressed with Ctrl or ⌘, such as "Shift+X".
 * @param {KeyboardEvent} event
 */
function shortcutOf(event) {
  const { key, code, shiftKey, altKey } = event;
  if (!(isApple ? event.metaKey : event.ctrlKey)) return '';
  // Windows reports AltGr as Ctrl+Alt, so ignore combinations that type a symbol or a Latin letter such as Ć.
  if (altKey && !isApple && !/^(c|(?!\p{sc=Latin})\p{L})$/iu.test(key)) return '';
  return (altKey ? 'Alt+' : '') + (shiftKey ? 'Shift+' : '') + (code.match(/^Digit(.)/)?.[1] ?? latinKey(event));
}

/**
 * isSlash reports whether a key is / or is in its position on a US keyboard, unless the browser needs that key, as with
 * Ctrl+- for zooming out.
 * @param {KeyboardEvent} event
 */
const isSlash = ({ key, code, shiftKey }) => key === '/' || (code === 'Slash' && !shiftKey && !/^[\w+=-]$/.test(key));

addEventListener('keydown', (event) => {
  if (event.isComposing || $('app').hidden || theDialog().open) return;
  const [input, name] = [fieldOf(event), shortcutOf(event)];
  const format = FORMATS.find(({ keys }) => keys.includes(name));
  if (input && format) format.apply(input);
  // Check for help last, because many keyboard layouts have the slash on Shift+7.
  else if (event.key === 'F1' || (name && isSlash(event))) showHelp();
  else return;
  event.preventDefault();
});

// Continue a list when the user starts a new line. This uses beforeinput, because phone keyboards report a line break
// but no keys.
addEventListener('beforeinput', (event) => {
  const input = event.inputType === 'insertLineBreak' && fieldOf(event);
  if (input && continueList(input)) event.preventDefault();
});

// Handle pasted text. parts/upload handles pasted files.
addEventListener('paste', (event) => {
  const [input, data] = [fieldOf(event), event.clipboardData];
  const plain = data?.getData('text/plain');
  if (!input || !data || !plain || endsInCode(input.value.slice(0, input.selectionStart))) return;
  const html = data.getData('text/html');
  const selected = input.value.slice(input.selectionStart, input.selectionEnd);
  const isAddress = /^https?:\/\/\S+$/.test(plain);
  if (data.types.includes('Files') && (isAddress || !html)) return;
  // Normalise the special line breaks and bullets that Office programs use.
  const text =
    isAddress && selected.trim() && !/\n|:\/\//.test(selected)
      ? labelled(selected, plain)
      : pastedText(plain.replace(/[\v\u2028\u2029]/g, '\n').replace(/^[•·\uf0b7]\t/gm, '- '), html);
  if (text === plain) return;
  event.preventDefault();
  const needsLine = /^([|>-]|#+|\d+\.) /.test(text) && (input.value[input.selectionStart - 1] ?? '\n') !== '\n';
  typeInto(input, (needsLine ? '\n' : '') + text);
});
