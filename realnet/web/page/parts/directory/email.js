// Someone who knew the old password may have added their own email address, which could then reset the new password.

import { state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { runNow } from '../../net/sender.js';

/**
 * reviewEmail runs after a password change. It removes the account's email address if the password was stolen, and
 * otherwise reminds the user of it.
 * @param {boolean} wasStolen
 * @returns {Promise<string>} a message that describes the result, or an empty string if there is no address
 */
export async function reviewEmail(wasStolen) {
  if (!wasStolen && !state.hello.policy.mailResets) return '';
  try {
    const { address } = (await askNow({ showEmail: {} })).email;
    // Remove the address even if the query found none, because that response may be stale.
    if (wasStolen) await runNow({ removeEmail: {} });
    if (!address) return '';
    if (!wasStolen) return `Reset links go to ${address}.`;
    return `${address} was removed from your account. If it is yours, add it again in Settings > Email.`;
  } catch {
    return 'Your email address could not be checked. Make sure that it is yours in Settings > Email.';
  }
}
