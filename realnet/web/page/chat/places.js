// Reading positions ("places"). A tab stores one for each conversation and thread, and for each browser history entry,
// so that Back and a reload restore the scroll position.

/** @import { Conversation } from './conversations.js' */
import { accountKey, remember, remembered } from '../lib/state.js';
import { linkTo } from './conversations.js';

/**
 * A reading position: a message, and the distance from the top of the list to its bottom edge.
 * @typedef {{seq: number, time: number, bottomPx: number}} Place
 */

export const THREADS = '#/threads';
const MAX_PLACES = 200;

/** @returns {Map<string, Place | null>} the stored positions, oldest first. null means the end of the conversation */
const places = () => new Map(JSON.parse(remembered('places') || '[]'));

/**
 * address returns the URL fragment to open. It returns an empty string for a history entry that another account
 * created.
 */
export const address = () => ((history.state?.account ?? accountKey()) === accountKey() ? location.hash : '');

/**
 * linkToThread returns the link to the thread at root, and optionally to its reply seq.
 * @param {number} id
 * @param {number} root
 * @param {number} [seq]
 */
export const linkToThread = (id, root, seq) => `${linkTo(id)}/t/${root}${seq ? `/${seq}` : ''}`;

/**
 * linkToMessage returns the link to a message. The link opens the thread if the message is a reply that appears only
 * there.
 * @param {Received.Message} m
 */
export const linkToMessage = (m) =>
  m.placement === 'PLACEMENT_THREAD' ? linkToThread(m.conversation, m.replyTo, m.seq) : linkTo(m.conversation, m.seq);

/**
 * goTo navigates to a URL fragment, and routes again even if it is already the current one.
 * @param {string} hash
 */
export function goTo(hash) {
  if (location.hash === hash) dispatchEvent(new HashChangeEvent('hashchange'));
  else location.assign(hash);
}

/**
 * beginVisit writes the opened conversation or thread to the URL. It returns an ID for this history entry, which is the
 * same when the user navigates back to it.
 * @param {Conversation} c
 * @param {number} root
 * @param {number} [seq]
 */
export function beginVisit(c, root, seq) {
  const visit = (address() && history.state?.visit) || crypto.randomUUID();
  const link = root ? linkToThread(c.id, root, seq) : linkTo(c.id, seq);
  history.replaceState({ ...history.state, account: accountKey(), visit }, '', c.id ? link : undefined);
  return `${visit}${location.hash}`;
}

/**
 * @param {string | number} name a visit ID or a conversation ID
 * @param {number} root
 */
const keyOf = (name, root) => (root ? `${name} ${root}` : `${name}`);

/**
 * placeFor returns the stored scroll position for a conversation, or for one of its threads if root is set. It returns
 * undefined if there is none, or if a link to message seq takes precedence. null means that the user was at the end, so
 * the view opens at the first unread message.
 * @param {{id: number}} c
 * @param {number} root
 * @param {number | undefined} seq
 * @param {string} visit
 */
export function placeFor(c, root, seq, visit) {
  const all = places();
  if (all.has(keyOf(visit, root))) return all.get(keyOf(visit, root));
  return seq ? undefined : all.get(keyOf(c.id, root));
}

/** @param {Conversation} c @param {number} root @param {string} visit @param {Place | null} place */
export function keepPlace(c, root, visit, place) {
  const all = places();
  for (const key of [c.id, visit].filter(Boolean).map((name) => keyOf(name, root))) {
    all.delete(key);
    all.set(key, place);
  }
  remember('places', JSON.stringify([...all].slice(-MAX_PLACES)));
}
