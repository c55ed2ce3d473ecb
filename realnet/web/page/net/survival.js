// Checks whether a stored position is still part of the cluster's history after a restore or a rollback.

/** @import { Refusal } from './refusals.js' */
import { state } from '../lib/state.js';
import { ask } from './connection.js';

/**
 * @type {Map<string, Promise<boolean>>} the answers of hasSurvived.
 *   They stay true to the end, as a restore or a rollback loads the page anew
 */
const survivors = new Map();

/** @param {Anchor} at */
export const survivalQuery = ({ epoch, index, check }) =>
  /** @type {{whoami: {}}} */ ({ whoami: {}, epoch, anchor: index, check });

/**
 * hasSurvived says whether the cluster still has its log up to a position.
 * If not, the ids and numbers that the page knew there may have gone to other conversations and messages.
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
