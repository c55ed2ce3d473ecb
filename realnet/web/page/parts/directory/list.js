// A searchable list of users. It shows the cached directory immediately, and updates when the server responds.

/** @import { Child } from '../../lib/dom.js' */
import { button, el, field, fill, load, reconcile, textFields, thisDialog } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { joined } from '../../chat/conversations.js';
import {
  avatarOf,
  everybody,
  isDirectoryShort,
  nameOf,
  onPeople,
  personOf,
  shownName,
  updateDirectory,
} from '../../chat/people.js';
import { fold, renderPlain } from '../../chat/text.js';

const STEP = 50; // the rows shown initially, and added by each click on More

let redraw = () => {};
onPeople(() => redraw());

const { compare } = new Intl.Collator();

/**
 * byShownName is the comparator for all lists of users.
 * @param {string} a
 * @param {string} b
 */
export const byShownName = (a, b) => compare(shownName(a), shownName(b));

/**
 * fitOf ranks how well a user matches the search text. Lower is better, and -1 means no match.
 * @param {string} typed the search text, normalised by fold
 * @param {string} name
 */
function fitOf(typed, name) {
  const p = personOf(name);
  const [account, shown] = [name.toLowerCase(), fold(p?.displayName ?? '')];
  const role = p?.guest ? 'guest' : p?.admin ? 'administrator' : '';
  return [
    !typed || account === typed, // an exact account name ranks above any display name
    account.startsWith(typed) || shown.startsWith(typed),
    `${account} ${shown}`.split(/[\s._-]/).some((word) => word.startsWith(typed)),
    typed.split(/\s+/).every((word) => `${account} ${shown} ${fold(p?.title ?? '')}`.includes(word)),
    typed.length > 3 && role.startsWith(typed),
    Boolean(p?.bot) && /^bots?$/.test(typed),
  ].indexOf(true);
}

/**
 * renderPerson renders the contents of a user's row.
 * @param {string} name
 */
export function renderPerson(name) {
  const p = personOf(name);
  const about = (p ? [p.title, p.status] : []).filter(Boolean).map((text, i) => [i > 0 && ' · ', renderPlain(text)]);
  return [
    avatarOf(name, true),
    el('span.about', el('span.name', nameOf(name, true)), about.length > 0 && el('small', about)),
  ];
}

/**
 * @typedef {object} Source
 * @property {string} label the search field's label
 * @property {(name: string) => Child} row renders a row. Enter in the search field clicks the first row's first button
 * @property {(name: string) => boolean} [takesEnter] handles Enter for the best match instead, if it returns true
 * @property {(name: string) => unknown} [stateOf] returns any other state that a row's rendering depends on
 * @property {(name: string) => boolean} [leaveOut]
 * @property {(typed: string) => string | false} [whenEmpty] may return the text to show if nobody matches
 * @property {boolean} [recentFirst] whether to list recent DM partners first
 */

export class PeopleList {
  #source;
  #rows = el('ul.rows.people');
  #status = el('small', { role: 'status' });
  #asking = el('div.asking');
  #more = button('More', () => this.#showMore());
  #wanted = STEP;
  /**
   * The account names that the server returned for the typed prefix.
   * @type {string[]}
   */
  #listed = [];
  /** @type {Promise<unknown>} */
  #loaded = Promise.resolve();
  #isAnswered = false;

  /** @param {Source} source */
  constructor(source) {
    this.#source = source;
    this.field = field(source.label, 'name', { required: false, maxLength: 160, enterKeyHint: 'go' });
    this.input = textFields(this.field)[0];
    this.element = el('div.found', this.#rows, el('div.buttons', this.#more, this.#status), this.#asking);
    this.input.addEventListener('input', () => this.#typed());
    this.input.addEventListener('keydown', (event) => this.#key(event));
    this.#rows.onkeydown = (event) => this.#move(event);
  }

  get typed() {
    return fold(this.input.value.trim()).replace(/^@/, '');
  }

  // start loads the list. Call it once the list is in the dialog.
  start() {
    redraw = () => this.element.isConnected && this.draw();
    this.draw();
    this.#ask(async () => {
      await updateDirectory(askNow);
      await this.#askForPrefix();
    });
  }

  /** @param {() => Promise<unknown>} question */
  #ask(question) {
    this.#loaded = load(this.#asking, async () => {
      await question();
      this.#isAnswered = true;
      this.draw();
      return null;
    });
  }

  // askForPrefix queries the server for users that the cached directory may be missing, such as new accounts in a large
  // directory.
  async #askForPrefix() {
    const prefix = this.typed;
    if (isDirectoryShort()) return;
    const { page } = await askNow({ list: { prefix, limit: 500 } });
    if (prefix === this.typed) this.#listed = page.names;
  }

  #typed() {
    this.#wanted = STEP;
    this.draw();
    if (!isDirectoryShort()) this.#ask(() => this.#askForPrefix());
  }

  clear() {
    this.input.value = '';
    this.#typed();
  }

  isEmpty = () => this.#found().length === 0;

  #found() {
    const { typed } = this;
    const last = new Map(this.#source.recentFirst ? joined().map((c) => [c.name, c.lastIndex]) : []);
    return [...new Set([...everybody().map((p) => p.name), ...this.#listed])]
      .map((name) => ({
        name,
        fit: fitOf(typed, name),
        last: last.get(name) ?? 0,
      }))
      .filter(({ name, fit }) => fit >= 0 && !this.#source.leaveOut?.(name))
      .sort((a, b) => a.fit - b.fit || b.last - a.last || byShownName(a.name, b.name))
      .map(({ name }) => name);
  }

  draw() {
    const found = this.#found();
    const { row, stateOf } = this.#source;
    reconcile(
      this.#rows,
      found.slice(0, this.#wanted),
      (name) => JSON.stringify([name, personOf(name)?.title, personOf(name)?.status, stateOf?.(name)]),
      (name) => el('li', row(name)),
    );
    this.#more.hidden = found.length <= this.#wanted;
    const none =
      this.#source.whenEmpty?.(this.input.value) || (this.typed ? 'No matching people.' : 'No one else is here yet.');
    const text = found.length > 0 ? count(found.length, 'person', 'people') : this.#isAnswered && none;
    fill(
      this.#status,
      text,
      text && state.me.guest && `${found.length > 0 ? '.' : ''} As a guest, you can only see the people in your rooms.`,
    );
  }

  #showMore() {
    const before = this.#wanted;
    this.#wanted += STEP;
    this.draw();
    this.#rows.children[before]?.querySelector('button')?.focus();
  }

  /**
   * first returns the best match, or undefined if the search text is empty. It waits for the server, so that the result
   * doesn't depend on typing speed.
   */
  async first() {
    const [{ typed }, isShown] = [this, thisDialog()];
    await this.#loaded;
    return typed && typed === this.typed && isShown() ? this.#found().at(0) : undefined;
  }

  /** @param {KeyboardEvent} event */
  async #key(event) {
    if (event.isComposing || event.defaultPrevented || !['Enter', 'ArrowDown'].includes(event.key)) return;
    // Prevent the default action, or Enter would also press the button that regains the focus when the dialog closes.
    event.preventDefault();
    if (event.key === 'ArrowDown') return this.#rows.querySelector('button')?.focus();
    const name = await this.first();
    if (name && !this.#source.takesEnter?.(name)) this.#rows.querySelector('button')?.click();
  }

  /**
   * move handles the Up and Down keys, keeping the focus in the same column.
   * @param {KeyboardEvent} event
   */
  #move(event) {
    const control = /** @type {HTMLElement} */ (event.target);
    const row = control.closest('li');
    if (!row || event.altKey || !['ArrowUp', 'ArrowDown'].includes(event.key)) return;
    event.preventDefault();
    const next = event.key === 'ArrowUp' ? row.previousElementSibling : (row.nextElementSibling ?? row);
    /** @type {HTMLElement} */ (
      next?.querySelector(control.localName) ?? next?.firstElementChild ?? this.input
    ).focus();
  }
}
