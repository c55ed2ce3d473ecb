// Distinguishes a failover from an outage. During a failover, the user's requests wait for the next server. In an
// outage they fail immediately, with an error that says whether no servers or too few servers are responding.

import { sleep, state } from '../lib/state.js';
import { Refusal } from './refusals.js';

// FAILOVER_MS is the time allowed for a leader election and for a proxy to switch servers. A search that fails after
// this time indicates an outage.
export const FAILOVER_MS = 5000;
// The longest that any request waits, even if searches keep finding servers that then fail.
const LONGEST_MS = 30000;
const OVERLOAD_MS = 3000; // how long a query is retried while the server is overloaded

let lostAt = performance.now(); // when the connection was lost, or the app started
let verdict = '';

// failoverBegins records that the connection to the server has just been lost, which starts the time allowed for a
// failover.
export function failoverBegins() {
  lostAt = performance.now();
  verdict = '';
}

// outageBegins declares an outage immediately, when there is no server to wait for.
export function outageBegins() {
  verdict = 'E_OFFLINE';
}

/**
 * searchEnded records the result of the latest search for a server.
 * @param {{ready: boolean} | null} found
 */
export function searchEnded(found) {
  if (found?.ready) verdict = '';
  else if (performance.now() - lostAt >= FAILOVER_MS) verdict = found ? 'E_UNAVAILABLE' : 'E_OFFLINE';
  else if (!found && !navigator.onLine) outageBegins();
}

// outage returns the error code of the current outage. It returns an empty string while online and during a failover.
export const outage = () =>
  state.online ? '' : verdict || (performance.now() - lostAt < LONGEST_MS ? '' : 'E_OFFLINE');

// awaitFailover waits until the app is online, and throws a Refusal in an outage. check can cancel the wait by
// throwing.
export async function awaitFailover(check = () => {}) {
  while (!state.online) {
    if (outage()) throw new Refusal(outage());
    await sleep(100);
    check();
  }
}

/**
 * isLoss reports whether an error code means that this server is unavailable, so that another one may succeed.
 * @param {string} code
 */
export const isLoss = (code) => ['E_OFFLINE', 'E_UNAVAILABLE', 'E_NOT_LEADER'].includes(code);

/** @param {string} code */
export const isOverload = (code) => code === 'E_BUSY' || code === 'E_RATE';

// newPatience returns the retry policy for one user request: a function that reports whether to retry after an error
// code.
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
