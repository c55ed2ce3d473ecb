// The dialog that adds or edits a link in a composer.

import { closeDialog, field, formDialog, offerCancel, textFields, toast } from '../../lib/dom.js';
import { isLink } from '../../chat/links.js';
import { setState, stateOf } from './field.js';
import { noteCaret } from './open_style.js';
import { linkIn, setLink } from './styles.js';

/**
 * urlFrom completes a typed web or email address, or throws if it isn't one.
 * @param {string} typed
 */
function urlFrom(typed) {
  const isEmail = /^[^\s@/:]+@[^\s@/:]+$/.test(typed);
  const url = /^(https?:\/\/|mailto:)/i.test(typed) ? typed : (isEmail ? 'mailto:' : 'https://') + typed;
  if (/^[^/]*\s|^(?!https?:)\w+:\/\//i.test(typed) || !isLink(url.replace(/[ <>"`]/g, '_')))
    throw Object.assign(new Error('Enter a web address, such as example.com/plan.'), { field: 'url' });
  return url;
}

/**
 * askForLink turns the selection into a link, or edits the link at the caret. It returns false if the caller must
 * explain that no link is possible there.
 * @param {HTMLTextAreaElement} input
 */
export function askForLink(input) {
  const state = stateOf(input);
  const old = linkIn(state);
  if (!old) return false;
  const [url = '', second] = old.urls;
  if (second) {
    toast('Select one link at a time.');
    return true;
  }
  const text = field('Text (optional)', 'text', { value: old.label, required: false, spellcheck: true });
  const address = field('Link', 'url', { value: url, inputMode: 'url' });
  formDialog(url ? 'Edit link' : 'Add a link', [text, address], url ? 'Save' : 'Add link', (values) => {
    // Another tab may have changed the draft meanwhile.
    const place = input.value === state.value ? state : stateOf(input);
    const next = setLink(place, values.text.trim(), urlFrom(values.url.trim()));
    if (!next) throw new Error('A link cannot be added at this position. Cancel, and move the cursor.');
    closeDialog(); // the composer is inert until then
    setState(input, next);
    noteCaret(input);
  });
  offerCancel();
  const [first] = textFields(old.label ? address : text);
  first.focus();
  first.select(); // so that a pasted address replaces the old one
  return true;
}
