// A room's name in the list. One that is too long loses its end, unless only that tells it from another room's.

import { RIGHT_TO_LEFT, el } from '../lib/dom.js';
import { joined } from './conversations.js';

const IN_SIGHT = 18; // characters, in a row with a count

/** tellingEnd is the last part of such a name, from its hyphen on. It is empty for all others. @param {string} name */
export function tellingEnd(name) {
  const end = name.slice(IN_SIGHT - 1).match(/[-_.][^-_.]{1,11}$/)?.[0];
  const hasTwin = end && joined().some((c) => c.name !== name && c.name.startsWith(name.slice(0, IN_SIGHT)));
  return hasTwin && !RIGHT_TO_LEFT.test(name) ? end : '';
}

/** @param {string} name with its # @param {string} end that must stay in sight */
export const renderRoomName = (name, end) =>
  end ? el('bdi.name.halves', el('span', name.slice(1, -end.length)), el('span', end)) : el('bdi.name', name.slice(1));
