// A scheduled message can be sent while its author is editing it. The form then edits the sent message instead.

/** @import { Message } from '../../chat/conversations.js' */
/** @import { Item } from './items.js' */
import { el, fill } from '../../lib/dom.js';
import { state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { Refusal } from '../../net/refusals.js';
import { aboutMessage, runNow } from '../../net/sender.js';
import { withFiles } from '../../chat/attachments.js';
import { threadMessages } from '../../chat/conversations.js';
import { clock } from '../../chat/text.js';
import { allItems, isMessage, onItems } from './items.js';

const LATEST = 200; // the number of recent messages to search

/**
 * The instance for the most recently opened form.
 * @type {SentMeanwhile | undefined}
 */
let current;

onItems(() => current?.check());

export class SentMeanwhile {
  notice = el('p.trouble', { role: 'alert', hidden: true });
  #item;
  #others;
  /** @type {Message | undefined} */
  #message;

  /** @param {Item} item @param {HTMLElement[]} others the parts of the form that do not apply to a sent message */
  constructor(item, others) {
    this.#item = item;
    this.#others = others;
    current = this;
  }

  isFound = () => Boolean(this.#message);

  /** @param {string} text */
  #asSent = (text) => (isMessage(this.#item) ? text : `Reminder: ${text}`);

  // check looks for the sent message in its conversation once it is no longer listed as scheduled. If the lookup fails,
  // it is repeated when the user saves.
  check() {
    const waits = allItems().some(({ id, body }) => id === this.#item.id && body);
    if (!waits && this.notice.closest('dialog[open]')) this.#find().catch(() => {});
  }

  async #find() {
    const { id, to, body } = this.#item;
    if (this.#message || !to) return;
    const { thread } = await askNow({ history: { with: to, latest: true, limit: LATEST } });
    const sent = threadMessages(thread).findLast(
      (m) => m.author === state.me.uid && m.index > id && m.body === this.#asSent(body),
    );
    if (!sent) return;
    this.#message = sent;
    this.notice.hidden = false;
    fill(
      this.notice,
      `This message was sent at ${clock(sent.date)}, while you were editing it. Save now edits the sent message.`,
    );
    for (const part of this.#others) part.remove();
  }

  /**
   * explain handles an error from saving. If the item was already sent, it offers to edit the sent message, and
   * otherwise it throws.
   * @param {Error} error
   */
  async explain(error) {
    if (!(error instanceof Refusal && error.code === 'E_GONE')) throw error;
    await this.#find();
    if (!this.#message)
      throw new Error('This was delivered or deleted while you were editing it. Copy your text to keep it.');
  }

  /** @param {string} words */
  async edit(words) {
    const m = /** @type {Message} */ (this.#message);
    const names = this.#item.files.map((f) => f.name);
    const body = withFiles(this.#asSent(words), names);
    await runNow({ edit: { in: { id: m.conversation }, seq: m.seq, body } }, null, aboutMessage(m));
  }
}
