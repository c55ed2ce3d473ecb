// A forgotten password, and choosing a new one with a reset link: /reset#NAME.CODE.
// A personal invite is such a link for an account without a password, and has /welcome behind it. That changes only the words.

import { button, el, field, fill, form, isolated } from '../../lib/dom.js';
import { state, teamName } from '../../lib/state.js';
import { request } from '../../net/connection.js';
import { Refusal } from '../../net/refusals.js';
import { deviceLabel, newPasswordField, refreshPolicy, showCard } from '../../chat/signin.js';

let unanswered = false; // an attempt may have used the link. Then the new password works

function whomToAsk() {
  const { contact } = state.hello.policy;
  return contact ? `For a reset link, contact: ${isolated(contact)}` : `Ask an administrator of ${teamName()} for a reset link.`;
}

/** @param {() => unknown} showLogin */
export function showForgotten(showLogin) {
  const whom = el('p', { role: 'status' }, whomToAsk());
  refreshPolicy().then(() => fill(whom, whomToAsk()));
  showCard('Forgot your password?', 'An administrator can give you a link with which you choose a new one. Nobody else learns it.', whom,
    el('p.hint', 'The only administrator? Run ', el('code', 'parleyd user passwd NAME --data DIR'), ' on a server.'),
    el('p.hint', button('Back', showLogin, '.link')));
}

// readLink allows for what mail programs add behind a link.
function readLink() {
  const [, name, code, welcome] = location.hash.match(/^#([\w.-]{1,64})\.([\w-]{22})(?![\w-])(\/welcome)?/) ?? [];
  return name ? { name, code, welcome: Boolean(welcome) } : null;
}

/** @param {boolean} welcome */
function whyUseless(welcome) {
  if (!welcome) return `This link has expired, was used, or was replaced by a newer one. ${whomToAsk()}`;
  const { contact } = state.hello.policy;
  return 'This invite has expired, was used, or was replaced by a newer one. If you have chosen a password already, sign in. '
    + (contact ? `For a new invite, contact: ${isolated(contact)}` : 'Otherwise ask an administrator for a new invite.');
}

/** @param {{name: string, code: string, welcome: boolean}} link @param {string} password */
async function useLink({ name, code, welcome }, password) {
  const label = deviceLabel();
  const before = unanswered;
  unanswered = true;
  const reply = await request('POST', '/api/session', { useReset: { name, code, label }, password });
  unanswered = before || Boolean(reply.repeated) || reply.class === 'CLASS_UNKNOWN';
  const inDoubt = unanswered && reply.code === 'E_NO_SUCH_RESET';
  if (!reply.code || (inDoubt && !(await request('POST', '/api/session', { login: { name, label, takeover: true }, password })).code)) return;
  if (reply.code === 'E_SHORT_PASSWORD') await refreshPolicy();
  throw reply.code === 'E_NO_SUCH_RESET' ? new Error(whyUseless(welcome)) : new Refusal(reply.code, reply);
}

/**
 * resetPassword leaves the page when it is done, so that nothing of another account stays on it.
 * @param {string} signedInAs the name of the account that the browser has now, if any
 */
export function resetPassword(signedInAs) {
  const link = readLink();
  const leave = () => location.replace('/');
  const other = el('p.hint', button(signedInAs ? `Go on as ${signedInAs}` : 'Sign in instead', leave, '.link'));
  addEventListener('hashchange', () => location.reload()); // another link was pasted
  if (!link) return showCard('This link is cut off', ['Copy all of it into the address bar. ', whomToAsk()], other);
  const replaced = signedInAs && signedInAs.toLowerCase() !== link.name.toLowerCase() && ` It signs ${signedInAs} out of this browser.`;
  const [title, text, label] = link.welcome
    ? [`Welcome to ${teamName()}`, 'Your account and your conversations are here already. Choose your password to begin.', 'Password']
    : ['Choose a new password', `This signs you in to ${teamName()}, and signs out your other devices.`, 'New password'];
  const fields = [field('Account name', 'name', { autocomplete: 'username', value: link.name, readOnly: true }), newPasswordField('password', '', label)];
  return showCard(title, [text, replaced],
    form(fields, 'Set password and sign in', async ({ password }) => {
      await useLink(link, password);
      localStorage.setItem('name', link.name);
      leave();
    }), other);
}
