// Lists in plain text: a new line continues a list, and a copied list keeps its markers.

import { el, typeInto } from '../../lib/dom.js';
import { endsInBlock } from '../../chat/markup.js';

const ITEM = /^( *)(?:([-*•])|(\d{1,2})\.) (.*)$/;

/**
 * renumbered returns the text after a new numbered item, up to the end of its list, with the numbers that follow n.
 * @param {string} after
 * @param {string} indent
 * @param {number} n
 */
function renumbered(after, indent, n) {
  const [rest] = after.match(new RegExp(`^.*(?:\\n${indent}(?:\\d{1,2}\\. | ).*)*`)) ?? [''];
  return { length: rest.length, text: rest.replace(new RegExp(`(?<=\\n${indent})\\d+`, 'g'), () => `${++n}`) };
}

/** @param {HTMLTextAreaElement} input @param {string} indent @param {number} n the new item's number */
function insertNumbered(input, indent, n) {
  const { value, selectionStart, selectionEnd } = input;
  const marker = `\n${indent}${n}. `;
  const rest = renumbered(value.slice(selectionEnd), indent, n);
  typeInto(input, marker + rest.text, selectionStart, selectionEnd + rest.length);
  input.setSelectionRange(selectionStart + marker.length, selectionStart + marker.length);
}

/**
 * continueList starts the next item, or ends the list if the current item is empty. It reports whether it did either.
 * @param {HTMLTextAreaElement} input
 */
export function continueList(input) {
  const { value, selectionStart, selectionEnd } = input;
  const before = value.slice(0, selectionStart);
  const start = before.lastIndexOf('\n') + 1;
  const [line, indent, bullet, number, text] = ITEM.exec(before.slice(start)) ?? [];
  if (!line || endsInBlock(before)) return false;
  if (text.trim() && bullet) typeInto(input, `\n${indent}${bullet} `);
  else if (text.trim()) insertNumbered(input, indent, Number(number) + 1);
  else if (/^(\n|$)/.test(value.slice(selectionEnd))) typeInto(input, '', start, selectionEnd);
  else return false;
  return true;
}

/** @param {HTMLLIElement} item */
const markerOf = (item) =>
  '    '.repeat(Number(item.className.match(/\bin(\d)/)?.[1] ?? 0)) +
  (item.matches('ol > li') ? `${item.value}. ` : '- ');

/** @param {Range} range @param {Element} node */
function selectedIn(range, node) {
  const part = range.cloneRange();
  if (!node.contains(range.startContainer)) part.setStart(node, 0);
  if (!node.contains(range.endContainer)) part.setEnd(node, node.childNodes.length);
  return part.toString();
}

/**
 * htmlOf returns the selection as HTML. It keeps the list element around selected items, and omits the controls between
 * messages.
 * @param {Range} range
 */
function htmlOf(range) {
  const copy = range.cloneContents();
  const parent = /** @type {Element} */ (range.commonAncestorContainer);
  for (const control of copy.querySelectorAll('.actions, .unseen, .avatar, .own-status, svg, [hidden]'))
    control.remove();
  return el('div', parent.matches('ol, ul') ? el(parent.matches('ol') ? 'ol' : 'ul', copy) : copy).innerHTML;
}

// Add list markers to copied text, because browsers draw them outside the text and don't copy them.
addEventListener('copy', (event) => {
  const selection = getSelection();
  if (!selection?.rangeCount || !event.clipboardData || document.activeElement?.matches('input, textarea')) return;
  const range = selection.getRangeAt(0);
  const items = [.../** @type {NodeListOf<HTMLLIElement>} */ (document.querySelectorAll('.body li'))].filter(
    (item) => range.intersectsNode(item) && selectedIn(range, item),
  );
  const isWithinOne = items.length === 1 && selectedIn(range, items[0]) === range.toString();
  if (items.length === 0 || isWithinOne) return;
  event.clipboardData.setData('text/html', htmlOf(range));
  // A marker inserted in the first item would fall outside the selection, so it is prepended separately.
  const first = items[0].contains(range.startContainer) && items.shift();
  const markers = items.map((item) => item.insertBefore(new Text(markerOf(item)), item.firstChild));
  event.clipboardData.setData('text/plain', (first ? markerOf(first) : '') + selection.toString());
  for (const marker of markers) marker.remove();
  event.preventDefault();
});
