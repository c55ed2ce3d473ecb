// A span contains the loaded messages for a range of sequence numbers in a conversation. A conversation's timeline
// omits thread replies, and a thread's contains nothing else. The messages' sequence numbers therefore have gaps, and
// only from and to show whether any message is missing.

/** @import { Conversation, Message } from './conversations.js' */
import { ask } from '../net/connection.js';
import { takeActivity } from './activity.js';
import { threadMessages } from './conversations.js';

/**
 * @typedef {object} Span
 * @property {Message[]} messages all displayed messages with sequence numbers in [from, to], in order
 * @property {number} from
 * @property {number} to
 * @property {Message} [root] the thread's root message, if the user may read it. It is also in messages only if the
 *   range includes it
 */
/** @typedef {{after?: number, before?: number, latest?: boolean, limit: number}} Range */

export const WINDOW = 300; // the maximum number of messages in a span

/**
 * rootOf returns the sequence number of the first message of a reply's thread, or 0 if the message isn't a thread
 * reply.
 * @param {Received.Message} m
 */
export const rootOf = (m) => (m.placement === 'PLACEMENT_THREAD' || m.placement === 'PLACEMENT_BOTH' ? m.replyTo : 0);

/**
 * isShownIn reports whether a message appears in the thread that starts at sequence number root, or in the conversation
 * itself if root is 0.
 * @param {number} root
 * @param {Message} m
 */
export const isShownIn = (root, m) =>
  root ? m.seq === root || rootOf(m) === root : m.placement !== 'PLACEMENT_THREAD';

/**
 * firstOf returns the lowest sequence number that the user can see in a conversation or thread.
 * @param {Conversation} c
 * @param {number} root
 */
export const firstOf = (c, root) => Math.max(c.first, root);

/** @param {number} from @returns {Span} */
export const emptySpan = (from) => ({ messages: [], from, to: from - 1 });

/** @param {number} conversation @param {number} root @param {Range} range */
export const spanQuery = (conversation, root, range) => ({
  history: { conversation, ...range, ...(root ? { root } : { withoutReplies: true }) },
});

/** @param {Conversation} c @param {number} root @param {Range} range @returns {Promise<Span>} */
export async function fetchSpan(c, root, range) {
  const { thread } = await ask(spanQuery(c.id, root, range));
  return spanIn(thread, c, root, range);
}

/**
 * spanIn converts the response to a history query into a span: the messages, and the range of sequence numbers that
 * they cover.
 * @param {Received.Thread} thread
 * @param {Conversation} c
 * @param {number} root
 * @param {Range} range
 * @returns {Span}
 */
export function spanIn(thread, c, root, range) {
  const all = threadMessages(thread);
  for (const m of all) takeActivity(m, true);
  const page = all.filter((m) => m.seq !== root);
  const more = page.length > 0 && thread.more;
  const isForward = range.after !== undefined;
  const from = isForward ? Number(range.after) + 1 : more ? page[0].seq : firstOf(c, root);
  const to = isForward && more ? page[page.length - 1].seq : Math.min(thread.last, (range.before ?? Infinity) - 1);
  return { ...within({ messages: all, from, to }, from, to), root: all.find((m) => m.seq === root) };
}

/** @param {Span} span @param {number} seq */
export const covers = (span, seq) => span.from <= seq && seq <= span.to;

/**
 * within returns the part of a span that lies in [from, to].
 * @param {Span} span
 * @param {number} from
 * @param {number} to
 * @returns {Span}
 */
export function within(span, from, to) {
  [from, to] = [Math.max(from, span.from), Math.min(to, span.to)];
  return {
    ...span,
    from,
    to: Math.max(to, from - 1),
    messages: span.messages.filter((m) => m.seq >= from && m.seq <= to),
  };
}

/**
 * join merges a fetched page of messages into the loaded range (span) if they touch or overlap, and ignores a page that
 * would leave a gap. If the result exceeds WINDOW messages, it is trimmed at the end opposite the page.
 * @param {Span} span
 * @param {Span} page
 * @returns {Span}
 */
export function join(span, page) {
  if (page.from > span.to + 1 || page.to < span.from - 1) return span;
  const messages = [...new Map([...span.messages, ...page.messages].map((m) => [m.seq, m])).values()].sort(
    (a, b) => a.seq - b.seq,
  );
  const all = {
    messages,
    from: Math.min(span.from, page.from),
    to: Math.max(span.to, page.to),
    root: page.root ?? span.root,
  };
  // A run of notices counts once, because it may take a single line. A full window must be taller than the screen.
  const counted = messages.filter((m, i) => !(m.notice && messages[i + 1]?.notice));
  if (counted.length <= WINDOW) return all;
  return page.from < span.from
    ? within(all, 0, counted[WINDOW - 1].seq)
    : within(all, counted[counted.length - WINDOW].seq, Infinity);
}

/**
 * spanOf returns the one-message range that a pushed message adds to a conversation, or to its thread if root is set.
 * If the message doesn't appear there, the range covers its sequence number but is empty.
 * @param {number} root
 * @param {Message} m
 * @returns {Span}
 */
export const spanOf = (root, m) => ({ messages: isShownIn(root, m) ? [m] : [], from: m.seq, to: m.seq });
