// A formatting command inserts a pair of delimiters, and the user then types between them. The markup allows no space
// directly inside a delimiter and no line break between the two. This file keeps the style valid when the user types
// those, or stops typing there, as in "*world *" followed by Enter.

import { typeInto } from '../../lib/dom.js';
import { isSearchKey } from '../../chat/keys.js';
import { toggleBlock } from './code_block.js';
import { composerField, setState, stateOf } from './field.js';
import { CODE } from './styled_line.js';
import { leaveStyles, spaceBeforeStyles, stylesAtCaret } from './styles.js';

// The keyCode of a key that an input method has handled.
const IME = 229;

/**
 * The field in which the user last typed or formatted directly before a delimiter, and its state afterwards. A caret
 * that only passes a delimiter changes nothing.
 * @type {{input: HTMLTextAreaElement, state: string} | null}
 */
let last = null;

/** noteCaret records that the user has just typed or formatted at the caret. @param {HTMLTextAreaElement} input */
export function noteCaret(input) {
  last = /[*_~`]/.test(input.value.charAt(input.selectionEnd))
    ? { input, state: JSON.stringify(stateOf(input)) }
    : null;
}

// openField returns the field in which the user is typing before a delimiter, if any.
const openField = () => (last && last.state === JSON.stringify(stateOf(last.input)) ? last.input : null);

// closeStyles moves the caret past the styles that end at it, and reports whether there were any. If onlyIfInvalid is
// set, it leaves styles alone that are valid as they are.
function closeStyles(onlyIfInvalid = false) {
  const input = openField();
  const next = input && leaveStyles(stateOf(input), stylesAtCaret(stateOf(input)).ending);
  if (!next || (onlyIfInvalid && next.value === input.value)) return false;
  setState(input, next);
  return true;
}

/**
 * splitStyles closes every style before the caret and reopens it afterwards, so that a line break can be inserted. It
 * reports whether there were any.
 * @param {HTMLTextAreaElement} input
 */
export function splitStyles(input) {
  const next = leaveStyles(stateOf(input), stylesAtCaret(stateOf(input)).all);
  if (next) setState(input, next);
  return Boolean(next);
}

/**
 * prepareForLines makes room at the caret for pasted text with line breaks. Inline code becomes a code block.
 * @param {HTMLTextAreaElement} input
 */
export function prepareForLines(input) {
  if (stylesAtCaret(stateOf(input)).all & CODE) setState(input, toggleBlock(stateOf(input)));
  else splitStyles(input);
}

addEventListener('input', (event) => {
  const input = composerField(event);
  if (input) noteCaret(input);
});

addEventListener('beforeinput', (event) => {
  const [, spaces, rest] = event.data?.match(/^( +)([^]*)/) ?? [];
  const input = spaces && event.cancelable && composerField(event);
  if (!input || input !== openField() || !stylesAtCaret(stateOf(input)).starting) return;
  const next = spaceBeforeStyles(stateOf(input), spaces);
  if (!next) return;
  event.preventDefault();
  setState(input, next);
  if (rest) typeInto(input, rest);
  noteCaret(input);
});

// These listeners capture, so that they run before the composer sends the text.
addEventListener(
  'keydown',
  (event) => {
    const input = composerField(event);
    if (!input || event.isComposing || event.keyCode === IME || input.hasAttribute('aria-activedescendant')) return;
    if (event.key === 'Enter' || event.key === 'End') closeStyles();
    else if (isSearchKey(event) || /^(Arrow(Left|Up|Down)|Home)$/.test(event.key)) closeStyles(true);
    else if (event.key === 'ArrowRight' && !event.shiftKey && closeStyles()) event.preventDefault();
  },
  true,
);
// The toolbar and the emoji button continue at the caret. A button that is pressed by keyboard gets only a click.
for (const type of ['pointerdown', 'click'])
  addEventListener(
    type,
    ({ target }) =>
      /** @type {Element} */ (target).closest('.toolbar, .composer .icon, [role=listbox], dialog') ?? closeStyles(),
    true,
  );
addEventListener('submit', ({ target }) => target === last?.input.form && closeStyles(), true);
