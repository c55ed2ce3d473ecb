// Warns that guests from outside the team can read a conversation, both above the composer and before a guest is added.

/** @import { Conversation } from './conversations.js' */
import { button, confirm, fill, thisDialog } from '../lib/dom.js';
import { count } from '../lib/numbers.js';
import { isRoom, state } from '../lib/state.js';
import { askNow } from '../net/connection.js';
import { grant } from './namesake.js';
import { askAbout, labelOf, othersIn, personOf, titleOf } from './people.js';
import { showDetails } from './rooms.js';

/** @param {{name: string, guests: number}} c */
export const guestsIn = (c) =>
  state.me.guest ? 0 : isRoom(c) ? c.guests : othersIn(c).filter((name) => personOf(name)?.guest).length;

/** @param {HTMLElement} place @param {Conversation} c */
export function showGuests(place, c) {
  const guests = guestsIn(c);
  const text = guests ? `${count(guests, 'guest')} in this conversation` : '';
  if (place.textContent !== text) fill(place, text && button(text, showDetails, '.link'));
}

/** @param {Received.Summary} room @param {string} name */
export const guestWarning = (room, name) =>
  `${labelOf(name)} is a guest from outside your team and will be able to read ` +
  `${room.private && !room.sharedHistory ? 'all new messages in' : 'the entire history of'} ${titleOf(room)}.`;

/**
 * admit calls add to make a user a room member. It first asks for confirmation if the user is a guest or has reused the
 * name of a deleted account.
 * @param {Received.Summary} room
 * @param {string} name
 * @param {() => Promise<unknown>} add
 */
export async function admit(room, name, add) {
  const [isShown, label] = [thisDialog(), `Add to ${titleOf(room)}`];
  await askAbout([name], askNow);
  if (!personOf(name)?.guest) return grant(name, label, add);
  if (!isShown()) throw new Error(`${labelOf(name)} is a guest. Nothing was changed.`);
  return confirm(
    'Add a guest?',
    `${guestWarning(room, name)} You can remove them later in Details.`,
    'Add guest',
    () => grant(name, label, add),
    '.primary',
  );
}
