// Shows a banner for mentions that the user would otherwise miss.
//
// A reply can mention a user who doesn't follow its thread, through @channel or @here, or by name if the thread
// predates their membership. Neither the conversation nor Threads shows such a "hidden" mention, so the conversation's
// read mark stops before it and the banner links to it. The banner also links to a mention among many unread messages,
// which jumping to the end would skip.

import { $, button, el, reconcile } from '../lib/dom.js';
import { emit, on, state } from '../lib/state.js';
import { ask } from '../net/connection.js';
import { activityOf, onActivity } from './activity.js';
import { unreadIn } from './conversations.js';
import { nameOf } from './people.js';
import { linkToMessage } from './places.js';

/** @typedef {{m: Received.Message, author: string}} Mention */

// A conversation's summary counts unread mentions only up to this number.
const COUNTED = 32;
const MAX_PAGES = 10;
const MANY = 20; // more unread messages than fit on a screen

/**
 * The log indexes of the replies that this tab has displayed or the user has dismissed.
 * @type {Set<number>}
 */
export const seen = new Set();
/**
 * The last result of fetchUnread, and the cache key of its inputs.
 * @type {{key: string, unread: Promise<Mention[]>} | null}
 */
let asked = null;

/** @param {Received.Message[]} replies */
export function markSeen(replies) {
  const fresh = replies.filter((m) => !seen.has(m.index));
  for (const m of fresh) seen.add(m.index);
  if (fresh.length > 0) emit('seen', fresh);
}

/**
 * isHidden reports whether an unread mention is an unseen reply in a thread that the user doesn't follow.
 * @param {Received.Message} m
 */
const isHidden = (m) =>
  m.placement === 'PLACEMENT_THREAD' &&
  !seen.has(m.index) &&
  !activityOf({ conversation: m.conversation, seq: m.replyTo }).following;

/**
 * fetchUnread fetches a conversation's unread mentions, oldest first. It filters the server's list of mentions, which
 * covers all conversations.
 * @param {Received.Summary} c
 */
async function fetchUnread(c) {
  /** @type {Mention[]} */
  const all = [];
  for (let page = 0, before = c.lastIndex + 1; before && page < MAX_PAGES; page++) {
    const { found } = await ask({ listMessages: { kind: 'LIST_KIND_MENTIONS', before, limit: 50 } });
    all.push(...found.hits.flatMap(({ message: m, author }) => (m?.conversation === c.id ? { m, author } : [])));
    const hasAll = all.some(({ m }) => m.seq <= c.read) || (c.mentions < COUNTED && all.length >= c.mentions);
    before = hasAll ? 0 : found.next;
  }
  return all.filter(({ m }) => m.seq > c.read).reverse();
}

/**
 * unreadMentions returns a conversation's unread mentions, oldest first. It reuses the previous result if the read
 * marker and mention count are unchanged.
 * @param {Received.Summary} c
 */
async function unreadMentions(c) {
  if (!c.member || !c.mentions) return [];
  const key = [c.id, c.read, c.mentions, c.mentions >= COUNTED && c.last].join();
  if (asked?.key !== key) asked = { key, unread: fetchUnread(c).catch(() => []) };
  return asked.unread;
}

/**
 * hiddenMentions returns a conversation's hidden mentions, oldest first. Offline, it waits for a connection unless it
 * can rule them out.
 * @param {Received.Summary} c
 * @param {Received.Message[]} loaded some of the conversation's messages outside threads
 */
export async function hiddenMentions(c, loaded = []) {
  const known = loaded.filter((m) => m.seq > c.read && m.mention === 'MENTION_YES' && !m.edited).length;
  const areAllKnown = !state.online && c.mentions < COUNTED && known >= c.mentions;
  return !c.unreadReplies || areAllKnown ? [] : (await unreadMentions(c)).filter(({ m }) => isHidden(m));
}

async function render() {
  const c = state.open;
  const all = c ? await unreadMentions(c) : [];
  if (c !== state.open) return;
  const hidden = all.filter(({ m }) => isHidden(m));
  const shown =
    c && unreadIn(c) > MANY && hidden.length === 0
      ? all.filter(({ m }) => m.placement !== 'PLACEMENT_THREAD' && !m.unsent)
      : hidden;
  reconcile(
    $('hidden-mentions'),
    shown.slice(0, 1),
    () => shown.map(({ m }) => m.index).join(),
    ({ m, author }) =>
      el(
        'div.absent',
        el(
          'p',
          nameOf(author),
          ` mentioned you ${isHidden(m) ? 'in a thread' : 'in a newer message'}. `,
          el('a', { href: linkToMessage(m) }, 'View message'),
          shown.length > 1 && ` (${shown.length - 1} more)`,
        ),
        isHidden(m) && button('Dismiss', () => markSeen(hidden.map((mention) => mention.m)), '.quiet'),
      ),
  );
}

on('erased', () => {
  asked = null;
});
on('opened', render);
on('seen', render);
on('changed', (c) => c === state.open && render());
onActivity((id) => id === state.open?.id && state.open.mentions && render());
