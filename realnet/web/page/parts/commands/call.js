// Starts a call. Unlike other messages, a call must not wait in the outbox, because it would ring long after the caller
// has given up.

/** @import { Conversation } from '../../chat/conversations.js' */
import { toast } from '../../lib/dom.js';
import { isRoom } from '../../lib/state.js';
import { outage } from '../../net/outage.js';
import { explain } from '../../net/refusals.js';
import { outcomeOf, post, withdraw } from '../../net/sender.js';
import { callLinkIn, newCall } from '../../chat/calls.js';
import { titleOf } from '../../chat/people.js';
import { offerChoice } from '../../chat/questions.js';
import { messageTo } from './post.js';

// How long a call may wait for a server. That is enough for a failover.
const DEADLINE_MS = 10000;

function requireConnection() {
  if (outage()) throw new Error('You cannot start a call while offline. Try again when you reconnect.');
}

/** @param {Conversation} c @param {number} root */
const confirmCall = (c, root) =>
  offerChoice(
    isRoom(c) ? `Start a call in ${titleOf(c)}?` : 'Start a call with this group?',
    `This posts a meeting link ${root ? 'in the thread' : 'for everyone in the conversation'} and opens the call in a new tab.`,
    'Start call',
  );

/**
 * startCall posts a new meeting link and opens it. It asks first unless the conversation is a one-to-one DM.
 * @param {Conversation} c
 * @param {number} root the thread to post the link in, or 0
 * @param {Sent.Placement} [placement]
 */
export async function startCall(c, root = 0, placement = undefined) {
  requireConnection();
  if ((isRoom(c) || c.group) && !(await confirmCall(c, root))) return;
  requireConnection();
  const body = newCall();
  const id = crypto.randomUUID();
  // Open the call before waiting for anything, because browsers allow a new tab only shortly after a click or key
  // press.
  open(callLinkIn(body), '_blank', 'noopener,noreferrer');
  const deadline = setTimeout(async () => {
    await withdraw(id);
    toast('The call was cancelled because no server responded in time. Try again when you reconnect.');
  }, DEADLINE_MS);
  outcomeOf(id).then(async (code) => {
    clearTimeout(deadline);
    if (!code || code === 'E_CANCELLED') return;
    await withdraw(id); // don't offer to resend it later
    toast(`The call could not be started. ${explain(code)}`);
  });
  // Only the tab that queued a secret command sends it, so the call is cancelled if this tab closes first.
  await post({ ...messageTo(c, root, body, placement), secret: true }, id);
}
