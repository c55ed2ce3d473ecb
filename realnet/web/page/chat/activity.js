// What is attached to messages: reactions, the pin, and the thread. Answers and live pushes bring it in any order, so
// the page keeps the newest of each message here. The user's own changes show at once, and go through the outbox.

import { on, state, store, stored } from '../lib/state.js';
import { aboutMessage, run } from '../net/sender.js';
import { customKey } from './custom_emoji.js';

/** @typedef {Received.Activity} Activity */
/** @typedef {{conversation: number, seq: number, activity?: Activity}} Subject a message, or a pushed change */
/** @typedef {{conversation: number, seq: number, index: number}} Target a message, and its position in the log */
/**
 * @typedef {{conversation: number, seq: number, emoji?: string, remove: boolean, index: number}} Wish
 *   a reaction, or else a pin. index: where it was applied
 */

const KEPT = 5000; // messages; far more than the page shows at once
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

/** @type {Map<string, Activity>} the one that was used last stands last */
const newest = new Map();
/** @type {Wish[]} this tab's. Each stays until an activity has it, as its answer can come before the push */
let wishes = [];
/** @type {Wish[]} those in the outbox, also of other tabs and from before a reload */
let queued = [];
/** @type {((conversation: number, seq: number) => unknown)[]} */
const listeners = [];

/**
 * onActivity adds a listener for messages of which activityOf may give something new.
 * @param {typeof listeners[0]} listener
 */
export const onActivity = (listener) => listeners.push(listener);

/** tell calls the listeners of onActivity. @param {Subject} m */
export const tell = ({ conversation, seq }) => listeners.forEach((listener) => listener(conversation, seq));

/** @param {Subject} a @param {Subject} b */
const isSame = (a, b) => a.conversation === b.conversation && a.seq === b.seq;

/** emojiKey is what a reaction is unique by, as in core/chat/reaction.go. @param {string} emoji */
export const emojiKey = (emoji) => emoji.replaceAll('\ufe0f', '');

/**
 * takeActivity keeps what a server has said of a message, unless the page knows something newer.
 * It gives the newer one.
 * @param {Subject} m
 * @param {boolean} [isFresh] m has just come from a server.
 *   The erasure of an account takes reactions away, and leaves changed as it is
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
    queueMicrotask(() => tell(m)); // the caller may be drawing
  }
  return activity;
}

/**
 * activityOf gives what is shown of a message: the newest activity, with the user's changes that are on their way.
 * @param {Subject} m
 */
export function activityOf(m) {
  const activity = takeActivity(m);
  return [...queued, ...wishes]
    .filter((wish) => isSame(wish, m) && wish.index > activity.changed)
    .reduce(granted, activity);
}

/**
 * granted changes nothing if the activity has the wish already.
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

/** @param {Target} m @param {Command} command @param {boolean} remove @param {string} [emoji] */
async function change(m, command, remove, emoji) {
  const wish = { conversation: m.conversation, seq: m.seq, emoji, remove, index: Infinity };
  wishes = [...wishes, wish].slice(-100);
  tell(m);
  try {
    wish.index = (await run(command, null, aboutMessage(m))).index;
  } catch (error) {
    wish.index = 0;
    throw error;
  } finally {
    tell(m);
  }
}

/**
 * isCustom is true of a reaction by name, such as :partyparrot:.
 * If the team has no such emoji, one can join the reaction, but not give it anew.
 * @param {string} emoji
 */
export const isCustom = (emoji) => emoji[0] === ':';

/** asPicture keeps a symbol from being drawn as a letter: some keyboards send a heart so. @param {string} emoji */
export const asPicture = (emoji) => (/^\P{Emoji_Presentation}$/u.test(emoji) ? `${emoji}\ufe0f` : emoji);

/** @param {string} emoji */
const mayExist = (emoji) => !isCustom(emoji) || customKey(emoji.slice(1, -1)) !== '';

// recentEmoji are those that the user has reacted with in this browser, the last one first, and then the usual ones.
export const recentEmoji = () =>
  [...new Set(`${stored('emoji')} ${USUAL}`.trim().split(' ').map(asPicture))].filter(mayExist).slice(0, 16);

/** @param {Target} m @param {string} emoji @param {boolean} remove */
export async function react(m, emoji, remove) {
  await change(m, { react: { in: { id: m.conversation }, seq: m.seq, emoji, remove } }, remove, emoji);
  if (!remove && mayExist(emoji)) store('emoji', [...new Set([emoji, ...recentEmoji()])].join(' '));
}

/** @param {Target} m @param {boolean} remove */
export const pin = (m, remove) => change(m, { pin: { in: { id: m.conversation }, seq: m.seq, remove } }, remove);

on('activity', takeActivity);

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
