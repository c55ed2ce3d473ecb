// A list of messages that may stay open for hours. It gains new messages, and shows no text that was changed or taken
// back, or that the account may not see any more.

/** @import { IsErased } from '../../lib/state.js' */
/** @import { Reference } from '../../chat/choices.js' */
import { $, button, el, fill, reconcile, theDialog } from '../../lib/dom.js';
import { on, sleep } from '../../lib/state.js';
import { activityOf, onActivity } from '../../chat/activity.js';
import { savedMessages } from '../../chat/choices.js';
import { joined, pushedMessage } from '../../chat/conversations.js';
import { isOnScreen } from '../../chat/panel.js';
import { isUnseen } from '../../chat/waiting.js';

/** @typedef {{hit: Received.Hit, m: Received.Message, part?: number}} Item part: which of its files a row shows */
/**
 * @typedef {object} Kind
 * @property {(before: number) => Promise<{hits: Received.Hit[], next: number}>} fetch
 * @property {(items: Item[]) => Item[]} choose those that are shown, in their order
 * @property {(item: Item) => Element} render
 * @property {string} empty
 * @property {(items: Item[]) => string} [lacks] says what the whole list does not have
 * @property {(m: Received.Message) => boolean} [mayHave] a new or edited message may belong to the list
 * @property {(m: Reference) => boolean} [has] a message belongs to it, by its activity or the user's choice
 */

const PAUSE_MS = 1000; // between two readings, however busy the rooms are
const POLL_MS = 30000;

/** @type {LiveList | null} the one that was opened last */
let latest = null;

const shown = () => (latest && isOnScreen(latest.part) ? latest : null);

export const focusTitle = () => $(theDialog().open ? 'dialog-title' : 'panel-title')?.focus();

class LiveList {
  /** @type {Item[]} */
  items = [];
  #rows = el('ul.rows.listed', { onkeydown: moveFocus });
  #hint = el('p.hint', { role: 'status' });
  #older = button('Show older', () => this.#extend());
  #more = el('div.buttons');
  elements = [this.#rows, this.#hint, this.#more];
  #pages = 0; // that were read
  #next = 0;
  #lacking = ''; // as of the last page: what leaves the list later is not missing from it
  /** @type {Promise<unknown>} one reading follows the other */
  #reading = Promise.resolve();
  #isDue = false; // a reading of all pages waits
  /** @type {((items: Item[]) => Item[])[] | null} the changes that the answers of the present reading may lack */
  #missed = null;

  /** @param {HTMLElement} part in which it stands @param {Kind} kind */
  constructor(part, kind) {
    this.part = part;
    this.kind = kind;
  }

  /** read adds a page, or reads all pages again. It gives what it has read. @param {boolean} again */
  read(again) {
    const done = this.#reading.then(() => this.#read(again));
    this.#reading = done
      .catch(() => {})
      .then(() => {
        this.#missed = null;
        return sleep(again ? PAUSE_MS : 0);
      });
    return done;
  }

  /** @param {boolean} again */
  async #read(again) {
    if (again) this.#isDue = false;
    this.#missed = [];
    /** @type {Item[]} */
    let items = [];
    let [pages, next] = again ? [0, 0] : [this.#pages, this.#next];
    do {
      const found = await this.kind.fetch(next);
      items.push(...found.hits.flatMap((hit) => (hit.message ? { hit, m: hit.message } : [])));
      [pages, next] = [pages + 1, found.next];
    } while (next && (pages < this.#pages || items.length === 0)); // a page has only what the user may read now
    for (const change of this.#missed) items = change(items);
    [this.#pages, this.#next] = [pages, next];
    this.items = [...new Map([...(again ? [] : this.items), ...items].map((item) => [item.m.index, item])).values()];
    this.#lacking = this.kind.lacks?.(this.items) ?? '';
    this.render();
    return items;
  }

  refresh() {
    if (this.#isDue) return;
    this.#isDue = true;
    this.read(true).catch(() => {}); // the next connection tries again
  }

  async #extend() {
    const [first] = await this.read(false);
    if (document.activeElement !== this.#older && document.activeElement !== document.body) return;
    const link = document.getElementById(`listed${first?.m.index}`);
    if (link) link.focus();
    else focusTitle();
  }

  render() {
    const items = this.kind.choose(this.items);
    const keyOf = (/** @type {Item} */ { m, part }) =>
      JSON.stringify([m.index, part, m.edited, activityOf(m), isUnseen(m)]);
    const hint = this.#next || !this.#pages ? '' : this.#lacking || (items.length === 0 ? this.kind.empty : '');
    reconcile(this.#rows, items, keyOf, this.kind.render);
    reconcile(this.#more, this.#next ? [this.#older] : [], String, (node) => node);
    if (this.#hint.textContent !== hint) fill(this.#hint, hint);
  }

  /** @param {(items: Item[]) => Item[]} change */
  #change(change) {
    this.#missed?.push(change);
    this.items = change(this.items);
    this.render();
  }

  /** @param {IsErased} isGone */
  drop(isGone) {
    this.#change((items) => items.filter(({ m }) => !isGone(m)));
  }

  /** @param {Received.Message} m */
  edited(m) {
    this.#change((items) =>
      items.map((item) => (isSame(item.m, m) && m.edited >= item.m.edited ? { ...item, m } : item)),
    );
  }

  /** touched is for a message that may have come to belong to the list, or ceased to. @param {Reference} m */
  touched(m) {
    if (this.items.some((item) => isSame(item.m, m))) this.render();
    else if (this.kind.has?.(m)) this.refresh();
  }
}

/** @param {Reference} a @param {Reference} b */
const isSame = (a, b) => a.conversation === b.conversation && a.seq === b.seq;

/** showList gives a list with its first page. @param {HTMLElement} part @param {Kind} kind */
export async function showList(part, kind) {
  if (!isOnScreen(part)) return null;
  const list = (latest = new LiveList(part, kind));
  await list.read(false);
  return list.elements;
}

/** @param {KeyboardEvent} event */
function moveFocus(event) {
  const row = /** @type {Element} */ (event.target).closest('li');
  const other = { ArrowUp: row?.previousElementSibling, ArrowDown: row?.nextElementSibling }[event.key];
  if (!other || event.altKey) return;
  event.preventDefault();
  other.querySelector('a')?.focus();
}

onActivity((conversation, seq) => shown()?.touched({ conversation, seq }));
on('chosen', () =>
  savedMessages()
    .slice(0, 1)
    .forEach((m) => shown()?.touched(m)),
);
on('counted', () => shown()?.render());
on('listed', () => shown()?.refresh());
on('returnedToPanel', () => shown()?.refresh());
on('push', (push) => {
  const m = pushedMessage(push);
  if (m && push.event.kind === 'EVENT_KIND_EDIT') latest?.edited(m);
  if (m ? shown()?.kind.mayHave?.(m) : push.event.kind === 'EVENT_KIND_CATCH_UP') shown()?.refresh();
});
on(
  'changed',
  (c) => (c.gone || c.first > 1) && latest?.drop((m) => m.conversation === c.id && (c.gone || m.seq < c.first)),
);
on('erased', (isErased) => latest?.drop(isErased));

// A room that one has not joined sends no events.
setInterval(() => {
  const heard = new Set(joined().map((c) => c.id));
  if (!document.hidden && shown()?.items.some(({ m }) => !heard.has(m.conversation))) shown()?.refresh();
}, POLL_MS);
