// Displays the messages of a conversation or thread. A timeline holds a sliding window of messages (a span), which
// moves as the user scrolls. This file opens and renders it, and delegates the other jobs:
//
//   view.js              the state of the displayed range
//   scroller.js          the scroll position
//   timeline_loader.js   fetching messages
//   timeline_reading.js  deciding when messages have been read
//   timeline_jumps.js    the date label and the "Jump to latest" button

/** @import { EventPush, IsErased } from '../lib/state.js' */
/** @import { Conversation, Message } from './conversations.js' */
/** @import { Place } from './places.js' */
/** @import { TimelineAction } from './row.js' */
/** @import { Span } from './span.js' */
import { button, el, fill, reconcile, speak, toast } from '../lib/dom.js';
import { on, sleep, state } from '../lib/state.js';
import { outage } from '../net/outage.js';
import { onActivity } from './activity.js';
import { summaryOf } from './attachments.js';
import { cache, cached, offlineSpan } from './cache.js';
import { isNewsOf, pushedMessage } from './conversations.js';
import { LinkedMessages } from './linked.js';
import { PendingRows } from './pending_rows.js';
import { labelOf, onPeople, titleOf } from './people.js';
import { keepPlace, placeFor } from './places.js';
import { onReturn } from './presence.js';
import { keepUnread, staysUnread } from './read_marks.js';
import { choosePeopleToAdd } from './rooms.js';
import { isEditable, isMine, renderRow } from './row.js';
import { Scroller } from './scroller.js';
import { covers, emptySpan, isShownIn, spanOf } from './span.js';
import { plainText } from './text.js';
import { JumpButtons } from './timeline_jumps.js';
import { MessageLoader } from './timeline_loader.js';
import { ReadTracker } from './timeline_reading.js';
import { describeBeginning, describeRows } from './timeline_rows.js';
import { PHONE_PAGE, View } from './view.js';

// A Timeline lives as long as the tab. Its owner adds element to the document and calls show for each conversation.
export class Timeline {
  #beginning = el('div.beginning');
  #list = el('ol.messages');
  #pending = new PendingRows(this);
  #scroller = new Scroller(this.#beginning, this.#list, this.#pending.element);
  #loader = new MessageLoader(
    this.#scroller,
    () => this.#render(),
    () => this.#renderSoon(),
  );
  #reading = new ReadTracker(this.#scroller);
  #jumps = new JumpButtons(this.#scroller, this.#pending, (seq) =>
    seq ? this.#open(this.#conversation, seq) : this.showLatest(),
  );
  element = el('div.timeline', this.#jumps.day, this.#scroller.element, this.#jumps.latest);

  /**
   * The timeline's composer, which the Composer constructor sets.
   * @type {{compose(kind: 'reply' | 'edit', m: Message): void, focus(): void, offerFocus(): boolean} | null}
   */
  composer = null;
  onrender = () => {};

  #visit = ''; // the ID of the history entry that shows the conversation
  #changeTimer = 0;
  #willRender = false;
  #linked = new LinkedMessages(() => this.#renderSoon());

  constructor(label = 'Messages') {
    this.#scroller.element.ariaLabel = `${label}. Use Up and Down to select a message, then Tab to reach its actions.`;
    if (this.#scroller.element.id) this.#pending.element.id = 'pending';
    on('pending', () => this.#scroller.keepStill(() => this.#showPending()));
    on('pending', () => this.#showJumps());
    on('push', (push, live) => this.#pushed(push, live));
    on('changed', (c) => isNewsOf(c, this.#conversation) && this.#changed(c));
    on('reconnected', () => this.#loader.refresh());
    on('erased', (isErased, accounts) => accounts && this.#blank(isErased));
    on('offline', () => this.#openFromCache());
    on('typed', () => (this.#view.wasTypedIn = true));
    on('opened', () => this.#cameBack()); // a thread may have been covering the timeline
    onActivity((id, seq) => id === this.#conversation.id && this.#activityChanged(seq));
    onPeople(() => this.#renderSoon());
    on('zoneChanged', () => this.#renderSoon());
    on('chosen', () => this.#renderSoon());
    this.#list.onfullscreenchange = () => this.#renderSoon();
    on('seen', () => this.#root || this.#reading.markSoon());
    this.#scroller.element.onscroll = () => this.#scrolled();
    this.#scroller.element.onkeydown = (event) =>
      void (event.key === 'Escape' ? this.composer?.focus() : this.#scroller.keyPressed(event));
    const observer = new ResizeObserver(() => {
      if (this.#view.opening) this.#showPending();
      return this.#scroller.resized() ? this.#cameBack() : this.#scrolled();
    });
    for (const node of [this.#scroller.element, this.#list, this.#pending.element]) observer.observe(node);
    document.addEventListener('visibilitychange', () => (document.hidden ? this.#keepPlace() : this.#cameBack()));
    document.addEventListener('close', () => this.#cameBack(), { capture: true }); // a dialog has closed
    addEventListener('focus', () => this.#cameBack());
    onReturn(() => this.#cameBack());
    addEventListener('pagehide', () => {
      this.#keepPlace();
      if (this.#view.keepUnread && this.#view.isMarkedUnread) keepUnread(this.#conversation.id, this.#root);
    });
  }

  /**
   * show opens a conversation, or one of its threads if root is set, scrolled to message seq (Infinity means the end).
   * Without seq, it opens at the stored reading position or the first unread message. A browser history entry that the
   * user returns to opens where it was left.
   * @param {Conversation} c
   * @param {{root?: number, seq?: number, visit?: string}} where
   */
  show(c, { root = 0, seq, visit = '' } = {}) {
    const again = visit === this.#visit; // the user followed a link to the current location
    this.#keepPlace();
    this.#visit = visit;
    return this.#open(c, seq, placeFor(c, root, seq, again ? '' : visit), root);
  }

  /**
   * @param {Conversation} c
   * @param {number} [seq]
   * @param {Place | null} [place] the reading position to restore, which overrides seq
   */
  async #open(c, seq, place, root = this.#root) {
    cache(this.#conversation, this.#root, this.#view.span, this.#view.place?.seq ?? Infinity);
    const v = (this.#scroller.view = new View(c, root));
    if (place !== undefined) seq = undefined;
    v.opening = { seq, place };
    v.keepUnread = v.isMarkedUnread = staysUnread(c.id, root);
    this.#linked.clear();
    fill(this.#list);
    fill(this.#beginning);
    this.#showPending();
    this.#showJumps();
    const known = cached(c, root);
    const wanted = this.#wanted();
    // Use the cached messages only if they include a screenful after the target message, so that it can be scrolled to
    // the top.
    const hasRest = known && (!seq || covers(known, Math.min(wanted + PHONE_PAGE, c.last)));
    if (c.gone || !c.id || (hasRest && covers(known, wanted === Infinity ? c.last : wanted))) {
      this.#present(known ?? emptySpan(c.first));
      return this.#loader.refresh();
    }
    if (!state.online) this.#openFromCache();
    let span = v.opening && (await this.#loader.fetchAround(wanted));
    // The message to open at may have changed during the fetch. A thread's read marker arrives with its messages, and
    // any read marker may have moved while the app was offline.
    const hasMoved = v.waited && this.#wanted() !== wanted;
    if (span && this.#view === v && (hasMoved || this.#wanted() < Math.min(wanted, span.from)))
      span = await this.#loader.fetchAround(this.#wanted());
    if (span && this.#view === v && v.opening) this.#present(span);
  }

  // wanted returns the sequence number at which the view should open.
  #wanted() {
    const { seq, place } = this.#view.opening ?? {};
    const { read, unread } = this.#reading.currentMark();
    return Math.max(this.#view.first(), place?.seq ?? seq ?? (unread ? read + 1 : Infinity));
  }

  // openFromCache shows cached messages if the app is offline while a conversation is opening.
  #openFromCache() {
    const c = this.#conversation;
    if (!this.#view.opening || !c.id) return;
    const wanted = this.#wanted();
    const known = offlineSpan(c, this.#root, wanted);
    const { seq, place } = this.#view.opening;
    // If the cache lacks the requested message during a failover, wait for the next server instead of showing other
    // messages.
    if ((place || Number.isFinite(seq)) && known && !covers(known, wanted) && !outage()) return;
    // A thread's unread count omits deleted replies.
    const counted = known && known.from > wanted && known.messages.filter((m) => m.body || !this.#root);
    if (counted) this.#view.lacksUnread = this.#reading.currentMark().unread > counted.length;
    if (known || c.last < c.first) return this.#present(known ?? emptySpan(c.first));
    if (this.#view.waited) return;
    this.#view.waited = true;
    this.showHeading(
      'You are offline',
      `Messages in ${this.#root ? 'this thread' : titleOf(c)} will load when you reconnect. You can keep writing.`,
    );
    this.#showPending();
  }

  /**
   * present displays a view's first messages and sets its scroll position.
   * @param {Span} span
   */
  #present(span) {
    const v = this.#view;
    const { seq, place } = v.opening ?? {};
    this.#reading.begin();
    v.opening = null;
    v.loading = false;
    v.span = span;
    this.#loader.merge(span);
    if (place && this.held(place.seq)?.time === place.time) this.#scroller.goTo(place);
    // After a cluster restore, the stored reading position may refer to another message, so reopen without it.
    else if (place && state.online) return void this.#open(this.#conversation);
    else this.#center(seq);
    v.place = this.#scroller.currentPlace();
    this.#scrolled();
  }

  /**
   * center scrolls to message seq, or else to the first unread message.
   * @param {number} [seq]
   */
  #center(seq) {
    const node = this.#scroller.nodeOf(seq);
    const center = seq ? node : this.#list.querySelector('.new');
    const dayLine = node?.parentElement?.querySelector('.line:not(.new)');
    // Align a day's first message with the top, so that the date label shows this day.
    if (dayLine) dayLine.scrollIntoView();
    else if (center) center.scrollIntoView({ block: 'center' });
    else this.#scroller.followEnd();
    if (!this.#view.waited && !this.#view.wasTypedIn) node?.focus({ preventScroll: true });
    if (node || !seq || seq === Infinity) return;
    toast(
      state.online
        ? 'That message does not exist, was erased or was sent before you joined.'
        : 'That message cannot be loaded while you are offline.',
    );
  }

  #keepPlace() {
    if (this.#conversation.id && !this.#view.opening)
      keepPlace(this.#conversation, this.#root, this.#visit, this.#view.atEnd ? null : this.#view.place);
  }

  showLatest() {
    const v = this.#view;
    v.atEnd = true;
    v.endTop = 0;
    v.keepUnread = v.lacksUnread = false;
    v.readUpTo = Infinity;
    if (this.#conversation.last - v.span.to > 5 || v.opening) this.#open(this.#conversation, Infinity);
    else this.#render();
  }

  /**
   * showHeading shows a title and text above the messages.
   * @param {string} title
   * @param {string} text
   * @param {boolean} [offersAdding] whether to add an "Add people" button
   */
  showHeading(title, text, offersAdding) {
    const render = [
      () => el('h2', title),
      () => el('p', text),
      () => button('Add people', () => choosePeopleToAdd(this.#conversation)),
    ];
    const keys = [`h2 ${title}`, `p ${text}`, ...(offersAdding ? ['button'] : [])];
    reconcile(this.#beginning, keys, String, (key) => render[keys.indexOf(key)]());
  }

  // lastEditable returns the user's last editable message. Delivered messages count only if the span reaches the end.
  lastEditable() {
    return this.#pending.lastEditable(this.#view.hasEnd() ? this.#view.span.messages.findLast(isEditable) : undefined);
  }

  // lastMessage returns the newest message that can take a reaction, if the span reaches the end.
  lastMessage() {
    const { messages, root } = this.#view.span;
    return this.#view.hasEnd() ? (messages.findLast((m) => m.body && !m.notice) ?? root) : undefined;
  }

  /**
   * select focuses a message, or the list if the message isn't rendered.
   * @param {number} [seq]
   */
  select(seq) {
    (this.#scroller.nodeOf(seq) ?? this.#scroller.element).focus({ preventScroll: true });
  }

  // selectLastInSight focuses the last visible message without scrolling, and reports whether there is one.
  selectLastInSight() {
    // Visible pending messages take precedence, so that Shift+Tab reaches their buttons first.
    const m = (this.#pending.lines.length === 0 || this.#scroller.below() > 30) && this.#scroller.lastLegible();
    if (m) this.select(m.seq);
    return Boolean(m);
  }

  /** @param {number} seq */
  held = (seq) => this.#view.held(seq);
  isInSight = this.#scroller.isInSight;
  nodeOf = this.#scroller.nodeOf;

  get #view() {
    return this.#scroller.view;
  }

  get #conversation() {
    return this.#view.conversation;
  }

  get #root() {
    return this.#view.root;
  }

  #render() {
    const [c, root, v] = [this.#conversation, this.#root, this.#view];
    // Don't render during full-screen playback, because replacing a video's row would exit full screen.
    if (!c.name || v.opening || this.#list.contains(document.fullscreenElement)) return;
    const rows = describeRows(v, (m) => ({ quoted: this.#loader.quotedBy(m), linked: this.#linked.of(m.body) }));
    this.#scroller.keepStill(() => {
      reconcile(
        this.#list,
        rows,
        (row) => JSON.stringify(row),
        (row, old) =>
          typeof row === 'string'
            ? el('li', el('p.line.replies-begin', row))
            : 'render' in row
              ? row.render(old ?? el('li'))
              : renderRow(row, this.#scroller.idPrefix + row.seq, (action) => this.#act(action, row.seq), old),
        (row) => (typeof row === 'string' ? row : row.seq),
      );
      if (v.span.from > this.#view.first())
        fill(this.#beginning, !state.online && el('p', 'Earlier messages will load when you reconnect.'));
      else if (c.gone || root >= c.first) fill(this.#beginning);
      else this.showHeading(...describeBeginning(c, root));
      this.#showPending();
      this.onrender();
    });
    this.#showJumps();
    this.#reading.markSoon();
  }

  // showPending renders the unsent messages, even in a view that hasn't loaded any messages yet.
  #showPending() {
    const { opening, span } = this.#view;
    this.#pending.show(this.#conversation, this.#root, span.messages);
    if (opening && this.#pending.lines.length > 0)
      this.#scroller.element.scrollTop = this.#scroller.element.scrollHeight;
  }

  // renderSoon coalesces all changes from one socket frame into a single render.
  #renderSoon() {
    if (this.#willRender) return;
    this.#willRender = true;
    queueMicrotask(async () => {
      while (!this.#view.atEnd && this.#scroller.isFlicked()) await sleep(50);
      this.#willRender = false;
      this.#render();
    });
  }

  /** @param {TimelineAction} action @param {number} seq */
  #act(action, seq) {
    const m = this.held(seq);
    if (!m) return;
    if (action === 'markUnread') {
      const marked = this.#reading.markUnread(m);
      this.#render();
      return marked;
    }
    // When the user expands a long message, stop auto-scrolling to the newest one, so that they can keep reading where
    // the text was cut off.
    if (action === 'unfold') this.#view.atEnd = false;
    else this.composer?.compose(action, m);
  }

  #showJumps() {
    this.#jumps.render(this.#reading.hasUnread());
  }

  #scrolled() {
    if (this.#view.opening || !this.#scroller.isLaidOut()) return;
    this.#scroller.scrolled();
    this.#showJumps();
    this.#loader.extend();
    this.#reading.markSoon();
  }

  /** @param {EventPush} push @param {boolean} live */
  #pushed(push, live) {
    const v = this.#view;
    const { kind, conversation } = push.event;
    if (conversation !== this.#conversation.id) return;
    if (kind === 'EVENT_KIND_CATCH_UP') this.#loader.refresh();
    const m = pushedMessage(push);
    if (!m) return;
    if (kind === 'EVENT_KIND_EDIT') {
      v.edits.set(m.seq, v.newest(m));
      return this.#loader.merge(v.span);
    }
    const isShown = isShownIn(this.#root, m);
    if (live && isShown && !isMine(m) && !(this.#root && isShownIn(0, m)))
      speak(`${labelOf(m.name)}: ${plainText(summaryOf(m))}`);
    if (v.opening || m.seq !== v.span.to + 1) return;
    if (!isShown) v.span = { ...v.span, to: m.seq };
    else if (v.atEnd) this.#loader.merge(spanOf(this.#root, m));
  }

  /** @param {number} seq */
  #activityChanged(seq) {
    if (seq === this.#root) this.#reading.markChanged();
    if (this.held(seq)) this.#renderSoon();
  }

  /**
   * blank removes the content of displayed messages whose authors' accounts were erased. The server pushes no edit
   * events for those messages.
   * @param {IsErased} isErased
   */
  #blank(isErased) {
    const v = this.#view;
    // Reopen the view, because a response from before the erasure may be in flight.
    if (v.opening) return this.#conversation.id && this.#open(this.#conversation, v.opening.seq, v.opening.place);
    // Blank the messages locally until refresh has refetched them.
    v.blank(isErased);
    this.#loader.merge(v.span);
    return this.#loader.refresh();
  }

  /** @param {Conversation} c */
  #changed(c) {
    const v = this.#view;
    const was = this.#conversation;
    // Old messages were erased, which shouldn't move the user's reading position.
    const hasExpired = c.first > was.first && c.first === c.erased + 1;
    // Reopen if the visible history has changed: the user left or rejoined a private room, or it now shares its
    // history.
    if (c.first !== was.first && !hasExpired) return this.#open(c);
    v.conversation = c;
    if (hasExpired) {
      if (v.opening) return this.#open(c, v.opening.seq, v.opening.place);
      v.dropBefore(c.first);
      this.#renderSoon();
    }
    this.#reading.markChanged();
    if (this.#changeTimer) return;
    // Wait briefly before fetching, because the account's event feed usually delivers the new message first.
    this.#changeTimer = setTimeout(() => {
      this.#changeTimer = 0;
      if (!this.#view.loading) this.#renderSoon();
      this.#loader.extend();
    }, 50);
  }

  // cameBack runs when the user returns to the timeline, and scrolls back to the first unread message. If that message
  // is still on screen, it doesn't scroll, so nothing moves under the pointer.
  #cameBack() {
    const v = this.#view;
    if (!this.#scroller.isLooking()) return this.#scrolled();
    const hasScrolledPast = v.missed && v.atEnd && !v.keepUnread && this.#reading.isFirstUnreadAbove();
    v.missed = false;
    if (hasScrolledPast) this.#open(this.#conversation);
    else this.#scrolled();
  }
}
