// Setting up an authenticator app or a passkey, and showing recovery codes.
// A sign-in does it on cards, and Settings in dialogs.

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
 * @property {string} name of the account
 * @property {Received.Factor[]} factors that it has
 * @property {string[]} [recovery] new recovery codes, which the first factor needs
 * @property {(proof: Proof) => Promise<unknown>} send
 * @property {() => unknown} back
 */

export const newRecoveryCodes = () => Array.from({ length: 10 }, randomCode);

/** @param {Enrolment} enrolment @param {object} factor */
export const sendFactor = ({ send, recovery }, factor) =>
  send({ way: 'WAY_NEW_FACTOR', proof: JSON.stringify({ ...factor, recovery }) });

/** @param {boolean[][]} rows true is dark */
function renderQR(rows) {
  const svg = icon(rows.flatMap((row, y) => row.map((dark, x) => (dark ? `M${x} ${y}h1v1h-1z` : ''))).join(''));
  svg.setAttribute('viewBox', `0 0 ${rows.length} ${rows.length}`);
  svg.removeAttribute('class');
  return el('div.qr', { role: 'img', ariaLabel: 'The key below as a QR code' }, svg);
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
    'Scan this with the app, and enter the code that it shows.',
    renderQR(qr),
    el(
      'p.key',
      el('small', 'Or ', el('a', { href: uri }, 'open the app on this device'), ', or give it this key:'),
      el('code.secret', { translate: false }, inFours(seed, ' ')),
    ),
    form(digitsField(), 'Turn on', ({ code }) =>
      sendFactor(enrolment, { seed, code: plainCode(code) }).catch((error) => {
        throw error.code === 'E_BAD_CODE'
          ? codeError('That code is wrong. Check that the app has this key, and that the phone’s clock is right.')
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
    'You then sign in with your fingerprint, face or PIN. Your password alone is no longer enough.',
    form(
      field(
        'Name of the passkey',
        'label',
        { value: deviceLabel(), maxLength: 64 },
        'So that you can tell it from others later.',
      ),
      'Create the passkey',
      async ({ label }) =>
        sendFactor(enrolment, { passkey: await createPasskey(enrolment.name, enrolment.factors), name: label.trim() }),
    ),
    textButton('Back', enrolment.back),
  );
}

/** @param {Enrolment} enrolment @param {() => unknown} done */
export function showRecoveryCodes({ show, name, recovery = [] }, done) {
  const text = `Recovery codes of ${name} for ${teamName()}, ${location.origin}\nEach works once, with the password.\n\n${recovery.join('\n')}\n`;
  const link = el('a', {
    href: `data:text/plain;charset=utf-8,${encodeURIComponent(text)}`,
    download: `parley-recovery-${name}-${location.hostname}.txt`,
  });
  const canDownload = !Reflect.get(navigator, 'standalone'); // on iOS a download would cover an installed page for good
  show(
    'Save your recovery codes',
    'If you lose your phone or passkey, each of these signs you in once, with your password. Keep them somewhere else. They are not shown again.',
    el(
      'ul.recovery',
      { translate: false },
      recovery.map((code) => el('li', code)),
    ),
    el('div.buttons', copyButton(text), canDownload && button('Download', () => link.click())),
    form([], 'I have saved them', done),
  );
}
