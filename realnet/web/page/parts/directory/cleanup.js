// Dialogs that clean up after somebody who made too many rooms or invitations.

import { supports } from '../../lib/capabilities.js';
import { checkbox, el, field, formDialog, toast } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { runNow } from '../../net/sender.js';
import { loadConversations } from '../../chat/conversations.js';

/**
 * repeat gives a command until it has nothing left to do, and adds up what it did.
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
  const fields = [
    el(
      'p.hint',
      `You stay in the rooms in which you have written${supports('cleanupKeepsPrivateRooms') ? ', and in groups' : ''}. ` +
        'To get back into a private room you need a new invitation, which may not bring its history back.',
    ),
    field('Added by', 'name', { maxLength: 33, required: false }, 'Without a name, you leave the archived rooms.'),
  ];
  formDialog('Leave many rooms', fields, 'Leave', async ({ name }) => {
    const did = await repeat({ leaveRooms: { invitedBy: bare(name) } });
    toast(`You have left ${count(did.memberships, 'room')}.`);
  });
}

export function cleanRooms() {
  const fields = [
    el(
      'p.hint',
      'People whom the account has added, and who have written nothing there, are taken out. ',
      supports('cleanupKeepsPrivateRooms')
        ? 'Private rooms keep their members, and groups stay open. For a colleague who leaves, use Offboard under Accounts.'
        : 'This cannot be undone.',
    ),
    // no name would mean other rooms
    field('Created by', 'name', { maxLength: 33, pattern: '\\s*@?[^@\\s]+\\s*' }, 'The account may be deleted.'),
    supports('cleanupKeepsPrivateRooms') &&
      checkbox(
        'It is spam: also close groups, and take people out of private rooms. They lose the history for good',
        'spam',
      ),
  ];
  formDialog('Archive all rooms of an account', fields, 'Archive', async ({ name, spam }) => {
    const did = await repeat({ cleanRooms: { name: bare(name), ...(spam ? { spam: true } : {}) } });
    toast(`Archived ${count(did.rooms, 'room')}.`);
  });
}
