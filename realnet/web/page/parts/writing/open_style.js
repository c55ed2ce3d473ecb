// A formatting shortcut inserts a pair of delimiters, and the user then types between them. The markup doesn't allow a
// space or a line break before the closing delimiter, so the style must be closed properly when the user stops typing
// there, as in "*world *" followed by Enter.

import { typeInto } from '../../lib/dom.js';
import { endsInCode } from '../../chat/markup.js';

// The keyCode of a key that an input method has handled.
const IME = 229;

/**
 * The composer in which the user last typed directly before closing delimiters, and its state afterwards.
 * @type {{input: HTMLTextAreaElement, value: string, caret: number, closers: string} | null}
 */
let last = null;

addEventListener('input', (event) => {
  last = null;
  const input = event.target;
  if (!(input instanceof HTMLTextAreaElement) || !input.closest('.composer')) return;
  const { value, selectionEnd: caret } = input;
  const [closers = ''] = value.slice(caret, caret + 6).match(/^[*_~]+/) ?? [];
  const before = value.slice(0, caret);
  const [, ...after] = before.slice(before.lastIndexOf('\n') + 1).split([...closers].reverse().join(''));
  const isOpen = closers && after.length % 2 === 1 && /^\S/.test(after.at(-1) ?? '');
  if (isOpen && !endsInCode(before)) last = { input, value, caret, closers };
});

// closeStyle moves the closing delimiters before any trailing spaces, and the caret after both. It reports whether the
// user was typing in a style.
function closeStyle() {
  if (!last) return false;
  const { input, value, caret, closers } = last;
  last = null;
  if (input.value !== value || input.selectionStart !== caret || input.selectionEnd !== caret) return false;
  const [start, end] = [value.slice(0, caret).trimEnd().length, caret + closers.length];
  if (start < caret) typeInto(input, closers + value.slice(start, caret), start, end);
  else input.setSelectionRange(end, end);
  return true;
}

// These listeners capture, so that they run before the composer sends the text or breaks the line.
addEventListener(
  'keydown',
  (event) => {
    const isSuggesting = last?.input.hasAttribute('aria-activedescendant');
    if (event.isComposing || event.keyCode === IME || isSuggesting) return;
    if (event.key === 'Enter' || event.key === 'End') closeStyle();
    else if (event.key === 'ArrowRight' && !event.shiftKey && closeStyle()) event.preventDefault();
  },
  true,
);
// The toolbar and the emoji button continue at the caret.
addEventListener(
  'pointerdown',
  ({ target }) => /** @type {Element} */ (target).closest('.toolbar, .composer .icon, [role=listbox]') ?? closeStyle(),
  true,
);
addEventListener('submit', closeStyle, true);
