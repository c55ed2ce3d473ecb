// Decides when the user has read a timeline's messages. That depends only on the screen, and never waits for a server.
// read_marks.js then records it, even if the user has moved on or the connection is down.

/** @import { Message } from './conversations.js' */
/** @import { Scroller } from './scroller.js' */
import { sleep } from '../lib/state.js';
import { activityOf } from './activity.js';
import { unreadIn } from './conversations.js';
import { markUnread, readConversation, readThread } from './read_marks.js';

// The delay before the screen is checked. It limits the log entries that scrolling causes, and lets the user pass
// through a conversation without reading it.
const DWELL_MS = 400;

export class ReadTracker {
  #scroller;
  // The last result of currentMark, which is kept to detect changes.
  #mark = { read: 0, unread: 0 };

  /** @param {Scroller} scroller */
  constructor(scroller) {
    this.#scroller = scroller;
  }

  // currentMark returns the read mark and unread count for the timeline's messages. A thread has a read mark only if
  // the user follows it.
  currentMark() {
    const { conversation: c, root } = this.#scroller.view;
    return root ? activityOf({ conversation: c.id, seq: root }) : { read: c.read, unread: unreadIn(c) };
  }

  hasUnread() {
    return this.#mark.unread > 0;
  }

  // begin places the "New messages" divider of a view that is opening.
  begin() {
    this.#mark = this.currentMark();
    if (this.#mark.unread) this.#scroller.view.readUpTo = this.#mark.read;
  }

  // markChanged updates the view after its read mark or unread count may have changed.
  markChanged() {
    const v = this.#scroller.view;
    const was = this.#mark;
    const { read, unread } = (this.#mark = this.currentMark());
    if (v.opening) return;
    // A read mark that moved back means that the user chose "Mark unread" on another device. The exception is
    // unfollowing a thread, which also resets its mark.
    if (read < was.read && (unread || !v.root)) v.keepUnread = true;
    if (unread <= was.unread) return;
    const isLooking = this.#scroller.isLooking();
    const isFollowingAlong = isLooking && v.atEnd && unread === 1 && !v.keepUnread;
    if (!was.unread && !isFollowingAlong) v.readUpTo = read;
    if (!isLooking) v.missed = true;
  }

  // isFirstUnreadAbove reports whether the first unread message is above the screen, or isn't loaded.
  isFirstUnreadAbove() {
    const v = this.#scroller.view;
    const next = Math.max(this.#mark.read + 1, v.first());
    const m = next >= v.span.from && v.span.messages.find(({ seq }) => seq >= next);
    return this.hasUnread() && (!m || (this.#scroller.bottomOf(m.seq) ?? 0) <= 0);
  }

  // markSoon marks the messages as read that are on screen after a short delay.
  async markSoon() {
    const scroller = this.#scroller;
    const v = scroller.view;
    // After a reconnect, messages can arrive before the summary that counts them.
    const mayBeUnread = v.root || v.conversation.unread || v.span.to > v.conversation.last;
    if (v.isDwelling || !mayBeUnread) return;
    v.isDwelling = true;
    await sleep(DWELL_MS);
    v.isDwelling = false;
    if (scroller.view !== v || v.keepUnread || !scroller.isLooking() || !v.conversation.member) return;
    v.lacksUnread &&= this.isFirstUnreadAbove();
    const hasMoved = !v.lacksUnread && (await (v.root ? readThread(scroller) : readConversation(scroller)));
    if (hasMoved && scroller.view === v) this.markSoon();
  }

  /** @param {Message} m */
  markUnread(m) {
    const v = this.#scroller.view;
    v.keepUnread = v.isMarkedUnread = true;
    v.readUpTo = m.seq - 1;
    return markUnread(m, v.root);
  }
}
