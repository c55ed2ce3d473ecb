// A View is a timeline's state for one continuous range of messages. The timeline creates a new View whenever it jumps
// to another range, and discards responses for earlier views.

/** @import { IsErased } from '../lib/state.js' */
/** @import { Conversation, Message } from './conversations.js' */
/** @import { Place } from './places.js' */
/** @import { Range } from './span.js' */
import { activityOf } from './activity.js';
import { NO_CONVERSATION } from './conversations.js';
import { emptySpan, firstOf, within } from './span.js';

export const PAGE = 50;
export const PHONE_PAGE = 30; // fills a phone's screen, and loads and renders faster
const BEFORE = 15; // messages fetched before the one at which a view opens
export const SCREENFUL = 20;

export class View {
  span = emptySpan(0);
  /**
   * The newest pushed edit of each message, by sequence number. A response that is in flight may be older.
   * @type {Map<number, Message>}
   */
  edits = new Map();
  /**
   * Quoted messages that are outside the span, by sequence number.
   * @type {Map<number, Message | undefined>}
   */
  quotes = new Map();
  /**
   * Consecutive erased or removed messages by one author are collapsed into the last of them. This set contains the
   * sequence numbers of those last messages.
   * @type {Set<number>}
   */
  runs = new Set();
  readUpTo = Infinity; // the "New messages" divider follows this sequence number
  /**
   * The position at which the view should open, or null once it has its first messages.
   * @type {{seq?: number, place?: Place | null} | null}
   */
  opening = {};
  /**
   * The position of the first visible message, or null if there is none. It is also set while the view is at the end.
   * @type {Place | null}
   */
  place = null;
  // Whether the view had to wait for a connection before opening. It must not take the focus from the composer then.
  waited = false;
  // Whether the user has typed since the view began to open, in which case the composer also keeps the focus.
  wasTypedIn = false;
  loading = true;
  atEnd = false; // whether the view scrolls to follow new messages
  endTop = 0; // scrollTop when the view was last at the end
  isDwelling = false; // whether the read tracker is waiting before it checks what is on screen
  missed = false; // whether messages arrived while the user wasn't looking
  // Set when the user has marked messages as unread, so that viewing them doesn't advance the read mark.
  keepUnread = false;
  isMarkedUnread = false; // whether the user did so in this tab, in which case keepUnread survives a reload
  // Set if the view opened offline without its first unread messages. The read mark would skip them, so it stays until
  // the user has scrolled to them.
  lacksUnread = false;

  /**
   * @param {Conversation} conversation the timeline replaces it with each newer summary
   * @param {number} root the root of the displayed thread, or 0 for the conversation itself
   */
  constructor(conversation = NO_CONVERSATION, root = 0) {
    this.conversation = conversation;
    this.root = root;
  }

  // first returns the lowest sequence number that the user can see here.
  first() {
    return firstOf(this.conversation, this.root);
  }

  // hasEnd reports whether the loaded messages reach the end of the conversation.
  hasEnd() {
    return this.span.to >= this.conversation.last;
  }

  /**
   * held returns the loaded message with a sequence number, which may be the thread's root, or undefined if it isn't
   * loaded.
   * @param {number} seq
   */
  held(seq) {
    const { messages, root } = this.span;
    return messages.find((m) => m.seq === seq) ?? (root?.seq === seq ? this.newest(root) : undefined);
  }

  /** @param {Message} m */
  newest(m) {
    const edit = this.edits.get(m.seq);
    return edit && edit.edited > m.edited ? edit : m;
  }

  /**
   * blank removes the content of messages from erased accounts.
   * @param {IsErased} isErased
   */
  blank(isErased) {
    for (const m of [...this.span.messages, ...this.edits.values(), this.span.root]) {
      if (m && isErased(m))
        this.edits.set(m.seq, { ...m, body: '', files: [], authorErased: true, edited: m.edited + 1 });
    }
    this.quotes.clear();
  }

  /**
   * dropBefore drops the loaded messages before sequence number first, which the retention policy has erased.
   * @param {number} first
   */
  dropBefore(first) {
    this.span = { ...within(this.span, first, Infinity), root: this.root < first ? undefined : this.span.root };
    for (const map of [this.edits, this.quotes]) for (const seq of map.keys()) if (seq < first) map.delete(seq);
  }

  /**
   * fold collapses each run of one author's messages that were erased, or removed by the same user, into its last
   * message. Messages with replies are kept.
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
 * rangesAround returns the history ranges to fetch in order to open a conversation at message seq: the page that
 * contains that message, and possibly a short one before it.
 * @param {number} seq
 * @param {number} first
 * @param {number} last
 * @returns {Range[]}
 */
export function rangesAround(seq, first, last) {
  const limit = matchMedia('(max-width: 700px) and (max-height: 950px)').matches ? PHONE_PAGE : PAGE;
  if (seq > last - limit / 2) return [{ latest: true, limit }];
  return [
    { after: seq - 1, limit: Math.max(limit - BEFORE, SCREENFUL) },
    ...(seq > first ? [{ before: seq, limit: BEFORE }] : []),
  ];
}
