// An autocomplete list for a text field. The focus stays in the field, which exposes the active option to screen
// readers through aria-activedescendant.

import { el, fill, reconcile } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';

/**
 * @typedef {object} Option
 * @property {string} text the text that the option inserts, including its @, # or :. It is unique within a list
 * @property {string} label
 * @property {() => Element} icon
 * @property {string} [note]
 * @property {number} [unread]
 * @property {boolean} [weak] whether the match is too poor for the option to be preselected
 * @property {string} [href]
 */

export const ROWS = 8;

let lists = 0;

export class OptionList {
  #box = el('div.options', { id: `options${++lists}`, role: 'listbox', hidden: true, tabIndex: -1 });
  #status = el('div.unseen', { role: 'status' });
  element = el('div.choices', this.#box, this.#status);

  /** @type {Option[]} */
  options = [];
  /**
   * The option that Enter accepts.
   * @type {Option | undefined}
   */
  active;
  #moved = false; // whether the user selected the active option with the arrow keys
  #input;
  #take;

  /** @param {HTMLElement} input @param {(option: Option) => unknown} take */
  constructor(input, take) {
    this.#input = input;
    this.#take = take;
    Object.assign(input, { ariaAutoComplete: 'list', ariaHasPopup: 'listbox' }).setAttribute(
      'aria-controls',
      this.#box.id,
    );
    // Keep the focus in the field, so that a phone's keyboard stays open.
    this.#box.onmousedown = (event) => event.preventDefault();
    this.close();
  }

  /**
   * show displays the options and preselects the one passed as usual, unless the user has selected another with the
   * arrow keys.
   * @param {string} name
   * @param {Option[]} options
   * @param {Option} [usual]
   */
  show(name, options, usual) {
    const chosen = this.#moved && options.find((o) => o.text === this.active?.text);
    if (options.length !== this.options.length)
      fill(this.#status, options.length > 0 && count(options.length, 'suggestion'));
    this.options = options;
    Object.assign(this.#box, { ariaLabel: name, hidden: options.length === 0 });
    if (this.#input.role === 'combobox') this.#input.ariaExpanded = `${options.length > 0}`;
    reconcile(
      this.#box,
      options,
      (o) => JSON.stringify([o.text, o.label, o.note, o.unread, o.href]),
      (o) => this.#render(o),
    );
    this.#activate(chosen || usual);
  }

  close() {
    this.typed();
    this.show('Suggestions', []);
  }

  // typed resets the user's arrow-key selection after the text has changed.
  typed() {
    this.#moved = false;
  }

  /**
   * move handles the Up and Down keys, and reports whether it consumed the key.
   * @param {KeyboardEvent} event
   */
  move({ key }) {
    const step = this.options.length > 0 && { ArrowUp: -1, ArrowDown: 1 }[key];
    if (!step) return false;
    this.#moved = true;
    this.#activate(
      this.options.at(
        this.active ? (this.options.indexOf(this.active) + step) % this.options.length : Math.min(step, 0),
      ),
    );
    return true;
  }

  /**
   * click simulates a click on an option, which also follows its link.
   * @param {Option} option
   */
  click(option) {
    /** @type {HTMLElement} */ (this.#box.children[this.options.indexOf(option)]).click();
  }

  /** @param {Option} [option] */
  #activate(option) {
    this.active = option;
    this.#input.removeAttribute('aria-activedescendant');
    [...this.#box.children].forEach((node, i) => {
      node.ariaSelected = `${this.options[i] === option}`;
      if (this.options[i] !== option) return;
      this.#input.setAttribute('aria-activedescendant', node.id);
      node.scrollIntoView({ block: 'nearest' });
    });
  }

  /** @param {Option} o */
  #render(o) {
    const properties = {
      id: `${this.#box.id}-${encodeURIComponent(o.text)}`,
      role: 'option',
      tabIndex: -1,
      onclick: () => {
        this.#take(o);
      },
    };
    return el(
      'a',
      o.href ? { ...properties, href: o.href } : properties,
      Object.assign(o.icon(), { ariaHidden: 'true' }),
      o.text.startsWith('#') && el('span.unseen', '#'),
      el('bdi.name', o.label),
      o.note && el('small', o.note),
      o.unread && el('span.badge', o.unread > 999 ? '999+' : `${o.unread}`, el('span.unseen', ' unread')),
    );
  }
}

/**
 * complete replaces the text between start and the caret with a word and a space.
 * @param {HTMLInputElement | HTMLTextAreaElement} input
 * @param {number} start
 * @param {string} word
 */
export function complete(input, start, word, isComposing = false) {
  const caret = input.selectionEnd ?? start;
  const end = input.value[caret] === ' ' ? caret + 1 : caret;
  input.focus();
  input.setSelectionRange(start, end);
  if (!isComposing && document.execCommand('insertText', false, `${word} `)) return; // only execCommand supports undo
  input.setRangeText(`${word} `, start, end, 'end'); // also ends an IME composition
  input.dispatchEvent(new Event('input', { bubbles: true }));
}
