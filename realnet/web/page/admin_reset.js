// Choosing a new password with a reset link: /reset#NAME.CODE.

import { request } from './connection.js';
import { button, el, field, form } from './dom.js';
import { Refusal, explain } from './refusals.js';
import { deviceLabel, newPasswordField, refreshPolicy, showCard, whomToAsk } from './signin.js';
import { state } from './state.js';

let unanswered = false; // an attempt may have used the link. Then the new password works

// readLink allows for what mail programs add behind a link.
function readLink() {
  const [, name, code] = location.hash.match(/^#([\w.-]{1,64})\.([\w-]{22})(?![\w-])/) ?? [];
  return name ? { name, code } : null;
}

/** @param {{name: string, code: string}} link @param {string} password */
async function useLink({ name, code }, password) {
  const label = deviceLabel();
  const before = unanswered;
  unanswered = true;
  const reply = await request('POST', '/api/session', { useReset: { name, code, label }, password });
  unanswered = before || Boolean(reply.repeated) || reply.class === 'CLASS_UNKNOWN';
  const inDoubt = unanswered && reply.code === 'E_NO_SUCH_RESET';
  if (!reply.code || (inDoubt && !(await request('POST', '/api/session', { login: { name, label, takeover: true }, password })).code)) return;
  if (reply.code === 'E_SHORT_PASSWORD') await refreshPolicy();
  throw reply.code === 'E_NO_SUCH_RESET' ? new Error(`${explain(reply.code)} ${whomToAsk()}`) : new Refusal(reply.code, reply);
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
  const fields = [field('Name', 'name', { autocomplete: 'username', value: link.name, readOnly: true }), newPasswordField('password')];
  return showCard('Choose a new password', [`This signs you in to ${state.hello.clusterName}, and signs out your other devices.`, replaced],
    form(fields, 'Set password and sign in', async ({ password }) => {
      await useLink(link, password);
      localStorage.setItem('name', link.name);
      leave();
    }), other);
}
