// @names and #rooms in a text. Each looks like other words until the page knows that it leads somewhere.

import { supports } from '../lib/capabilities.js';
import { el } from '../lib/dom.js';
import { on, state } from '../lib/state.js';
import { askNow } from '../net/connection.js';
import { BROADCASTS } from './markup.js';
import { nameOf, onPeople, personOf, showFromDirectory, showPerson } from './people.js';
import { endsName } from './typed_names.js';
import { userGroupOf } from './usergroups.js';

const FRESH_MS = 300000;
const PER_LOOK = 20; // rooms; each costs a query
const MAX_ROOM_NAME = 80;
const MAX_ENDS = 4; // of one name

/** @type {Map<string, {id: number, at: number}>} by name or old name. id 0: the account sees no such room */
const rooms = new Map();
/** @type {WeakMap<Element, string[]>} the names that a link to a room may have, the longest first */
const readings = new WeakMap();
/** @type {WeakSet<Element>} the names of user groups through which a message has mentioned the user */
const mine = new WeakSet();
let timer = 0;

/** @param {string} typed */
const keyOf = (typed) => typed.normalize().toLowerCase();

/** isBroadcast says whether a name behind @ mentions many members at once. @param {string} name */
export const isBroadcast = (name) => supports('broadcasts') && BROADCASTS.includes(name.toLowerCase());

/**
 * punctuatedName is the user group or the person that a link stands for, if that name ends in the punctuation behind
 * the link, as in @ops-. A link that shows another person's name stays that person's.
 * @param {HTMLElement} node
 */
function punctuatedName({ dataset: { name = '', word = '' } }) {
  return word && (userGroupOf(word) || personOf(word)) && !personOf(name.slice(1)) ? word : '';
}

/** @param {string} typed with its @ or # @param {string} [word] as in a Span @returns {HTMLElement} */
export function renderName(typed, word) {
  const name = typed.slice(1);
  if (typed[0] === '@' && isBroadcast(name)) return el('span.named.me', { dir: 'ltr' }, typed);
  const onclick = (/** @type {MouseEvent} */ event) => openCard(event, punctuatedName(node) || name);
  /** @type {HTMLElement} */
  const node =
    typed[0] === '#'
      ? el('a', { dir: 'ltr' }, typed)
      : el('a', { title: typed, dir: 'ltr', onclick }, '@', nameOf(name));
  node.dataset.name = keyOf(typed);
  if (word) node.dataset.word = keyOf(word);
  const shorter = typed[0] === '#' ? shorterNames(typed) : [];
  if (shorter.length > 0) readings.set(node, [typed, ...shorter]);
  const whole = shorter.length > 0 ? el('span', node, el('span')) : node;
  if (typed[0] === '#') lookSoon();
  mark(node);
  return whole;
}

/**
 * markMentions lets a server's word decide which names in a text stand for the user.
 * @param {HTMLElement} body @param {{author: number, mention?: Received.Mention, mentionedAs?: string}} m
 */
export function markMentions(body, { author, mention, mentionedAs }) {
  body.classList.toggle('unmentioned', mention === 'MENTION_NO' && author !== state.me.uid);
  const names = mentionedAs ? mentionedAs.split(',').map((name) => `@${name}`) : [];
  for (const node of names.length > 0 ? shown(body) : [])
    if (names.includes(node.dataset.name ?? '') || names.includes(`@${node.dataset.word ?? ''}`)) {
      mine.add(node);
      mark(node);
    }
  return body;
}

/** shorterNames end where the script changes, because no space follows the room in #designを見て. @param {string} typed */
const shorterNames = (typed) =>
  [...typed.slice(0, MAX_ROOM_NAME + 2).matchAll(/(?<=\p{L}.*)(?<![._-])\p{L}/gu)]
    .map(({ index }) => typed.slice(0, index))
    .filter((name) => endsName(name.replace(/[\d._-]+$/, ''), typed.slice(name.length)))
    .slice(0, MAX_ENDS)
    .reverse();

/** endAtRoom lets a link end with the longest of its names that a room has. @param {HTMLElement} node */
function endAtRoom(node) {
  const names = readings.get(node) ?? [];
  const name = names.find((typed) => rooms.get(keyOf(typed))?.id) ?? names[0];
  if (!name || name === node.textContent || !node.nextSibling) return;
  node.dataset.name = keyOf(name);
  node.textContent = name;
  node.nextSibling.textContent = names[0].slice(name.length);
}

/** @param {HTMLElement} node */
function mark(node) {
  endAtRoom(node);
  const name = punctuatedName(node) || (node.dataset.name?.replace('@', '') ?? '');
  // an older server has no directory
  const exists = name[0] === '#' ? rooms.get(name)?.id : personOf(name) || userGroupOf(name) || !supports('profiles');
  const isMe = mine.has(node) || (exists && name === state.me.name?.toLowerCase());
  node.className = isMe ? 'named me' : exists ? 'named' : '';
  if (exists) node.setAttribute('href', userGroupOf(name) ? '' : `#/to/${encodeURIComponent(name)}`);
  else node.removeAttribute('href');
  if (exists && node.closest('article:not(:focus-within)')) node.tabIndex = -1; // as row.js has done for the other links
}

/** @param {ParentNode} parent */
const shown = (parent = document) => /** @type {HTMLElement[]} */ ([...parent.querySelectorAll('a[data-name]')]);

// lookSoon asks about the rooms that texts name, the last ones first.
function lookSoon() {
  timer ||= setTimeout(async () => {
    timer = 0;
    const at = Date.now();
    const names = new Set(
      shown()
        .flatMap((node) => readings.get(node)?.map(keyOf) ?? node.dataset.name ?? '')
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
  const group = userGroupOf(name);
  if (!group && (!personOf(name) || event.ctrlKey || event.metaKey || event.shiftKey)) return;
  event.preventDefault();
  event.stopPropagation();
  if (group) showFromDirectory('User group', (loaded) => loaded.showUserGroup(group.id));
  else showPerson(name);
}

onPeople(() => shown().forEach(mark));
on('userGroups', () => shown().forEach(mark));
on('listed', lookSoon);
on('changed', (c) => {
  const name = c.name.toLowerCase();
  if (c.gone || c.archived || rooms.get(name)?.id !== c.id) lookSoon();
  if (c.gone || c.archived) rooms.delete(name);
  else rooms.set(name, { id: c.id, at: Date.now() });
});
