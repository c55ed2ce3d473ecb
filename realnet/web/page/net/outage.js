// Tells a failover from an outage. During a failover, whatever the user asks for waits for the next server.
// In an outage it fails at once, and says whether no server answers, or too few.

import { sleep, state } from '../lib/state.js';
import { Refusal } from './refusals.js';

// So long servers may take to elect a leader, and a proxy to choose another server.
// A search that fails later shows an outage.
export const FAILOVER_MS = 5000;
const LONGEST_MS = 30000; // nothing waits longer, even if searches find servers that then fail
const OVERLOAD_MS = 3000; // so long a question is repeated at a server that is busy

let lostAt = performance.now(); // when the feed ended, or the page began
let verdict = '';

// failoverBegins is for a page whose feed has just ended.
export function failoverBegins() {
  lostAt = performance.now();
  verdict = '';
}

// outageBegins is for a page that has no server to wait for.
export function outageBegins() {
  verdict = 'E_OFFLINE';
}

/** searchEnded takes the last search for a server. @param {{ready: boolean} | null} found */
export function searchEnded(found) {
  if (found?.ready) verdict = '';
  else if (performance.now() - lostAt >= FAILOVER_MS) verdict = found ? 'E_UNAVAILABLE' : 'E_OFFLINE';
  else if (!found && !navigator.onLine) outageBegins();
}

// outage gives the code that explains it. It is empty while the page is online, and during a failover.
export const outage = () =>
  state.online ? '' : verdict || (performance.now() - lostAt < LONGEST_MS ? '' : 'E_OFFLINE');

// awaitFailover returns when the page is online. In an outage it throws a Refusal. check may end the wait by throwing.
export async function awaitFailover(check = () => {}) {
  while (!state.online) {
    if (outage()) throw new Refusal(outage());
    await sleep(100);
    check();
  }
}

/** isLoss says that a server has failed, and another may answer. @param {string} code */
export const isLoss = (code) => ['E_OFFLINE', 'E_UNAVAILABLE', 'E_NOT_LEADER'].includes(code);

/** @param {string} code */
export const isOverload = (code) => code === 'E_BUSY' || code === 'E_RATE';

// newPatience is for one question of the user. Its result says whether to ask again after a refusal.
export function newPatience() {
  const askedAt = performance.now();
  let busyAt = Infinity;
  return (/** @type {string} */ code) => {
    const now = performance.now();
    if (!isOverload(code)) return isLoss(code) && !outage() && now < askedAt + LONGEST_MS;
    busyAt = Math.min(busyAt, now);
    return now < busyAt + OVERLOAD_MS;
  };
}
