// Copies a message's link or text to the clipboard. If the browser blocks that, the user is asked to copy it manually.

import { toast } from '../lib/dom.js';
import { writing } from './on_demand.js';
import { wholeLink } from './own_links.js';

/** @param {string} text */
export async function copyText(text) {
  try {
    await navigator.clipboard.writeText(text);
    toast('Text copied.');
  } catch {
    toast('Your browser blocked copying. Select the text and copy it manually.');
  }
}

/** @param {string} hash */
export async function copyLink(hash) {
  const link = wholeLink(hash);
  try {
    await navigator.clipboard.writeText(link);
    toast('Link copied. It works for anyone who can read this conversation.');
  } catch {
    (await writing()).showLinkToCopy(link);
  }
}
