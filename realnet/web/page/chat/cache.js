// The messages that were shown in conversations and threads which the user has left.
// They open at once, and also without a connection.

/** @import { Conversation, Message } from './conversations.js' */
/** @import { Span } from './span.js' */
import { on } from '../lib/state.js';
import { pushedMessage } from './conversations.js';
import { WINDOW, join, spanOf, within } from './span.js';

const SCREEN = 30; // messages that an entry keeps when space is short
const MAX_CHARACTERS = 8_000_000;
const OVERHEAD = 200; // what a message counts beside its text

/**
 * @typedef {{id: number, first: number, root: number, span: Span, seq: number}} Entry
 *   id, first: of the conversation; seq: where the user was reading
 */

/** @type {Map<string, Entry>} the one that was left longest ago first */
const entries = new Map();

/** @param {Entry} entry */
const sizeOf = (entry) => entry.span.messages.reduce((sum, m) => sum + m.body.length + OVERHEAD, 0);

/**
 * @param {Conversation} c
 * @param {number} root of a thread, or 0
 * @param {Span} span
 * @param {number} seq where the user was reading
 */
export function cache({ id, first }, root, span, seq) {
  if (span.messages.length === 0) return;
  entries.delete(`${id}/${root}`);
  entries.set(`${id}/${root}`, { id, first, root, span, seq });
  trim();
}

/**
 * cached may lack edits that were made while the page had no connection.
 * @param {Conversation} c @param {number} root
 */
export function cached(c, root) {
  const key = `${c.id}/${root}`;
  if (entries.get(key)?.first !== c.first) entries.delete(key); // a private room was left
  return entries.get(key)?.span;
}

// trim first cuts the oldest entries down to a screen. Only if that is not enough does it drop them.
function trim() {
  let excess = [...entries.values()].reduce((sum, entry) => sum + sizeOf(entry), -MAX_CHARACTERS);
  for (const entry of entries.values()) {
    if (excess <= 0) return;
    const { messages } = entry.span;
    if (messages.length <= SCREEN) continue;
    const from = Math.min(messages.filter((m) => m.seq < entry.seq).length, messages.length - SCREEN);
    excess -= sizeOf(entry);
    entry.span = within(entry.span, messages[from].seq, (messages[from + SCREEN]?.seq ?? Infinity) - 1);
    excess += sizeOf(entry);
  }
  for (const [key, entry] of entries) {
    if (excess <= 0) return;
    excess -= sizeOf(entry);
    entries.delete(key);
  }
}

/**
 * withPushed adds the next message, or takes the edit of one that is there.
 * @param {Entry} entry
 * @param {Message} m
 * @returns {Span}
 */
function withPushed({ span, root }, m) {
  if (m.seq > span.to) return span.messages.length < WINDOW ? join(span, spanOf(root, m)) : span;
  const newer = (/** @type {Message} */ old) => (old.seq === m.seq && m.edited > old.edited ? m : old);
  return { ...span, messages: span.messages.map(newer), root: span.root && newer(span.root) };
}

on('erased', (isErased, accounts) => {
  for (const [key, { id, first }] of entries)
    if (accounts || isErased({ conversation: id, seq: first })) entries.delete(key);
});

let trimming = 0;

on('push', (push) => {
  const m = pushedMessage(push);
  if (!m) return;
  for (const entry of entries.values()) if (entry.id === m.conversation) entry.span = withPushed(entry, m);
  trimming ||= setTimeout(() => {
    trimming = 0;
    trim();
  }, 1000);
});
