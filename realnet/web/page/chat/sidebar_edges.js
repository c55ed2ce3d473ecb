// Keeps important rows visible when the sidebar overflows. DMs stick to its top and bottom edges, and a button at each
// edge scrolls to other unread conversations that are out of view.

import { $, fill } from '../lib/dom.js';

const RECENT = 3; // DMs that stay in view below a long list of rooms, even if they are read
// The limits for sticky rows, as fractions of the sidebar's height. Unread DMs may take up to URGENT_SHARE. Read DMs
// are added only while all sticky rows together stay within RECENT_SHARE.
const [URGENT_SHARE, RECENT_SHARE] = [0.6, 0.4];

const list = $('lists');
let frame = 0;

/** @param {string} css */
const find = (css) => /** @type {HTMLElement[]} */ ([...list.querySelectorAll(css)]);

/** @param {HTMLElement[]} nodes */
const heightOf = (nodes) => nodes.reduce((total, node) => total + node.offsetHeight, 0);

/**
 * stick chooses the sidebar rows that stay in view during scrolling, as many as fit. Unread DMs stick to both edges,
 * and so does the open DM, which would otherwise vanish once it is read. The first rows under Direct messages stick to
 * the bottom.
 */
function stick() {
  const urgent = [...find('li:has(> .dm.waits)'), ...find('li:has(> .dm[aria-current])')];
  const recent = find(`#people-heading, #people > :nth-child(-n + ${RECENT})`);
  let used = 0;
  const chosen = [...new Set([...urgent, ...recent])].filter(
    (node) => (used += node.offsetHeight) <= list.clientHeight * (urgent.includes(node) ? URGENT_SHARE : RECENT_SHARE),
  );
  for (const node of find('.docked')) if (!chosen.includes(node)) node.classList.remove('docked');
  for (const node of chosen) node.classList.add('docked');
  const below = find('.docked');
  const above = below.filter((node) => urgent.includes(node));
  const covered = $('above').hidden ? 0 : $('above').offsetHeight + 8;
  /**
   * beside returns the total height of the nodes on one side of node.
   * @type {(nodes: HTMLElement[], node: Node, side: number) => number}
   */
  const beside = (nodes, node, side) => heightOf(nodes.filter((other) => node.compareDocumentPosition(other) === side));
  /**
   * margins returns the heights of the sticky rows that can cover node at the top and bottom edges.
   * @param {Node} node
   */
  const margins = (node) => ({
    top: beside(above, node, Node.DOCUMENT_POSITION_PRECEDING),
    bottom: beside(below, node, Node.DOCUMENT_POSITION_FOLLOWING),
  });
  for (const [node, { top, bottom }] of below.map((node) => /** @type {const} */ ([node, margins(node)]))) {
    node.style.setProperty('--above', above.includes(node) ? `${covered + top}px` : 'auto');
    node.style.setProperty('--below', `${bottom}px`);
  }
  list.style.scrollPaddingBlock = `${40 + heightOf(above)}px ${Math.max(40, heightOf(below))}px`;
  return margins;
}

function render() {
  frame = 0;
  const margins = stick();
  const { top, bottom } = list.getBoundingClientRect();
  /**
   * The unread rows that are out of view at each edge, nearest first.
   * @type {Record<string, HTMLElement[]>}
   */
  const beyond = { above: [], below: [] };
  for (const row of find(':not(.docked) > .waits')) {
    const [box, margin] = [row.getBoundingClientRect(), margins(row)];
    // Once a row is out of view above, the "unread above" button appears and covers one more row.
    if (box.top + box.height / 4 < top + margin.top + (beyond.above.length > 0 ? box.height : 0))
      beyond.above.unshift(row);
    if (box.bottom - box.height / 4 > bottom - margin.bottom) beyond.below.push(row);
  }
  for (const [edge, rows] of Object.entries(beyond)) {
    const personal = rows.filter((row) => row.matches('.personal'));
    const text =
      rows.length > 0
        ? `${rows.length} unread ${edge}${personal.length > 0 ? `, ${personal.length} for you` : ''}`
        : '';
    if ($(edge).textContent !== text) {
      fill($(edge), text).hidden = !text;
      stick();
    }
    $(edge).classList.toggle('primary', personal.length > 0);
    // The button scrolls to the nearest unread row with a mention or DM, or else to the nearest unread row.
    $(edge).onclick = () => {
      const row = personal[0] ?? rows[0];
      row.scrollIntoView({ block: 'center' });
      row.focus();
    };
  }
}

export function renderEdgesSoon() {
  frame ||= requestAnimationFrame(render);
}

list.onscroll = renderEdgesSoon;
new ResizeObserver(renderEdgesSoon).observe(list);
