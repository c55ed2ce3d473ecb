// Requests a password reset link by email. The response doesn't reveal whether the account exists.

/** @import { Child } from '../../lib/dom.js' */
import { field, form } from '../../lib/dom.js';
import { request } from '../../net/connection.js';
import { Refusal } from '../../net/refusals.js';
import { showCard } from '../../chat/signin.js';

/** @param {Child} otherHelp the help to show to users who receive no email */
export function showResetRequest(otherHelp) {
  const who = field('Account name or email address', 'name', {
    autocomplete: 'username',
    maxLength: 254,
    value: localStorage.getItem('name') ?? '',
  });
  const node = form(who, 'Email me a link', async ({ name }) => {
    const { code, why } = await request('POST', '/api/forgot', { name });
    if (code) throw why ? new Error(why) : new Refusal(code);
    if (!node.isConnected) return;
    showCard(
      'Check your email',
      'If that account has a confirmed email address, a reset link is on its way. The link expires in an hour.',
      otherHelp,
    );
    Object.assign(/** @type {HTMLElement} */ (document.querySelector('#signin h1')), { tabIndex: -1 }).focus();
  });
  showCard('Forgot your password?', 'We can email you a link to choose a new one.', node, otherHelp);
}
