// A deleted account's name can be taken by a stranger. The page says so before such a namesake gets anything.

/** @import { Conversation } from './conversations.js' */
import { confirm, el, fill, thisDialog } from '../lib/dom.js';
import { isRoom, state } from '../lib/state.js';
import { ask, askNow } from '../net/connection.js';
import { Refusal } from '../net/refusals.js';
import { watchCancel } from '../net/sender.js';
import { othersIn } from './people.js';
import { day } from './text.js';

/**
 * lookUpAccount asks who has a name. warning is empty unless the user may mistake that account for a deleted one.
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
 * checkSame throws if a name has gone to another account, or if the user cancels before the answer.
 * @param {string} name @param {number} uid
 */
export async function checkSame(name, uid) {
  const checkCancel = watchCancel();
  if ((await lookUpAccount(name)).uid !== uid) throw new Refusal('E_RECREATED');
  checkCancel();
}

/**
 * grant gives the account with a name access or rights. If it is a namesake, the user is asked first.
 * @param {string} name @param {string} label of the button that agrees @param {() => Promise<unknown>} action
 */
export async function grant(name, label, action) {
  const isShown = thisDialog();
  const checkCancel = watchCancel();
  const meant = await lookUpAccount(name);
  checkCancel();
  if (!meant.warning) return action();
  if (!isShown()) throw new Error(`${meant.warning} Nothing was changed.`);
  return confirm(`Do you mean this ${name}?`, meant.warning, label, async () => {
    await checkSame(name, meant.uid); // the question may have stood for long
    await action();
  });
}

/**
 * showNamesake puts a warning into a place if c is with a namesake.
 * A message names its recipient's uid, so that cannot change meanwhile.
 * A group that does not exist yet is checked for each of its people.
 * @param {HTMLElement} place
 * @param {Conversation} c
 */
export async function showNamesake(place, c) {
  const shown = (place.dataset.partner = `${c.partner} ${c.group && !c.id ? c.name : ''}`);
  fill(place);
  const names = c.group && !c.id ? othersIn(c) : isRoom(c) || !c.partner ? [] : [c.name];
  // A look-up fails if the account is deleted.
  const found = await Promise.all(names.map((name) => lookUpAccount(name, ask).catch(() => undefined)));
  if (place.dataset.partner === shown)
    fill(
      place,
      found.map((f) => f?.warning && (c.group || f.uid === c.partner) && el('p', { role: 'alert' }, f.warning)),
    );
}
