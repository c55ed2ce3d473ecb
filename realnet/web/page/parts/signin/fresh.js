// Reauthentication for sensitive actions. The servers accept such a "fresh proof" for ten minutes.

/** @import { Passwords } from '../../net/sender.js' */
/** @import { Task } from './provider.js' */
import { $, button, el, field, fill, form, thisDialog } from '../../lib/dom.js';
import { state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { runNow } from '../../net/sender.js';
import { PROVED } from '../../chat/signin.js';
import { codeField, codeProof, showDialog } from './elements.js';
import { passkeyProof, whyNoPasskeys } from './passkey.js';
import { leaveForProvider, providerName } from './provider.js';

// How long a reauthentication stays valid. It matches the servers' limit in core/chat.
const FRESH_MS = 10 * 60000;
const TITLE = 'Confirm your identity';

export const noteProof = () => localStorage.setItem(PROVED, `${Date.now()}`);
export const forgetProof = () => localStorage.setItem(PROVED, '0');

// askForWays fetches the account's 2FA factors. It also refreshes state.me, because another device may have linked the
// account to SSO.
export async function askForWays() {
  const [
    {
      identity: { linked, noPassword, mustLink, mustEnrol },
    },
    { factors },
  ] = await Promise.all([askNow({ whoami: {} }), askNow({ listFactors: {} })]);
  Object.assign(state.me, { linked, noPassword, mustLink, mustEnrol });
  return factors;
}

/**
 * uses2FA reports whether a password alone is not enough to sign in. An account keeps its recovery codes, and still
 * needs one, after a password change has removed its last passkey.
 * @param {Received.FactorList} factors
 */
export const uses2FA = ({ list, recovery }) => list.length > 0 || recovery > 0;

/** @param {Received.FactorList} factors @param {Task} task @param {() => void} proved */
function showProofs(factors, task, proved) {
  if (state.me.linked) {
    return showDialog(
      TITLE,
      'Sign in again to continue. You will return here afterwards.',
      form([], `Continue with ${providerName()}`, () => leaveForProvider({ task, fresh: true })),
    );
  }
  /** @param {Passwords} secrets */
  async function prove(secrets) {
    const isShown = thisDialog();
    await runNow({ prove: {} }, secrets);
    noteProof();
    if (isShown()) proved();
  }
  const passkeys = whyNoPasskeys() ? [] : factors.list.filter((f) => f.host === location.hostname);
  const fields = [
    field('Your password', 'password', { type: 'password', autocomplete: 'current-password' }),
    uses2FA(factors) && codeField(factors.list.some((f) => !f.passkey)),
  ];
  const why = 'You will not be asked again for ten minutes.';
  const usePassword = () =>
    state.me.noPassword
      ? showDialog(TITLE, 'Your account has no password. Ask an administrator for a reset link.')
      : showDialog(
          TITLE,
          why,
          form(fields, 'Confirm', ({ password, code }) => prove({ password, ...(code && codeProof(code)) })),
        );
  if (passkeys.length === 0) return usePassword();
  showDialog(
    TITLE,
    why,
    el(
      'div.buttons',
      button('Use a passkey', async () => prove(await passkeyProof(passkeys)), '.primary'),
      button('Use password and code', usePassword),
    ),
  );
}

/**
 * needFreshProof makes the user reauthenticate in the current dialog, unless they did so recently. It never resolves if
 * the user closes the dialog or is redirected to the identity provider. The stored time of the last reauthentication
 * only avoids a needless prompt, and the servers still enforce the limit.
 * @param {Task} task the dialog to open after returning from the identity provider
 */
export async function needFreshProof(task = { name: 'ways' }) {
  if (Math.abs(Date.now() - Number(localStorage.getItem(PROVED))) < FRESH_MS) return;
  const [isShown, before] = [thisDialog(), [...$('dialog').children]];
  const factors = await askForWays();
  await new Promise((proved) => isShown() && showProofs(factors, task, () => proved(null)));
  fill($('dialog'), before);
  $('dialog-title').focus();
}

/**
 * runFresh runs a sensitive command. If the servers require a recent authentication, it has the user reauthenticate and
 * then retries.
 * @param {Command} command
 * @param {Passwords | null} [secrets]
 * @param {Task} [task]
 */
export function runFresh(command, secrets, task) {
  const isShown = thisDialog();
  return runNow(command, secrets).catch(async (error) => {
    if (error.code !== 'E_PROOF_NEEDED' || !isShown()) throw error;
    forgetProof();
    await needFreshProof(task);
    return runNow(command, secrets);
  });
}
