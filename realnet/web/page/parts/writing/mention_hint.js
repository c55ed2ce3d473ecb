// A mention notifies only a room's members. This module lists the mentioned users who aren't members above the composer,
// and offers to add them. mention_check.js finds them.

/** @import { Conversation } from '../../chat/conversations.js' */
import { button, el, fill, toast } from '../../lib/dom.js';
import { isRoom, on, remember, remembered, state } from '../../lib/state.js';
import { ask } from '../../net/connection.js';
import { NO_CONVERSATION, isWritable } from '../../chat/conversations.js';
import { admit } from '../../chat/guests.js';
import { labelOf } from '../../chat/people.js';
import { changeRoom } from '../../chat/rooms.js';
import { listed } from '../../chat/text.js';

/** @param {Conversation} room @param {string[]} names */
export async function notMembers(room, names) {
  if (!isRoom(room)) return names.filter((name) => !room.name.toLowerCase().split(',').includes(name));
  const reply = await ask({ listMembers: { room: { id: room.id } } }).catch(() => null); // fails if the room is gone
  return reply
    ? names.filter((name) => !reply.listing.members.some((m) => m.name.toLowerCase() === name.toLowerCase()))
    : [];
}

/** @param {Conversation} room @returns {string[]} */
export const absentFrom = (room) => remembered(`absent ${room.name}`).split(' ').filter(Boolean);

/** @param {Conversation} room @param {string[]} names */
export const setAbsent = (room, names) => remember(`absent ${room.name}`, names.join(' '));

export class MentionHint {
  element = el('div.absent', { role: 'status' });
  #room = NO_CONVERSATION;
  #root = 0;

  constructor() {
    // The conversation's composer also shows the hint for a thread that isn't open.
    on('unreached', (root) => (root === this.#root || (!this.#root && root !== state.thread)) && this.render());
  }

  /**
   * @param {Conversation} c the composer's conversation, or an updated summary of it
   * @param {number} root
   */
  show(c, root) {
    this.#root = root;
    const was = this.#room;
    this.#room = c;
    if (c.id === was.id && c.members === was.members && isWritable(c) === isWritable(was)) return;
    this.render();
    const names = absentFrom(c);
    if (names.length > 0)
      notMembers(c, names).then((still) =>
        this.#drop(
          c,
          names.filter((name) => !still.includes(name)),
        ),
      );
  }

  /** @param {Conversation} room @param {string[]} names */
  #set(room, names) {
    if (names.join() === absentFrom(room).join()) return;
    setAbsent(room, names);
    this.render();
  }

  /** @param {Conversation} room @param {string[]} names */
  #drop(room, names) {
    this.#set(
      room,
      absentFrom(room).filter((name) => !names.includes(name)),
    );
  }

  /** @param {Conversation} room @param {string} user */
  async #add(room, user) {
    await changeRoom('INVITE', room, { user });
    this.#drop(room, [user]);
    toast(
      `${labelOf(user)} was added to ${room.name}. ${room.private && !room.sharedHistory ? 'New members cannot see earlier messages, so send yours again.' : `To notify them, mention @${user} again.`}`,
    );
  }

  render() {
    const room = this.#room;
    const names = isWritable(room) ? absentFrom(room) : [];
    const addable = state.me.guest ? [] : names;
    const labels = listed(names.map(labelOf));
    fill(
      this.element,
      names.length > 0 && [
        el(
          'p',
          `${labels} ${names.length === 1 ? 'is' : 'are'} not in this room.`,
          addable.length > 0 && ` Add ${names.length === 1 ? labels : 'them'}?`,
          el('small', `Mentions do not notify people who are not in ${room.name}.`),
        ),
        el(
          'div.buttons',
          addable.map((name) => button(`Add ${labelOf(name)}`, () => admit(room, name, () => this.#add(room, name)))),
          button('Dismiss', () => this.#set(room, []), '.quiet'),
        ),
      ],
    );
  }
}
