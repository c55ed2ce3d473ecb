// Loads a timeline's messages from the servers, or from the cache while offline. A response is discarded if the timeline
// has moved to another view in the meantime.

/** @import { Message } from './conversations.js' */
/** @import { Scroller } from './scroller.js' */
/** @import { Range, Span } from './span.js' */
import { sleep, state } from '../lib/state.js';
import { ask } from '../net/connection.js';
import { offlineSpan } from './cache.js';
import { findConversation, threadMessages } from './conversations.js';
import { covers, fetchSpan, join, rootOf, within } from './span.js';
import { PAGE, SCREENFUL, rangesAround } from './view.js';

// More messages are fetched when the user scrolls within this distance of either end of the loaded messages.
const AHEAD_PX = 2000;

export class MessageLoader {
  #scroller;
  #render;
  #renderSoon;

  /** @param {Scroller} scroller @param {() => void} render @param {() => void} renderSoon */
  constructor(scroller, render, renderSoon) {
    this.#scroller = scroller;
    this.#render = render;
    this.#renderSoon = renderSoon;
    setInterval(() => this.#poll(), 5000);
  }

  get #view() {
    return this.#scroller.view;
  }

  /**
   * fetchAround fetches the messages with which a view opens at message seq.
   * @param {number} seq
   */
  async fetchAround(seq) {
    const [rest, before] = await Promise.all(
      rangesAround(seq, this.#view.first(), this.#view.conversation.last).map((range) => this.#fetch(range)),
    );
    return before && rest ? join(before, rest) : rest;
  }

  // isConnected waits for a connection while the current view is shown, and reports whether its messages can be
  // fetched.
  async #isConnected() {
    const v = this.#view;
    const { id, gone } = this.#view.conversation;
    while (id && !state.online && this.#view === v) await sleep(100);
    return id > 0 && !gone && this.#view === v;
  }

  /** @param {Range} range */
  async #fetch(range) {
    const { id, gone } = this.#view.conversation;
    // Avoid await when online, so that the query is sent before the caller renders.
    const mayAsk = (state.online && id && !gone) || (await this.#isConnected());
    return mayAsk ? fetchSpan(this.#view.conversation, this.#view.root, range) : null;
  }

  /**
   * merge adds messages to the view and renders it.
   * @param {Span} page
   */
  merge(page) {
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
  async extend() {
    const v = this.#view;
    if (!state.online) this.#extendFromCache();
    const { from, to } = v.span;
    if (v.loading || this.#view.conversation.gone) return;
    let range;
    if (!this.#view.hasEnd() && this.#scroller.below() < AHEAD_PX) range = { after: to };
    else if (from > this.#view.first() && this.#scroller.element.scrollTop < AHEAD_PX) range = { before: from };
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
    if (range.before && this.#scroller.isFlicked()) return void this.extend();
    // Stop auto-scrolling to the newest message, because this many messages would scroll past unseen.
    if (range.after !== undefined && page.messages.length > 5) v.atEnd = false;
    this.merge(page);
    this.extend();
  }

  // extendFromCache appends cached messages that arrived while the user was reading further up.
  #extendFromCache() {
    const v = this.#view;
    const next = v.span.to + 1;
    if (v.opening || this.#view.hasEnd() || this.#scroller.below() >= AHEAD_PX) return;
    const known = offlineSpan(this.#view.conversation, this.#view.root, next);
    if (!known || !covers(known, next)) return;
    const rest = known.messages.filter((m) => m.seq >= next);
    // Stop auto-scrolling to the newest message, because this many messages would scroll past unseen.
    if (rest.length > 5) v.atEnd = false;
    this.merge(within(known, next, rest[PAGE]?.seq ?? Infinity));
  }

  // refresh refetches all loaded messages, because the tab may have missed edits, reactions and replies.
  async refresh() {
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
    if (page && this.#view === v) this.merge(within(page, v.span.from, v.span.to));
    return page;
  }

  /**
   * quotedBy returns the message that a reply quotes, and starts fetching it if it isn't loaded.
   * @param {Message} reply
   */
  quotedBy(reply) {
    const v = this.#view;
    const seq = reply.replyTo;
    if (!seq || !reply.body || (this.#view.root && rootOf(reply))) return undefined;
    const quoted = v.held(seq) ?? v.quotes.get(seq);
    if (!quoted && !v.quotes.has(seq) && seq >= this.#view.conversation.first) this.#fetchQuoted(seq);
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
      (await ask({ history: { conversation: this.#view.conversation.id, after: seq - 1, limit: 1 } })).thread,
    );
    if (m?.seq === seq) v.quotes.set(seq, m);
    if (this.#view === v) this.#renderSoon();
  }

  // poll refreshes a room that the user is previewing without having joined, because the server pushes new messages and
  // reactions only to members.
  #poll() {
    const c = this.#view.conversation;
    if (!c.id || c.member || c.gone || !state.online || document.hidden) return;
    const m = this.#scroller.lastVisible();
    Promise.all([
      this.#view.root || findConversation(c.id),
      m && this.#reread({ before: m.seq + 1, limit: SCREENFUL }),
    ]).catch(() => {});
  }
}
