// Advances the account's read marks to cover the messages that are on screen. Each function looks at the screen before
// it waits for anything, so a slow or broken connection only delays the mark. The result is falsy if the mark hasn't
// moved.

/** @import { Scroller } from './scroller.js' */
import { on, state } from '../lib/state.js';
import { ask } from '../net/connection.js';
import { aboutMessage, run } from '../net/sender.js';
import { activityOf } from './activity.js';
import { choose } from './choices.js';
import { alertsOf } from './conversations.js';
import { hiddenMentions, markSeen } from './hidden_mentions.js';
import { countsAll, streamKey } from './unread.js';

// KEPT_UNREAD is the sessionStorage key for the conversation or thread that the user has marked as unread and not left.
const KEPT_UNREAD = 'kept unread';
const keptBeforeReload = new Set([sessionStorage.getItem(KEPT_UNREAD)]);
sessionStorage.removeItem(KEPT_UNREAD);

/**
 * The furthest positions that the user has read and that the cluster has yet to confirm, keyed by streamKey.
 * @type {Map<string, number>}
 */
const unconfirmed = new Map();
// The outbox sends one command at a time, so read marks must not pile up in front of the user's messages. previous
// resolves when the last mark has its result or the connection is lost. While offline, every mark is queued
// immediately, so that it survives a reload.
let previous = Promise.resolve();
let stopWaiting = () => {};
on('offline', () => stopWaiting());

/**
 * advance queues a read mark, unless a later one or "Mark unread" supersedes it first.
 * @param {number} id
 * @param {number} root
 * @param {number} seq
 * @param {{index: number}} message the message at seq, or an upper bound for its log index
 * @param {() => Promise<number>} [limit] returns the position to use instead of seq, or 0 to leave the mark alone
 */
async function advance(id, root, seq, message, limit) {
  const key = streamKey(id, root);
  const about = aboutMessage(message);
  if (seq <= (unconfirmed.get(key) ?? 0)) return undefined;
  unconfirmed.set(key, seq);
  try {
    const mark = { in: { id }, seq: limit ? await limit() : seq };
    for (let awaited; state.online && awaited !== previous;) await (awaited = previous);
    if (!mark.seq || unconfirmed.get(key) !== seq) return undefined;
    stopWaiting();
    previous = new Promise((done) => {
      stopWaiting = done;
    });
    return await run(root ? { markThread: { ...mark, root } } : { markRead: mark }, null, about).finally(stopWaiting);
  } catch {
    return undefined; // the user has lost access, or the storage has failed. The next look at the screen tries again
  } finally {
    if (unconfirmed.get(key) === seq) unconfirmed.delete(key);
  }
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

/**
 * readReplies advances a thread's read mark.
 * @param {Received.Message[]} replies the replies that are on screen
 * @param {number} root
 */
export function readReplies(replies, root) {
  const last = replies.at(-1);
  if (!last) return undefined;
  markSeen(replies);
  const { read, unread, following, lastReply } = activityOf({ conversation: last.conversation, seq: root });
  // After a reconnect, replies can arrive before the thread's summary.
  const isUnread = last.seq > read && (unread || (following && last.seq > Math.max(lastReply, root)));
  return isUnread ? advance(last.conversation, root, last.seq, last) : undefined;
}

/** @param {Scroller} scroller */
export function readThread(scroller) {
  const { span, root } = scroller.view;
  const first = scroller.currentPlace()?.seq ?? Infinity;
  const last = scroller.lastLegible()?.seq ?? 0;
  return readReplies(
    span.messages.filter((m) => m.seq >= first && m.seq <= last),
    root,
  );
}

/**
 * readConversation advances a conversation's read mark. It also moves the mark past the thread replies that follow the
 * last visible message, because threads have their own read marks, but not past a hidden mention.
 * @param {Scroller} scroller
 */
export function readConversation(scroller) {
  const { conversation: c, span } = scroller.view;
  const m = scroller.lastLegible();
  const next = span.messages.find((other) => other.seq > (m?.seq ?? 0));
  const seq = next ? next.seq - 1 : span.to;
  if (seq <= c.read) return undefined;
  return advance(c.id, 0, seq, m?.seq === seq ? m : state, async () => {
    const summary =
      seq > c.last ? (await ask({ listConversations: { only: { id: c.id } } })).listing.conversations[0] : c;
    const [hidden] = await hiddenMentions(summary, span.messages);
    const allowed = Math.min(seq, hidden ? hidden.m.seq - 1 : seq);
    return allowed > summary.read ? allowed : 0;
  });
}

/**
 * markUnread marks a message as unread, by moving the read mark of its conversation or thread back to just before it.
 * A reply that appears in both places counts as read once the conversation's mark has passed it, so that mark moves
 * too.
 * @param {Received.Message} m
 * @param {number} root
 */
export function markUnread(m, root) {
  const mark = { in: { id: m.conversation }, seq: m.seq - 1, back: true };
  for (const stream of [0, root]) unconfirmed.delete(streamKey(m.conversation, stream));
  return Promise.all([
    root && run({ markThread: { ...mark, root } }, null, aboutMessage(m)),
    m.placement !== 'PLACEMENT_THREAD' && run({ markRead: mark }, null, aboutMessage(m)),
    // A muted conversation would otherwise show no indicator.
    !root && !countsAll(alertsOf(m.conversation)) && choose(`unread:${m.conversation}`, `${mark.seq}`),
  ]);
}
