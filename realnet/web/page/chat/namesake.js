// A "namesake" is a new account that reuses the name of a deleted one. The app warns the user before a namesake
// receives a message or any access.

/** @import { Conversation } from './conversations.js' */
import { confirm, el, fill, thisDialog } from '../lib/dom.js';
import { isRoom, state } from '../lib/state.js';
import { ask, askNow } from '../net/connection.js';
import { Refusal } from '../net/refusals.js';
import { watchCancel } from '../net/sender.js';
import { othersIn } from './people.js';
import { day } from './text.js';

/**
 * lookUpAccount returns the ID of the account with a name. warning is empty unless the user may mistake that account
 * for a deleted one.
 * @param {string} name
 */
export async function lookUpAccount(name, query = askNow) {
  const { thread: t } = await query({ history: { with: name, after: Number.MAX_SAFE_INTEGER, limit: 1 } });
  return {
    uid: t.memberA === state.me.uid ? t.memberB : t.memberA,
    warning: t.namesake
      ? `${name} is a new account. A previous account with that name was deleted on ${day(t.namesake)}.`
      : '',
  };
}

/**
 * checkSame throws if a name now belongs to a different account, or if the user cancels before the response arrives.
 * @param {string} name
 * @param {number} uid
 */
export async function checkSame(name, uid) {
  const checkCancel = watchCancel();
  if ((await lookUpAccount(name)).uid !== uid) throw new Refusal('E_RECREATED');
  checkCancel();
}

/**
 * grant runs an action that gives the named account access or rights. If the account is a namesake, it asks for
 * confirmation first.
 * @param {string} name
 * @param {string} label the label of the confirmation button
 * @param {() => Promise<unknown>} action
 */
export async function grant(name, label, action) {
  const isShown = thisDialog();
  const checkCancel = watchCancel();
  const meant = await lookUpAccount(name);
  checkCancel();
  if (!meant.warning) return action();
  if (!isShown()) throw new Error(`${meant.warning} Nothing was changed.`);
  return confirm(`Do you mean this ${name}?`, meant.warning, label, async () => {
    await checkSame(name, meant.uid); // the dialog may have been open for a long time
    await action();
  });
}

/**
 * showNamesake fills an element with a warning if a DM's recipient has reused the name of a deleted account. The
 * recipient can't change afterwards, because a message carries the recipient's ID. For a group DM that doesn't exist
 * yet, each member is checked.
 * @param {HTMLElement} place
 * @param {Conversation} c
 */
export async function showNamesake(place, c) {
  const shown = (place.dataset.partner = `${c.partner} ${c.group && !c.id ? c.name : ''}`);
  fill(place);
  const names = c.group && !c.id ? othersIn(c) : isRoom(c) || !c.partner ? [] : [c.name];
  // The lookup fails if the account was deleted.
  const found = await Promise.all(names.map((name) => lookUpAccount(name, ask).catch(() => undefined)));
  if (place.dataset.partner === shown)
    fill(
      place,
      found.map((f) => f?.warning && (c.group || f.uid === c.partner) && el('p', { role: 'alert' }, f.warning)),
    );
}
