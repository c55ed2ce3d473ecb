// Who, of the people in one conversation, cannot read a message of another. The servers decide that when each reader
// asks. This is only a forecast, for the person who forwards.

/** @import { Conversation } from '../../chat/conversations.js' */
import { isRoom, state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { labelOf, othersIn, personOf, titleOf } from '../../chat/people.js';
import { listed } from '../../chat/text.js';

const NAMED = 5; // people in a sentence

/** @typedef {{text: string, missing: 'nobody' | 'some' | 'all'}} Audience missing: who may be unable to read it */

/** othersOf lists those in a conversation, without the user. @param {Conversation} c */
async function othersOf(c) {
  if (!isRoom(c)) return othersIn(c).map((name) => ({ name, guest: personOf(name)?.guest }));
  const { listing } = await askNow({ listMembers: { room: { id: c.id } } });
  return listing.members.filter(({ name }) => name !== state.me.name);
}

/** @param {Conversation} from @param {Conversation} to @returns {Promise<Audience>} */
export async function audienceFor(from, to) {
  const isPublic = isRoom(from) && !from.private;
  const isOpenToAll = isPublic && isRoom(to) && !to.guests && !state.me.guest; // that holds without a connection too
  const readers = (isOpenToAll ? [] : await othersOf(to)).filter(({ guest }) => guest || !isPublic);
  const members = new Set(readers.length > 0 ? (await othersOf(from)).map(({ name }) => name) : []);
  const outside = readers.filter(({ name }) => !members.has(name)).map(({ name }) => labelOf(name));
  const isAll = outside.length >= (isRoom(to) ? to.members - 1 : othersIn(to).length);
  if (outside.length > NAMED) outside.splice(NAMED - 1, Infinity, `${outside.length - NAMED + 1} others`);
  const why = isPublic
    ? 'guests can only see their own rooms'
    : `${isRoom(from) ? titleOf(from) : 'its conversation'} is private`;
  if (outside.length > 0)
    return { text: `${listed(outside)} cannot read it, because ${why}.`, missing: isAll ? 'all' : 'some' };
  // no server tells since when a member can read
  if (isRoom(from) && from.private && !from.sharedHistory && readers.length > 0)
    return { text: `People who joined ${titleOf(from)} after it was sent cannot read it.`, missing: 'some' };
  return { text: `${titleOf(to)} can read it.`.replace(/^#/, 'All members of #'), missing: 'nobody' };
}
