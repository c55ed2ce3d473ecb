// A reply can mention somebody who does not follow its thread: by @channel or @here, or by name if the thread is older
// than their membership. Neither the conversation nor Threads shows it. So the conversation's mark stops before it, and
// a line leads to it.
// The line also leads to a mention among many unread messages, which a jump to the end would pass.

/** @import { Conversation } from './conversations.js' */
import { supports } from '../lib/capabilities.js';
import { $, button, el, reconcile } from '../lib/dom.js';
import { emit, on, state } from '../lib/state.js';
import { ask } from '../net/connection.js';
import { activityOf, onActivity } from './activity.js';
import { unreadIn } from './conversations.js';
import { nameOf } from './people.js';
import { linkToMessage } from './places.js';

/** @typedef {{m: Received.Message, author: string}} Mention */

const COUNTED = 32; // a summary counts no more mentions
const MAX_PAGES = 10;
const MANY = 20; // unread messages: more than a screen shows

/** @type {Set<number>} the positions of the replies that this tab has shown, or that the user has dismissed */
export const seen = new Set();
/** @type {{key: string, unread: Promise<Mention[]>} | null} the last answer, and what it depends on */
let asked = null;

/** @param {Received.Message[]} replies */
export function markSeen(replies) {
  const fresh = replies.filter((m) => !seen.has(m.index));
  for (const m of fresh) seen.add(m.index);
  if (fresh.length > 0) emit('seen', fresh);
}

/**
 * isHidden says whether only the line leads to a mention behind the conversation's mark.
 * @param {Received.Message} m
 */
const isHidden = (m) =>
  m.placement === 'PLACEMENT_THREAD' &&
  !seen.has(m.index) &&
  !activityOf({ conversation: m.conversation, seq: m.replyTo }).following;

/**
 * fetchUnread gives the oldest first. The list also has the mentions in other conversations.
 * @param {Conversation} c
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

/** unreadMentions gives those up to c.last, the oldest first. @param {Conversation} c */
async function unreadMentions(c) {
  if (!c.member || !c.mentions || !supports('mentionList')) return [];
  const key = [c.id, c.read, c.mentions, c.mentions >= COUNTED && c.last].join();
  if (asked?.key !== key) asked = { key, unread: fetchUnread(c).catch(() => []) };
  return asked.unread;
}

/** @param {Conversation} c */
export const hiddenMentions = async (c) => (await unreadMentions(c)).filter(({ m }) => isHidden(m));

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
