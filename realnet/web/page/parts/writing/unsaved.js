// Keeps a dialog from losing what the user has typed into its form. Escape never discards it. Close, Back and links
// discard it only after a warning, whereas the form's own Cancel button needs none.
//
// A form has the class "unsaved" once the user has typed into it. Code that fills a form with the user's text adds the
// class itself, and a form that stays open after saving removes it.

import { layerOpened } from '../../lib/back.js';
import { showError, theDialog } from '../../lib/dom.js';

// FIELDS matches the fields whose text is worth keeping, unlike a search, a password or a one-time code.
const FIELDS =
  ':is(textarea, input:is(:not([type]), [type=text], [type=email], [type=url], [type=number], [type=time]))' +
  ':not([readonly], [role=combobox], [autocomplete=one-time-code], .finder *, .picker *)';

/**
 * The form whose unsaved changes the user has been warned about since the last input.
 * @type {Element | null}
 */
let warned = null;

theDialog().addEventListener('input', (event) => {
  const target = /** @type {Element} */ (event.target);
  if (target.matches(FIELDS)) target.closest('form')?.classList.add('unsaved');
  warned = null;
});

// unsavedForm returns the open dialog's form that has unsaved text, if any. A form that is being submitted has none.
function unsavedForm() {
  const fields = /** @type {HTMLInputElement[]} */ ([...document.querySelectorAll(`#dialog[open] .unsaved ${FIELDS}`)]);
  return fields.find(({ value, form }) => value.trim() && !form?.querySelector('[aria-busy]'))?.form;
}

/**
 * @param {Event} event an event that would close or replace the dialog
 * @param {boolean} mayDiscard whether the event goes ahead if the user has been warned
 */
function protect(event, mayDiscard) {
  const form = unsavedForm();
  if (!form || (mayDiscard && warned === form)) return;
  event.preventDefault();
  event.stopPropagation();
  warned = form;
  showError(new Error(`You have unsaved changes. To discard them, choose Close${mayDiscard ? ' again' : ''}.`));
  layerOpened(); // the browser's Back button has used up the dialog's history entry
}

// Intercept keydown as well as the cancel event, because browsers ignore preventDefault on cancel for a second Escape.
addEventListener('keydown', (event) => {
  if (event.key === 'Escape' && !event.isComposing && !event.defaultPrevented) protect(event, false);
});
// Android's Back gesture. The event also bubbles from a file picker.
theDialog().addEventListener('cancel', (event) => event.target === theDialog() && protect(event, true));
theDialog().addEventListener(
  'click',
  (event) => /** @type {Element} */ (event.target).closest('.close, .back, a[href^="#"]') && protect(event, true),
  true,
);
