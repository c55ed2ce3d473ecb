// Caches each message's "activity": its reactions, pin and thread summary. Responses and pushes deliver activity in any
// order, so this module keeps the newest version for each message. The user's own changes are applied optimistically
// and sent through the outbox.

import { on, state, store, stored } from '../lib/state.js';
import { ask } from '../net/connection.js';
import { aboutMessage, run } from '../net/sender.js';
import { customKey } from './custom_emoji.js';
import { offlineCommands, runOrQueue } from './offline_changes.js';

/** @typedef {Received.Activity} Activity */
/**
 * Subject is anything that identifies a message and may carry its reactions, pin and thread summary: the message
 * itself, or a change that the server pushed.
 * @typedef {{conversation: number, seq: number, activity?: Activity}} Subject
 */
/**
 * Target identifies the message to react to or pin. index is the Raft log index at which the message was posted.
 * @typedef {{conversation: number, seq: number, index: number}} Target
 */
/**
 * Wish is an optimistic update to a message: a reaction if emoji is set, and otherwise a pin. index is the log index at
 * which the cluster applied it, or Infinity while it is pending.
 * @typedef {{conversation: number, seq: number, emoji?: string, remove: boolean, index: number}} Wish
 */

// The maximum number of messages whose reactions, pin and thread summary are cached. It is far more than are displayed
// at once.
const KEPT = 5000;
const USUAL = '👍 ✅ 👀 🎉 ❤️ 😂 🙌 🙏';

/** @type {Activity} */
const NONE = {
  changed: 0,
  reactions: [],
  pinnedBy: '',
  replies: 0,
  lastReply: 0,
  lastReplyDate: 0,
  repliers: [],
  following: false,
  read: 0,
  unread: 0,
};

/**
 * An LRU cache of each message's reactions, pin and thread summary, least recently used first.
 * @type {Map<string, Activity>}
 */
const newest = new Map();
/**
 * The reactions and pins that this tab shows optimistically. Each is kept until the cached server state includes it,
 * because the command's reply can arrive before the server pushes the change.
 * @type {Wish[]}
 */
let wishes = [];
/**
 * The optimistic updates in the outbox, including those from other tabs and from before a reload.
 * @type {Wish[]}
 */
let queued = [];
/** @type {((conversation: number, seq: number) => unknown)[]} */
const listeners = [];

/**
 * onActivity registers a listener that is called when the result of activityOf may have changed for a message.
 * @param {typeof listeners[0]} listener
 */
export const onActivity = (listener) => listeners.push(listener);

/**
 * tell notifies the onActivity listeners that a message's reactions, pin or thread summary may have changed.
 * @param {Subject} m
 */
export const tell = ({ conversation, seq }) => listeners.forEach((listener) => listener(conversation, seq));

/** @param {Subject} a @param {Subject} b */
const isSame = (a, b) => a.conversation === b.conversation && a.seq === b.seq;

/**
 * emojiKey returns the normalised form by which reactions are compared, as in core/chat/activity_reaction.go.
 * @param {string} emoji
 */
export const emojiKey = (emoji) => emoji.replaceAll('\ufe0f', '');

/**
 * takeActivity caches the reactions, pin and thread summary that a server sent for a message, unless the cached version
 * is newer. It returns the newer of the two versions.
 * @param {Subject} m
 * @param {boolean} [isFresh] whether m has just arrived from a server. It then also replaces a version with the same
 *   changed index, because erasing an account removes reactions without advancing that index
 */
export function takeActivity(m, isFresh) {
  const key = `${m.conversation}/${m.seq}`;
  const known = newest.get(key) ?? NONE;
  const activity =
    m.activity && (isFresh ? m.activity.changed >= known.changed : m.activity.changed > known.changed)
      ? m.activity
      : known;
  if (activity === NONE) return NONE;
  newest.delete(key);
  newest.set(key, activity);
  if (newest.size > KEPT) newest.delete(newest.keys().next().value ?? '');
  if (activity !== known) {
    wishes = wishes.filter((wish) => !isSame(wish, m) || wish.index > activity.changed);
    queueMicrotask(() => tell(m)); // deferred, because the caller may be rendering
  }
  return activity;
}

/**
 * activityOf returns a message's reactions, pin and thread summary for display: the newest cached version plus the
 * user's pending changes.
 * @param {Subject} m
 */
export function activityOf(m) {
  const activity = takeActivity(m);
  return [...queued, ...wishes]
    .filter((wish) => isSame(wish, m) && wish.index > activity.changed)
    .reduce(granted, activity);
}

/**
 * granted returns a copy of a message's activity with one optimistic reaction or pin applied. It is idempotent.
 * @param {Activity} a
 * @param {Wish} wish
 * @returns {Activity}
 */
function granted(a, { emoji, remove }) {
  const me = state.me.name;
  if (!emoji) return { ...a, pinnedBy: remove ? '' : a.pinnedBy || me };
  const known = a.reactions.find((r) => emojiKey(r.emoji) === emojiKey(emoji));
  const was = known ?? { emoji, count: 0, names: [], mine: false };
  if (was.mine !== remove) return a;
  const names = remove ? was.names.filter((name) => name !== me) : [...was.names, me];
  const now = { ...was, count: was.count + (remove ? -1 : 1), names, mine: !remove };
  return {
    ...a,
    reactions: (known ? a.reactions.map((r) => (r === known ? now : r)) : [...a.reactions, now]).filter(
      (r) => r.count > 0,
    ),
  };
}

/**
 * @param {Target} m
 * @param {Command} command
 * @param {boolean} remove
 * @param {string} [emoji]
 * @param {About['meaning']} [meaning]
 */
async function change(m, command, remove, emoji, meaning) {
  const wish = { conversation: m.conversation, seq: m.seq, emoji, remove, index: Infinity };
  wishes = [...wishes, wish].slice(-100);
  tell(m);
  try {
    wish.index = (await run(command, null, { ...aboutMessage(m), meaning })).index;
  } catch (error) {
    wish.index = 0;
    throw error;
  } finally {
    tell(m);
  }
}

/**
 * isCustom reports whether a reaction is a custom emoji name, such as :partyparrot:. If the team no longer has that
 * emoji, users can join an existing reaction but can't start a new one.
 * @param {string} emoji
 */
export const isCustom = (emoji) => emoji[0] === ':';

/**
 * asPicture adds a variation selector so that a symbol is drawn as an emoji and not as text. Some keyboards send a
 * heart without one.
 * @param {string} emoji
 */
export const asPicture = (emoji) => (/^\P{Emoji_Presentation}$/u.test(emoji) ? `${emoji}\ufe0f` : emoji);

/** @param {string} emoji */
const mayExist = (emoji) => !isCustom(emoji) || customKey(emoji.slice(1, -1)) !== '';

// recentEmoji returns the emoji that the user has reacted with in this browser, most recent first, followed by the
// defaults.
export const recentEmoji = () =>
  [...new Set(`${stored('emoji')} ${USUAL}`.trim().split(' ').map(asPicture))].filter(mayExist).slice(0, 16);

/** @param {Target} m @param {string} emoji @param {boolean} remove @param {About['meaning']} [meaning] */
export const setReaction = (m, emoji, remove, meaning) =>
  change(m, { react: { in: { id: m.conversation }, seq: m.seq, emoji, remove } }, remove, emoji, meaning);

/**
 * react is like setReaction, and also adds the emoji to the recently used ones.
 * @param {Target} m
 * @param {string} emoji
 * @param {boolean} remove
 */
export async function react(m, emoji, remove) {
  await setReaction(m, emoji, remove);
  if (!remove && mayExist(emoji)) store('emoji', [...new Set([emoji, ...recentEmoji()])].join(' '));
}

/** @param {Target} m @param {boolean} remove */
export const pin = (m, remove) => change(m, { pin: { in: { id: m.conversation }, seq: m.seq, remove } }, remove);

/**
 * isFollowing reports whether the user follows the thread of a message, including a change that was made offline.
 * @param {Subject} root
 */
export function isFollowing(root) {
  const change = offlineCommands().findLast(({ follow: f }) => f?.in?.id === root.conversation && f.seq === root.seq);
  return change ? !change.follow?.stop : activityOf(root).following;
}

/** @param {Subject} root @param {boolean} stop @param {{index: number}} about */
export const follow = ({ conversation, seq }, stop, about) =>
  runOrQueue({ follow: { in: { id: conversation }, seq, stop } }, aboutMessage(about));

on('activity', takeActivity);

// The servers push no new thread summary when a reply is deleted.
on('push', async ({ event: { kind, conversation }, message: m }) => {
  if (kind !== 'EVENT_KIND_EDIT' || !m?.unsent || !newest.has(`${conversation}/${m.replyTo}`)) return;
  const reply = await ask({ history: { conversation, after: m.replyTo - 1, limit: 1 } }).catch(() => null);
  for (const { seq, activity } of reply?.thread.messages ?? []) takeActivity({ conversation, seq, activity }, true);
});

on('outbox', (box) => {
  const was = queued;
  queued = box.lines.flatMap(({ command, givenUp }) => {
    const c = !givenUp && (command?.react ?? command?.pin);
    return c
      ? {
          conversation: Number(c.in?.id),
          seq: Number(c.seq),
          emoji: command?.react?.emoji,
          remove: Boolean(c.remove),
          index: Infinity,
        }
      : [];
  });
  if (JSON.stringify(was) !== JSON.stringify(queued)) [...was, ...queued].forEach(tell);
});
