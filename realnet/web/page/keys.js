// The keys that work wherever the focus is.

import { $, theDialog } from './dom.js';
import { showSearch } from './search.js';

/**
 * isSearchKey goes by the key's position if the layout has no Latin letter there.
 * @param {KeyboardEvent} event
 */
function isSearchKey({ key, code, ctrlKey, metaKey, altKey, shiftKey }) {
  return (ctrlKey || metaKey) && !altKey && !shiftKey && (/^[ -~]$/.test(key) ? key.toLowerCase() === 'k' : code === 'KeyK');
}

/** @param {number} step */
function changeConversation(step) {
  const links = [...$('sidebar').querySelectorAll('a')];
  const current = links.findIndex((a) => a.ariaCurrent);
  links.at(current < 0 ? Math.min(step, 0) : (current + step) % links.length)?.click();
}

/**
 * listenForKeys starts the shortcuts. An open dialog keeps its keys, and with them what was typed into it.
 * @param {{focus(): void}} composer gets a letter that is typed outside any field
 */
export function listenForKeys(composer) {
  document.addEventListener('keydown', (event) => {
    if ($('app').hidden || event.defaultPrevented || event.isComposing) return;
    if (isSearchKey(event)) {
      event.preventDefault();
      if (!theDialog().open) showSearch();
    }
    if (theDialog().open) return;
    const step = event.altKey && !event.shiftKey && { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (step) {
      event.preventDefault();
      changeConversation(step);
    }
    const isLetter = /^\S$/u.test(event.key) && !event.ctrlKey && !event.metaKey;
    if (isLetter && !(/** @type {Element} */ (event.target).closest('input, textarea'))) composer.focus();
  });
}
