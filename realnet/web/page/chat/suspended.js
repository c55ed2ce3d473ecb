// Shows a notice above the composer if a DM recipient is suspended or hasn't claimed their imported account.

import { el, fill } from '../lib/dom.js';
import { isGroup, isRoom } from '../lib/state.js';
import { labelOf, onPeople, othersIn, personOf } from './people.js';
import { listed } from './text.js';

/**
 * sentence builds a sentence about some users. It names at most three, because a longer notice would push the composer
 * behind a phone's keyboard.
 * @param {string[]} names
 * @param {string} one
 * @param {string} many
 * @param {string} rest
 */
function sentence(names, one, many, rest) {
  const labels = names.map(labelOf);
  if (names.length > 3) labels.splice(2, Infinity, `${names.length - 2} others`);
  return names.length > 0 ? `${listed(labels)} ${names.length > 1 ? many : one} ${rest}` : '';
}

/** @param {string[]} names */
export function whoCannotRead(names) {
  const suspended = names.filter((name) => personOf(name)?.suspended);
  const unclaimed = names.filter((name) => personOf(name)?.unclaimed && !suspended.includes(name));
  return [
    sentence(suspended, 'is', 'are', 'suspended and cannot read your messages.'),
    sentence(unclaimed, 'has', 'have', 'not signed in yet. Your messages will be waiting when they do.'),
  ]
    .join(' ')
    .trim();
}

/** @param {HTMLElement} place */
function draw(place) {
  const text = whoCannotRead((place.dataset.readers ?? '').split(','));
  if (place.textContent !== text) fill(place, text && el('p', { role: 'status' }, text));
}

/**
 * showSuspended fills an element with a notice about a DM's recipients who are suspended or have never signed in, and
 * keeps it up to date.
 * @param {HTMLElement} place
 * @param {{name: string}} c
 */
export function showSuspended(place, c) {
  place.dataset.readers = isRoom(c) ? '' : isGroup(c) ? othersIn(c).join() : c.name;
  draw(place);
}

onPeople(() => /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll('[data-readers]')).forEach(draw));
