// Escape doesn't close a dialog in which the user has written or changed a message.

import { showError, theDialog } from '../../lib/dom.js';

/** @type {WeakSet<Element>} */
const editedForms = new WeakSet();

theDialog().addEventListener('input', ({ target }) => {
  const form = /** @type {Element} */ (target).closest('form');
  if (form) editedForms.add(form);
});

// Intercept keydown instead of the cancel event, because browsers ignore preventDefault on cancel for a second Escape.
addEventListener('keydown', (event) => {
  if (event.key !== 'Escape' || event.isComposing || event.defaultPrevented || !theDialog().open) return;
  const fields = [...theDialog().querySelectorAll('textarea')];
  if (!fields.some(({ form, value }) => form && editedForms.has(form) && value.trim())) return;
  event.preventDefault();
  showError(new Error('You have unsaved changes. To discard them, choose Close.'));
});
