// The dialog that inserts a labelled link into a composer.

import { closeDialog, field, formDialog, offerCancel, textFields, typeInto } from '../../lib/dom.js';
import { isLink } from '../../chat/links.js';
import { labelled } from './clipboard.js';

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
 * askForLink replaces the selection with a link, and leaves the caret after it.
 * @param {HTMLTextAreaElement} input
 */
export function askForLink(input) {
  const { value, selectionStart, selectionEnd } = input;
  const [, lead, selected, trail] = value.slice(selectionStart, selectionEnd).match(/^(\s*)([^]*?)(\s*)$/) ?? [];
  const isAddress = /^(https?:\/\/|www\.)\S+$/i.test(selected);
  const text = field('Text (optional)', 'text', {
    value: isAddress ? '' : selected.replace(/\s+/g, ' '),
    required: false,
    spellcheck: true,
  });
  const address = field('Link', 'url', { value: isAddress ? selected : '', inputMode: 'url' });
  formDialog('Add a link', [text, address], 'Add link', (values) => {
    const [label, url] = [values.text.trim(), urlFrom(values.url.trim())];
    const isBare = !label && /^https?:\S+$/i.test(url);
    closeDialog(); // the composer is inert until then
    // Another tab may have changed the draft meanwhile.
    const [start, end] =
      input.value === value ? [selectionStart, selectionEnd] : [input.value.length, input.value.length];
    typeInto(input, lead + (isBare ? url : labelled(label || values.url.trim(), url)) + trail, start, end);
  });
  offerCancel();
  textFields(selected && !isAddress ? address : text)[0].focus();
}
