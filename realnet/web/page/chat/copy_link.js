// Puts a link to a message on the clipboard, or shows it if the browser forbids that.

import { dialog, field, textFields, theDialog, toast } from '../lib/dom.js';
import { state } from '../lib/state.js';

/** @param {string} hash */
export async function copyLink(hash) {
  const link = new URL(`/${hash}`, state.url).href;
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
