// Predicts which members of one conversation can't read a message from another. The result is only advice for the user
// who forwards it, because the servers check access when each reader fetches the message.

/** @import { Conversation } from '../../chat/conversations.js' */
import { isRoom, state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { labelOf, othersIn, personOf, titleOf } from '../../chat/people.js';
import { listed } from '../../chat/text.js';

const NAMED = 5; // the most users that a sentence names

/**
 * A description of who can read a forward. missing is how many recipients may be unable to.
 * @typedef {{text: string, missing: 'nobody' | 'some' | 'all'}} Audience
 */

/**
 * othersOf returns a conversation's members, except the user.
 * @param {Conversation} c
 */
async function othersOf(c) {
  if (!isRoom(c)) return othersIn(c).map((name) => ({ name, guest: personOf(name)?.guest }));
  const { listing } = await askNow({ listMembers: { room: { id: c.id } } });
  return listing.members.filter(({ name }) => name !== state.me.name);
}

/** @param {Conversation} from @param {Conversation} to @returns {Promise<Audience>} */
export async function audienceFor(from, to) {
  const isPublic = isRoom(from) && !from.private;
  // Everyone can read a forward from a public room into a room without guests. This case needs no query, so it also
  // works offline.
  const isOpenToAll = isPublic && isRoom(to) && !to.guests && !state.me.guest;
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
  // Servers don't report when each member joined, so only a general warning is possible.
  if (isRoom(from) && from.private && !from.sharedHistory && readers.length > 0)
    return { text: `People who joined ${titleOf(from)} after it was sent cannot read it.`, missing: 'some' };
  return { text: `${titleOf(to)} can read it.`.replace(/^#/, 'All members of #'), missing: 'nobody' };
}
