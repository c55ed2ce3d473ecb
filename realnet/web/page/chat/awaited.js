// Opening a conversation can take a round trip to the server, and can fail. Text that is typed in the meantime must not
// reach the previous conversation. The composer therefore switches to an "awaited" conversation, a placeholder that
// keeps a draft but can't be sent to. Its draft is stored under the URL fragment until that has been resolved.

/** @import { Conversation } from './conversations.js' */
import { theDialog } from '../lib/dom.js';
import { NO_CONVERSATION } from './conversations.js';

const STILL_OPENING = 'This conversation is still opening.';

/** @param {string} name */
export function decoded(name) {
  try {
    return decodeURIComponent(name);
  } catch {
    return name; // matches no conversation, so the user sees an error
  }
}

/**
 * awaitedAt returns the placeholder for the conversation that a URL fragment refers to.
 * @param {string} hash
 * @param {string} [why] the reason why nothing can be sent yet
 * @returns {Conversation}
 */
export function awaitedAt(hash, why = STILL_OPENING) {
  const address = decoded(hash);
  return { ...NO_CONVERSATION, name: address.match(/^#\/to\/(.+)/)?.[1] ?? '#', awaited: { address, why } };
}

/**
 * isWriting reports whether an event may add to a draft or send it.
 * @param {Event} event
 */
function isWriting(event) {
  const { target, type } = event;
  if (theDialog().open || !(target instanceof Element)) return false;
  if (target.closest('.composer')) return true;
  if (target.closest('input, textarea')) return false;
  return event instanceof KeyboardEvent ? /^\S$/u.test(event.key) : type !== 'click';
}

/**
 * beforeWriting calls a listener before any composer handles input.
 * @param {() => unknown} listener
 */
export function beforeWriting(listener) {
  for (const type of ['keydown', 'beforeinput', 'paste', 'drop', 'click'])
    addEventListener(type, (event) => void (isWriting(event) && listener()), true);
}
