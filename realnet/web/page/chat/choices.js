// The account's choices that only the page needs.
// Servers keep them without reading them, and tell all devices of a change.
//
//   star:ID        the conversation has a star
//   closed:ID      the number of its last message when it was closed. A later one brings it back
//   opened:ID      its read mark when the user first opened it, after somebody had added them
//   saved:ID:SEQ   a saved message. It is fetched whenever it is shown, so erasure and rights hold for it
//   answered       ID:SEQ of the last call that the user joined or dismissed
//   only-unread    the list leaves out what is read. Below feature level 8, the browser keeps this one

import { supports } from '../lib/capabilities.js';
import { emit, on, state, store, stored } from '../lib/state.js';
import { ask, askAhead } from '../net/connection.js';
import { aboutMessage, run } from '../net/sender.js';
import { joined } from './conversations.js';

const NEARLY_FULL = 900; // of 1,000 keys

/** @type {Map<string, string>} the oldest first */
let choices = new Map();
let choicesIndex = 0;
/** @type {Received.Section[]} for chat/sections.js; empty until the user changes the sidebar */
let sections = [];
/** @type {Map<string, {value: string}>} this tab's changes that are on their way */
const wishes = new Map();

/** @param {string} key */
export const choiceOf = (key) =>
  key === 'only-unread' && !supports('choices') ? stored(key) : (wishes.get(key)?.value ?? choices.get(key) ?? '');

export const allChoices = () => [...choices];

export const storedSections = () => sections;

/** restoreChoices takes them from an earlier visit. @param {[string, string][]} all @param {Received.Section[]} sidebar */
export function restoreChoices(all, sidebar) {
  choices = new Map(all);
  sections = sidebar;
}

export async function refreshChoices() {
  // If this fails, the next connection asks again.
  const reply = supports('choices') && (await ask({ listChoices: {} }).catch(() => null));
  if (reply && reply.index >= choicesIndex) {
    choices = new Map(reply.choices.list.map(({ key, value }) => [key, value]));
    sections = reply.choices.sections ?? [];
    choicesIndex = reply.index;
  }
  emit('chosen');
}

// sweep deletes the choices about conversations that have no effect any more.
function sweep() {
  const useful = new Set(
    joined().flatMap((c) => [
      `star:${c.id}=1`,
      `closed:${c.id}=${c.last}`,
      c.added && `opened:${c.id}=${choiceOf(`opened:${c.id}`)}`,
    ]),
  );
  const stale = [...choices].filter(
    ([key, value]) => /^(star|closed|opened):/.test(key) && !wishes.has(key) && !useful.has(`${key}=${value}`),
  );
  return Promise.all(stale.map(([key]) => run({ setChoice: { key, value: '' } })));
}

/**
 * choose shows a choice at once, also without a connection. An empty value deletes it.
 * @param {string} key
 * @param {string} value
 */
export async function choose(key, value) {
  if (!supports('choices')) {
    store(key, value);
    return emit('chosen');
  }
  const wish = { value };
  wishes.set(key, wish);
  emit('chosen');
  try {
    // After a restore, the ids in a key may mean something else.
    await Promise.all([
      value && choices.size >= NEARLY_FULL && sweep(),
      run({ setChoice: { key, value } }, null, aboutMessage(state)),
    ]);
    await refreshChoices();
  } finally {
    if (wishes.get(key) === wish) wishes.delete(key);
    emit('chosen');
  }
}

/** @param {string} key */
export const toggleChoice = (key) => choose(key, choiceOf(key) ? '' : '1');

/** @typedef {{conversation: number, seq: number}} Reference */

/** @param {Reference} m */
const savedKey = (m) => `saved:${m.conversation}:${m.seq}`;

/** @param {Reference} m */
export const isSaved = (m) => Boolean(choiceOf(savedKey(m)));

/** @param {Reference} m @param {boolean} saved */
export const setSaved = (m, saved) => choose(savedKey(m), saved ? '1' : '');

/** @returns {Reference[]} the one that was saved last comes first */
export const savedMessages = () =>
  [...new Set([...choices.keys(), ...wishes.keys()])].reverse().flatMap((key) => {
    const [, conversation, seq] = key.match(/^saved:([1-9]\d{0,14}):([1-9]\d{0,14})$/)?.map(Number) ?? [];
    return seq && choiceOf(key) ? { conversation, seq } : [];
  });

on('returning', () => supports('choices') && askAhead({ listChoices: {} }));
for (const event of /** @type {const} */ (['online', 'upgraded', 'notifyChanged'])) on(event, refreshChoices);
