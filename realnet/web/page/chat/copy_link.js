// Puts a message's link or its text on the clipboard. If the browser forbids that, the user copies it.

import { dialog, field, textFields, theDialog, toast } from '../lib/dom.js';
import { wholeLink } from './own_links.js';

/** @param {string} text */
export async function copyText(text) {
  try {
    await navigator.clipboard.writeText(text);
    toast('The text is copied.');
  } catch {
    toast('The browser does not let the page copy the text. Select it in the message instead.');
  }
}

/** @param {string} hash */
export async function copyLink(hash) {
  const link = wholeLink(hash);
  try {
    await navigator.clipboard.writeText(link);
    toast('The link is copied. It works for those who can read this conversation.');
  } catch {
    dialog(
      'Link to this message',
      field(
        'Link',
        'link',
        { value: link, readOnly: true },
        'The browser does not let the page copy it. Copy it from here.',
      ),
    );
    textFields(theDialog())[0].select();
  }
}
