// Jumps to a date in a conversation or thread.

/** @import { Conversation } from '../../chat/conversations.js' */
import { button, closeDialog, dialog, el, field, form, thisDialog, toast } from '../../lib/dom.js';
import { askNow } from '../../net/connection.js';
import { linkTo } from '../../chat/conversations.js';
import { goTo, linkToThread } from '../../chat/places.js';
import { firstOf, spanQuery } from '../../chat/span.js';
import { day } from '../../chat/text.js';

// The number of parallel queries per round, so that searching a million messages takes seven round trips.
const PROBES = 8;
const MAX_PAGES = 20; // the page limit when searching one day

/**
 * midnight returns the start of a date's local day, offset by days.
 * @param {number} date
 */
function midnight(date, days = 0) {
  const d = new Date(date);
  d.setDate(d.getDate() + days);
  return d.setHours(0, 0, 0, 0);
}

/** @param {number} date */
const asFieldValue = (date) => new Date(date - new Date(date).getTimezoneOffset() * 60000).toISOString().slice(0, 10);

/**
 * @param {Conversation} c
 * @param {number} root the thread's root, or 0
 * @param {number} shown the date that is currently on screen
 */
export function offerDates(c, root, shown) {
  const daysAgo = (/** @type {number} */ days) => () => jump(c, root, midnight(Date.now(), -days));
  dialog(
    'Jump to a date',
    el(
      'div.buttons',
      button('Today', daysAgo(0)),
      button('Yesterday', daysAgo(1)),
      button('A week ago', daysAgo(7)),
      button('The beginning', () => jump(c, root, -Infinity)),
    ),
    form(field('Date', 'date', { type: 'date', value: asFieldValue(shown), max: '9999-12-31' }), 'Jump', ({ date }) =>
      jump(c, root, new Date(`${date}T00:00`).getTime()),
    ),
  );
}

/**
 * @param {Conversation} c
 * @param {number} root
 * @param {number} since the start of the target day
 */
async function jump(c, root, since) {
  const isShown = thisDialog();
  const near = await firstSince(c, root, since);
  const fits = since === -Infinity || (near && midnight(near.date) === since);
  const onThatDay = fits ? near : !root && (await searchDay(c, since));
  const m = onThatDay || near;
  if (!isShown()) return;
  if (!m) throw new Error('There are no messages left in this conversation.');
  closeDialog();
  goTo(root ? linkToThread(c.id, root, m.seq) : linkTo(c.id, m.seq));
  if (!onThatDay)
    toast(`There are no messages from ${day(since)}. Showing the ${m.date < since ? 'last' : 'next'} message.`);
}

/**
 * firstSince returns the first message dated since or later, or else the last message. Dates increase with sequence
 * numbers, so it does a k-ary search over sequence numbers.
 * @param {Conversation} c
 * @param {number} root
 * @param {number} since
 */
async function firstSince(c, root, since) {
  /** @param {number} after */
  async function next(after) {
    const { thread } = await askNow(spanQuery(c.id, root, { after, limit: 1 }));
    return { after, m: thread.messages.find((m) => m.seq > after) };
  }
  // Invariant: all messages up to low are earlier than since, and no message after high is.
  let [low, high] = [firstOf(c, root) - 1, c.last];
  let earlier, later;
  while (low < high) {
    const points = new Set(Array.from({ length: PROBES }, (_, i) => low + Math.floor(((high - low) * i) / PROBES)));
    for (const { after, m } of await Promise.all([...points].map(next))) {
      if (!m || m.date >= since) {
        [high, later] = [after, m];
        break;
      }
      [low, earlier] = [m.seq, m];
    }
  }
  return later ?? earlier;
}

/**
 * searchDay uses the search index to find the first message of a day. The search by sequence number can miss it,
 * because an import can append old messages after newer ones.
 * @param {Conversation} c
 * @param {number} since
 */
async function searchDay(c, since) {
  if (since <= 0) return undefined;
  const search = { in: `#room:${c.id}`, since, until: midnight(since, 1), limit: 100, before: 0 };
  let first;
  for (let page = 0; page === 0 || (search.before && page < MAX_PAGES); page++) {
    // If search fails, the caller falls back to the nearest message.
    const reply = await askNow({ search }).catch(() => null);
    first = reply?.found.hits.findLast((hit) => hit.message?.placement !== 'PLACEMENT_THREAD')?.message ?? first;
    search.before = reply?.found.next ?? 0;
  }
  return first;
}
