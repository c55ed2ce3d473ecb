// Browsers cut a pasted text off at a field's maximum length without any sign. This module tells the user.

import { inputOf, showError } from '../lib/dom.js';

addEventListener('paste', (event) => {
  const { maxLength, value, selectionStart, selectionEnd } = inputOf(event);
  if (!(maxLength > 0) || event.defaultPrevented) return;
  const pasted = event.clipboardData?.getData('text/plain').replaceAll('\r', '').trimEnd() ?? '';
  // An email field doesn't reveal its selection, so assume that all of its text is replaced.
  const kept = selectionStart === null ? 0 : value.length - (Number(selectionEnd) - selectionStart);
  if (kept + pasted.length <= maxLength) return;
  // Wait for the input event, whose listeners may clear the errors.
  setTimeout(showError, 0, new Error('The pasted text is too long for this field, so its end was cut off.'));
});
