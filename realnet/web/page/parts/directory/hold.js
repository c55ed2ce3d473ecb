// The option to hold an account's scheduled messages for review, in dialogs that revoke a password, device or token.

/** @import { Child, Classes } from '../../lib/dom.js' */
import { supports } from '../../lib/capabilities.js';
import { checkbox, el, formDialog, offerCancel, toast } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { runNow } from '../../net/sender.js';

/**
 * holdField returns the checkbox "Hold scheduled messages for review", whose form field is named "hold".
 * @param {string} [more] an additional sentence for the hint
 */
export const holdField = (more = '') =>
  supports('holds') &&
  el(
    'div',
    checkbox('Hold scheduled messages for review', 'hold'),
    el('p.hint', `Recommended if someone else had access. Otherwise, anything they scheduled is still sent. ${more}`),
  );

/**
 * holdScheduled pauses an account's scheduled messages until they are reviewed. Call it after revoking the compromised
 * credential, when an intruder can no longer schedule anything.
 * @param {string} name the account's name
 * @returns {Promise<string>} a message that describes the result
 */
export async function holdScheduled(name) {
  const { result } = await runNow({ holdScheduled: { name } }).catch((error) => {
    throw new Error(`The change was saved, but scheduled messages may still be sent. ${error.message}`);
  });
  return result?.discarded ? `${count(result.discarded, 'scheduled item')} held for review.` : 'Nothing was scheduled.';
}

/**
 * confirmRevocation asks the user to confirm revoking a device or token, and offers to hold the account's scheduled
 * messages for review. Its action must call holdIfChosen once access is revoked.
 * @param {{name: string, title: string, text: Child, label: string, style?: Classes}} question
 * @param {(holdIfChosen: () => Promise<void>) => unknown} action
 */
export function confirmRevocation({ name, title, text, label, style = '.danger' }, action) {
  /** @param {import('../../lib/dom.js').Values} values */
  const submit = ({ hold }) => action(async () => (hold ? toast(await holdScheduled(name)) : undefined));
  formDialog(title, [el('p', text), holdField()], label, submit, style);
  offerCancel();
}
