// The messages that were shown in conversations which the user has left. They open at once, and also without a connection.

/** @import { Conversation, Message } from './conversations.js' */
import { pushedMessage } from './conversations.js';
import { on } from './state.js';

export const WINDOW = 300; // the most messages that a timeline holds, and that are cached for one conversation
const SCREEN = 30; // messages that a conversation keeps when space is short
const MAX_CHARACTERS = 8_000_000;
const OVERHEAD = 200; // what a message counts beside its text

/** @typedef {{first: number, messages: Message[], seq: number}} Entry first: of the conversation; seq: where the user was reading */

/** @type {Map<number, Entry>} by id, the one that was left longest ago first */
const entries = new Map();

/** @param {Entry} entry */
const sizeOf = (entry) => entry.messages.reduce((sum, m) => sum + m.body.length + OVERHEAD, 0);

/** @param {Conversation} c @param {Message[]} messages consecutive ones @param {number} seq where the user was reading */
export function cache(c, messages, seq) {
  if (messages.length === 0) return;
  entries.delete(c.id);
  entries.set(c.id, { first: c.first, messages: [...messages], seq });
  trim();
}

/**
 * cached returns consecutive messages of c. They may lack edits that were made while the page had no connection.
 * @param {Conversation} c
 */
export function cached(c) {
  if (entries.get(c.id)?.first !== c.first) entries.delete(c.id); // a private room was left
  return [...entries.get(c.id)?.messages ?? []];
}

// trim first cuts the oldest entries down to a screen. Only if that is not enough does it drop them.
function trim() {
  let excess = [...entries.values()].reduce((sum, entry) => sum + sizeOf(entry), -MAX_CHARACTERS);
  for (const entry of entries.values()) {
    if (excess <= 0) return;
    const from = Math.max(0, Math.min(entry.seq - entry.messages[0].seq, entry.messages.length - SCREEN));
    excess -= sizeOf(entry);
    entry.messages = entry.messages.slice(from, from + SCREEN);
    excess += sizeOf(entry);
  }
  for (const [id, entry] of entries) {
    if (excess <= 0) return;
    excess -= sizeOf(entry);
    entries.delete(id);
  }
}

let trimming = 0;

on('push', (push) => {
  const m = pushedMessage(push);
  const messages = m && entries.get(m.conversation)?.messages;
  if (!m || !messages) return;
  const i = m.seq - messages[0].seq;
  if (messages[i] ? m.edited <= messages[i].edited : i !== messages.length || i >= WINDOW) return;
  messages[i] = m;
  trimming ||= setTimeout(() => {
    trimming = 0;
    trim();
  });
});
