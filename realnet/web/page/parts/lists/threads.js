// The view Threads: a card for each followed thread, with its new replies.
// It takes the place of a conversation; chat/routes.js opens it.
// One composer moves to the card in which the user answers.

/** @import { Message } from '../../chat/conversations.js' */
import { $, button, el, fill, reconcile, showError, theDialog } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { on, state } from '../../lib/state.js';
import { ask } from '../../net/connection.js';
import { aboutMessage, run } from '../../net/sender.js';
import { activityOf, onActivity, takeActivity } from '../../chat/activity.js';
import { renderBrief } from '../../chat/attachments.js';
import { Composer } from '../../chat/composer.js';
import { NO_CONVERSATION, threadMessages } from '../../chat/conversations.js';
import { loadDraft, noteRoot } from '../../chat/drafts.js';
import { markSeen } from '../../chat/hidden_mentions.js';
import { LinkedMessages } from '../../chat/linked.js';
import { PendingRows } from '../../chat/pending_rows.js';
import { audienceOf, authorOf } from '../../chat/people.js';
import { linkToThread } from '../../chat/places.js';
import { isPresent } from '../../chat/presence.js';
import { markUnread } from '../../chat/read_marks.js';
import { panes } from '../../chat/routes.js';
import { describeRow, isEditable, isMine, renderRow } from '../../chat/row.js';
import { timeOf, when } from '../../chat/text.js';
import { streamKey } from '../../chat/unread.js';
import { followedThreads, newReplies, signs } from '../../chat/waiting.js';

const CARDS = 15; // of threads without news, so many are added at a time
const REPLIES = 30; // a card leaves further ones to the thread's pane
const LOOK_MS = 700;
const ACTIONS = ['react', 'markUnread', 'forward', 'copyLink', 'copyText', 'save', 'unsave', 'remind']; // the others are in the pane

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
  #after; // it shows the replies after this number
  #read; // the mark when the card was made. What was new then stays marked as new
  #marked = 0;
  #loads = 0;
  #linked;

  /**
   * @param {number} conversation @param {number} seq of the root
   * @param {LinkedMessages} linked @param {(card: Card) => void} answer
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
    // This can fail, because it may be erased.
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
    const { following, replies: total } = activityOf(this);
    const { length } = replies.filter((m) => m.seq > this.#read && m.body && !isMine(m));
    const fresh = length && `${length}${this.#more.firstChild ? '+' : ''} new`;
    const follow = () =>
      run({ follow: { in: { id: c.id }, seq: this.seq, stop: following } }, null, aboutMessage(state));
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
          Object.assign(button(following ? 'Unfollow' : 'Follow', follow, '.quiet'), { id: `follow${m.index}` }),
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
    this.#marked = Infinity; // looking at the card no longer moves the mark
    this.#read = Math.min(this.#read, seq - 1);
    return m && markUnread(m, this.seq);
  }

  /** markRead moves the thread's mark to the last reply in sight. @param {DOMRect} sight */
  markRead({ top, bottom }) {
    const inSight = this.replies.filter((m) => {
      const box = document.getElementById(`reply${m.index}`)?.getBoundingClientRect();
      return box && box.bottom > top && Math.min(box.bottom, box.top + 100) <= bottom;
    });
    const last = inSight.at(-1);
    const { read, unread } = activityOf(this);
    markSeen(inSight);
    if (!last || !unread || last.seq <= Math.max(read, this.#marked)) return;
    this.#marked = last.seq;
    run(
      { markThread: { in: { id: this.conversation }, root: this.seq, seq: last.seq } },
      null,
      aboutMessage(last),
    ).catch(() => {
      this.#marked = 0;
    });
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
  /** @type {Card[]} They keep their order while the view is open, so that nothing moves when it is read. */
  #cards = [];
  /** @type {Card | undefined} the one with the composer */
  #active;
  #visit = 0; // counts the beginnings, so that a late answer is dropped
  #isReady = false;
  #linked = new LinkedMessages(() => this.#cards.forEach((card) => card.render()));
  composer = new Composer({
    composer: null,
    held: (seq) => [this.#active?.first, ...(this.#active?.replies ?? [])].find((m) => m?.seq === seq),
    lastEditable: () => this.#active?.pending.lastEditable(this.#active.replies.findLast(isEditable)),
    showLatest() {},
    selectLastInSight: () => false,
  });

  constructor() {
    $('writing').before(this.#element);
    $('threads').addEventListener('click', () => this.isShown() && this.#begin()); // what is new comes first again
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

  // show is also called by each new connection.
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
    this.#element.focus(); // the arrow keys scroll, and a letter goes to the composer
    this.#element.scrollTop = 0;
  }

  /**
   * @param {Received.Message[]} roots that were listed and have no card yet
   * @param {number} next where the servers' list goes on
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
    // from the top, so that none is in sight only for a moment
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

  /** @param {number} conversation @param {number[]} numbers of messages */
  #cardsWith(conversation, ...numbers) {
    return this.#cards.filter(
      (card) => card.conversation === conversation && [card, ...card.replies].some((m) => numbers.includes(m.seq)),
    );
  }

  // update puts further threads with news at the top, and drops those of conversations that the user has left.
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
    if (!this.#isReady || !state.online || document.hidden || !document.hasFocus() || theDialog().open) return;
    for (const card of this.#cards) card.markRead(this.#element.getBoundingClientRect());
  }
}
