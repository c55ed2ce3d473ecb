// The composer's autocomplete list, which opens after @, # and :, and after a leading /. It tracks the text instead of
// key events, which on-screen keyboards don't report reliably.

/** @import { Conversation } from '../../chat/conversations.js' */
/** @import { Option } from './list.js' */
import { el } from '../../lib/dom.js';
import { endsInCode } from '../../chat/markup.js';
import { commanding, picking } from '../../chat/on_demand.js';
import { everybody } from '../../chat/people.js';
import { fold } from '../../chat/text.js';
import { OptionList, ROWS, complete } from './list.js';
import { Directory, EXACT } from './names.js';

/** @typedef {{sign: string, part: string, start: number}} Begun */

// BEGUN matches a partly typed name, including the full-width trigger characters that input methods produce. A colon
// must start a word, or every "10:30" and "note:" would open the list.
const BEGUN = /(?:(?<![A-Za-z0-9])[@＠]|(?<![\w&/#])[#＃]|(?:(?<![^\s([])|(?<=^\+))[:：])[\p{L}\p{M}\p{N}_.+-]{0,80}$/u;

/**
 * displayNameIn returns the end of a line if it is an @ followed by the start of a display name, as in "@Nora Qu" or
 * "@O'Br".
 * @param {string} line
 */
function displayNameIn(line) {
  const [begun = ''] = line.match(/(?<![A-Za-z0-9])[@＠][^@＠]{1,80}$/u) ?? [];
  const part = fold(begun.slice(1));
  return part && everybody().some((p) => fold(p.displayName).startsWith(part)) ? begun : '';
}

/**
 * begunIn returns the partly typed name that ends at the caret. It returns null inside code or a link.
 * @param {HTMLTextAreaElement} input
 * @returns {Begun | null}
 */
function begunIn({ value, selectionStart, selectionEnd }) {
  const before = value.slice(0, selectionEnd);
  const line = before.split(/```|\n/).at(-1) ?? '';
  const begun =
    before.match(/^\/[\w-]{0,32}$/)?.[0] ?? line.slice(-200).match(BEGUN)?.[0] ?? displayNameIn(line.slice(-200));
  if (
    !begun ||
    selectionStart !== selectionEnd ||
    endsInCode(before) ||
    /:\/\/|\bwww\./i.test(line.split(/\s/).at(-1) ?? '')
  )
    return null;
  return { sign: begun[0].normalize('NFKC'), part: begun.slice(1), start: selectionEnd - begun.length };
}

export class Suggestions {
  #input;
  #conversation;
  #takesCommands;
  #list;
  /**
   * The name being completed, or null while the list is closed.
   * @type {Begun | null}
   */
  #begun = null;
  /** @type {Directory | null} */
  #directory = null;
  /** @type {Promise<void> | null} */
  #finding = null;
  // The text offset of the partly typed name for which the user dismissed the suggestions, or -1.
  #dismissed = -1;
  #isComposing = false;

  /** @param {HTMLTextAreaElement} input @param {() => Conversation} conversation @param {() => boolean} takesCommands */
  constructor(input, conversation, takesCommands) {
    this.#input = input;
    this.#conversation = conversation;
    this.#takesCommands = takesCommands;
    this.#list = new OptionList(input, (option) => this.#take(option));
    input.form?.before(this.#list.element);
    input.addEventListener('input', (event) => {
      this.#isComposing = /** @type {InputEvent} */ (event).isComposing;
      this.#open();
    });
    input.addEventListener('compositionend', () => {
      this.#isComposing = false;
    });
    // An on-screen keyboard reports Enter only through beforeinput.
    input.addEventListener('beforeinput', (event) => {
      if (event.inputType === 'insertLineBreak' && event.cancelable && this.#enter()) event.preventDefault();
    });
    input.addEventListener('blur', () => this.close());
    document.addEventListener('selectionchange', () => this.#begun && this.#update());
    visualViewport?.addEventListener('resize', () => this.#fit());
    if (document.activeElement === input) this.#open();
  }

  close() {
    this.#begun = this.#directory = this.#finding = null;
    this.#dismissed = -1;
    this.#list.close();
  }

  /**
   * takes handles a key press and reports whether the list consumed it.
   * @param {KeyboardEvent} event
   */
  takes(event) {
    const { key } = event;
    const start = this.#begun?.start ?? -1;
    if (event.shiftKey || event.altKey || event.ctrlKey || event.metaKey) {
      if (key === 'Enter') this.close();
      return false;
    }
    if (key === 'Enter') return this.#enter();
    if (key === 'Tab') return this.tab();
    if (key !== 'Escape') return this.#list.move(event);
    const wasShown = this.#list.options.length > 0;
    this.close();
    this.#dismissed = start;
    return wasShown;
  }

  // tab accepts the active or first option. If there is none yet, it waits for the options that are loading.
  tab() {
    const { value } = this.#input;
    const takeFirst = () => this.#input.value === value && this.#take(this.#list.active ?? this.#list.options[0]);
    const coming = this.#finding ?? (this.#directory?.isAsking && this.#directory.answered());
    if (this.#list.options.length > 0) return takeFirst();
    if (coming) coming.then(takeFirst);
    return Boolean(coming);
  }

  // enter handles the Enter key. It leaves the key to the composer if the name is already complete, so that "thanks
  // @bob" is sent immediately. If the list offers several users, Enter chooses between them instead.
  #enter() {
    const { active, options } = this.#list;
    const typed = this.#begun && this.#input.value.slice(this.#begun.start, this.#input.selectionEnd);
    const isChoosing = this.#begun?.sign === '@' && options.filter((o) => !o.weak).length > 1;
    if (active && (isChoosing || active.text.toLowerCase() !== typed?.toLowerCase())) return this.#take(active);
    this.close();
    return false;
  }

  /** @param {Option} [option] */
  #take(option) {
    const begun = begunIn(this.#input);
    if (option && begun) complete(this.#input, begun.start, option.text, this.#isComposing);
    // Close explicitly, because a completed "@nora " may also be the start of a display name.
    if (option) this.close();
    return Boolean(option && begun);
  }

  #open() {
    this.#begun = begunIn(this.#input);
    this.#list.typed();
    if (this.#begun?.start === this.#dismissed) this.#begun = null;
    else this.#update();
  }

  #update() {
    const begun = begunIn(this.#input);
    if (!begun || begun.start !== this.#begun?.start) return this.close();
    this.#begun = begun;
    this.#dismissed = -1;
    if (begun.sign === ':') return this.#showEmoji(begun.part);
    if (begun.sign === '/') return this.#takesCommands() ? this.#showCommands(begun.part) : this.close();
    const directory = (this.#directory ??= new Directory(() => {
      if (this.#begun) this.#update();
    }));
    const names = begun.sign === '@' ? directory.people(begun.part, this.#conversation()) : directory.rooms(begun.part);
    const exact = names.find((n) => n.fit === EXACT);
    const shown = names.filter((n, i) => n === exact || i < (exact && names.indexOf(exact) >= ROWS ? ROWS - 1 : ROWS));
    const options = shown.map((n) => ({ ...n, href: undefined, unread: 0 }));
    // Don't preselect an option after digits or a space, so that Enter sends "fixed in #2" and "thanks @nora ".
    const likely = /^\d+$| $/.test(begun.part) ? undefined : options.find((o) => !o.weak);
    this.#show(begun.sign === '@' ? 'People' : 'Rooms', options, exact ? options[shown.indexOf(exact)] : likely);
  }

  // showCommands lists slash commands. None is preselected before the first letter, so that Enter sends a lone slash.
  /** @param {string} part */
  #showCommands(part) {
    /** @type {Promise<void>} */
    const finding = (this.#finding = commanding()
      .then((loaded) => loaded.commandOptions(part, this.#conversation()))
      .catch(() => []) // a failed load is retried at the next keystroke
      .then((options) => {
        if (this.#finding !== finding) return;
        this.#finding = null;
        this.#show('Commands', options, part ? options[0] : undefined);
      }));
  }

  // showEmoji lists emoji. None is preselected before the second character, so that Enter sends ":D" and "voici :".
  /** @param {string} part */
  #showEmoji(part) {
    const name = part.normalize('NFKC').toLowerCase();
    /** @type {Promise<void>} */
    const finding = (this.#finding = (name ? findEmoji(name, ROWS) : usualEmoji()).then((found) => {
      if (this.#finding !== finding) return;
      this.#finding = null;
      const options = found.map((e) => ({
        text: `:${e.name}:`,
        label: `:${e.name}:`,
        icon: () => el('span.picture', e.render()),
      }));
      this.#show(
        'Emoji',
        options,
        name.length > 1 && found.some((e) => e.name.startsWith(name)) ? options[0] : undefined,
      );
    }));
  }

  /** @param {string} name @param {Option[]} options @param {Option} [usual] */
  #show(name, options, usual) {
    this.#fit();
    this.#list.show(name, options, usual);
  }

  // fit keeps the list within the area above an on-screen keyboard. In Threads, it opens downwards if there is more
  // room below the field.
  #fit() {
    const { element } = this.#list;
    const { offsetTop = 0, height = innerHeight } = visualViewport ?? {};
    const [{ top }, { bottom }] = [element, this.#input.form ?? element].map((node) => node.getBoundingClientRect());
    const room = { above: top - offsetTop, field: bottom - top, below: offsetTop + height - bottom };
    for (const [name, px] of Object.entries(room)) element.style.setProperty(`--${name}`, `${px}px`);
    element.classList.toggle('downward', room.below > Math.min(room.above, 240));
  }
}

const usualEmoji = async () =>
  (
    await Promise.all(
      ['+1', 'smile', 'joy', 'heart', 'tada', 'eyes', 'pray', 'white_check_mark'].map((name) => findEmoji(name, 1)),
    )
  ).flat();

/**
 * findEmoji searches emoji in the same way as the picker. It may return nothing while offline.
 * @param {string} part
 * @param {number} limit
 */
function findEmoji(part, limit) {
  return picking()
    .then(async (picker) => {
      await picker.loadCategories();
      return picker
        .search(part, 0)
        .slice(0, limit)
        .map(({ emoji, names }) => ({
          name: names.find((name) => name.startsWith(part)) ?? names[0],
          render: () => picker.renderAnyEmoji(emoji),
        }));
    })
    .catch(() => []);
}
