// Dialogs for cleaning up after a user who created too many rooms or added others to too many.

import { checkbox, el, field, formDialog, toast } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { isRoom } from '../../lib/state.js';
import { runNow } from '../../net/sender.js';
import { joined, loadConversations } from '../../chat/conversations.js';
import { titleOf } from '../../chat/people.js';
import { listed } from '../../chat/text.js';

/**
 * repeat runs a batched command until it has nothing left to do, and returns the totals.
 * @param {Command} command
 */
async function repeat(command) {
  const did = { rooms: 0, memberships: 0 };
  for (;;) {
    const { result } = await runNow(command);
    if (!result?.seq && !result?.discarded) break;
    did.rooms += result.seq;
    did.memberships += result.discarded;
  }
  await loadConversations();
  return did;
}

/** @param {string} typed */
const bare = (typed) => typed.normalize('NFKC').trim().replace(/^@/, '');

export function leaveRooms() {
  const alone = joined().filter((c) => c.private && isRoom(c) && c.members === 1);
  const fields = [
    el(
      'p.hint',
      'You will stay in rooms where you have posted, and in group DMs. ' +
        'To rejoin a private room you need a new invitation, which may not restore its history.',
    ),
    alone.length > 0 &&
      el(
        'p',
        el('b', `You are the last member of ${listed(alone.map(titleOf))}.`),
        ' If you leave such a room, no one will be able to read it.',
      ),
    field('Added by', 'name', { maxLength: 33, required: false }, 'Leave this empty to leave your archived rooms.'),
  ];
  formDialog('Leave multiple rooms', fields, 'Leave', async ({ name }) => {
    const did = await repeat({ leaveRooms: { invitedBy: bare(name) } });
    toast(`You left ${count(did.memberships, 'room')}.`);
  });
}

export function cleanRooms() {
  const fields = [
    el(
      'p.hint',
      'People who were added by this account and never posted will be removed. ',
      'Private rooms keep their members, and group DMs stay open. For a colleague who is leaving, use Offboard under Accounts.',
    ),
    // The creator's name is required, because the command would select a different set of rooms without it.
    field(
      'Created by',
      'name',
      { maxLength: 33, pattern: '\\s*@?[^@\\s]+\\s*' },
      'You can also enter a deleted account.',
    ),
    checkbox(
      'This is spam: also close group DMs and remove people from private rooms. They lose the history permanently',
      'spam',
    ),
  ];
  formDialog('Archive all rooms created by an account', fields, 'Archive', async ({ name, spam }) => {
    const did = await repeat({ cleanRooms: { name: bare(name), ...(spam ? { spam: true } : {}) } });
    toast(`Archived ${count(did.rooms, 'room')}.`);
  });
}
