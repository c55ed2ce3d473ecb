// Sends a click or a slash command to a bot. The servers reject one that is more than a minute old, so one that waits in
// the outbox never runs late.

/** @import { Refusal } from '../../net/refusals.js' */
import { addRefusals } from '../../net/refusals.js';
import { runNow } from '../../net/sender.js';

// An interaction that is rejected as expired sooner than this was dated by a wrong clock.
const FRESH_MS = 30000;

addRefusals({
  E_BOT_UNAVAILABLE: 'This bot is not available. It may be paused, suspended or no longer in this room.',
  E_INTERACTION_EXPIRED:
    'It did not reach the servers within a minute and was dropped. Try again if you still need it.',
  E_MESSAGE_CHANGED: 'The message has changed. Read it again before you click.',
  E_NO_SUCH_BUTTON: 'That button no longer exists.',
  E_NO_SUCH_COMMAND: 'That command no longer exists.',
  E_TOO_MANY_INTERACTIONS: 'You have sent too many clicks and commands. Try again in a minute.',
});

/**
 * interact sends an interaction and returns its result. It throws an error that says whether it was sent.
 * @param {Sent.Interact} fields
 * @param {About} about
 */
export async function interact(fields, about) {
  const [date, start] = [Date.now(), performance.now()];
  const send = (/** @type {number} */ at) => runNow({ interact: { ...fields, date: at } }, null, about);
  const { result } = await send(date)
    .catch((/** @type {Refusal} */ error) => {
      // The monotonic clock can stop while the device sleeps, and the other one can be set back.
      const age = Math.ceil(Math.max(Date.now() - date, performance.now() - start));
      if (error.code !== 'E_INTERACTION_EXPIRED' || age > FRESH_MS) throw error;
      return send(error.date - age);
    })
    .catch((/** @type {Refusal} */ error) => {
      throw error.code === 'E_UNKNOWN' ? error : new Error(`Not sent. ${error.message}`);
    });
  return /** @type {Received.Result} */ (result);
}
