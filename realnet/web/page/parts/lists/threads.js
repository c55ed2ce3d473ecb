// The Threads view, which has a card for each followed thread with its new replies. chat/routes.js opens it in place of
// a conversation. A single composer moves to the card in which the user is replying.

/** @import { Message } from '../../chat/conversations.js' */
import { $, button, el, fill, reconcile, showError, theDialog } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { on, state } from '../../lib/state.js';
import { ask } from '../../net/connection.js';
import { activityOf, follow, isFollowing, onActivity, takeActivity } from '../../chat/activity.js';
import { renderBrief } from '../../chat/attachments.js';
import { Composer } from '../../chat/composer.js';
import { NO_CONVERSATION, threadMessages } from '../../chat/conversations.js';
import { loadDraft, noteRoot } from '../../chat/drafts.js';
import { LinkedMessages } from '../../chat/linked.js';
import { PendingRows } from '../../chat/pending_rows.js';
import { audienceOf, authorOf } from '../../chat/people.js';
import { linkToThread } from '../../chat/places.js';
import { isPresent } from '../../chat/presence.js';
import { markUnread, readReplies } from '../../chat/read_marks.js';
import { panes } from '../../chat/routes.js';
import { describeRow, isEditable, isMine, renderRow } from '../../chat/row.js';
import { timeOf, when } from '../../chat/text.js';
import { streamKey } from '../../chat/unread.js';
import { followedThreads, newReplies, signs } from '../../chat/waiting.js';

// The number of threads without unread replies that are added to the view at a time.
const CARDS = 15;
const REPLIES = 30; // replies per card; the rest are in the thread pane
const LOOK_MS = 700;
// The message actions that a card offers. The others are available in the thread pane.
const ACTIONS = ['react', 'markUnread', 'forward', 'copyLink', 'copyText', 'save', 'unsave', 'remind'];

class Card {
  /** @type {Message | undefined} */
  first;
  /** @type {Message[]} */
  replies = [];
  #head = el('header');
  #list = el('ol.messages');
  #more = el('p.further');
  pending = new PendingRows({
    composer: {
      compose: (kind, m) => {
        this.answer.click();
        panes.threads?.composer.compose(kind, m);
      },
      offerFocus: () => this.element.querySelector('a')?.focus(),
    },
  });
  footer = el('footer');
  element = el('li.followed', { hidden: true }, this.#head, this.#list, this.#more, this.pending.element, this.footer);
  #after; // the card shows the replies after this sequence number
  // The read mark when the card was created. Replies that were unread then stay labelled as new.
  #read;
  #keepsUnread = false; // set by "Mark unread", which reading the card would undo
  #loads = 0;
  #linked;

  /**
   * @param {number} conversation
   * @param {number} seq the root's sequence number
   * @param {LinkedMessages} linked
   * @param {(card: Card) => void} answer
   */
  constructor(conversation, seq, linked, answer) {
    this.#linked = linked;
    this.conversation = conversation;
    this.seq = seq;
    this.key = streamKey(conversation, seq);
    this.answer = button('', () => answer(this), '.answer');
    const { read, lastReply } = activityOf(this);
    const hasNews = newReplies(conversation, seq) > 0;
    this.#read = hasNews ? read : lastReply;
    this.#after = hasNews ? read : Math.max(lastReply - 1, seq);
    this.offerAnswer();
  }

  summary = () => signs.conversations.get(this.conversation)?.c ?? NO_CONVERSATION;

  offerAnswer() {
    fill(this.footer, fill(this.answer, el('span.name', loadDraft(this.summary(), this.seq).text || 'Reply…')));
  }

  async load() {
    const mine = ++this.#loads;
    // This can fail, because the thread may have been erased.
    const reply = await ask({
      history: { conversation: this.conversation, root: this.seq, after: this.#after, limit: REPLIES },
    }).catch(() => null);
    if (mine !== this.#loads) return;
    const all = reply ? threadMessages(reply.thread) : [];
    for (const m of all) takeActivity(m, true);
    this.first = all.find((m) => m.seq === this.seq);
    this.replies = all.filter((m) => m !== this.first);
    fill(
      this.#more,
      reply?.thread.more &&
        el(
          'a',
          { href: linkToThread(this.conversation, this.seq, this.replies.at(-1)?.seq) },
          'Read more in the thread',
        ),
    );
    this.render();
  }

  render() {
    const { first, replies } = this;
    const c = this.summary();
    this.element.hidden = !first;
    this.pending.show(c, this.seq, replies);
    const following = isFollowing(this);
    const total = activityOf(this).replies;
    const { length } = replies.filter((m) => m.seq > this.#read && m.body && !isMine(m));
    const fresh = length && `${length}${this.#more.firstChild ? '+' : ''} new`;
    const toggleFollowing = () => follow(this, following, state);
    reconcile(
      this.#head,
      first ? [first] : [],
      (m) => [m.body, audienceOf(c), following, total, fresh].join(),
      (m) =>
        el(
          'div',
          el(
            'a',
            { id: `followed${m.index}`, href: linkToThread(c.id, m.seq), title: 'Open thread' },
            el('h2', el('span.name', audienceOf(c)), ' ', fresh && el('span.badge.mention', fresh)),
            el(
              'small',
              authorOf(m.name, m.program),
              ' · ',
              timeOf(m.date, when),
              ` · ${count(total, 'reply', 'replies')} `,
            ),
            el('span.excerpt', renderBrief(m, '…')),
          ),
          Object.assign(button(following ? 'Unfollow' : 'Follow', toggleFollowing, '.quiet'), {
            id: `follow${m.index}`,
          }),
        ),
    );
    const rows = replies.map((m, i) =>
      describeRow(c, m, {
        previous: replies[i - 1] ?? first,
        linked: this.#linked.of(m.body),
        isNew: false,
        inThread: this.seq,
      }),
    );
    reconcile(
      this.#list,
      rows,
      (row) => JSON.stringify(row),
      (row, old) => {
        const node = renderRow(
          { ...row, actions: row.actions.filter((action) => ACTIONS.includes(action)) },
          `reply${row.index}`,
          (action) => action === 'markUnread' && this.#markUnread(row.seq),
          old,
        );
        node.querySelector('article')?.setAttribute('tabindex', '0');
        return node;
      },
      (row) => row.seq,
    );
  }

  /** @param {number} seq */
  #markUnread(seq) {
    const m = this.replies.find((reply) => reply.seq === seq);
    this.#keepsUnread = true;
    this.#read = Math.min(this.#read, seq - 1);
    return m && markUnread(m, this.seq);
  }

  /**
   * markRead advances the thread's read mark to the last visible reply.
   * @param {DOMRect} sight
   */
  markRead({ top, bottom }) {
    const inSight = this.replies.filter((m) => {
      const box = document.getElementById(`reply${m.index}`)?.getBoundingClientRect();
      return box && box.bottom > top && Math.min(box.bottom, box.top + 100) <= bottom;
    });
    if (!this.#keepsUnread) readReplies(inSight, this.seq);
  }
}

export class ThreadsView {
  #list = el('ul');
  #end = el('div.end');
  #element = el(
    'section',
    { id: 'followed', ariaLabel: 'Followed threads', tabIndex: 0, hidden: true },
    this.#list,
    this.#end,
  );
  /**
   * The cards keep their order while the view is open, so that nothing moves when a thread is read.
   * @type {Card[]}
   */
  #cards = [];
  /**
   * The card that contains the composer.
   * @type {Card | undefined}
   */
  #active;
  #visit = 0; // a generation counter, for discarding late responses
  #isReady = false;
  #linked = new LinkedMessages(() => this.#cards.forEach((card) => card.render()));
  composer = new Composer({
    composer: null,
    held: (seq) => [this.#active?.first, ...(this.#active?.replies ?? [])].find((m) => m?.seq === seq),
    lastEditable: () => this.#active?.pending.lastEditable(this.#active.replies.findLast(isEditable)),
    lastMessage: () => this.#active?.replies.findLast((m) => m.body) ?? this.#active?.first,
    showLatest() {},
    selectLastInSight: () => false,
  });

  constructor() {
    $('writing').before(this.#element);
    // Clicking Threads again reloads the view, which sorts the unread threads to the top.
    $('threads').addEventListener('click', () => this.isShown() && this.#begin());
    on('counted', () => this.#isReady && this.#update());
    on(
      'push',
      ({ message: m }) => m && this.#cardsWith(m.conversation, m.seq, m.replyTo).forEach((card) => card.load()),
    );
    on('push', ({ event }) => event.kind === 'EVENT_KIND_CATCH_UP' && this.#reload());
    on('listed', () => this.#reload());
    on('zoneChanged', () => this.#reload());
    on('erased', () => this.#reload());
    on('chosen', () => this.#cards.forEach((card) => card.render()));
    on('pending', () => this.#cards.forEach((card) => card.render()));
    onActivity((conversation, seq) => this.#cardsWith(conversation, seq).forEach((card) => card.render()));
    setInterval(() => this.#markRead(), LOOK_MS);
  }

  isShown = () => !this.#element.hidden;

  // show opens the view. It does nothing if the view is already open, because every reconnect calls it again.
  async show() {
    if (this.isShown()) return;
    this.#element.hidden = false;
    await this.#begin();
  }

  hide() {
    if (!this.isShown()) return;
    this.#element.hidden = true;
    this.#clear();
  }

  #clear() {
    this.#visit++;
    this.#linked.clear();
    [this.#cards, this.#active, this.#isReady] = [[], undefined, false];
    fill(this.#list);
    this.composer.show(NO_CONVERSATION);
  }

  async #begin() {
    this.#clear();
    const visit = this.#visit;
    this.#element.focus();
    fill(this.#end, el('p.hint', state.online ? 'Loading…' : 'Your threads will load when you reconnect.'));
    await this.#extend([], 0).catch(showError);
    if (visit !== this.#visit || !this.#cards[0]?.first || document.activeElement !== this.#element) return;
    this.#answer(this.#cards[0]);
    // With the list focused, the arrow keys scroll and a typed letter still goes to the composer.
    this.#element.focus();
    this.#element.scrollTop = 0;
  }

  /**
   * @param {Received.Message[]} roots the roots that were fetched but have no card yet
   * @param {number} next the cursor for the next page of threads
   */
  async #extend(roots, next) {
    const visit = this.#visit;
    if (roots.length === 0) ({ roots, next } = await followedThreads(next));
    if (visit !== this.#visit) return;
    const withNews = roots.filter((m) => newReplies(m.conversation, m.seq));
    const rest = roots.filter((m) => !withNews.includes(m));
    const added = this.#cardsFor([...withNews, ...rest.splice(0, CARDS)]);
    this.#cards.push(...added);
    this.#isReady = true;
    this.#update();
    // Load the cards from the top, so that none is briefly visible before being pushed down.
    for (const card of added) if (visit === this.#visit) await card.load();
    if (visit !== this.#visit) return;
    if (this.#end.contains(document.activeElement)) (added[0]?.element.querySelector('a') ?? this.#element).focus();
    fill(
      this.#end,
      rest.length > 0 || next
        ? button('Show older', () => this.#extend(rest, next))
        : el('p.hint.none', 'No threads yet. Threads that you start, reply to or are mentioned in will appear here.'),
    );
  }

  /** @param {{conversation: number, seq: number}[]} roots */
  #cardsFor(roots) {
    const shown = new Set(this.#cards.map((card) => card.key));
    return roots
      .filter((m) => !shown.has(streamKey(m.conversation, m.seq)))
      .map(
        (m) =>
          new Card(m.conversation, m.seq, this.#linked, (card) => {
            this.#answer(card);
            this.composer.focus();
          }),
      );
  }

  /**
   * @param {number} conversation
   * @param {number[]} numbers the sequence numbers of messages
   */
  #cardsWith(conversation, ...numbers) {
    return this.#cards.filter(
      (card) => card.conversation === conversation && [card, ...card.replies].some((m) => numbers.includes(m.seq)),
    );
  }

  // update adds threads with new replies at the top, and drops the threads of conversations that the user has left.
  #update() {
    const added = this.#cardsFor(
      [...signs.conversations.values()].flatMap(({ c, threads }) =>
        threads.map(({ root }) => ({ conversation: c.id, seq: root })),
      ),
    );
    this.#cards = [...added, ...this.#cards].filter((card) => card.summary().id && card.seq >= card.summary().first);
    reconcile(
      this.#list,
      this.#cards,
      (card) => card.key,
      (card) => card.element,
    );
    for (const card of added) card.load();
  }

  async #reload() {
    for (const card of this.#cards) await card.load();
  }

  /** @param {Card} card */
  #answer(card) {
    this.#active?.offerAnswer();
    this.#active = card;
    noteRoot(card.first);
    fill(card.footer, this.composer.element);
    this.composer.show(card.summary(), card.seq);
  }

  #markRead() {
    if (!isPresent()) return;
    if (!this.#isReady || document.hidden || !document.hasFocus() || theDialog().open) return;
    for (const card of this.#cards) card.markRead(this.#element.getBoundingClientRect());
  }
}
