// The account's private items: bots' private replies and forms, and Parley's notices about failed interactions. No
// event carries them, so the whole list is fetched whenever the servers say that it may have changed.

import { on, state } from '../../lib/state.js';
import { afterRush, ask } from '../../net/connection.js';
import { addRefusals } from '../../net/refusals.js';
import { aboutMessage, run } from '../../net/sender.js';

/** @typedef {Received.PrivateItem} Item */

// PRIVATE_LEVEL is the feature level that has private items.
export const PRIVATE_LEVEL = 14;

/** @type {Item[] | undefined} */
let items;
/** @type {((list: Item[], before?: Item[]) => void)[]} */
const listeners = [];
let turn = Promise.resolve();
let isQueued = false; // whether a query is queued but not yet sent

addRefusals({
  E_BAD_VALUE: ({ result }) =>
    `${(result?.label || 'check this value').replace(/^./, (first) => first.toUpperCase())}.`,
  E_FORM_BUSY: 'The bot has not answered your last submission yet.',
  E_ITEM_GONE: 'This has expired or was closed.',
});

/** privateItems returns the items, oldest first. It returns undefined until they have been fetched. */
export const privateItems = () => items;

// assumeNoItems says that the list was empty before this part loaded, so that the first items are announced as new.
export function assumeNoItems() {
  items ??= [];
}

/** @param {(list: Item[], before?: Item[]) => void} listener is called when the list has changed */
export const onItems = (listener) => listeners.push(listener);

async function fetchItems() {
  isQueued = false;
  if (state.hello.level < PRIVATE_LEVEL) return;
  const list = (await ask({ listPrivate: {} })).privateItems.items;
  const before = items;
  if (JSON.stringify(list) === JSON.stringify(before)) return;
  items = list;
  for (const listener of listeners) listener(list, before);
}

// refreshItems resolves when the list is at least as new as the call. One query runs at a time, so responses can't
// overtake each other. A failure is retried at the next change or reconnect.
export function refreshItems() {
  if (!isQueued) turn = turn.then(fetchItems).catch(() => {});
  isQueued = true;
  return turn;
}

/**
 * markItem marks an item as seen, or dismisses it.
 * @param {Item} item
 * @param {boolean} dismiss
 */
export async function markItem({ id }, dismiss) {
  await run({ markPrivate: { id, dismiss } }, null, aboutMessage({ index: id }));
  await refreshItems();
}

on('notifyChanged', refreshItems);
on('online', () => afterRush(refreshItems));
