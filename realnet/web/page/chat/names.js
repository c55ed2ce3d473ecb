// @names and #rooms in a text. Each looks like other words until the page knows that it leads somewhere.

import { el } from '../lib/dom.js';
import { hasBroadcasts, knowsLevel7, on, state } from '../lib/state.js';
import { askNow } from '../net/connection.js';
import { BROADCASTS } from './markup.js';
import { nameOf, onPeople, personOf, showPerson } from './people.js';

const FRESH_MS = 300000;
const PER_LOOK = 20; // rooms; each costs a query

/** @type {Map<string, {id: number, at: number}>} by name or old name. id 0: the account sees no such room */
const rooms = new Map();
let timer = 0;

/** isBroadcast says whether a name behind @ mentions many members at once. @param {string} name */
export const isBroadcast = (name) => hasBroadcasts() && BROADCASTS.includes(name.toLowerCase());

/** @param {string} typed with its @ or # */
export function renderName(typed) {
  const name = typed.slice(1);
  if (typed[0] === '@' && isBroadcast(name)) return el('span.named.me', { dir: 'ltr' }, typed);
  const node =
    typed[0] === '#'
      ? el('a', { dir: 'ltr' }, typed)
      : el('a', { title: typed, dir: 'ltr', onclick: (event) => openCard(event, name) }, '@', nameOf(name));
  node.dataset.name = typed.normalize().toLowerCase();
  if (typed[0] === '#') lookSoon();
  mark(node);
  return node;
}

/** @param {HTMLElement} node */
function mark(node) {
  const name = node.dataset.name?.replace('@', '') ?? '';
  // an older server has no directory
  const exists = name[0] === '#' ? rooms.get(name)?.id : personOf(name) || !knowsLevel7();
  node.className = !exists ? '' : name === state.me.name?.toLowerCase() ? 'named me' : 'named';
  if (exists) node.setAttribute('href', `#/to/${encodeURIComponent(name)}`);
  else node.removeAttribute('href');
}

const shown = () => /** @type {HTMLElement[]} */ ([...document.querySelectorAll('a[data-name]')]);

// lookSoon asks about the rooms that texts name, the last ones first.
function lookSoon() {
  timer ||= setTimeout(async () => {
    timer = 0;
    const at = Date.now();
    const names = new Set(
      shown()
        .map((node) => node.dataset.name ?? '')
        .filter((name) => name[0] === '#' && at - (rooms.get(name)?.at ?? 0) > FRESH_MS),
    );
    await Promise.all(
      [...names].slice(-PER_LOOK).map(async (name) => {
        const room = { id: 0, ...rooms.get(name), at };
        rooms.set(name, room);
        Object.assign(
          room,
          await askNow({ listConversations: { only: { name } } }).then(
            ({ listing }) => ({ id: listing.conversations[0].id }),
            () => (state.online ? { id: 0 } : { at: 0 }),
          ),
        );
      }),
    );
    shown().forEach(mark);
    if (names.size > PER_LOOK && state.online) setTimeout(lookSoon, 3000);
  }, 50);
}

/**
 * openCard leaves the click to the link if it asks for a new tab, or if the page has no profile to show.
 * @param {MouseEvent} event
 * @param {string} name
 */
function openCard(event, name) {
  if (!personOf(name) || event.ctrlKey || event.metaKey || event.shiftKey) return;
  event.preventDefault();
  event.stopPropagation();
  showPerson(name);
}

onPeople(() => shown().forEach(mark));
on('listed', lookSoon);
on('changed', (c) => {
  const name = c.name.toLowerCase();
  if (c.gone || c.archived || rooms.get(name)?.id !== c.id) lookSoon();
  if (c.gone || c.archived) rooms.delete(name);
  else rooms.set(name, { id: c.id, at: Date.now() });
});
