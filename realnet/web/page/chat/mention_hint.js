// A mention reaches only the members of a room. The hint tells the writer who was not reached, and offers to add them.
// It also asks before a text mentions all members of a large room.

/** @import { Conversation } from './conversations.js' */
import { button, confirm, el, fill, theDialog, toast } from '../lib/dom.js';
import { hasBroadcasts, isRoom, remember, remembered, state } from '../lib/state.js';
import { ask } from '../net/connection.js';
import { NO_CONVERSATION, isWritable } from './conversations.js';
import { broadcastIn, mentionedNames } from './markup.js';
import { grant } from './namesake.js';
import { labelOf, titleOf } from './people.js';
import { changeRoom } from './rooms.js';
import { isBroadcast, listed } from './text.js';

const MAX_NAMES = 10; // of one text; each costs a query
const SMALL_ROOM = 20; // members

/** @param {Conversation} room @param {string[]} names */
async function notMembers(room, names) {
  const reply = await ask({ listMembers: { room: { id: room.id } } }).catch(() => null); // the room may be gone
  return reply ? names.filter((name) => !reply.listing.members.some((m) => m.name.toLowerCase() === name.toLowerCase())) : [];
}

/** @param {Conversation} room @returns {string[]} */
const absentFrom = (room) => remembered(`absent ${room.name}`).split(' ').filter(Boolean);

export class MentionHint {
  element = el('div.absent', { role: 'status' });
  #room = NO_CONVERSATION;

  /** @param {Conversation} c the conversation that is open, or a later summary of it */
  show(c) {
    const was = this.#room;
    this.#room = c;
    if (c.id === was.id && c.members === was.members && isWritable(c) === isWritable(was)) return;
    this.#render();
    const names = absentFrom(c);
    if (names.length > 0) notMembers(c, names).then((still) => this.#drop(c, names.filter((name) => !still.includes(name))));
  }

  /** mayPost says whether the user wants a text sent to c. @param {Conversation} c @param {string} text @returns {Promise<boolean>} */
  async mayPost(c, text) {
    const name = c.members > SMALL_ROOM && hasBroadcasts() && broadcastIn(text);
    if (!name) return true;
    const others = (c.members - 1).toLocaleString();
    const reach = name === 'here' ? `those of the ${others} other members of ${titleOf(c)} who are online` : `all ${others} other members of ${titleOf(c)}`;
    return new Promise((answer) => {
      confirm(`Send with @${name}?`, `It notifies ${reach}.`, 'Send', () => answer(true), '.primary');
      theDialog().addEventListener('close', () => answer(false), { once: true });
    });
  }

  /** check looks at a text that the user has sent to c. @param {Conversation} c @param {string} text */
  async check(c, text) {
    const names = isRoom(c) ? mentionedNames(text).filter((name) => name !== state.me.name.toLowerCase() && !isBroadcast(name)) : [];
    if (names.length === 0) return;
    const absent = [];
    const unknown = [];
    for (const name of (await notMembers(c, names)).slice(0, MAX_NAMES)) {
      const account = (await ask({ list: { prefix: name, limit: 1 } })).page.names.find((o) => o.toLowerCase() === name);
      if (account) absent.push(account);
      else unknown.push(`@${name}`);
    }
    if (unknown.length > 0) toast(`${listed(unknown)} reached nobody: no account has that name.`);
    this.#set(c, [...new Set([...absentFrom(c), ...absent])].slice(-MAX_NAMES));
  }

  /** @param {Conversation} room @param {string[]} names */
  #set(room, names) {
    if (names.join() === absentFrom(room).join()) return;
    remember(`absent ${room.name}`, names.join(' '));
    this.#render();
  }

  /** @param {Conversation} room @param {string[]} names */
  #drop(room, names) {
    this.#set(room, absentFrom(room).filter((name) => !names.includes(name)));
  }

  /** @param {Conversation} room @param {string} user */
  async #add(room, user) {
    await changeRoom('INVITE', room, { user });
    this.#drop(room, [user]);
    toast(`${labelOf(user)} is in ${room.name}. ${room.private && !room.sharedHistory ? 'New members do not see earlier messages: write it again.' : `To notify them, mention @${user} again.`}`);
  }

  #render() {
    const room = this.#room;
    const names = isWritable(room) ? absentFrom(room) : [];
    const addable = state.me.guest ? [] : names;
    const labels = listed(names.map(labelOf));
    fill(this.element, names.length > 0 && [
      el('p', `${labels} ${names.length === 1 ? 'is' : 'are'} not here.`, addable.length > 0 && ` Add ${names.length === 1 ? labels : 'them'}?`,
        el('small', `People who are not in ${room.name} are not told of a mention.`)),
      el('div.buttons', addable.map((name) => button(`Add ${labelOf(name)}`, () => grant(name, `Add to ${room.name}`, () => this.#add(room, name)))),
        button('Dismiss', () => this.#set(room, []), '.quiet')),
    ]);
  }
}
