// Tracks individual unread messages in order to correct the servers' counts. Those counts include deleted messages, and
// the mention count ignores thread read marks. The feed supplies most of the details, and update fetches the rest.

/** @import { Facts } from './signs.js' */
/** @import { ask as Ask } from '../net/connection.js' */

/**
 * An unread message from another user. inBoth means that it appears in both its thread and its conversation.
 * @typedef {{seq: number, hasText: boolean, inBoth: boolean}} Known
 */
/**
 * Stream holds the individually known unread messages of one conversation or thread. Sequence numbers in (from, to]
 * have been fetched.
 * @typedef {{known: Map<number, Known>, from: number, to: number}} Stream
 */
/**
 * A read mark and unread count, as the servers report them.
 * @typedef {{read: number, unread: number}} Mark
 */
/** @typedef {Pick<Received.Message, 'conversation' | 'seq' | 'index' | 'replyTo' | 'placement'>} Mention */

// If a conversation or thread has at most this many unread messages, the app fetches them all to get an exact count.
// With more, it only needs to find one that isn't deleted.
export const EXACT = 50;
// The maximum number of unread messages that are fetched for one conversation or thread.
const MAX_KNOWN = 1000;
const THREAD_COUNTS = 32; // the cap on a server's count of unread replies
const MENTION_PAGES = 5;

/** @param {number} conversation @param {number} root */
export const streamKey = (conversation, root) => `${conversation}/${root}`;

/**
 * markOf returns a conversation's read mark and unread count, excluding replies that appear only in threads.
 * @param {Received.Summary} c
 * @returns {Mark}
 */
export const markOf = (c) => ({ read: Math.max(c.read, c.first - 1), unread: c.unread - c.unreadReplies });

/**
 * countsAll reports whether all messages count as unread at a notification level, and not just mentions.
 * @param {import('./conversations.js').Alerts} alerts
 */
export const countsAll = (alerts) => !alerts || alerts === 'all';

export class Unread {
  /**
   * The known unread messages of each conversation and thread, keyed by streamKey.
   * @type {Map<string, Stream>}
   */
  #streams = new Map();
  /**
   * The user's latest mentions, kept while any of them may be unread in a thread.
   * @type {Mention[]}
   */
  mentions = [];
  // The unread counts at the time when the mentions were fetched. They are fetched again when the counts change.
  #mentionsFor = '';

  /** @param {number} conversation @param {number} root */
  #stream(conversation, root) {
    const key = streamKey(conversation, root);
    const stream = this.#streams.get(key) ?? { known: new Map(), from: 0, to: 0 };
    this.#streams.set(key, stream);
    return stream;
  }

  /** @param {Stream} stream @param {Received.Message} m */
  #note({ known }, { seq, unsent, placement }) {
    // m may be a stale copy, so a message that is known to be deleted stays deleted.
    known.set(seq, {
      seq,
      hasText: !unsent && known.get(seq)?.hasText !== false,
      inBoth: placement === 'PLACEMENT_BOTH',
    });
  }

  /**
   * pushed records a new or changed message from the account's event feed, for counting unread messages.
   * @param {Received.Message} m
   * @param {number} me
   */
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

  // forget discards the cached details when the app may have missed events. It keeps the deleted messages, because
  // deletion is permanent.
  forget() {
    for (const [key, { known }] of this.#streams)
      this.#streams.set(key, { known: new Map([...known].filter(([, m]) => !m.hasText)), from: 0, to: 0 });
    this.#mentionsFor = '';
  }

  /**
   * count returns the number of unread messages (n) after a read marker in a conversation, or in its thread if root is
   * set. It corrects the server's count for deleted messages. waiting lists the unread messages that are known
   * individually.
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
   * update fetches the unread messages and mentions that are needed to correct the server's unread counts. It sends one
   * query at a time, so that a tab with many conversations doesn't overload its server.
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
    // Fetch pages of unread messages. Stop if forget has discarded the cached ones meanwhile.
    while (stream.to < last && stream === this.#stream(c.id, root)) {
      const { known, waiting } = this.count(c, root, mark);
      // The server caps its count of a thread's unread replies. Even a low count may be capped, because the user's own
      // replies count towards the cap.
      const mayBeCapped = root && mark.unread > 0 && waiting.length === 0;
      if ((known >= atMost && !mayBeCapped) || (atMost > EXACT && waiting.length > 0)) return;
      const limit = mark.unread > EXACT && !known ? 1 : EXACT;
      const reply = await ask({
        history: { conversation: c.id, after: stream.to, limit, ...(root ? { root } : { withoutReplies: true }) },
      }).catch(() => null);
      // After an error, fall back to the servers' count.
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
