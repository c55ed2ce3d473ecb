// A conversation with somebody who is suspended says so above the text field.

import { el, fill } from '../lib/dom.js';
import { isGroup, isRoom } from '../lib/state.js';
import { labelOf, onPeople, othersIn, personOf } from './people.js';

/** @param {HTMLElement} place */
function draw(place) {
  const names = (place.dataset.readers ?? '').split(',').filter((name) => personOf(name)?.suspended).map(labelOf);
  const text = names.length > 0 ? `${names.join(', ')} ${names.length > 1 ? 'are' : 'is'} suspended, and cannot read what you write here.` : '';
  if (place.textContent !== text) fill(place, text && el('p', { role: 'status' }, text));
}

/** showSuspended keeps a place up to date. @param {HTMLElement} place @param {{name: string}} c */
export function showSuspended(place, c) {
  place.dataset.readers = isRoom(c) ? '' : isGroup(c) ? othersIn(c).join() : c.name;
  draw(place);
}

onPeople(() => /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll('[data-readers]')).forEach(draw));
