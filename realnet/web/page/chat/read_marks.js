// Advances the account's read marks to cover the messages that a timeline has on screen. The functions return undefined
// if the mark doesn't move.

/** @import { Conversation } from './conversations.js' */
/** @import { Scroller } from './scroller.js' */
import { state } from '../lib/state.js';
import { aboutMessage, run } from '../net/sender.js';
import { activityOf } from './activity.js';
import { choose } from './choices.js';
import { alertsOf } from './conversations.js';
import { markSeen } from './hidden_mentions.js';
import { countsAll, streamKey } from './unread.js';

// KEPT_UNREAD is the sessionStorage key for the conversation or thread that the user has marked as unread and not left.
const KEPT_UNREAD = 'kept unread';
const keptBeforeReload = new Set([sessionStorage.getItem(KEPT_UNREAD)]);
sessionStorage.removeItem(KEPT_UNREAD);

/**
 * The read marks that are still in the outbox, keyed by streamKey.
 * @type {Map<string, number>}
 */
const queued = new Map();

/**
 * advance queues a read mark. While offline, it doesn't wait for the result, so that further reading is recorded too.
 * @param {number} id
 * @param {number} root
 * @param {number} seq
 * @param {{index: number}} about
 */
function advance(id, root, seq, about) {
  const key = streamKey(id, root);
  if (seq <= (queued.get(key) ?? 0)) return undefined;
  queued.set(key, seq);
  const mark = { in: { id }, seq };
  const done = run(root ? { markThread: { ...mark, root } } : { markRead: mark }, null, aboutMessage(about)).finally(
    () => queued.get(key) === seq && queued.delete(key),
  );
  return state.online ? done : void done.catch(() => {});
}

/**
 * staysUnread reports whether a conversation or thread that is being opened is the one that the user marked as unread
 * before reloading the page.
 * @param {number} id
 * @param {number} root
 */
export const staysUnread = (id, root) => keptBeforeReload.delete(streamKey(id, root));

/**
 * keepUnread makes a conversation or thread stay unread after a reload. Call it when the page is unloaded.
 * @param {number} id
 * @param {number} root
 */
export const keepUnread = (id, root) => sessionStorage.setItem(KEPT_UNREAD, streamKey(id, root));

/** @param {Scroller} scroller @param {Conversation} c @param {number} root */
export function readThread(scroller, { id }, root) {
  const [first, last] = [scroller.currentPlace(), scroller.lastLegible()];
  if (!first || !last) return undefined;
  markSeen(scroller.view.span.messages.filter((m) => m.seq >= first.seq && m.seq <= last.seq));
  const { read, unread } = activityOf({ conversation: id, seq: root });
  if (!unread || last.seq <= read) return undefined;
  return advance(id, root, last.seq, last);
}

/**
 * readConversation advances a conversation's read mark. It also moves the mark past the thread replies that follow the
 * last visible message, because threads have their own read marks.
 * @param {Scroller} scroller
 * @param {Conversation} c
 * @param {number} limit the highest sequence number to mark as read
 */
export function readConversation(scroller, { id, read }, limit) {
  const { messages, to } = scroller.view.span;
  const m = scroller.lastLegible();
  const next = messages.find((other) => other.seq > (m?.seq ?? 0));
  const seq = Math.min(next ? next.seq - 1 : to, limit);
  if (seq <= read) return undefined;
  return advance(id, 0, seq, m?.seq === seq ? m : state);
}

/**
 * markUnread marks a message as unread, by moving the read marker of its conversation or thread back to just before it.
 * A reply that appears in both places counts as read once the conversation's marker has passed it, so that marker moves
 * too.
 * @param {Received.Message} m
 * @param {number} root
 */
export function markUnread(m, root) {
  const mark = { in: { id: m.conversation }, seq: m.seq - 1, back: true };
  for (const stream of [0, root]) queued.delete(streamKey(m.conversation, stream));
  return Promise.all([
    root && run({ markThread: { ...mark, root } }, null, aboutMessage(m)),
    m.placement !== 'PLACEMENT_THREAD' && run({ markRead: mark }, null, aboutMessage(m)),
    // A muted conversation would otherwise show no indicator.
    !root && !countsAll(alertsOf(m.conversation)) && choose(`unread:${m.conversation}`, `${mark.seq}`),
  ]);
}
