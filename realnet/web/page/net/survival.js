// Checks whether a stored position is still part of the cluster's history after a restore or a rollback.

/** @import { Refusal } from './refusals.js' */
import { state } from '../lib/state.js';
import { ask } from './connection.js';

/**
 * Caches the results of hasSurvived. They never become stale, because a restore or rollback reloads the app.
 * @type {Map<string, Promise<boolean>>}
 */
const survivors = new Map();

/** @param {Anchor} at */
export const survivalQuery = ({ epoch, index, check }) =>
  /** @type {{whoami: {}}} */ ({ whoami: {}, epoch, anchor: index, check });

/**
 * hasSurvived reports whether the cluster still has its log up to a position. If not, IDs and sequence numbers from
 * that time may now refer to other conversations and messages.
 * @param {Anchor} at
 */
export async function hasSurvived(at) {
  if (!Outbox.survived(at, state.hello)) return false;
  if (at.epoch !== state.hello.epoch) at = Outbox.anchorIn(state.hello.epoch, at);
  const key = JSON.stringify(at);
  const answer =
    survivors.get(key) ??
    ask(survivalQuery(at)).then(
      () => true,
      (/** @type {Refusal} */ error) => {
        if (error.code === 'E_OTHER_HISTORY') return false;
        survivors.delete(key);
        throw error;
      },
    );
  survivors.set(key, answer);
  return answer;
}
