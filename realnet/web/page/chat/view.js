// What a timeline knows of the messages that it shows.
// It gets a new View whenever its span jumps, and drops the answers for an earlier one.

/** @import { Message } from './conversations.js' */
/** @import { Place } from './places.js' */
import { activityOf } from './activity.js';
import { emptySpan } from './span.js';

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
