// A message list that stays up to date while it is open. It adds new messages, and never keeps text that was edited or
// deleted, or that the account can no longer see.

/** @import { IsErased } from '../../lib/state.js' */
/** @import { Reference } from '../../chat/choices.js' */
import { $, button, el, fill, reconcile, theDialog } from '../../lib/dom.js';
import { on, sleep } from '../../lib/state.js';
import { activityOf, onActivity } from '../../chat/activity.js';
import { savedMessages } from '../../chat/choices.js';
import { joined, pushedMessage } from '../../chat/conversations.js';
import { isOnScreen } from '../../chat/panel.js';
import { isUnseen } from '../../chat/waiting.js';

/**
 * A row in a list. part is the index of the attachment that it shows.
 * @typedef {{hit: Received.Hit, m: Received.Message, part?: number}} Item
 */
/**
 * Kind defines one kind of list, such as mentions or pins.
 * @typedef {object} Kind
 * @property {(before: number) => Promise<{hits: Received.Hit[], next: number}>} fetch
 * @property {(items: Item[]) => Item[]} choose filters and sorts the items for display
 * @property {(item: Item) => Element} render
 * @property {string} empty
 * @property {(items: Item[]) => string} [lacks] returns a note on what the complete list is missing
 * @property {(m: Received.Message) => boolean} [mayHave] reports whether a new or edited message may belong in the list
 * @property {(m: Reference) => boolean} [has] reports whether a message belongs in the list because of its activity or
 *   a preference
 */

const PAUSE_MS = 1000; // the minimum pause between refreshes
const POLL_MS = 30000;

/**
 * The most recently opened list.
 * @type {LiveList | null}
 */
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
  #pages = 0; // the number of pages loaded
  #next = 0;
  // The note on what the list is missing, such as older mentions. It is computed at each fetch, so a message that is
  // removed later doesn't count as missing.
  #lacking = '';
  /**
   * A promise chain that runs one fetch at a time.
   * @type {Promise<unknown>}
   */
  #reading = Promise.resolve();
  #isDue = false; // whether a full refresh is queued
  /**
   * The changes made during the current fetch, to reapply because its responses may predate them.
   * @type {((items: Item[]) => Item[])[] | null}
   */
  #missed = null;

  /**
   * @param {HTMLElement} part the element that contains the list
   * @param {Kind} kind
   */
  constructor(part, kind) {
    this.part = part;
    this.kind = kind;
  }

  /**
   * read fetches the next page, or all pages if again is true. It returns the fetched items.
   * @param {boolean} again
   */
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
      // A page may be empty, because it contains only messages that the user can still read.
    } while (next && (pages < this.#pages || items.length === 0));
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
    this.read(true).catch(() => {}); // retried on the next connection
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

  /**
   * touched updates the list for a message that may have entered or left it.
   * @param {Reference} m
   */
  touched(m) {
    if (this.items.some((item) => isSame(item.m, m))) this.render();
    else if (this.kind.has?.(m)) this.refresh();
  }
}

/** @param {Reference} a @param {Reference} b */
const isSame = (a, b) => a.conversation === b.conversation && a.seq === b.seq;

/**
 * showList creates a list, loads its first page and returns its elements.
 * @param {HTMLElement} part
 * @param {Kind} kind
 */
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

// Poll if the list has messages from rooms that the user hasn't joined, because those rooms send no events.
setInterval(() => {
  const heard = new Set(joined().map((c) => c.id));
  if (!document.hidden && shown()?.items.some(({ m }) => !heard.has(m.conversation))) shown()?.refresh();
}, POLL_MS);
