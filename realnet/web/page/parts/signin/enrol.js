// 2FA enrolment: setting up an authenticator app or a passkey, and showing recovery codes. It runs on the sign-in
// screen or in a Settings dialog.

/** @import { Proof, Screen } from './elements.js' */
import { button, el, field, form, icon, thisDialog } from '../../lib/dom.js';
import { teamName } from '../../lib/state.js';
import { request } from '../../net/connection.js';
import { Refusal } from '../../net/refusals.js';
import { deviceLabel } from '../../chat/signin.js';
import { codeError, copyButton, digitsField, inFours, plainCode, randomCode, textButton } from './elements.js';
import { createPasskey } from './passkey.js';

/**
 * @typedef {object} Enrolment
 * @property {Screen} show
 * @property {string} name the account's name
 * @property {Received.Factor[]} factors the account's existing factors
 * @property {string[]} [recovery] new recovery codes, which are required with the first factor
 * @property {(proof: Proof) => Promise<unknown>} send
 * @property {() => unknown} back
 */

export const newRecoveryCodes = () => Array.from({ length: 10 }, randomCode);

/** @param {Enrolment} enrolment @param {object} factor */
export const sendFactor = ({ send, recovery }, factor) =>
  send({ way: 'WAY_NEW_FACTOR', proof: JSON.stringify({ ...factor, recovery }) });

/** @param {boolean[][]} rows the QR code's modules, where true is dark */
function renderQR(rows) {
  const svg = icon(rows.flatMap((row, y) => row.map((dark, x) => (dark ? `M${x} ${y}h1v1h-1z` : ''))).join(''));
  svg.setAttribute('viewBox', `0 0 ${rows.length} ${rows.length}`);
  svg.removeAttribute('class');
  return el('div.qr', { role: 'img', ariaLabel: 'QR code for the key below' }, svg);
}

/** @param {Enrolment} enrolment */
export async function enrolApp(enrolment) {
  const isShown = thisDialog();
  const answer = await request('POST', '/api/authenticator', { name: enrolment.name });
  if (answer.code) throw new Refusal(answer.code, answer);
  if (!isShown()) return;
  const { seed, uri, qr } = answer;
  enrolment.show(
    'Set up an authenticator app',
    'Scan this QR code with your app, then enter the code it shows.',
    renderQR(qr),
    el(
      'p.key',
      el('small', 'Or ', el('a', { href: uri }, 'open the app on this device'), ', or enter this key:'),
      el('code.secret', { translate: false }, inFours(seed, ' ')),
    ),
    form(digitsField(), 'Turn on', ({ code }) =>
      sendFactor(enrolment, { seed, code: plainCode(code) }).catch((error) => {
        throw error.code === 'E_BAD_CODE'
          ? codeError('Incorrect code. Check that your app uses this key and that your phone’s clock is correct.')
          : error;
      }),
    ),
    textButton('Back', enrolment.back),
  );
}

/** @param {Enrolment} enrolment */
export function enrolPasskey(enrolment) {
  enrolment.show(
    'Add a passkey',
    'Sign in with your fingerprint, face or PIN. Your password alone will no longer be enough.',
    form(
      field('Passkey name', 'label', { value: deviceLabel(), maxLength: 64 }, 'Helps you identify this passkey later.'),
      'Create passkey',
      async ({ label }) =>
        sendFactor(enrolment, { passkey: await createPasskey(enrolment.name, enrolment.factors), name: label.trim() }),
    ),
    textButton('Back', enrolment.back),
  );
}

/** @param {Enrolment} enrolment @param {() => unknown} done */
export function showRecoveryCodes({ show, name, recovery = [] }, done) {
  const text = `Recovery codes for ${name} on ${teamName()}, ${location.origin}\nEach code works once, together with your password.\n\n${recovery.join('\n')}\n`;
  const link = el('a', {
    href: `data:text/plain;charset=utf-8,${encodeURIComponent(text)}`,
    download: `parley-recovery-${name}-${location.hostname}.txt`,
  });
  // In an installed app on iOS, a download preview would cover the app with no way back.
  const canDownload = !Reflect.get(navigator, 'standalone');
  show(
    'Save your recovery codes',
    'If you lose your phone or passkey, you can sign in with your password and one of these codes. Each works once. Store them somewhere safe, because they will not be shown again.',
    el(
      'ul.recovery',
      { translate: false },
      recovery.map((code) => el('li', code)),
    ),
    el('div.buttons', copyButton(text), canDownload && button('Download', () => link.click())),
    form([], 'I have saved them', done),
  );
}
