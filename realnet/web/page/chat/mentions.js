// Renders @name mentions and #room links in message text. Each appears as plain text until the app knows that the user
// or room exists.

import { el } from '../lib/dom.js';
import { on, state } from '../lib/state.js';
import { askNow } from '../net/connection.js';
import { BROADCASTS } from './markup.js';
import { nameOf, onPeople, personOf, showFromDirectory, showPerson } from './people.js';
import { endsName } from './typed_names.js';
import { userGroupOf } from './usergroups.js';

const FRESH_MS = 300000;
const LOOKUP_BATCH = 20; // rooms looked up per batch; each costs a query
const MAX_ROOM_NAME = 80;
// The maximum number of prefixes that are tried as the room name when no space follows a #name.
const MAX_PREFIXES = 4;

/**
 * Cached room lookups by current or former name. An id of 0 means that the account can't see such a room.
 * @type {Map<string, {id: number, at: number}>}
 */
const rooms = new Map();
/**
 * The candidate room names for each link, longest first.
 * @type {WeakMap<Element, string[]>}
 */
const candidates = new WeakMap();
/**
 * The rendered @group mentions that mention the current user as a member of that group.
 * @type {WeakSet<Element>}
 */
const mine = new WeakSet();
let timer = 0;

/** @param {string} typed */
const keyOf = (typed) => typed.normalize().toLowerCase();

/**
 * isBroadcast reports whether @name is a broadcast mention, such as @channel.
 * @param {string} name
 */
export const isBroadcast = (name) => BROADCASTS.includes(name.toLowerCase());

/**
 * punctuatedName handles a mention followed by punctuation, as in "@ops-". It returns the name including the
 * punctuation if a user or user group has that name and no user has the name without it. Otherwise it returns an empty
 * string.
 * @param {HTMLElement} node
 */
function punctuatedName({ dataset: { name = '', word = '' } }) {
  return word && (userGroupOf(word) || personOf(word)) && !personOf(name.slice(1)) ? word : '';
}

/**
 * @param {string} typed the name, including its @ or #
 * @param {string} [word] the name with its trailing punctuation, as in Span
 * @returns {HTMLElement}
 */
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
  if (shorter.length > 0) candidates.set(node, [typed, ...shorter]);
  const whole = shorter.length > 0 ? el('span', node, el('span')) : node;
  if (typed[0] === '#') lookUpRoomsSoon();
  mark(node);
  return whole;
}

/**
 * keywordHits.describe names the user's keywords in a message that mentions the user. parts/notifications/keywords.js
 * replaces the function once it knows the keywords.
 * @type {{describe(m: Received.Message): string}}
 */
export const keywordHits = { describe: () => '' };

/**
 * markMentions highlights the names in a message that mention the user, according to the server's decision.
 * @param {HTMLElement} body
 * @param {{author: number, mention?: Received.Mention, mentionedAs?: string}} m
 */
export function markMentions(body, { author, mention, mentionedAs }) {
  body.classList.toggle('unmentioned', mention === 'MENTION_NO' && author !== state.me.uid);
  const names = mentionedAs ? mentionedAs.split(',').map((name) => `@${name}`) : [];
  for (const node of names.length > 0 ? nameLinks(body) : [])
    if (names.includes(node.dataset.name ?? '') || names.includes(`@${node.dataset.word ?? ''}`)) {
      mine.add(node);
      mark(node);
    }
  return body;
}

/**
 * shorterNames returns the prefixes of typed that end at a change of script, because in some languages no space follows
 * a room name, as in #designを見て.
 * @param {string} typed
 */
const shorterNames = (typed) =>
  [...typed.slice(0, MAX_ROOM_NAME + 2).matchAll(/(?<=\p{L}.*)(?<![._-])\p{L}/gu)]
    .map(({ index }) => typed.slice(0, index))
    .filter((name) => endsName(name.replace(/[\d._-]+$/, ''), typed.slice(name.length)))
    .slice(0, MAX_PREFIXES)
    .reverse();

/**
 * endAtRoom shortens a link to the longest candidate name that belongs to an existing room.
 * @param {HTMLElement} node
 */
function endAtRoom(node) {
  const names = candidates.get(node) ?? [];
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
  const exists = name[0] === '#' ? rooms.get(name)?.id : personOf(name) || userGroupOf(name);
  const isMe = mine.has(node) || (exists && name === state.me.name?.toLowerCase());
  node.className = isMe ? 'named me' : exists ? 'named' : '';
  if (exists) node.setAttribute('href', userGroupOf(name) ? '' : `#/to/${encodeURIComponent(name)}`);
  else node.removeAttribute('href');
  if (exists && node.closest('article:not(:focus-within)')) node.tabIndex = -1; // as row.js does for other links
}

/** @param {ParentNode} parent */
const nameLinks = (parent = document) => /** @type {HTMLElement[]} */ ([...parent.querySelectorAll('a[data-name]')]);

// lookUpRoomsSoon schedules a batched lookup of the rooms that displayed messages name, starting with the last ones.
function lookUpRoomsSoon() {
  timer ||= setTimeout(async () => {
    timer = 0;
    const at = Date.now();
    const names = new Set(
      nameLinks()
        .flatMap((node) => candidates.get(node)?.map(keyOf) ?? node.dataset.name ?? '')
        .filter((name) => name[0] === '#' && at - (rooms.get(name)?.at ?? 0) > FRESH_MS),
    );
    await Promise.all(
      [...names].slice(-LOOKUP_BATCH).map(async (name) => {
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
    nameLinks().forEach(mark);
    if (names.size > LOOKUP_BATCH && state.online) setTimeout(lookUpRoomsSoon, 3000);
  }, 50);
}

/**
 * openCard shows the profile of a clicked user or user group. It lets the link navigate normally if the click asks for
 * a new tab or no profile is cached.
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

onPeople(() => nameLinks().forEach(mark));
on('userGroups', () => nameLinks().forEach(mark));
on('listed', lookUpRoomsSoon);
on('changed', (c) => {
  const name = c.name.toLowerCase();
  if (c.gone || c.archived || rooms.get(name)?.id !== c.id) lookUpRoomsSoon();
  if (c.gone || c.archived) rooms.delete(name);
  else rooms.set(name, { id: c.id, at: Date.now() });
});
