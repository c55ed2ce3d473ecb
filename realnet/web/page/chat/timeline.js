// The messages of a conversation, or of one of its threads.
// A timeline holds a span of them, and moves it as the user scrolls.

/** @import { EventPush, IsErased } from '../lib/state.js' */
/** @import { Conversation, Message } from './conversations.js' */
/** @import { Place } from './places.js' */
/** @import { TimelineAction } from './row.js' */
/** @import { Range, Span } from './span.js' */
import { el, fill, reconcile, speak, toast } from '../lib/dom.js';
import { on, sleep, state } from '../lib/state.js';
import { isTouchScreen } from '../lib/touch.js';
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
import { markUnread, readConversation, readThread } from './read_marks.js';
import { isEditable, isMine, renderRow } from './row.js';
import { Scroller } from './scroller.js';
import { covers, emptySpan, fetchSpan, firstOf, isShownIn, join, rootOf, spanOf, within } from './span.js';
import { dayTitle, plainText, timeOf } from './text.js';
import { describeBeginning, describeRows } from './timeline_rows.js';
import { PAGE, PHONE_PAGE, STEP, View, rangesAround } from './view.js';

const DAY_PX = 8; // so much of a row is only its margin
const AHEAD_PX = 2000; // more is fetched when an end of the span is so near

// A Timeline lives as long as the page. Its owner puts element into the document, and calls show for each conversation.
export class Timeline {
  #beginning = el('div.beginning');
  #list = el('ol.messages');
  #pending = new PendingRows(this);
  #scroller = new Scroller(this.#beginning, this.#list, this.#pending.element);
  #latest = el('button.latest', { hidden: true });
  #day = el('button.day-in-sight', { hidden: true, title: 'Jump to a date', ariaHasPopup: 'dialog' });
  element = el('div.timeline', this.#day, this.#scroller.element, this.#latest);

  /**
   * @type {{compose(kind: 'reply' | 'edit', m: Message): void, focus(): void, offerFocus(): boolean} | null}
   *   where the user writes; a Composer sets it
   */
  composer = null;
  onrender = () => {};

  #conversation = NO_CONVERSATION;
  #root = 0; // the number of the message whose thread it shows; 0: it shows the conversation itself
  #mark = { read: 0, unread: 0 }; // as it was at the last change
  #visit = ''; // the entry of the tab's history that shows the conversation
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
    on('opened', () => this.#cameBack()); // a thread may have covered it
    onActivity((id, seq) => id === this.#conversation.id && this.#activityChanged(seq));
    onPeople(() => this.#renderSoon());
    on('upgraded', () => this.#renderSoon());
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
    document.addEventListener('close', () => this.#cameBack(), { capture: true }); // of a dialog
    addEventListener('focus', () => this.#cameBack());
    onReturn(() => this.#cameBack());
    addEventListener('pagehide', () => this.#keepPlace());
    setInterval(() => this.#poll(), 5000);
  }

  /**
   * show opens c, or the thread of its message root, at the message seq; Infinity is the end. Without seq it opens
   * where the user stopped reading, or where new messages begin. A visit that the user comes back to opens where it was
   * left.
   * @param {Conversation} c
   * @param {{root?: number, seq?: number, visit?: string}} where
   */
  show(c, { root = 0, seq, visit = '' } = {}) {
    const again = visit === this.#visit; // a link to where the user is already
    this.#keepPlace();
    this.#visit = visit;
    return this.#open(c, seq, placeFor(c, root, seq, again ? '' : visit), root);
  }

  /** @param {Conversation} c @param {number} [seq] @param {Place | null} [place] if it is given, seq does not count */
  async #open(c, seq, place, root = this.#root) {
    cache(this.#conversation, this.#root, this.#view.span, this.#view.place?.seq ?? Infinity);
    [this.#conversation, this.#root] = [c, root];
    const v = (this.#scroller.view = new View());
    if (place !== undefined) seq = undefined;
    v.opening = { seq, place };
    this.#linked.clear();
    fill(this.#list);
    fill(this.#beginning);
    this.#showPending();
    this.#showDay();
    this.#offerLatest();
    const known = cached(c, root);
    const wanted = this.#wanted();
    // A message can stand at the top only with a screenful below it.
    const hasRest = known && (!seq || covers(known, Math.min(wanted + PHONE_PAGE, c.last)));
    if (c.gone || !c.id || (hasRest && covers(known, wanted === Infinity ? c.last : wanted))) {
      this.#present(known ?? emptySpan(c.first));
      return this.#refresh();
    }
    if (!state.online) this.#openFromCache();
    let span = v.opening && (await this.#fetchAround(wanted));
    // a thread's mark comes with its page, and any mark may have moved while the page was offline
    const hasMoved = v.waited && this.#wanted() !== wanted;
    if (span && this.#view === v && (hasMoved || this.#wanted() < Math.min(wanted, span.from)))
      span = await this.#fetchAround(this.#wanted());
    if (span && this.#view === v && v.opening) this.#present(span);
  }

  // wanted is the number at which the view is to open.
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

  // openFromCache shows what the page has, if a conversation is being opened and the connection is away.
  #openFromCache() {
    const c = this.#conversation;
    if (!this.#view.opening || !c.id) return;
    const wanted = this.#wanted();
    const known = offlineSpan(c, this.#root, wanted);
    const { seq, place } = this.#view.opening;
    // the next server has the message that the user has asked for
    if ((place || Number.isFinite(seq)) && known && !covers(known, wanted) && !outage()) return;
    // the mark must not pass unread messages that the tab lacks
    if (known && known.from > wanted) this.#view.keepUnread = this.#currentMark().unread > known.messages.length;
    if (known || c.last < c.first) return this.#present(known ?? emptySpan(c.first));
    if (this.#view.waited) return;
    this.#view.waited = true;
    this.showHeading(
      'You are offline',
      `Messages in ${this.#root ? 'this thread' : titleOf(c)} will load when you reconnect. You can keep writing.`,
    );
    this.#showPending();
  }

  /** present shows the first messages of a view. @param {Span} span */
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
    // after a restore, another message may have the number
    else if (place && state.online) return void this.#open(this.#conversation);
    else this.#center(seq);
    v.place = this.#scroller.currentPlace();
    this.#scrolled();
  }

  /** center goes to the message seq, or else to where new messages begin. @param {number} [seq] */
  #center(seq) {
    const node = this.#scroller.nodeOf(seq);
    const center = seq ? node : this.#list.querySelector('.new');
    const dayLine = node?.parentElement?.querySelector('.line:not(.new)');
    // at the top, so that the day in sight is this one
    if (dayLine) dayLine.scrollIntoView();
    else if (center) center.scrollIntoView({ block: 'center' });
    else this.#scroller.followEnd();
    if (!this.#view.waited) node?.focus({ preventScroll: true });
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

  /** showHeading writes above the messages. @param {string} title @param {string} text */
  showHeading(title, text) {
    fill(this.#beginning, el('h2', title), el('p', text));
  }

  // lastEditable is the user's last message. A span far from the end does not have it.
  lastEditable() {
    return this.#pending.lastEditable(this.#hasEnd() ? this.#view.span.messages.findLast(isEditable) : undefined);
  }

  /** held gives a message that is in the list, or the root of its thread. @param {number} seq */
  held(seq) {
    const v = this.#view;
    return v.span.messages.find((m) => m.seq === seq) ?? (v.span.root?.seq === seq ? v.newest(v.span.root) : undefined);
  }

  /** select gives a message the focus, or else the list. @param {number} [seq] */
  select(seq) {
    (this.#scroller.nodeOf(seq) ?? this.#scroller.element).focus({ preventScroll: true });
  }

  // selectLastInSight scrolls nothing, and says whether there is such a message.
  selectLastInSight() {
    // the buttons of pending texts come first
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

  // currentMark counts only what this timeline shows. A thread has a mark for those who follow it.
  #currentMark() {
    const c = this.#conversation;
    const { read, unread } = this.#root
      ? activityOf({ conversation: c.id, seq: this.#root })
      : { read: c.read, unread: unreadIn(c) };
    return { read, unread };
  }

  // isConnected waits for a connection, but only as long as the view is shown.
  async #isConnected() {
    const v = this.#view;
    const { id, gone } = this.#conversation;
    while (id && !state.online && this.#view === v) await sleep(100);
    return id > 0 && !gone && this.#view === v;
  }

  /** @param {Range} range */
  async #fetch(range) {
    const { id, gone } = this.#conversation;
    // without await, the query leaves before the caller draws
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

  // extend fetches what the user is about to see, and what is missing by the numbers.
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
    while (range.before && this.#scroller.isFlicked()) await sleep(50); // rows above the screen need a new scrollTop
    const page =
      this.#view === v &&
      (await this.#fetch({ ...range, limit: range.before && isTouchScreen() ? PAGE : STEP }).finally(() => {
        v.loading = false;
      }));
    if (this.#view !== v || !page || page.to < page.from) return;
    // a page that waited could miss an erasure
    if (range.before && this.#scroller.isFlicked()) return void this.#extend();
    if (range.after !== undefined && page.messages.length > 5) v.atEnd = false; // they would scroll by unseen
    this.#merge(page);
    this.#extend();
  }

  // extendFromCache adds what has arrived while the user was reading further up.
  #extendFromCache() {
    const v = this.#view;
    const next = v.span.to + 1;
    if (v.opening || this.#hasEnd() || this.#scroller.below() >= AHEAD_PX) return;
    const known = offlineSpan(this.#conversation, this.#root, next);
    if (!known || !covers(known, next)) return;
    const rest = known.messages.filter((m) => m.seq >= next);
    if (rest.length > 5) v.atEnd = false; // they would scroll by unseen
    this.#merge(within(known, next, rest[PAGE]?.seq ?? Infinity));
  }

  // refresh fetches the span again: edits, reactions and replies may have been missed.
  async #refresh() {
    const v = this.#view;
    if (!state.online) return; // it runs again with the next connection
    v.quotes.clear();
    for (let after = v.span.from - 1; this.#view === v && after < v.span.to;) {
      const page = await this.#reread({ after, limit: PAGE });
      after = page && page.to > after ? page.to : Infinity;
    }
  }

  /** reread replaces the messages that are held with those of a new page. @param {Range} range */
  async #reread(range) {
    const v = this.#view;
    const page = await this.#fetch(range);
    if (page && this.#view === v) this.#merge(within(page, v.span.from, v.span.to));
    return page;
  }

  #render() {
    const [c, root, v] = [this.#conversation, this.#root, this.#view];
    // a video would leave the full screen with its row
    if (v.opening || this.#list.contains(document.fullscreenElement)) return;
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

  // showPending also works in a view that has no messages yet.
  #showPending() {
    const { opening, span } = this.#view;
    this.#pending.show(this.#conversation, this.#root, span.messages);
    if (opening && this.#pending.lines.length > 0)
      this.#scroller.element.scrollTop = this.#scroller.element.scrollHeight;
  }

  // renderSoon draws once for all the changes that one frame of the socket brings.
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

  /** fetchQuoted also finds a message that this timeline leaves out. @param {number} seq */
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
    // the reader goes on where the text was cut
    if (action === 'unfold') this.#view.atEnd = false;
    else this.composer?.compose(action, m);
  }

  // markRead moves the account's mark to what is on the screen.
  // Each move is a log entry, so it waits for scrolling to go on.
  async #markRead() {
    const v = this.#view;
    if (v.marking || !(this.#root || this.#conversation.unread)) return;
    v.marking = true;
    await sleep(400);
    const c = this.#conversation;
    const [hidden] = this.#root ? [] : await hiddenMentions(c);
    const isReading =
      this.#view === v && !v.keepUnread && this.#scroller.isLooking() && state.online && this.#conversation.member;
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
    this.#view.keepUnread = true;
    this.#view.readUpTo = m.seq - 1;
    this.#render();
    return markUnread(m, this.#root);
  }

  // showDay names the day of the first message in sight.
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
    // marked on another device. Who unfollows a thread loses its mark too
    if (read < was.read && (unread || !this.#root)) v.keepUnread = true;
    if (unread && !was.unread && (!this.#scroller.isLooking() || !v.atEnd || unread > 1 || v.keepUnread))
      v.readUpTo = read;
    if (unread > was.unread && !this.#scroller.isLooking()) v.missed = true;
  }

  /** blank is for erased accounts, whose messages get no events. @param {IsErased} isErased */
  #blank(isErased) {
    const v = this.#view;
    // an older answer may wait
    if (v.opening) return this.#conversation.id && this.#open(this.#conversation, v.opening.seq, v.opening.place);
    v.blank(isErased); // until refresh has them
    this.#merge(v.span);
    return this.#refresh();
  }

  /** @param {Conversation} c */
  #changed(c) {
    const v = this.#view;
    const was = this.#conversation;
    const hasExpired = c.first > was.first && c.first === c.erased + 1; // the user goes on reading
    // a private room was left or joined again, or shares its history
    if (c.first !== was.first && !hasExpired) return this.#open(c);
    this.#conversation = c;
    if (hasExpired) {
      if (v.opening) return this.#open(c, v.opening.seq, v.opening.place);
      v.dropBefore(c.first, this.#root);
      this.#renderSoon();
    }
    this.#markChanged();
    if (this.#changeTimer) return;
    // the feed usually brings the message first
    this.#changeTimer = setTimeout(() => {
      this.#changeTimer = 0;
      if (!this.#view.loading) this.#renderSoon();
      this.#extend();
    }, 50);
  }

  // Who comes back goes on where they stopped reading. If that is still on the screen, nothing moves under the pointer.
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

  // A room that one has not joined sends no events, and no activity.
  #poll() {
    const c = this.#conversation;
    if (!c.id || c.member || c.gone || !state.online || document.hidden) return;
    const m = this.#scroller.lastVisible();
    Promise.all([this.#root || findConversation(c.id), m && this.#reread({ before: m.seq + 1, limit: STEP })]).catch(
      () => {},
    );
  }
}
