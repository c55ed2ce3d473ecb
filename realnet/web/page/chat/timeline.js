// Displays the messages of a conversation or thread. A timeline holds a sliding window of messages (a span), which
// moves as the user scrolls.

/** @import { EventPush, IsErased } from '../lib/state.js' */
/** @import { Conversation, Message } from './conversations.js' */
/** @import { Place } from './places.js' */
/** @import { TimelineAction } from './row.js' */
/** @import { Range, Span } from './span.js' */
import { button, el, fill, reconcile, speak, toast } from '../lib/dom.js';
import { on, sleep, state } from '../lib/state.js';
import { ask } from '../net/connection.js';
import { outage } from '../net/outage.js';
import { activityOf, onActivity } from './activity.js';
import { summaryOf } from './attachments.js';
import { cache, cached, offlineSpan } from './cache.js';
import {
  NO_CONVERSATION,
  findConversation,
  isNewsOf,
  pushedMessage,
  threadMessages,
  unreadIn,
} from './conversations.js';
import { hiddenMentions } from './hidden_mentions.js';
import { LinkedMessages } from './linked.js';
import { finding } from './on_demand.js';
import { PendingRows } from './pending_rows.js';
import { labelOf, onPeople, titleOf } from './people.js';
import { keepPlace, placeFor } from './places.js';
import { onReturn } from './presence.js';
import { keepUnread, markUnread, readConversation, readThread, staysUnread } from './read_marks.js';
import { choosePeopleToAdd } from './rooms.js';
import { isEditable, isMine, renderRow } from './row.js';
import { Scroller } from './scroller.js';
import { covers, emptySpan, fetchSpan, firstOf, isShownIn, join, rootOf, spanOf, within } from './span.js';
import { dayTitle, plainText, timeOf } from './text.js';
import { describeBeginning, describeRows } from './timeline_rows.js';
import { PAGE, PHONE_PAGE, SCREENFUL, View, rangesAround } from './view.js';

const DAY_PX = 8; // the height of a row's margin, which doesn't count as visible
// More messages are fetched when the user scrolls within this distance of either end of the loaded messages.
const AHEAD_PX = 2000;

// A Timeline lives as long as the tab. Its owner adds element to the document and calls show for each conversation.
export class Timeline {
  #beginning = el('div.beginning');
  #list = el('ol.messages');
  #pending = new PendingRows(this);
  #scroller = new Scroller(this.#beginning, this.#list, this.#pending.element);
  #latest = el('button.latest', { hidden: true });
  #day = el('button.day-in-sight', { hidden: true, title: 'Jump to a date', ariaHasPopup: 'dialog' });
  element = el('div.timeline', this.#day, this.#scroller.element, this.#latest);

  /**
   * The timeline's composer, which the Composer constructor sets.
   * @type {{compose(kind: 'reply' | 'edit', m: Message): void, focus(): void, offerFocus(): boolean} | null}
   */
  composer = null;
  onrender = () => {};

  #conversation = NO_CONVERSATION;
  #root = 0; // the root of the displayed thread, or 0 for the conversation itself
  // The user's read marker and unread count for these messages, as last seen by the timeline. It is kept to detect
  // changes.
  #mark = { read: 0, unread: 0 };
  #visit = ''; // the ID of the history entry that shows the conversation
  #changeTimer = 0;
  #willRender = false;
  #linked = new LinkedMessages(() => this.#renderSoon());

  constructor(label = 'Messages') {
    this.#scroller.element.ariaLabel = `${label}. Use Up and Down to select a message, then Tab to reach its actions.`;
    if (this.#scroller.element.id) this.#pending.element.id = 'pending';
    on('pending', () => this.#scroller.keepStill(() => this.#showPending()));
    on('pending', () => this.#offerLatest());
    on('push', (push, live) => this.#pushed(push, live));
    on('changed', (c) => isNewsOf(c, this.#conversation) && this.#changed(c));
    on('reconnected', () => this.#refresh());
    on('erased', (isErased, accounts) => accounts && this.#blank(isErased));
    on('offline', () => this.#openFromCache());
    on('typed', () => (this.#view.wasTypedIn = true));
    on('opened', () => this.#cameBack()); // a thread may have been covering the timeline
    onActivity((id, seq) => id === this.#conversation.id && this.#activityChanged(seq));
    onPeople(() => this.#renderSoon());
    on('zoneChanged', () => this.#renderSoon());
    on('chosen', () => this.#renderSoon());
    this.#list.onfullscreenchange = () => this.#renderSoon();
    on('seen', () => this.#root || this.#markRead());
    this.#scroller.element.onscroll = () => this.#scrolled();
    this.#scroller.element.onkeydown = (event) =>
      void (event.key === 'Escape' ? this.composer?.focus() : this.#scroller.keyPressed(event, this.#root));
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
    setInterval(() => this.#poll(), 5000);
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
    [this.#conversation, this.#root] = [c, root];
    const v = (this.#scroller.view = new View());
    if (place !== undefined) seq = undefined;
    v.opening = { seq, place };
    v.keepUnread = v.isMarkedUnread = staysUnread(c.id, root);
    this.#linked.clear();
    fill(this.#list);
    fill(this.#beginning);
    this.#showPending();
    this.#showDay();
    this.#offerLatest();
    const known = cached(c, root);
    const wanted = this.#wanted();
    // Use the cached messages only if they include a screenful after the target message, so that it can be scrolled to
    // the top.
    const hasRest = known && (!seq || covers(known, Math.min(wanted + PHONE_PAGE, c.last)));
    if (c.gone || !c.id || (hasRest && covers(known, wanted === Infinity ? c.last : wanted))) {
      this.#present(known ?? emptySpan(c.first));
      return this.#refresh();
    }
    if (!state.online) this.#openFromCache();
    let span = v.opening && (await this.#fetchAround(wanted));
    // The message to open at may have changed during the fetch. A thread's read marker arrives with its messages, and
    // any read marker may have moved while the app was offline.
    const hasMoved = v.waited && this.#wanted() !== wanted;
    if (span && this.#view === v && (hasMoved || this.#wanted() < Math.min(wanted, span.from)))
      span = await this.#fetchAround(this.#wanted());
    if (span && this.#view === v && v.opening) this.#present(span);
  }

  // wanted returns the sequence number at which the view should open.
  #wanted() {
    const { seq, place } = this.#view.opening ?? {};
    const { read, unread } = this.#currentMark();
    return Math.max(this.#first(), place?.seq ?? seq ?? (unread ? read + 1 : Infinity));
  }

  /** @param {number} seq */
  async #fetchAround(seq) {
    const [rest, before] = await Promise.all(
      rangesAround(seq, this.#first(), this.#conversation.last).map((range) => this.#fetch(range)),
    );
    return before && rest ? join(before, rest) : rest;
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
    // If older unread messages are missing from the cache, don't advance the read marker, because it would skip them.
    if (known && known.from > wanted) this.#view.keepUnread ||= this.#currentMark().unread > known.messages.length;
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
    this.#mark = this.#currentMark();
    if (this.#mark.unread) v.readUpTo = this.#mark.read;
    v.opening = null;
    v.loading = false;
    v.span = span;
    this.#merge(span);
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
    v.keepUnread = false;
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
    return this.#pending.lastEditable(this.#hasEnd() ? this.#view.span.messages.findLast(isEditable) : undefined);
  }

  // lastMessage returns the newest message that can take a reaction, if the span reaches the end.
  lastMessage() {
    const { messages, root } = this.#view.span;
    return this.#hasEnd() ? (messages.findLast((m) => m.body && !m.notice) ?? root) : undefined;
  }

  /**
   * held returns the loaded message with a sequence number, which may be the thread's root, or undefined if it isn't
   * loaded.
   * @param {number} seq
   */
  held(seq) {
    const v = this.#view;
    return v.span.messages.find((m) => m.seq === seq) ?? (v.span.root?.seq === seq ? v.newest(v.span.root) : undefined);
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

  isInSight = this.#scroller.isInSight;
  nodeOf = this.#scroller.nodeOf;

  get #view() {
    return this.#scroller.view;
  }

  #first = () => firstOf(this.#conversation, this.#root);
  #hasEnd = () => this.#view.span.to >= this.#conversation.last;

  // currentMark returns the read mark and unread count for the messages that this timeline shows. A thread has a read
  // mark only if the user follows it.
  #currentMark() {
    const c = this.#conversation;
    const { read, unread } = this.#root
      ? activityOf({ conversation: c.id, seq: this.#root })
      : { read: c.read, unread: unreadIn(c) };
    return { read, unread };
  }

  // isConnected waits for a connection while the current view is shown, and reports whether its messages can be
  // fetched.
  async #isConnected() {
    const v = this.#view;
    const { id, gone } = this.#conversation;
    while (id && !state.online && this.#view === v) await sleep(100);
    return id > 0 && !gone && this.#view === v;
  }

  /** @param {Range} range */
  async #fetch(range) {
    const { id, gone } = this.#conversation;
    // Avoid await when online, so that the query is sent before the caller renders.
    const mayAsk = (state.online && id && !gone) || (await this.#isConnected());
    return mayAsk ? fetchSpan(this.#conversation, this.#root, range) : null;
  }

  /** @param {Span} page */
  #merge(page) {
    const v = this.#view;
    const span = join(v.span, page);
    v.span = {
      ...span,
      messages: v.fold(span.messages.map((m) => v.newest(m))),
      root: span.root && v.newest(span.root),
    };
    this.#render();
  }

  // extend fetches more messages when the user has scrolled near either end of the loaded ones and more exist beyond
  // it.
  async #extend() {
    const v = this.#view;
    if (!state.online) this.#extendFromCache();
    const { from, to } = v.span;
    if (v.loading || this.#conversation.gone) return;
    let range;
    if (!this.#hasEnd() && this.#scroller.below() < AHEAD_PX) range = { after: to };
    else if (from > this.#first() && this.#scroller.element.scrollTop < AHEAD_PX) range = { before: from };
    if (!range || !this.#scroller.element.clientHeight) return;
    v.loading = true;
    // Wait for momentum scrolling to stop, because inserting rows above the viewport requires setting scrollTop.
    while (range.before && this.#scroller.isFlicked()) await sleep(50);
    // Use full pages, because much of the cost of adding rows doesn't depend on their number.
    const page =
      this.#view === v &&
      (await this.#fetch({ ...range, limit: PAGE }).finally(() => {
        v.loading = false;
      }));
    if (this.#view !== v || !page || page.to < page.from) return;
    // If scrolling has resumed, discard the page and refetch, because a page that is held back could miss an erasure.
    if (range.before && this.#scroller.isFlicked()) return void this.#extend();
    // Stop auto-scrolling to the newest message, because this many messages would scroll past unseen.
    if (range.after !== undefined && page.messages.length > 5) v.atEnd = false;
    this.#merge(page);
    this.#extend();
  }

  // extendFromCache appends cached messages that arrived while the user was reading further up.
  #extendFromCache() {
    const v = this.#view;
    const next = v.span.to + 1;
    if (v.opening || this.#hasEnd() || this.#scroller.below() >= AHEAD_PX) return;
    const known = offlineSpan(this.#conversation, this.#root, next);
    if (!known || !covers(known, next)) return;
    const rest = known.messages.filter((m) => m.seq >= next);
    // Stop auto-scrolling to the newest message, because this many messages would scroll past unseen.
    if (rest.length > 5) v.atEnd = false;
    this.#merge(within(known, next, rest[PAGE]?.seq ?? Infinity));
  }

  // refresh refetches all loaded messages, because the tab may have missed edits, reactions and replies.
  async #refresh() {
    const v = this.#view;
    if (!state.online) return; // refresh runs again after the next reconnect
    v.quotes.clear();
    for (let after = v.span.from - 1; this.#view === v && after < v.span.to;) {
      const page = await this.#reread({ after, limit: PAGE });
      after = page && page.to > after ? page.to : Infinity;
    }
  }

  /**
   * reread fetches a range and updates the messages in it that are already loaded.
   * @param {Range} range
   */
  async #reread(range) {
    const v = this.#view;
    const page = await this.#fetch(range);
    if (page && this.#view === v) this.#merge(within(page, v.span.from, v.span.to));
    return page;
  }

  #render() {
    const [c, root, v] = [this.#conversation, this.#root, this.#view];
    // Don't render during full-screen playback, because replacing a video's row would exit full screen.
    if (!c.name || v.opening || this.#list.contains(document.fullscreenElement)) return;
    const rows = describeRows(c, root, v, (m) => ({ quoted: this.#quotedBy(m), linked: this.#linked.of(m.body) }));
    this.#scroller.keepStill(() => {
      reconcile(
        this.#list,
        rows,
        (row) => JSON.stringify(row),
        (row, old) =>
          typeof row === 'string'
            ? el('li', el('p.line.replies-begin', row))
            : renderRow(row, this.#scroller.idPrefix + row.seq, (action) => this.#act(action, row.seq), old),
        (row) => (typeof row === 'string' ? row : row.seq),
      );
      if (v.span.from > this.#first())
        fill(this.#beginning, !state.online && el('p', 'Earlier messages will load when you reconnect.'));
      else if (c.gone || root >= c.first) fill(this.#beginning);
      else this.showHeading(...describeBeginning(c, root));
      this.#showPending();
      this.onrender();
    });
    this.#showDay();
    this.#offerLatest();
    this.#markRead();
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

  /** @param {Message} reply */
  #quotedBy(reply) {
    const v = this.#view;
    const seq = reply.replyTo;
    if (!seq || !reply.body || (this.#root && rootOf(reply))) return undefined;
    const quoted = this.held(seq) ?? v.quotes.get(seq);
    if (!quoted && !v.quotes.has(seq) && seq >= this.#conversation.first) this.#fetchQuoted(seq);
    return quoted && v.newest(quoted);
  }

  /**
   * fetchQuoted fetches a quoted message, even one that this timeline doesn't display.
   * @param {number} seq
   */
  async #fetchQuoted(seq) {
    const v = this.#view;
    v.quotes.set(seq, undefined);
    if (!(await this.#isConnected())) return;
    const [m] = threadMessages(
      (await ask({ history: { conversation: this.#conversation.id, after: seq - 1, limit: 1 } })).thread,
    );
    if (m?.seq === seq) v.quotes.set(seq, m);
    if (this.#view === v) this.#renderSoon();
  }

  /** @param {TimelineAction} action @param {number} seq */
  #act(action, seq) {
    const m = this.held(seq);
    if (!m) return;
    if (action === 'markUnread') return this.#markUnread(m);
    // When the user expands a long message, stop auto-scrolling to the newest one, so that they can keep reading where
    // the text was cut off.
    if (action === 'unfold') this.#view.atEnd = false;
    else this.composer?.compose(action, m);
  }

  // markRead advances the account's read mark to the messages on screen. It is debounced during scrolling, because each
  // update is a log entry.
  async #markRead() {
    const v = this.#view;
    if (v.marking || !(this.#root || this.#conversation.unread)) return;
    v.marking = true;
    await sleep(400);
    const c = this.#conversation;
    const [hidden] = this.#root ? [] : await hiddenMentions(c);
    const isReading = this.#view === v && !v.keepUnread && this.#scroller.isLooking() && this.#conversation.member;
    const moved =
      isReading &&
      (await (
        this.#root
          ? readThread(this.#scroller, c, this.#root)
          : readConversation(this.#scroller, this.#conversation, hidden ? hidden.m.seq - 1 : c.last)
      )?.catch(() => false));
    v.marking = false;
    if ((moved || c !== this.#conversation) && this.#view === v) this.#markRead();
  }

  /** @param {Message} m */
  #markUnread(m) {
    this.#view.keepUnread = this.#view.isMarkedUnread = true;
    this.#view.readUpTo = m.seq - 1;
    this.#render();
    return markUnread(m, this.#root);
  }

  // showDay updates the date label to the day of the first visible message.
  #showDay() {
    const m = this.#scroller.firstBelow(DAY_PX);
    this.#day.hidden = !m;
    if (!m) return;
    const { date } = m;
    if (this.#day.firstChild?.textContent !== dayTitle(date))
      fill(this.#day, timeOf(date, dayTitle), el('span.unseen', '. Jump to a date'));
    this.#day.onclick = async () => (await finding()).offerDates(this.#conversation, this.#root, date);
  }

  #offerLatest() {
    const v = this.#view;
    const isNear = this.#hasEnd() && this.#scroller.below() < (this.#mark.unread ? 30 : 200);
    this.#latest.hidden = v.atEnd || v.span.messages.length === 0 || isNear;
    const { label, seq } = this.#pending.jumpTarget(this.#scroller.element);
    if (this.#latest.textContent !== label) fill(this.#latest, label);
    this.#latest.onclick = () => (seq ? this.#open(this.#conversation, seq) : this.showLatest());
  }

  #scrolled() {
    if (this.#view.opening || !this.#scroller.isLaidOut()) return;
    this.#scroller.scrolled(this.#hasEnd());
    this.#showDay();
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
      return this.#merge(v.span);
    }
    const isShown = isShownIn(this.#root, m);
    if (live && isShown && !isMine(m) && !(this.#root && isShownIn(0, m)))
      speak(`${labelOf(m.name)}: ${plainText(summaryOf(m))}`);
    if (v.opening || m.seq !== v.span.to + 1) return;
    if (!isShown) v.span = { ...v.span, to: m.seq };
    else if (v.atEnd) this.#merge(spanOf(this.#root, m));
  }

  /** @param {number} seq */
  #activityChanged(seq) {
    if (seq === this.#root) this.#markChanged();
    if (this.held(seq)) this.#renderSoon();
  }

  #markChanged() {
    const v = this.#view;
    const was = this.#mark;
    const { read, unread } = (this.#mark = this.#currentMark());
    if (v.opening) return;
    // A read marker that moved back means that the user chose "Mark unread" on another device. The exception is
    // unfollowing a thread, which also resets its marker.
    if (read < was.read && (unread || !this.#root)) v.keepUnread = true;
    if (unread && !was.unread && (!this.#scroller.isLooking() || !v.atEnd || unread > 1 || v.keepUnread))
      v.readUpTo = read;
    if (unread > was.unread && !this.#scroller.isLooking()) v.missed = true;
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
    this.#merge(v.span);
    return this.#refresh();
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
    this.#conversation = c;
    if (hasExpired) {
      if (v.opening) return this.#open(c, v.opening.seq, v.opening.place);
      v.dropBefore(c.first, this.#root);
      this.#renderSoon();
    }
    this.#markChanged();
    if (this.#changeTimer) return;
    // Wait briefly before fetching, because the account's event feed usually delivers the new message first.
    this.#changeTimer = setTimeout(() => {
      this.#changeTimer = 0;
      if (!this.#view.loading) this.#renderSoon();
      this.#extend();
    }, 50);
  }

  // cameBack runs when the user returns to the timeline, and scrolls back to the first unread message. If that message
  // is still on screen, it doesn't scroll, so nothing moves under the pointer.
  #cameBack() {
    const v = this.#view;
    if (!this.#scroller.isLooking()) return this.#scrolled();
    const { read, unread } = this.#mark;
    const firstNew = read + 1 >= v.span.from && v.span.messages.find((m) => m.seq > read);
    const scrolledBy =
      v.missed &&
      v.atEnd &&
      unread > 0 &&
      !v.keepUnread &&
      (!firstNew || (this.#scroller.bottomOf(firstNew.seq) ?? 0) <= 0);
    v.missed = false;
    if (scrolledBy) this.#open(this.#conversation);
    else this.#scrolled();
  }

  // poll refreshes a room that the user is previewing without having joined, because the server pushes new messages and
  // reactions only to members.
  #poll() {
    const c = this.#conversation;
    if (!c.id || c.member || c.gone || !state.online || document.hidden) return;
    const m = this.#scroller.lastVisible();
    Promise.all([
      this.#root || findConversation(c.id),
      m && this.#reread({ before: m.seq + 1, limit: SCREENFUL }),
    ]).catch(() => {});
  }
}
