// The messages that links in a timeline lead to.
// Each reader's page asks for them itself, so a quote shows only what that reader may read.

/** @import { Message } from './conversations.js' */
import { on, state } from '../lib/state.js';
import { askNow } from '../net/connection.js';
import { joined, pushedMessage, threadMessages } from './conversations.js';
import { parse } from './markup.js';
import { ownHash } from './text.js';

/**
 * @typedef {{conversation: number, seq: number, m?: Message}} Link
 *   without m, the message is on its way or cannot be read
 */

const MAX_QUOTES = 3; // of one message
const TO_MESSAGE = /^#\/c\/(\d{1,15})(?:\/t(?:\/\d+)?)?\/(\d{1,15})$/;

/** @param {Message} [old] */
const keep = (old) => old;

export class LinkedMessages {
  /** @type {Map<string, Link>} by address. An answer counts only if its Link is still here */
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
    // An answer that is on its way may be older than the change.
    on('changed', (c) =>
      this.#renew(({ conversation, seq, m }) => conversation === c.id && (!m || c.gone || seq < c.first)),
    );
    on('erased', (isErased) => this.#renew(({ m }) => !m || isErased(m)));
    on('reconnected', () => this.#renew(() => true, keep));
    // A room that one has not joined sends no events.
    setInterval(
      () => document.hidden || this.#renew(({ m }) => m && !joined().some((c) => c.id === m.conversation), keep),
      15000,
    );
  }

  clear = () => this.#links.clear();

  /** of gives the messages that are at hand, and asks for the others. @param {string} body */
  of(body) {
    const hashes = body.includes('#/c/')
      ? parse(body).flatMap((line) => line.spans.flatMap((span) => ownHash(span.target) || []))
      : [];
    return [...new Set(hashes)]
      .filter((hash) => TO_MESSAGE.test(hash))
      .slice(0, MAX_QUOTES)
      .flatMap((hash) => {
        const [, conversation, seq] = hash.match(TO_MESSAGE)?.map(Number) ?? [];
        if (conversation && seq && !this.#links.has(hash)) this.#fetch(hash, { conversation, seq });
        return this.#links.get(hash)?.m ?? [];
      });
  }

  /**
   * @param {(link: Link) => unknown} isStale
   * @param {typeof keep} [meanwhile] gives what is quoted until the answer comes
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
    const reply = await askNow({ history: { conversation: link.conversation, after: link.seq - 1, limit: 1 } }).catch(
      () => undefined,
    );
    if (state.online) link.m = reply && threadMessages(reply.thread).find((m) => m.seq === link.seq);
    this.#changed();
  }
}
