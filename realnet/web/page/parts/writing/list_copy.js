// Keeps the markers of a list that is copied from a message.

import { el } from '../../lib/dom.js';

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
