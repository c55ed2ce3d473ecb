// A conversation with somebody who is suspended, or has not claimed their imported account, says so above the text field.

import { el, fill } from '../lib/dom.js';
import { isGroup, isRoom } from '../lib/state.js';
import { labelOf, onPeople, othersIn, personOf } from './people.js';

/** whoCannotRead has a sentence for each such person. @param {string[]} names */
export const whoCannotRead = (names) => names.flatMap((name) => {
  const p = personOf(name);
  if (p?.suspended) return `${labelOf(name)} is suspended, and cannot read what you write here.`;
  return p?.unclaimed ? `${labelOf(name)} has not signed in yet. What you write waits for them.` : [];
}).join(' ');

/** @param {HTMLElement} place */
function draw(place) {
  const text = whoCannotRead((place.dataset.readers ?? '').split(','));
  if (place.textContent !== text) fill(place, text && el('p', { role: 'status' }, text));
}

/** showSuspended keeps a place up to date. @param {HTMLElement} place @param {{name: string}} c */
export function showSuspended(place, c) {
  place.dataset.readers = isRoom(c) ? '' : isGroup(c) ? othersIn(c).join() : c.name;
  draw(place);
}

onPeople(() => /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll('[data-readers]')).forEach(draw));
