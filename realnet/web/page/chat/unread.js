// What the page knows of unread messages beyond their number. Servers also count those that have lost their text, and
// their count of mentions ignores the marks of threads. The feed tells most of the rest, and update asks for what is
// missing.

/** @import { Facts } from './signs.js' */
/** @import { ask as Ask } from '../net/connection.js' */

/**
 * @typedef {{seq: number, hasText: boolean, inBoth: boolean}} Known
 *   a message of somebody else. inBoth: its thread and its conversation show it
 */
/**
 * @typedef {{known: Map<number, Known>, from: number, to: number}} Stream
 *   a conversation or a thread. The numbers after from, up to to, were fetched
 */
/** @typedef {{read: number, unread: number}} Mark as the servers have it */
/** @typedef {Pick<Received.Message, 'conversation' | 'seq' | 'index' | 'replyTo' | 'placement'>} Mention */

// Up to so many unread messages are all fetched. Of more, the page only needs one that has a text.
export const EXACT = 50;
const MAX_KNOWN = 1000; // of one stream
const THREAD_COUNTS = 32; // servers count no more replies
const MENTION_PAGES = 5;

/** @param {number} conversation @param {number} root */
export const streamKey = (conversation, root) => `${conversation}/${root}`;

/**
 * markOf leaves out the replies that only threads show. A server of version 0.2 knows of none.
 * @param {Received.Summary} c
 * @returns {Mark}
 */
export const markOf = (c) => ({ read: Math.max(c.read, c.first - 1), unread: c.unread - (c.unreadReplies || 0) });

/** countsAll is false where only mentions count. @param {import('./conversations.js').Alerts} alerts */
export const countsAll = (alerts) => !alerts || alerts === 'all';

export class Unread {
  /** @type {Map<string, Stream>} by streamKey */
  #streams = new Map();
  /** @type {Mention[]} the user's latest mentions, as long as any may wait in a thread */
  mentions = [];
  #mentionsFor = ''; // the counts for which they were fetched

  /** @param {number} conversation @param {number} root */
  #stream(conversation, root) {
    const key = streamKey(conversation, root);
    const stream = this.#streams.get(key) ?? { known: new Map(), from: 0, to: 0 };
    this.#streams.set(key, stream);
    return stream;
  }

  /** @param {Stream} stream @param {Received.Message} m */
  #note({ known }, { seq, unsent, placement }) {
    // m may be an older copy
    known.set(seq, {
      seq,
      hasText: !unsent && known.get(seq)?.hasText !== false,
      inBoth: placement === 'PLACEMENT_BOTH',
    });
  }

  /** pushed takes a new or changed message from the feed. @param {Received.Message} m @param {number} me */
  pushed(m, me) {
    if (m.author === me) return;
    const roots =
      m.placement === 'PLACEMENT_THREAD' ? [m.replyTo] : m.placement === 'PLACEMENT_BOTH' ? [0, m.replyTo] : [0];
    for (const root of roots) {
      const stream = this.#stream(m.conversation, root);
      if (m.unsent || stream.known.size < EXACT) this.#note(stream, m);
      if (root && m.edited) this.#mentionsFor = '';
    }
  }

  // forget is for a page that may have missed events. A text that is gone does not come back, so those stay known.
  forget() {
    for (const [key, { known }] of this.#streams)
      this.#streams.set(key, { known: new Map([...known].filter(([, m]) => !m.hasText)), from: 0, to: 0 });
    this.#mentionsFor = '';
  }

  /**
   * count says how many messages wait behind a mark in c, or in its thread root.
   * It lists those of them that the page knows.
   * @param {Received.Summary} c
   * @param {number} root
   * @param {Mark} mark
   */
  count(c, root, { read, unread }) {
    const known = unread ? [...this.#stream(c.id, root).known.values()].filter((m) => m.seq > read) : [];
    const waiting = known.filter((m) => m.hasText && !(m.inBoth && m.seq <= c.read));
    return { n: Math.max(unread - known.length, 0) + waiting.length, waiting, known: known.length };
  }

  /**
   * update asks one question after the other, so that a page with many conversations does not crowd its server.
   * @param {Facts} facts
   * @param {typeof Ask} ask
   */
  async update(facts, ask) {
    const byID = new Map(facts.conversations.map((c) => [c.id, c]));
    for (const key of this.#streams.keys())
      if (!byID.has(parseInt(key)) || !(key.endsWith('/0') || facts.threads.has(key))) this.#streams.delete(key);
    await this.#updateMentions(facts, ask);
    for (const c of facts.conversations)
      if (countsAll(facts.alertsOf(c.id))) await this.#fetch(c, 0, markOf(c), c.last, facts.me, ask);
    for (const t of facts.threads.values()) {
      const c = byID.get(t.conversation);
      if (c) await this.#fetch(c, t.root, t, t.lastReply, facts.me, ask);
    }
  }

  /**
   * @param {Received.Summary} c
   * @param {number} root
   * @param {Mark} mark
   * @param {number} last
   * @param {number} me
   * @param {typeof Ask} ask
   */
  async #fetch(c, root, mark, last, me, ask) {
    const stream = this.#stream(c.id, root);
    for (const seq of stream.known.keys()) if (seq <= mark.read) stream.known.delete(seq);
    if (mark.read < stream.from || mark.read > stream.to) stream.to = mark.read;
    stream.from = mark.read;
    const atMost = root && mark.unread >= THREAD_COUNTS ? Infinity : Math.min(mark.unread, MAX_KNOWN);
    // forget replaces it
    while (stream.to < last && stream === this.#stream(c.id, root)) {
      const { known, waiting } = this.count(c, root, mark);
      // the user's own replies are among those that servers count
      const mayBeCapped = root && mark.unread > 0 && waiting.length === 0;
      if ((known >= atMost && !mayBeCapped) || (atMost > EXACT && waiting.length > 0)) return;
      const limit = mark.unread > EXACT && !known ? 1 : EXACT;
      const reply = await ask({
        history: { conversation: c.id, after: stream.to, limit, ...(root ? { root } : { withoutReplies: true }) },
      }).catch(() => null);
      // after a refusal, the servers' count stands
      const page = reply?.thread.messages.filter((m) => m.seq > stream.to) ?? [];
      for (const m of page) if (m.author !== me) this.#note(stream, m);
      stream.to = (reply?.thread.more && page.at(-1)?.seq) || last;
    }
  }

  /** @param {Facts} facts @param {typeof Ask} ask */
  async #updateMentions({ conversations, threads }, ask) {
    const inDoubt = conversations.filter((c) => c.mentions && c.unreadReplies);
    const withNews = [...threads.values()].filter((t) => t.unread);
    const counts = [
      ...inDoubt.map((c) => [c.id, c.read, c.mentions]),
      ...withNews.map((t) => [t.conversation, t.lastReply]),
    ].join(' ');
    if (counts && counts === this.#mentionsFor) return;
    this.#mentionsFor = counts;
    /** @type {Mention[]} */
    const all = [];
    for (let page = 0, before = 0; counts && page < MENTION_PAGES; page++) {
      const { found } = await ask({ listMessages: { kind: 'LIST_KIND_MENTIONS', before, limit: 50 } });
      for (const { conversation, seq, index, replyTo, placement } of found.hits.flatMap((hit) => hit.message ?? []))
        all.push({ conversation, seq, index, replyTo, placement });
      before = found.next;
      if (!before || inDoubt.every((c) => all.filter((m) => m.conversation === c.id).length >= c.mentions)) break;
    }
    this.mentions = all;
  }
}
