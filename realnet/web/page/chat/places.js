// Where the user was reading. A tab remembers it for each conversation and thread, and for each entry of its history:
// Back and a reload return there.

/** @import { Conversation } from './conversations.js' */
import { accountKey, remember, remembered } from '../lib/state.js';
import { linkTo } from './conversations.js';

/**
 * @typedef {{seq: number, time: number, bottomPx: number}} Place
 *   a message, and how far its lower edge is from the top of the list
 */

export const THREADS = '#/threads';
const MAX_PLACES = 200;

/** @returns {Map<string, Place | null>} the oldest first; null is the end of the conversation */
const places = () => new Map(JSON.parse(remembered('places') || '[]'));

/** address is what the page is to open. An entry that another account has left in the tab's history names nothing. */
export const address = () => ((history.state?.account ?? accountKey()) === accountKey() ? location.hash : '');

/**
 * linkToThread leads to the thread of the message root, and there to the reply seq.
 * @param {number} id
 * @param {number} root
 * @param {number} [seq]
 */
export const linkToThread = (id, root, seq) => `${linkTo(id)}/t/${root}${seq ? `/${seq}` : ''}`;

/** linkToMessage leads into its thread if m is shown only there. @param {Received.Message} m */
export const linkToMessage = (m) =>
  m.placement === 'PLACEMENT_THREAD' ? linkToThread(m.conversation, m.replyTo, m.seq) : linkTo(m.conversation, m.seq);

/** goTo opens a link of the page, even if the address is the same already. @param {string} hash */
export function goTo(hash) {
  if (location.hash === hash) dispatchEvent(new HashChangeEvent('hashchange'));
  else location.assign(hash);
}

/**
 * beginVisit puts what is opened into the address.
 * It returns a name for this entry of the history, which is the same when the user comes back.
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

/** @param {string | number} name of a visit, or a conversation's id @param {number} root */
const keyOf = (name, root) => (root ? `${name} ${root}` : `${name}`);

/**
 * placeFor tells where to open c, or its thread root.
 * It is undefined if seq decides, and null at the end, where unread messages decide.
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
