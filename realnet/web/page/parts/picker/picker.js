// The emoji picker. It opens next to its button, or as a bottom sheet on phones.

/** @import { Category, Entry } from './table.js' */
import { button, clearErrors, closeDialog, dialog, el, fill, icon, placeDialog, showError } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { state, store, stored } from '../../lib/state.js';
import { isTouchScreen } from '../../lib/touch.js';
import { recentEmoji } from '../../chat/activity.js';
import { teamEmoji } from '../../chat/on_demand.js';
import { entryOf, loadCategories, search, withTone } from './table.js';
import { renderAnyEmoji } from './team.js';

export { askForEmoji } from './team.js';
export { loadCategories, renderAnyEmoji, search };

// The number of emoji in each row of the grid. It must match picker.css.
const COLUMNS = 8;
const MAX_FOUND = 200;
const TONES = ['Default', 'Light', 'Medium light', 'Medium', 'Medium dark', 'Dark'];

const tone = () => Number(stored('skin tone'));

/**
 * @param {DOMRect | undefined} from the bounds of the button that opens the picker
 * @param {(emoji: string) => unknown} take
 */
export function showPicker(from, take, title = 'Add a reaction') {
  const picker = new Picker((emoji) => {
    closeDialog();
    take(emoji);
  });
  dialog(title, picker.element);
  placeDialog(from);
  picker.start();
}

class Picker {
  #input = el('input', {
    type: 'search',
    name: 'emoji',
    placeholder: 'Search emoji',
    ariaLabel: 'Search emoji',
    autocomplete: 'off',
    autocapitalize: 'none',
    spellcheck: false,
  });
  #tones = el(
    'select',
    { ariaLabel: 'Skin tone' },
    TONES.map((name, i) => el('option', { value: `${i && i + 1}` }, `${withTone('✋', i && i + 1)} ${name}`)),
  );
  #tabs = el('div.tabs', { role: 'toolbar', ariaLabel: 'Categories' });
  #grid = el('div.grid', { role: 'group', ariaLabel: 'Emoji. Use the arrow keys to select one.' });
  #preview = el('p.preview', { ariaHidden: 'true' });
  #status = el('p.unseen', { role: 'status' });
  element = el(
    'div.sheet.picker',
    this.#input,
    this.#tabs,
    this.#grid,
    el('footer', this.#preview, this.#tones, !state.me.guest && addButton()),
    this.#status,
  );

  // Custom emoji images load lazily as they scroll into view, because there may be thousands.
  #inSight = new IntersectionObserver(
    (changes) => {
      for (const { target } of changes.filter((change) => change.isIntersecting)) {
        fill(target, renderAnyEmoji(/** @type {HTMLButtonElement} */ (target).value));
        this.#inSight.unobserve(target);
      }
    },
    { root: this.#grid, rootMargin: '80px' },
  );
  /** @type {Category[]} */
  #categories = [];
  /**
   * The sections that have yet to be rendered. Rendering them all at once would stall a phone.
   * @type {Omit<Category, 'sign'>[]}
   */
  #undrawn = [];
  /** @type {Promise<unknown> | undefined} */
  #loading;

  /** @param {(emoji: string) => unknown} take */
  constructor(take) {
    this.#tones.value = `${tone()}`;
    this.#tones.onchange = () => {
      store('skin tone', this.#tones.value);
      this.#render();
    };
    this.#input.oninput = () => this.#render();
    this.#input.onkeydown = (event) => this.#keyInField(event);
    this.#tabs.onkeydown = (event) => this.#keyInTabs(event);
    this.#grid.onkeydown = (event) => this.#keyInGrid(event);
    this.#grid.onscroll = () => this.#markTab();
    this.#grid.onclick = (event) => {
      const cell = cellOf(event);
      if (cell) take(cell.value);
    };
    for (const type of ['pointerover', 'focusin'])
      this.#grid.addEventListener(type, (event) => this.#show(cellOf(event)));
  }

  start() {
    if (!isTouchScreen()) this.#input.focus(); // an on-screen keyboard would cover the emoji
    this.#render();
    this.#load();
  }

  // load fetches the emoji table. If that fails, recent emoji and those typed on the keyboard still work.
  #load() {
    clearErrors();
    this.#loading = loadCategories().then(
      (categories) => {
        this.#categories = categories;
        fill(
          this.#tabs,
          [{ title: 'Recent', sign: '🕘' }, ...categories].map(({ title, sign }, i) =>
            el('button.quiet', { title, ariaLabel: title, tabIndex: i ? -1 : 0, onclick: () => this.#jump(i) }, sign),
          ),
        );
        this.#render();
      },
      (error) => {
        if (!this.element.isConnected) return;
        showError(error);
        fill(
          this.#tabs,
          button('Try again', () => this.#load()),
        );
      },
    );
  }

  #render() {
    const typed = this.#input.value.trim();
    const found = typed ? search(typed, tone()) : null;
    const focused = this.#cells().findIndex((cell) => cell === document.activeElement);
    this.#undrawn = found
      ? [{ title: found.length > 0 ? 'Results' : 'No matching emoji', entries: found.slice(0, MAX_FOUND) }]
      : [
          { title: 'Recent', entries: recentEmoji().map(entryOf) },
          ...this.#categories.map((c) => ({
            ...c,
            entries: c.entries.map((e) => ({ ...e, emoji: withTone(e.emoji, tone()) })),
          })),
        ];
    fill(this.#status, found && `${count(found.length, 'result')}.`);
    this.#inSight.disconnect();
    fill(this.#grid).scrollTop = 0;
    this.#draw(2);
    const cells = this.#cells();
    if (cells[0]) cells[0].tabIndex = 0;
    this.#show(cells.at(0));
    this.#markTab();
    if (focused >= 0) this.#focus(cells[focused]);
  }

  /**
   * draw renders some sections now, and the rest one at a time in the background.
   * @param {number} sections
   */
  #draw(sections) {
    const undrawn = this.#undrawn;
    this.#grid.append(
      ...undrawn
        .splice(0, sections)
        .map(({ title, entries }) => el('section', el('h3', title), el('div', entries.map(renderCell)))),
    );
    for (const cell of this.#grid.querySelectorAll('button:empty')) this.#inSight.observe(cell);
    if (undrawn.length > 0)
      setTimeout(() => undrawn === this.#undrawn && this.element.offsetParent && this.#draw(1), 30);
  }

  #cells = () => [...this.#grid.querySelectorAll('button')];

  /** @param {HTMLButtonElement | null | undefined} cell */
  #show(cell) {
    if (cell === null) return; // the pointer is between two cells
    fill(this.#preview, cell && [el('span', renderAnyEmoji(cell.value)), el('span.name', cell.title)]);
  }

  /** @param {number} section */
  #jump(section) {
    if (this.#input.value) {
      this.#input.value = '';
      this.#render();
    }
    this.#draw(Infinity);
    const node = /** @type {HTMLElement} */ (this.#grid.children[section]);
    this.#focus(node.querySelector('button'));
    this.#grid.scrollTop = node.offsetTop;
  }

  #markTab() {
    const sections = /** @type {HTMLElement[]} */ ([...this.#grid.children]);
    const current = this.#input.value
      ? -1
      : sections.findLastIndex((section) => section.offsetTop <= this.#grid.scrollTop + 8);
    [...this.#tabs.children].forEach((tab, i) => {
      tab.ariaCurrent = i === current ? 'true' : null;
    });
  }

  /**
   * focus focuses a cell and makes it the grid's only tab stop.
   * @param {Element | null | undefined} cell
   */
  #focus(cell) {
    if (!(cell instanceof HTMLElement)) return;
    this.#grid.querySelector('[tabindex="0"]')?.setAttribute('tabindex', '-1');
    cell.tabIndex = 0;
    cell.focus({ preventScroll: true });
    cell.scrollIntoView({ block: 'nearest' });
  }

  /** @param {KeyboardEvent} event */
  async #keyInField(event) {
    if (event.isComposing || !['ArrowDown', 'Enter', 'Escape'].includes(event.key)) return;
    event.preventDefault();
    if (event.key === 'Escape') return closeDialog(); // by default, a search field would only clear itself
    if (event.key === 'ArrowDown') return this.#focus(this.#cells()[0]);
    // Wait for the emoji table before Enter picks the first match, so that the result doesn't depend on typing speed.
    if (this.#input.value) await this.#loading;
    if (this.element.offsetParent) this.#cells()[0]?.click();
  }

  /** @param {KeyboardEvent} event */
  #keyInTabs(event) {
    const tab = /** @type {Element} */ (event.target);
    const other = { ArrowLeft: tab.previousElementSibling, ArrowRight: tab.nextElementSibling }[event.key];
    if (other instanceof HTMLElement) other.focus();
  }

  /** @param {KeyboardEvent} event */
  #keyInGrid(event) {
    const { key } = event;
    const cell = cellOf(event);
    if (!cell || event.altKey || event.ctrlKey || event.metaKey) return;
    if (/^\S$|^Backspace$/u.test(key)) return this.#input.focus(); // the search field then receives the key
    this.#draw(Infinity);
    const rows = [...this.#grid.querySelectorAll('section > div')].flatMap(({ children }) =>
      Array.from({ length: Math.ceil(children.length / COLUMNS) }, (_, i) =>
        [...children].slice(i * COLUMNS, (i + 1) * COLUMNS),
      ),
    );
    const y = rows.findIndex((row) => row.includes(cell));
    const x = rows[y].indexOf(cell);
    const inRow = (/** @type {number} */ i) =>
      ((row) => row[x] ?? row.at(-1))(rows[Math.max(0, Math.min(i, rows.length - 1))]);
    const to = {
      ArrowLeft: rows[y][x - 1] ?? rows[y - 1]?.at(-1) ?? cell,
      ArrowRight: rows[y][x + 1] ?? rows[y + 1]?.[0] ?? cell,
      ArrowUp: inRow(y - 1),
      ArrowDown: inRow(y + 1),
      PageUp: inRow(y - 6),
      PageDown: inRow(y + 6),
      Home: rows[y][0],
      End: rows[y].at(-1),
    }[key];
    if (!to) return;
    event.preventDefault();
    if (key === 'ArrowUp' && y === 0) this.#input.focus();
    else this.#focus(to);
  }
}

const addButton = () =>
  Object.assign(
    button(icon('M10 4v12M4 10h12'), async () => (await teamEmoji()).manageEmoji(), '.icon'),
    { ariaLabel: 'Custom emoji', title: 'Add or remove custom emoji' },
  );

/** @param {Event} event */
const cellOf = (event) => /** @type {Element} */ (event.target).closest('button');

/** @param {Entry} entry */
const renderCell = ({ emoji, names }) =>
  el(
    'button',
    {
      value: emoji,
      tabIndex: -1,
      title: names[0] ? `:${names[0]}:` : '',
      ariaLabel: names.at(-1)?.replace(/[_-]/g, ' ') ?? `Emoji ${emoji}`,
    },
    emoji[0] !== ':' && emoji,
  );
