// What a timeline knows of the messages that it shows, and which ones it asks for.
// It gets a new View whenever its span jumps, and drops the answers for an earlier one.

/** @import { IsErased } from '../lib/state.js' */
/** @import { Message } from './conversations.js' */
/** @import { Place } from './places.js' */
/** @import { Range } from './span.js' */
import { activityOf } from './activity.js';
import { emptySpan, within } from './span.js';

export const PAGE = 50;
export const PHONE_PAGE = 30; // fills a phone's screen, and arrives and is drawn sooner
const BEFORE = 15; // of a page, so many messages stand before the one at which it opens
export const STEP = 20; // messages fetched while scrolling: few, as they must be laid out within a frame

export class View {
  span = emptySpan(0);
  /** @type {Map<number, Message>} by number: the newest edit that was pushed; an answer on its way may be older */
  edits = new Map();
  /** @type {Map<number, Message | undefined>} by number: messages outside the span that others reply to */
  quotes = new Map();
  /** @type {Set<number>} the numbers of the messages that fold has left in place of several */
  runs = new Set();
  readUpTo = Infinity; // the line "New" stands behind it
  /** @type {{seq?: number, place?: Place | null} | null} where the view is to open, until it has its first messages */
  opening = {};
  /** @type {Place | null} where the user is reading; null at the end */
  place = null;
  waited = false; // it has opened late, and must not take the focus from a draft
  loading = true;
  atEnd = false; // the view follows new messages
  endTop = 0; // where it stood when it did so last
  marking = false;
  missed = false; // messages have come while the user was not looking
  keepUnread = false; // the user has moved the mark back, so looking does not move it

  /** @param {Message} m */
  newest(m) {
    const edit = this.edits.get(m.seq);
    return edit && edit.edited > m.edited ? edit : m;
  }

  /** blank takes the texts of erased accounts away. @param {IsErased} isErased */
  blank(isErased) {
    for (const m of [...this.span.messages, ...this.edits.values(), this.span.root]) {
      if (m && isErased(m))
        this.edits.set(m.seq, { ...m, body: '', files: [], authorErased: true, edited: m.edited + 1 });
    }
    this.quotes.clear();
  }

  /** dropBefore forgets messages that have expired. @param {number} first @param {number} root of the thread, or 0 */
  dropBefore(first, root) {
    this.span = { ...within(this.span, first, Infinity), root: root < first ? undefined : this.span.root };
    for (const map of [this.edits, this.quotes]) for (const seq of map.keys()) if (seq < first) map.delete(seq);
  }

  /**
   * fold keeps only the last of an author's messages in a row that were erased, or removed by one person. Threads stay.
   * @param {Message[]} messages
   */
  fold(messages) {
    const keys = messages.map(
      (m) => (m.authorErased || m.removedBy) && !activityOf(m).replies && `${m.author} ${m.removedBy}`,
    );
    return messages.filter((_, i) => !(keys[i] && keys[i] === keys[i + 1] && this.runs.add(messages[i + 1].seq)));
  }
}

/**
 * rangesAround is what a timeline asks for to open at seq: the page that has seq, and perhaps one before it.
 * @param {number} seq @param {number} first @param {number} last @returns {Range[]}
 */
export function rangesAround(seq, first, last) {
  const limit = matchMedia('(max-width: 700px) and (max-height: 950px)').matches ? PHONE_PAGE : PAGE;
  if (seq > last - limit / 2) return [{ latest: true, limit }];
  return [
    { after: seq - 1, limit: Math.max(limit - BEFORE, STEP) },
    ...(seq > first ? [{ before: seq, limit: BEFORE }] : []),
  ];
}
