// The buttons that open the message lists in parts/lists and parts/later, such as Mentions, Saved and Later.

import { $, el, fill, icon, load } from '../lib/dom.js';
import { on, state } from '../lib/state.js';
import { listing, scheduling } from './on_demand.js';
import { showPanel } from './panel.js';
import { THREADS, goTo } from './places.js';

export const ALARM = 'M10 4a6.5 6.5 0 1 0 .01 0M10 7v4l2 1M2.5 5l3-2.5M17.5 5l-3-2.5';

const files = el(
  'button.icon',
  { id: 'room-files', hidden: true, ariaLabel: 'Files', title: 'Files', onclick: () => open('Files', 'showFiles') },
  icon('M3 4h5l2 3h7v9H3z'),
);

/** @param {string} title @param {'showMentions' | 'showSaved' | 'showPins' | 'showFiles'} show */
function open(title, show) {
  const part = el('div.parts');
  showPanel(title, el('div', part));
  load(part, async () => (await listing())[show](part));
}

export function showLater() {
  const part = el('div.parts.later-panel');
  showPanel('Later', el('div', part));
  load(part, async () => (await scheduling()).showList());
}

function offer() {
  const isClosed = !state.open?.id || state.open.gone;
  $('pins').hidden = isClosed;
  files.hidden = isClosed;
}

/**
 * withIcon adds an icon to a sidebar button. Its last child is a placeholder for the count that sidebar.js renders.
 * @param {string} id
 * @param {string} lines
 */
const withIcon = (id, lines) => fill($(id), icon(lines), el('span.name', $(id).textContent), el('span.seen'));

withIcon('threads', 'M3 4h14v10H9l-4 3v-3H3zM7 7.5h6M7 10.5h4').onclick = () => goTo(THREADS);
withIcon('mentions', 'M13 10a3 3 0 1 1 0-.1V11a2 2 0 0 0 4 0v-1a7 7 0 1 0-3 5.7').onclick = () =>
  open('Mentions', 'showMentions');
withIcon('saved', 'M5 3h10v14l-5-4-5 4z').onclick = () => open('Saved messages', 'showSaved');
withIcon('later', ALARM).onclick = showLater;
$('read-all').onclick = async () => (await listing()).offerReadAll();
$('pins').onclick = () => open('Pinned messages', 'showPins');
$('pins').after(files);

for (const event of /** @type {const} */ (['opened', 'listed'])) on(event, offer);
on('changed', (c) => c === state.open && offer());
