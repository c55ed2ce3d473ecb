// On a returning visit, the app prefetches the first messages before it has the conversation list. It predicts the
// timeline's queries from a few sequence numbers that the last visit stored. After a wrong prediction the timeline
// sends its own query, which costs one more round trip.

import { on, state, store, stored } from '../lib/state.js';
import { askAhead } from '../net/connection.js';
import { unreadIn } from './conversations.js';
import { placeFor } from './places.js';
import { spanQuery } from './span.js';
import { rangesAround } from './view.js';

/**
 * @param {number} id the conversation that will open
 * @param {number} root the root of the thread that will open, if any
 * @param {number} [seq]
 */
export function askForFirstMessages(id, root, seq) {
  if (!id) return;
  const [storedID, ...numbers] = stored('open at').split(' ').map(Number);
  const [first = 1, last = 0, firstUnread = Infinity] = storedID === id ? numbers : [];
  const named = root ? undefined : seq;
  const place = placeFor({ id }, 0, named, `${history.state?.visit}${location.hash}`);
  const wanted = (place === undefined ? named : place?.seq) ?? firstUnread;
  for (const range of rangesAround(wanted, first, last)) askAhead(spanQuery(id, 0, range));
  if (root) for (const range of rangesAround(seq ?? Infinity, root, last)) askAhead(spanQuery(id, root, range));
}

function storeNumbers() {
  const c = state.open;
  try {
    if (c) store('open at', `${c.id} ${c.first} ${c.last} ${unreadIn(c) ? Math.max(c.first, c.read + 1) : Infinity}`);
  } catch {
    // The storage is full. The next visit works without the stored numbers.
  }
}

on('opened', storeNumbers);
on('changed', (c) => c === state.open && storeNumbers());
