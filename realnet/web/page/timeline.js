// The messages of a conversation. A timeline holds a window of them without gaps, and moves it as the user scrolls.

/** @import { Conversation, Message } from './conversations.js' */
/** @import { Place } from './places.js' */
/** @import { Action } from './row.js' */
/** @import { EventPush } from './state.js' */
import { WINDOW, cache, cached } from './cache.js';
import { ask } from './connection.js';
import { NO_CONVERSATION, findConversation, isNewsOf, linkTo, pushedMessage, threadMessages } from './conversations.js';
import { confirm, dialog, el, field, fill, reconcile, speak, textFields, theDialog, toast } from './dom.js';
import { keepPlace, placeFor } from './places.js';
import { describeRow, isEditable, isMine, renderRow } from './row.js';
import { aboutMessage, run, runNow } from './sender.js';
import { isRoom, on, sleep, state } from './state.js';

const PAGE = 50;
const STEP = 20; // messages fetched while scrolling: few, as they must be laid out within a frame
const AHEAD_PX = 2000; // more is fetched when an end of the window is so near

// A timeline gets a new View whenever its window jumps. Answers for an earlier one are dropped.
class View {
  /** @type {Message[]} */
  messages = [];
  /** @type {Map<number, Message>} by number: the newest edit that was pushed; an answer on its way may be older */
  edits = new Map();
  /** @type {Map<number, Message | undefined>} by number: messages outside the window that others reply to */
  quotes = new Map();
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
}

let timelines = 0;

// A Timeline lives as long as the page. Its owner puts element into the document, and calls show for each conversation.
export class Timeline {
  #beginning = el('div.beginning');
  #list = el('ol.messages');
  #scroller = el('section.scroller', { tabIndex: 0, ariaLabel: 'Messages. Up and Down select one, Tab then reaches its actions.' },
    this.#beginning, this.#list);
  #latest = el('button.latest', { hidden: true, onclick: () => this.showLatest() }, 'Jump to latest');
  element = el('div.timeline', this.#scroller, this.#latest);

  /** @type {{compose(kind: 'reply' | 'edit', m: Message): void, focus(): void} | null} where the user writes; a Composer sets it */
  composer = null;

  #idPrefix = timelines++ ? `m${timelines}-` : 'm'; // another timeline may show the same messages
  #conversation = NO_CONVERSATION;
  #view = new View();
  #visit = ''; // the entry of the tab's history that shows the conversation
  #size = { width: 0, height: 0 }; // of the scroller, when it was last laid out
  #changeTimer = 0;

  constructor() {
    if (timelines === 1) this.#scroller.id = 'scroller';
    on('push', (push, live) => this.#pushed(push, live));
    on('changed', (c) => isNewsOf(c, this.#conversation) && this.#changed(c));
    on('reconnected', () => this.#refresh());
    on('offline', () => this.#openFromCache());
    this.#scroller.onscroll = () => this.#scrolled();
    this.#scroller.onkeydown = (event) => this.#keyPressed(event);
    const observer = new ResizeObserver(() => this.#resized());
    for (const node of [this.#scroller, this.#list]) observer.observe(node);
    document.addEventListener('visibilitychange', () => (document.hidden ? this.#keepPlace() : this.#cameBack()));
    document.addEventListener('close', () => this.#cameBack(), { capture: true }); // of a dialog
    addEventListener('focus', () => this.#cameBack());
    addEventListener('pagehide', () => this.#keepPlace());
    setInterval(() => this.#poll(), 5000);
  }

  /**
   * show opens c at the message seq; Infinity is the end. Without seq it opens where the user stopped reading, or where new messages
   * begin. A visit that the user comes back to opens where it was left.
   * @param {Conversation} c @param {number} [seq]
   */
  show(c, seq, visit = '') {
    const again = visit === this.#visit; // a link to where the user is already
    this.#keepPlace();
    this.#visit = visit;
    return this.#open(c, seq, placeFor(c, seq, again ? '' : visit));
  }

  /** @param {Conversation} c @param {number} [seq] @param {Place | null} [place] if it is given, seq does not count */
  async #open(c, seq, place) {
    cache(this.#conversation, this.#view.messages, this.#view.place?.seq ?? this.#lastHeld());
    this.#conversation = c;
    const v = this.#view = new View();
    if (place !== undefined) seq = undefined;
    v.opening = { seq, place };
    if (c.unread > 0) v.readUpTo = c.read;
    fill(this.#list);
    fill(this.#beginning);
    this.#offerLatest();
    const target = Math.min(place?.seq ?? seq ?? v.readUpTo + 1, Math.max(c.last, seq ?? 0));
    const known = cached(c);
    if (c.gone || known.some((m) => m.seq === (target === Infinity ? c.last : target))) {
      this.#present(known);
      return this.#refresh();
    }
    if (!state.online) this.#openFromCache();
    const messages = v.opening && await this.#fetch(target > c.last - PAGE / 2 ? { latest: true } : { after: Math.max(0, target - 15) });
    if (messages && this.#view === v && v.opening) this.#present(messages);
  }

  // openFromCache shows what the page has, if a conversation is being opened and the connection is away.
  #openFromCache() {
    const c = this.#conversation;
    if (!this.#view.opening || !c.id) return;
    const known = cached(c);
    if (known.length > 0 || c.last < c.first) return this.#present(known);
    this.#view.waited = true;
    this.showHeading('No connection', `The messages of ${c.name} appear when it is back. You can write meanwhile.`);
  }

  /** present shows the first messages of a view. @param {Message[]} messages */
  #present(messages) {
    const v = this.#view;
    const { seq, place } = v.opening ?? {};
    v.opening = null;
    v.loading = false;
    this.#merge(messages);
    if (place && this.#held(place.seq)?.time === place.time) this.#goTo(place);
    else if (place && state.online) return void this.#open(this.#conversation); // after a restore, another message may have the number
    else this.#center(seq);
    v.place = this.#currentPlace();
    this.#scrolled();
  }

  /** center goes to the message seq, or else to where new messages begin. @param {number} [seq] */
  #center(seq) {
    const node = this.#nodeOf(seq);
    const center = seq ? node : this.#list.querySelector('.new');
    if (center) center.scrollIntoView({ block: 'center' });
    else this.#followEnd();
    if (!this.#view.waited) node?.focus({ preventScroll: true });
    if (node || !seq || seq === Infinity) return;
    toast(state.online ? 'That message does not exist, or is from before you joined.' : 'That message cannot be loaded without a connection.');
  }

  /** @param {Place} place */
  #goTo({ seq, bottomPx }) {
    this.#scroller.scrollTop += (this.#bottomOf(seq) ?? bottomPx) - bottomPx;
  }

  #keepPlace() {
    if (this.#conversation.id && !this.#view.opening) keepPlace(this.#conversation, this.#visit, this.#view.atEnd ? null : this.#view.place);
  }

  showLatest() {
    const v = this.#view;
    v.atEnd = true;
    v.endTop = 0;
    v.keepUnread = false;
    v.readUpTo = Infinity;
    if (this.#conversation.last - this.#lastHeld() > 5 || v.opening) this.#open(this.#conversation, Infinity);
    else this.#render();
  }

  /** showHeading writes above the messages. @param {string} title @param {string} text */
  showHeading(title, text) {
    fill(this.#beginning, el('h2', title), el('p', text));
  }

  // lastEditable is the user's last message. A window far from the end does not have it.
  lastEditable() {
    return this.#lastHeld() >= this.#conversation.last ? this.#view.messages.findLast(isEditable) : undefined;
  }

  #firstHeld = () => this.#view.messages.at(0)?.seq ?? this.#conversation.first;
  #lastHeld = () => this.#view.messages.at(-1)?.seq ?? this.#conversation.first - 1;
  #below = () => this.#scroller.scrollHeight - this.#scroller.scrollTop - this.#scroller.clientHeight;

  /** @type {(seq: number) => Message | undefined} */
  #held = (seq) => this.#view.messages[seq - this.#firstHeld()];

  /** @param {number | undefined} seq */
  #nodeOf = (seq) => document.getElementById(this.#idPrefix + seq);

  /** bottomOf is how far a message's lower edge is from the top of the list. @param {number} seq */
  #bottomOf(seq) {
    const node = this.#nodeOf(seq);
    return node && node.getBoundingClientRect().bottom - this.#scroller.getBoundingClientRect().top;
  }

  /** fetch waits for a connection only as long as its view is shown. @param {Sent.History} range */
  async #fetch(range) {
    const v = this.#view;
    const { id, gone } = this.#conversation;
    while (id && !state.online && this.#view === v) await sleep(100);
    return id && !gone && this.#view === v ? threadMessages((await ask({ history: { conversation: id, limit: PAGE, ...range } })).thread) : [];
  }

  /**
   * merge takes consecutive messages that touch or overlap the window. Any others would leave a gap.
   * @param {Message[]} page
   */
  #merge(page) {
    const v = this.#view;
    const from = page.at(0)?.seq ?? this.#firstHeld();
    const to = page.at(-1)?.seq ?? this.#lastHeld();
    if (v.messages.length > 0 && (from > this.#lastHeld() + 1 || to < this.#firstHeld() - 1)) return;
    const all = new Map([...v.messages, ...page].map((m) => [m.seq, m]));
    const sorted = [...all.values()].sort((a, b) => a.seq - b.seq);
    v.messages = (from < this.#firstHeld() ? sorted.slice(0, WINDOW) : sorted.slice(-WINDOW)).map((m) => v.newest(m));
    this.#render();
  }

  // extend fetches what the user is about to see, and what is missing by the numbers.
  async #extend() {
    const v = this.#view;
    const c = this.#conversation;
    if (v.loading || c.gone) return;
    let range;
    if (this.#lastHeld() < c.last && this.#below() < AHEAD_PX) range = { after: this.#lastHeld() };
    else if (this.#firstHeld() > c.first && this.#scroller.scrollTop < AHEAD_PX) range = { before: this.#firstHeld() };
    if (!range || !this.#scroller.clientHeight) return;
    v.loading = true;
    const messages = await this.#fetch({ ...range, limit: STEP }).finally(() => { v.loading = false; });
    if (this.#view !== v || messages.length === 0) return;
    if (range.after !== undefined && messages.length > 5) v.atEnd = false; // they would scroll by unseen
    this.#merge(messages);
    this.#extend();
  }

  // refresh fetches the window again: edits may have been missed.
  async #refresh() {
    const v = this.#view;
    if (!state.online) return; // it runs again with the next connection
    v.quotes.clear();
    for (let after = this.#firstHeld() - 1; this.#view === v && after < this.#lastHeld(); after += PAGE) {
      const messages = await this.#fetch({ after });
      if (this.#view === v) this.#merge(messages.filter((m) => this.#held(m.seq)));
    }
  }

  // render keeps what the user is reading where it is.
  #render() {
    const v = this.#view;
    if (v.opening) return;
    if (this.#hasLeftEnd()) v.atEnd = false; // the event of that scrolling is still to come
    const anchor = this.#lastVisible();
    const position = () => this.#nodeOf(anchor?.seq)?.getBoundingClientRect().bottom ?? NaN;
    const before = position();
    const firstNew = v.readUpTo + 1 >= this.#firstHeld() && v.messages.find((m) => m.seq > v.readUpTo && !isMine(m));
    const rows = v.messages.map((m, i) => describeRow(this.#conversation, m, { previous: v.messages[i - 1], quoted: this.#quotedBy(m), isNew: m === firstNew }));
    reconcile(this.#list, rows, (row) => JSON.stringify(row),
      (row) => renderRow(row, this.#idPrefix + row.seq, (action) => this.#act(action, row.seq)));
    this.#renderBeginning();
    const moved = position() - before;
    if (v.atEnd) this.#followEnd();
    else if (moved) this.#scroller.scrollTop += moved;
    this.#offerLatest();
    this.#markRead();
  }

  /** @param {Message} reply */
  #quotedBy({ replyTo: seq, body }) {
    const v = this.#view;
    if (!seq || !body) return undefined;
    if (!this.#held(seq) && !v.quotes.has(seq) && seq >= this.#conversation.first) {
      v.quotes.set(seq, undefined);
      this.#fetch({ after: seq - 1, limit: 1 }).then(([m]) => {
        if (m?.seq === seq) v.quotes.set(seq, m);
        if (this.#view === v) this.#render();
      });
    }
    const quoted = this.#held(seq) ?? v.quotes.get(seq);
    return quoted && v.newest(quoted);
  }

  #renderBeginning() {
    const c = this.#conversation;
    if (this.#firstHeld() > c.first || c.gone) return fill(this.#beginning);
    let text = isRoom(c) ? 'This is the beginning of the room.' : 'This is the beginning of your conversation.';
    if (c.last === 0) text = 'Nothing has been said here yet. Say hello!';
    if (c.first > 1) text = 'This room is private. You see what was said since you joined.';
    this.showHeading(isRoom(c) ? `Welcome to ${c.name}` : c.name, text);
  }

  /** @param {Action} action @param {number} seq */
  #act(action, seq) {
    const m = this.#held(seq);
    if (!m) return;
    if (action === 'markUnread') return this.#markUnread(m);
    if (action === 'copyLink') return copyLink(m);
    if (action !== 'unsend') return this.composer?.compose(action, m);
    confirm('Take this message back?', 'Its text is removed for everybody. It may remain in the servers’ logs and backups.',
      'Take back', () => runNow({ unsend: { in: { id: m.conversation }, seq } }, null, aboutMessage(m)));
  }

  #lastVisible() {
    const { bottom } = this.#scroller.getBoundingClientRect();
    return this.#view.messages.findLast((m) => (this.#nodeOf(m.seq)?.getBoundingClientRect().top ?? bottom) < bottom);
  }

  /** @returns {Place | null} the first message that is on the screen */
  #currentPlace() {
    const { messages } = this.#view;
    let [low, high] = [0, messages.length - 1];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#bottomOf(messages[middle].seq) ?? 0) > 0) high = middle;
      else low = middle + 1;
    }
    const m = messages.at(low);
    return m ? { seq: m.seq, time: m.time, bottomPx: this.#bottomOf(m.seq) ?? 0 } : null;
  }

  // isLooking is false while another window has the focus, and while a dialog or the phone's list covers the messages.
  #isLooking = () => !document.hidden && document.hasFocus() && !theDialog().open && this.#scroller.clientHeight > 0;

  // markRead moves the account's mark to what is on the screen. Each move is a log entry, so it waits for scrolling to go on.
  async #markRead() {
    const v = this.#view;
    if (v.marking || !this.#conversation.unread) return;
    v.marking = true;
    await sleep(400);
    const c = this.#conversation;
    const m = this.#view === v && !v.keepUnread && this.#isLooking() && state.online && c.member && this.#lastVisible();
    const moved = m && m.seq > c.read && await run({ markRead: { in: { id: c.id }, seq: m.seq } }, null, aboutMessage(m)).catch(() => false);
    v.marking = false;
    if (moved && this.#view === v) this.#markRead();
  }

  /** @param {Message} m */
  #markUnread(m) {
    this.#view.keepUnread = true;
    this.#view.readUpTo = m.seq - 1;
    this.#render();
    return run({ markRead: { in: { id: m.conversation }, seq: m.seq - 1, back: true } });
  }

  #followEnd() {
    this.#scroller.scrollTop = this.#scroller.scrollHeight;
    this.#reachedEnd();
  }

  #reachedEnd() {
    this.#view.atEnd = true;
    this.#view.endTop = this.#scroller.scrollTop;
  }

  #offerLatest() {
    const v = this.#view;
    const c = this.#conversation;
    const isNear = this.#lastHeld() >= c.last && this.#below() < (c.unread ? 30 : 200);
    this.#latest.hidden = v.atEnd || v.messages.length === 0 || isNear;
  }

  // resized keeps the end in sight when a draft, a pending text, a banner or a keyboard takes room, and the place when lines break anew.
  #resized() {
    const v = this.#view;
    const was = this.#size;
    this.#size = { width: this.#scroller.clientWidth, height: this.#scroller.clientHeight };
    if (!this.#size.height) return;
    if (v.atEnd) this.#followEnd();
    else if (v.place && this.#size.width !== was.width) this.#goTo(v.place);
    if (was.height) this.#scrolled();
    else this.#cameBack();
  }

  #isLaidOut() {
    const { clientWidth, clientHeight } = this.#scroller;
    return clientHeight > 0 && clientHeight === this.#size.height && clientWidth === this.#size.width;
  }

  // Only the user's scrolling up leaves the end. A new size scrolls too, and its event comes before resized is called.
  #hasLeftEnd = () => this.#isLaidOut() && this.#below() >= 30 && this.#scroller.scrollTop < this.#view.endTop;

  #scrolled() {
    const v = this.#view;
    if (v.opening || !this.#isLaidOut()) return;
    if (this.#below() < 30 && this.#lastHeld() >= this.#conversation.last) this.#reachedEnd();
    else if (this.#hasLeftEnd()) v.atEnd = false;
    v.place = this.#currentPlace();
    this.#offerLatest();
    this.#extend();
    this.#markRead();
  }

  /** @param {EventPush} push @param {boolean} live */
  #pushed(push, live) {
    const v = this.#view;
    const { kind, conversation } = push.event;
    if (conversation !== this.#conversation.id) return;
    if (kind === 'EVENT_KIND_CATCH_UP') this.#refresh();
    const m = pushedMessage(push);
    if (!m) return;
    if (kind === 'EVENT_KIND_EDIT') {
      v.edits.set(m.seq, v.newest(m));
      return this.#merge([]);
    }
    if (live && !isMine(m)) speak(`${m.name}: ${m.body}`);
    if (v.atEnd && m.seq === this.#lastHeld() + 1) this.#merge([m]);
  }

  /** @param {Conversation} c */
  #changed(c) {
    const v = this.#view;
    const was = this.#conversation;
    if (c.first !== was.first) return this.#open(c); // a private room was left, or joined again
    this.#conversation = c;
    if (c.read < was.read) v.keepUnread = true; // on another device
    if (c.unread && !was.unread && (!this.#isLooking() || !v.atEnd || c.unread > 1 || v.keepUnread)) v.readUpTo = c.read;
    if (c.unread > was.unread && !this.#isLooking()) v.missed = true;
    if (this.#changeTimer) return;
    this.#changeTimer = setTimeout(() => { // the feed usually brings the message first
      this.#changeTimer = 0;
      if (!this.#view.loading) this.#render();
      this.#extend();
    }, 50);
  }

  /** @param {KeyboardEvent} event */
  #keyPressed(event) {
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (event.key === 'Escape') this.composer?.focus();
    if (!step || event.altKey || event.shiftKey || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    const selected = /** @type {Element} */ (event.target).closest('article');
    this.#nodeOf(selected ? Number(selected.dataset.seq) + step : this.#lastVisible()?.seq)?.focus();
  }

  // Who comes back goes on where they stopped reading. If that is still on the screen, nothing moves under the pointer.
  #cameBack() {
    const v = this.#view;
    const c = this.#conversation;
    if (!this.#isLooking()) return this.#scrolled();
    const scrolledBy = v.missed && v.atEnd && c.unread > 0 && !v.keepUnread && (this.#bottomOf(c.read + 1) ?? 0) <= 0;
    v.missed = false;
    if (scrolledBy) this.#open(c);
    else this.#scrolled();
  }

  // A room that one has not joined sends no events.
  #poll() {
    const c = this.#conversation;
    if (c.id && !c.member && !c.gone && state.online && !document.hidden) findConversation(c.id).catch(() => {});
  }
}

/** @param {Message} m */
async function copyLink(m) {
  const link = new URL(`/${linkTo(m.conversation, m.seq)}`, state.url).href;
  try {
    await navigator.clipboard.writeText(link);
    toast('The link is copied. It works for those who can read this conversation.');
  } catch {
    dialog('Link to this message', field('Link', 'link', { value: link, readOnly: true }, 'The browser does not let the page copy it. Copy it from here.'));
    textFields(theDialog())[0].select();
  }
}
