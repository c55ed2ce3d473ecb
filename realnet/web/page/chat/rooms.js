// Sends room commands and opens the conversation dialogs, which are loaded on demand from parts/directory/rooms.js.

import { state } from '../lib/state.js';
import { runNow } from '../net/sender.js';
import { showFromDirectory, titleOf } from './people.js';

/** @template T @typedef {T extends `ROOM_OP_${infer Op}` ? Op : never} WithoutPrefix */
/** @typedef {WithoutPrefix<Sent.RoomOp>} Op */

/** @param {Op} op @param {Sent.Where} room @param {Sent.ChangeRoom} [fields] */
export function changeRoom(op, { id, name }, fields) {
  return runNow({ changeRoom: { op: `ROOM_OP_${op}`, room: id ? { id } : { name }, ...fields } });
}

export const browseRooms = () => showFromDirectory('Rooms', (loaded) => loaded.browseRooms());

export const choosePerson = () => showFromDirectory('New message', (loaded) => loaded.chooseRecipients());

export function showDetails() {
  const c = state.open;
  return c && showFromDirectory(titleOf(c), (loaded) => loaded.showDetails(c));
}
