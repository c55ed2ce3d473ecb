// Fetches and caches the messages that forwards and other message links point to. Each reader's browser fetches them
// itself, so it shows only messages that the reader has access to.

/** @import { Message } from './conversations.js' */
import { on, state } from '../lib/state.js';
import { askNow } from '../net/connection.js';
import { joined, pushedMessage, threadMessages } from './conversations.js';
import { parse } from './markup.js';
import { TO_MESSAGE, forwardIn, ownHash } from './own_links.js';

/**
 * The state of one message link. place is the conversation's name. If m is unset, the message is either still loading
 * or, if isHidden is set, not visible to this account.
 * @typedef {{conversation: number, seq: number, m?: Message, place?: string, isHidden?: boolean, hasFailed?: boolean}} Link
 */
/**
 * A linked message to display below a text. If m is unset, it is a forward that this account can't read. linked
 * contains the messages that m itself links to.
 * @typedef {{hash: string, isForward: boolean, m?: Message, place: string, linked: Linked[]}} Linked
 */

const MAX_QUOTES = 3; // linked messages shown per message
// The maximum nesting of linked messages. A depth of 2 shows a forward of a forward.
const MAX_DEPTH = 2;

/** @param {Message} [old] */
const keep = (old) => old;

export class LinkedMessages {
  /**
   * The state of each message link, by URL fragment. Refetching a link replaces its object, so a stale response has no
   * effect.
   * @type {Map<string, Link>}
   */
  #links = new Map();
  #changed;

  /** @param {() => unknown} changed */
  constructor(changed) {
    this.#changed = changed;
    on('push', (push) => {
      const m = push.event.kind === 'EVENT_KIND_EDIT' && pushedMessage(push);
      if (m)
        this.#renew(
          (link) => link.conversation === m.conversation && link.seq === m.seq,
          (old) => old && m,
        );
      if (push.event.kind === 'EVENT_KIND_CATCH_UP')
        this.#renew((link) => link.conversation === push.event.conversation, keep);
    });
    // Also refetch links that are still loading, because their responses may predate the change.
    on('changed', (c) => {
      this.#renew(({ conversation, seq, m }) => conversation === c.id && (!m || c.gone || seq < c.first));
      this.#renew(({ conversation, m, place }) => conversation === c.id && m && c.name !== place, keep);
    });
    on('erased', (isErased) => this.#renew(({ m }) => !m || isErased(m)));
    on('reconnected', () => this.#renew(() => true, keep));
    // Poll failed links, and links into rooms that the user hasn't joined, because those rooms send no events.
    const isDue = (/** @type {Link} */ { m, hasFailed }) =>
      hasFailed || (m && !joined().some((c) => c.id === m.conversation));
    setInterval(() => document.hidden || this.#renew(isDue, keep), 15000);
  }

  clear = () => this.#links.clear();

  /**
   * of returns the cached messages that body links to, and starts fetching the others.
   * @param {string} body
   * @returns {Linked[]}
   */
  of(body, depth = MAX_DEPTH) {
    if (!depth || !body.includes('#/c/')) return [];
    const lines = parse(body);
    const forwards = lines.map(forwardIn);
    return [...new Set(lines.flatMap((line) => line.spans.map((span) => ownHash(span.target))))]
      .filter((hash) => TO_MESSAGE.test(hash))
      .slice(0, MAX_QUOTES)
      .flatMap((hash) => {
        const [, conversation, seq] = hash.match(TO_MESSAGE)?.map(Number) ?? [];
        if (conversation && seq && !this.#links.has(hash)) this.#fetch(hash, { conversation, seq });
        const { m, place = '', isHidden } = this.#links.get(hash) ?? {};
        const isForward = forwards.includes(hash);
        if (!m && !(isForward && isHidden)) return [];
        return { hash, isForward, m, place, linked: m ? this.of(m.body, depth - 1) : [] };
      });
  }

  /**
   * @param {(link: Link) => unknown} isStale
   * @param {typeof keep} [meanwhile] returns the message to display until the response arrives
   */
  #renew(isStale, meanwhile) {
    for (const [hash, link] of this.#links) {
      if (!isStale(link)) continue;
      this.#fetch(hash, { ...link, m: meanwhile?.(link.m) });
      this.#changed();
    }
  }

  /** @param {string} hash @param {Link} link */
  async #fetch(hash, link) {
    this.#links.set(hash, link);
    link.hasFailed = false;
    try {
      const { thread: t } = await askNow({
        history: { conversation: link.conversation, after: link.seq - 1, limit: 1 },
      });
      link.m = threadMessages(t).find((m) => m.seq === link.seq);
      link.place = t.room || (t.memberA === state.me.uid ? t.nameB : t.nameA);
      link.isHidden = !link.m;
    } catch (error) {
      link.isHidden = /^E_NO(_SUCH|T_MEMBER)/.test(/** @type {{code: string}} */ (error).code);
      link.hasFailed = !link.isHidden;
      if (state.online) link.m = undefined;
    }
    this.#changed();
  }
}
