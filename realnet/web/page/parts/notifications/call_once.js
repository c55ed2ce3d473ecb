// Sends a call that must not be repeated, such as the request for a test notification.

import { sleep } from '../../lib/state.js';
import { call } from '../../net/connection.js';
import { awaitFailover, isLoss, newPatience } from '../../net/outage.js';
import { Refusal } from '../../net/refusals.js';

/**
 * callOnce sends a call that has side effects but no sequence number, so that servers can't deduplicate it. It retries
 * on the next server only if the call was definitely not executed.
 * @param {Sent.Call} fields
 */
export async function callOnce(fields) {
  const goOn = newPatience();
  for (;;) {
    await awaitFailover();
    const reply = await call(fields);
    if (!isLoss(reply.code)) return reply;
    if (reply.class === 'CLASS_UNKNOWN') throw new Refusal('E_UNKNOWN');
    if (!goOn(reply.code)) return reply;
    await sleep(250);
  }
}
