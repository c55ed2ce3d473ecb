// Previews of forwarded messages in lists and search results. They update after edits, erasures and access changes.

/** @import { Child } from '../../lib/dom.js' */
/** @import { Linked } from '../../chat/linked.js' */
import { el, fill } from '../../lib/dom.js';
import { renderBrief, whyNoText } from '../../chat/attachments.js';
import { LinkedMessages } from '../../chat/linked.js';
import { renderOrigin } from '../../chat/row.js';

/**
 * Maps each preview to the links that it shows. A DOM query wouldn't find them all, because search keeps its results
 * outside the document while it is closed.
 * @type {Map<WeakRef<HTMLElement>, string>}
 */
const previews = new Map();

/** @type {LinkedMessages | undefined} */
let linked;

/**
 * drawForwarded fills node with previews of the messages that links refer to, and keeps it up to date.
 * @param {HTMLElement} node
 * @param {string} links one on each line
 */
export function drawForwarded(node, links) {
  previews.set(new WeakRef(node), links);
  draw(node, links);
}

/** @param {HTMLElement} node @param {string} links */
function draw(node, links) {
  linked ??= new LinkedMessages(drawAll);
  return fill(node, linked.of(links).map(renderPreview));
}

function drawAll() {
  for (const [reference, links] of previews) {
    const node = reference.deref();
    if (node) draw(node, links);
    else previews.delete(reference);
  }
  if (previews.size === 0) linked?.clear();
}

/** @param {Linked} other @returns {Child} */
function renderPreview({ m, place, linked: inner }) {
  if (!m) return el('span', 'This message is private or was erased.');
  return [
    el('span', renderOrigin({ in: place, author: m.name }, m), m.body ? renderBrief(m, '…') : whyNoText(m)),
    inner.filter(({ isForward }) => isForward).map(renderPreview),
  ];
}
