// The account's preferences ("choices") that only the web app uses. Servers store them as opaque key-value pairs and
// notify all devices of a change. The keys are:
//
//   - star:ID is set if the conversation is starred.
//   - closed:ID is the conversation's last sequence number when it was closed. A later message reopens it.
//   - opened:ID is the read mark when the user first opened a room that they were added to.
//   - unread:ID is the read mark to which the user moved a muted conversation back, so that it shows as unread.
//   - saved:ID:SEQ marks a saved message. It is fetched for each display, so erasure and access rules apply to it.
//   - answered is the ID:SEQ of the last call that the user joined or dismissed.
//   - only-unread hides read conversations in the sidebar.

import { emit, on, state } from '../lib/state.js';
import { ask, askAhead } from '../net/connection.js';
import { aboutMessage, run } from '../net/sender.js';
import { joined } from './conversations.js';

// The number of stored preferences at which stale ones are deleted. An account can store 1,000.
const NEARLY_FULL = 900;

/**
 * The preferences by key, oldest first.
 * @type {Map<string, string>}
 */
let choices = new Map();
let choicesIndex = 0;
/**
 * The sidebar sections for chat/sections.js. The list is empty until the user customises the sidebar.
 * @type {Received.Section[]}
 */
let sections = [];
/**
 * The preference changes that this tab has applied optimistically, and that the cluster hasn't confirmed yet.
 * @type {Map<string, {value: string}>}
 */
const wishes = new Map();
/**
 * The changes in the outbox, which also holds those from other tabs and from before a reload.
 * @type {Map<string, string>}
 */
let queued = new Map();

/** @param {string} key */
export const choiceOf = (key) => wishes.get(key)?.value ?? queued.get(key) ?? choices.get(key) ?? '';

export const allChoices = () => [...choices];

export const storedSections = () => sections;

/**
 * restoreChoices loads the preferences and sidebar sections that the browser stored during the last visit, for an
 * offline start.
 * @param {[string, string][]} all
 * @param {Received.Section[]} sidebar
 */
export function restoreChoices(all, sidebar) {
  choices = new Map(all);
  sections = sidebar;
}

export async function refreshChoices() {
  // If this fails, the next connection retries.
  const reply = await ask({ listChoices: {} }).catch(() => null);
  if (reply && reply.index >= choicesIndex) {
    choices = new Map(reply.choices.list.map(({ key, value }) => [key, value]));
    sections = reply.choices.sections ?? [];
    choicesIndex = reply.index;
  }
  emit('chosen');
}

// sweep deletes per-conversation preferences that no longer have any effect.
function sweep() {
  const useful = new Set(
    joined().flatMap((c) => [
      `star:${c.id}=1`,
      `closed:${c.id}=${c.last}`,
      `unread:${c.id}=${c.read}`,
      c.added && `opened:${c.id}=${choiceOf(`opened:${c.id}`)}`,
    ]),
  );
  const stale = [...choices].filter(
    ([key, value]) => /^(star|closed|opened|unread):/.test(key) && !wishes.has(key) && !useful.has(`${key}=${value}`),
  );
  return Promise.all(stale.map(([key]) => run({ setChoice: { key, value: '' } })));
}

/**
 * choose sets a preference optimistically, so it takes effect immediately even while offline. An empty value deletes
 * it.
 * @param {string} key
 * @param {string} value
 */
export async function choose(key, value) {
  const wish = { value };
  wishes.set(key, wish);
  emit('chosen');
  try {
    // A key contains conversation and message IDs, which a cluster restore may reassign. aboutMessage ties the command
    // to the current log position to guard against that.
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

/** @returns {Reference[]} the saved messages, most recently saved first */
export const savedMessages = () =>
  [...new Set([...choices.keys(), ...queued.keys(), ...wishes.keys()])].reverse().flatMap((key) => {
    const [, conversation, seq] = key.match(/^saved:([1-9]\d{0,14}):([1-9]\d{0,14})$/)?.map(Number) ?? [];
    return seq && choiceOf(key) ? { conversation, seq } : [];
  });

on('outbox', ({ lines }) => {
  const before = queued;
  queued = new Map(
    lines.flatMap(({ command }) =>
      command?.setChoice ? [[command.setChoice.key ?? '', command.setChoice.value ?? '']] : [],
    ),
  );
  if (`${[...before]}` !== `${[...queued]}`) emit('chosen');
});
on('returning', () => askAhead({ listChoices: {} }));
for (const event of /** @type {const} */ (['online', 'notifyChanged'])) on(event, refreshChoices);
