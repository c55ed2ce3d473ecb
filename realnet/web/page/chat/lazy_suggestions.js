// Stands in for a composer's autocompletion (parts/find/composer.js), and loads it when it is first needed.

/** @import { Conversation } from './conversations.js' */
import { showError } from '../lib/dom.js';
import { finding } from './on_demand.js';

export class LazySuggestions {
  /** @type {import('../parts/find/find.js').Suggestions | null} */
  #loaded = null;
  // The field's text when Tab last triggered autocompletion. A second Tab on the same text moves the focus out of the
  // field.
  #completed = '';
  #input;
  #conversation;
  #takesCommands;

  /**
   * @param {HTMLTextAreaElement} input
   * @param {() => Conversation} conversation
   * @param {() => boolean} takesCommands
   */
  constructor(input, conversation, takesCommands) {
    this.#input = input;
    this.#conversation = conversation;
    this.#takesCommands = takesCommands;
  }

  // load loads the module once the text contains a trigger character.
  async load() {
    if (this.#loaded || !/^\/|[@#:＠＃：]/.test(this.#input.value)) return;
    const { Suggestions } = await finding();
    this.#loaded ??= new Suggestions(this.#input, this.#conversation, this.#takesCommands);
  }

  close() {
    this.#loaded?.close();
  }

  /**
   * takes handles a key, and reports whether it consumed the key. While the module is loading, it consumes only Tab.
   * @param {KeyboardEvent} event
   * @param {boolean} isPlain whether the key was pressed without modifiers
   */
  takes(event, isPlain) {
    if (this.#loaded) return this.#loaded.takes(event);
    const { value, selectionEnd } = this.#input;
    const isInName = /(?<!\w)[@#:＠＃：]\S{0,80}$/.test(value.slice(0, selectionEnd));
    if (!isPlain || event.key !== 'Tab' || value === this.#completed || !isInName) return false;
    this.#completed = value;
    this.load().then(() => this.#input.value === value && this.#loaded?.tab(), showError);
    return true;
  }
}
