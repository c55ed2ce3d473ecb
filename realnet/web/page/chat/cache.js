// Caches the messages of conversations and threads that the user has navigated away from, so that they reopen instantly
// and work offline.
//
// It also caches messages that the tab has received but not displayed, which are used only while offline. The cache is
// in memory only, so that erasures can be applied to it.

/** @import { Conversation, Message } from './conversations.js' */
/** @import { Span } from './span.js' */
import { on } from '../lib/state.js';
import { ask } from '../net/connection.js';
import { joined, pushedMessage } from './conversations.js';
import { WINDOW, firstOf, isShownIn, join, spanIn, spanOf, within } from './span.js';

// The number of messages that an entry is trimmed to when the cache is full.
const SCREEN = 30;
const MAX_CHARACTERS = 8_000_000;
// The number of characters that each message counts towards the cache's size limit, in addition to its text.
const OVERHEAD = 200;

/**
 * A cache entry. id and first are the conversation's ID and first visible sequence number, and seq is the user's
 * reading position.
 * @typedef {{id: number, first: number, root: number, span: Span, seq: number}} Entry
 */

/**
 * The entries, least recently left first. The keys are:
 *
 *   - ID/ROOT for messages that were displayed
 *   - ID/ROOT/unread for messages that were fetched to count unread messages
 *   - ID/pushed for the latest messages from the feed, including replies in all threads
 * @type {Map<string, Entry>}
 */
const entries = new Map();
// The log index of the last message edit that the server pushed.
let editedIndex = 0;

/** @param {Entry} entry */
const sizeOf = (entry) => entry.span.messages.reduce((sum, m) => sum + m.body.length + OVERHEAD, 0);

/**
 * @param {Conversation} c
 * @param {number} root the thread's root, or 0
 * @param {Span} span
 * @param {number} seq the user's reading position
 */
export function cache({ id, first }, root, span, seq) {
  if (span.messages.length === 0) return;
  entries.delete(`${id}/${root}`);
  entries.set(`${id}/${root}`, { id, first, root, span, seq });
  trim();
}

/**
 * cached returns the cached range of messages for a conversation or thread. It may be missing edits that were made
 * while the app was offline.
 * @param {Conversation} c
 * @param {number} root
 */
export function cached(c, root) {
  const key = `${c.id}/${root}`;
  // Drop the entry if the user's first visible message has changed, for example because they left a private room.
  if (entries.get(key)?.first !== c.first) entries.delete(key);
  return entries.get(key)?.span;
}

/**
 * offlineSpan returns the cached messages around sequence number seq, or else the nearest cached span.
 * @param {Conversation} c
 * @param {number} root
 * @param {number} seq
 */
export function offlineSpan(c, root, seq) {
  const pushed = entries.get(`${c.id}/pushed`)?.span;
  const spans = [cached(c, root), entries.get(`${c.id}/${root}/unread`)?.span, pushed]
    .flatMap((span) => (span ? within(span, firstOf(c, root), Infinity) : []))
    .map((span) => ({ ...span, messages: span.messages.filter((m) => isShownIn(root, m)) }))
    .filter((span) => span.messages.length > 0)
    .sort((a, b) => a.to - b.to);
  const nearest = spans.find((span) => span.to >= seq) ?? spans.at(-1);
  // Merge the cached ranges only up to WINDOW messages. Beyond that, join would truncate the result and might drop the
  // requested message.
  return nearest && spans.reduce((a, b) => (a.messages.length + b.messages.length > WINDOW ? a : join(a, b)), nearest);
}

/**
 * keepUnseen caches messages that were received but not displayed, for use while offline. If they aren't contiguous
 * with the messages already in the cache entry, they replace those.
 * @param {string} key
 * @param {number} id
 * @param {number} root
 * @param {Span} page
 */
function keepUnseen(key, id, root, page) {
  const old = entries.get(key)?.span;
  const span = old && page.from <= old.to + 1 ? join(old, page) : page;
  entries.set(key, { id, first: root || span.from, root, span, seq: Infinity });
  trimSoon();
}

/**
 * askAndKeep sends a query to the server, and caches any message history in the response for offline use. A response
 * that predates the last pushed edit isn't cached, because it may contain erased text.
 * @type {typeof ask}
 */
export const askAndKeep = async (query) => {
  const reply = await ask(query);
  const {
    conversation,
    root = 0,
    after,
    limit,
  } = /** @type {{history?: Record<string, number>}} */ (query).history ?? {};
  const c = joined().find(({ id }) => id === conversation);
  if (c && reply.thread && reply.index >= editedIndex)
    keepUnseen(`${c.id}/${root}/unread`, c.id, root, spanIn(reply.thread, c, root, { after, limit }));
  return reply;
};

/**
 * dropUnseen drops a conversation's cached messages that were never displayed. It is called when the account's event
 * feed may have missed edits to them.
 * @param {number} id
 */
function dropUnseen(id) {
  for (const [key, entry] of entries) if (entry.id === id && /\D$/.test(key)) entries.delete(key);
}

// trim enforces the size limit. It first shrinks the oldest entries to one screenful, and evicts entries only if that
// isn't enough.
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
 * withPushed returns a cache entry's messages after applying one that the server pushed. It appends a new message, or
 * replaces an edited one.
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

function trimSoon() {
  trimming ||= setTimeout(() => {
    trimming = 0;
    trim();
  }, 1000);
}

on('changed', (c) => c.member || dropUnseen(c.id));

on('push', (push) => {
  const { kind, conversation: id, index } = push.event;
  if (kind === 'EVENT_KIND_CATCH_UP') dropUnseen(id);
  if (kind === 'EVENT_KIND_EDIT') editedIndex = index;
  const m = pushedMessage(push);
  if (!m) return;
  if (kind === 'EVENT_KIND_MESSAGE') keepUnseen(`${id}/pushed`, id, 0, { messages: [m], from: m.seq, to: m.seq });
  for (const entry of entries.values()) if (entry.id === id) entry.span = withPushed(entry, m);
  trimSoon();
});
