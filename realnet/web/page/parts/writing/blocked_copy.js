// Shows a message's link for manual copying, when the browser blocks access to the clipboard.

import { dialog, field, textFields, theDialog } from '../../lib/dom.js';

/** @param {string} link */
export function showLinkToCopy(link) {
  dialog(
    'Link to this message',
    field(
      'Link',
      'link',
      { value: link, readOnly: true },
      'Your browser blocked copying. Copy the link from this field.',
    ),
  );
  textFields(theDialog())[0].select();
}
