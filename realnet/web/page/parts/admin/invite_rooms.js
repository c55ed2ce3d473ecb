// The field of the invite forms that chooses the rooms that the invited people join.

import { checkbox, el, inputOf } from '../../lib/dom.js';
import { isRoom } from '../../lib/state.js';
import { joined } from '../../chat/conversations.js';

const MAX_ROOMS = 20; // chat.MaxInviteRooms

/**
 * roomsField lists the user's rooms. The form value "rooms" contains the chosen names, separated by commas.
 * @param {HTMLElement} roles the radio buttons that choose the role of the invited people
 */
export function roomsField(roles) {
  const rooms = joined()
    .filter((c) => isRoom(c) && !c.archived && c.name !== '#parley')
    .sort((a, b) => a.name.localeCompare(b.name));
  if (rooms.length === 0) return '';
  const chosen = el('input', { type: 'hidden', name: 'rooms' });
  const list = el(
    'div.invite-rooms',
    rooms.map((c) => checkbox(c.private ? `${c.name} (private)` : c.name, '', { value: c.name })),
  );
  list.onchange = () => {
    const boxes = [...list.querySelectorAll('input')];
    const names = boxes.filter((box) => box.checked).map((box) => box.value);
    chosen.value = names.join();
    for (const box of boxes) box.disabled = !box.checked && names.length >= MAX_ROOMS;
  };
  const aboutGuests = el(
    'span',
    { hidden: true },
    ' A guest can always write to you, and you are told when they sign up.',
  );
  roles.onchange = (event) => {
    aboutGuests.hidden = inputOf(event).value !== 'guest';
  };
  const hint = `Choose up to ${MAX_ROOMS} of your rooms.`;
  return el('fieldset', el('legend', 'Add them to rooms'), list, chosen, el('small', hint, aboutGuests));
}
