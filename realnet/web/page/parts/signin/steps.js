// The sign-in screens around the password form: the choice of method before it, and 2FA after it.

/** @import { Child } from '../../lib/dom.js' */
/** @import { SignInReply } from '../../net/servers.js' */
/** @import { Flow } from '../../chat/signin.js' */
/** @import { Enrolment } from './enrol.js' */
/** @import { Purpose } from './provider.js' */
import { button, el, form, isolated, showError } from '../../lib/dom.js';
import { state, teamName } from '../../lib/state.js';
import { Refusal } from '../../net/refusals.js';
import { deviceLabel, openDevice, refreshPolicy, showCard } from '../../chat/signin.js';
import { codeField, codeProof, textButton } from './elements.js';
import { enrolApp, enrolPasskey, newRecoveryCodes, showRecoveryCodes } from './enrol.js';
import { mayHavePasskey, passkeyProof, whyNoPasskeys } from './passkey.js';
import { lastUnlinked, leaveForProvider, providerKnowsBrowser, providerName, withSignOutLink } from './provider.js';

/**
 * showChoice shows the first sign-in screen for a team with SSO.
 * @param {string} title
 * @param {Child} text
 * @param {() => Purpose} purpose
 * @param {() => unknown} usePassword
 * @param {Child[]} more
 */
export function showChoice(title, text, purpose, usePassword, ...more) {
  const { providerRequired } = state.hello.policy;
  const last = !['/join', '/reset'].includes(location.pathname) && lastUnlinked();
  const passwordFirst = last === 'guest' || (last && !providerRequired);
  const company = button(
    `Continue with ${providerName()}`,
    () => leaveForProvider(purpose()),
    passwordFirst ? '' : '.primary',
  );
  showCard(
    title,
    text,
    passwordFirst
      ? [button('Use a password', usePassword, '.primary'), company]
      : [
          company,
          providerRequired
            ? el('p.hint', 'Are you a guest? ', button('Use a password', usePassword, '.link'))
            : button('Use a password', usePassword),
        ],
    more,
    providerKnowsBrowser() &&
      withSignOutLink(
        el(
          'p.hint',
          `This browser may still be signed in to ${providerName()}. If this is a shared device, sign out there too.`,
        ),
      ),
    last !== 'guest' && renderAdvice(),
  );
}

// renderAdvice returns a hint for users who should not use the SSO button.
function renderAdvice() {
  const { providerRequired } = state.hello.policy;
  if (location.pathname === '/join')
    return !providerRequired && el('small', `No ${providerName()} account? Set a password instead.`);
  return (
    location.pathname !== '/reset' &&
    el(
      'small',
      'Have an account that is not linked yet? ',
      providerRequired
        ? 'Ask an administrator for a reset link.'
        : 'Sign in with your password and link it in Settings.',
      ' Otherwise, you will get a second account.',
    )
  );
}

/** @param {Flow} flow */
export async function signInWithPasskey({ back, done }) {
  await openDevice({ signIn: { label: deviceLabel() }, ...(await passkeyProof()) }, { back, done }).catch((error) => {
    throw error.code === 'E_BAD_PROOF'
      ? new Error('That passkey does not work here. It may have been removed from the account.')
      : error;
  });
}

/**
 * @param {Sent.Call} call
 * @param {Flow} flow
 * @param {string[]} hosts the hosts of the account's passkeys, or none if it has an authenticator app
 */
function askForCode(call, flow, hosts) {
  const { contact } = state.hello.policy;
  const hasApp = hosts.length === 0;
  const obstacle =
    !hasApp && (hosts.includes(location.hostname) ? whyNoPasskeys() : `Your passkey only works at ${hosts.at(-1)}.`);
  const passkeyFirst = !hasApp && !obstacle;
  const byCode = form(
    codeField(hasApp),
    'Sign in',
    ({ code }) => openDevice({ ...call, ...codeProof(code) }, flow),
    passkeyFirst ? '' : '.primary',
  );
  const passkey = button('Sign in with a passkey', () => signInWithPasskey(flow), passkeyFirst ? '.primary' : '');
  const byPasskey = [
    passkey,
    call.useReset && el('small', 'With a passkey, you can set the new password afterwards in Settings.'),
  ];
  showCard(
    passkeyFirst ? 'Use your passkey' : 'Enter your code',
    ['This account uses two-factor authentication. ', obstacle],
    passkeyFirst ? [byPasskey, byCode] : [byCode, hasApp && mayHavePasskey() && byPasskey],
    el(
      'small',
      `Lost your phone and your recovery codes? ${contact ? `Contact: ${isolated(contact)}` : 'Ask an administrator.'}`,
    ),
    textButton('Back', flow.back),
  );
  if (passkeyFirst) passkey.focus();
}

/**
 * askToEnrol has the user set up a second factor and repeats the sign-in call with it. A single log entry then stores
 * the factor and signs in the device.
 * @param {Sent.Call} call
 * @param {Flow} flow
 */
function askToEnrol(call, flow) {
  const name = (call.login ?? call.signup ?? call.useReset)?.name ?? '';
  /** @type {Flow} */
  const enrolling = {
    ...flow,
    done(reply, last) {
      const enter = () => flow.done(reply, last);
      if (last.way === 'WAY_NEW_FACTOR') return showRecoveryCodes(enrolment, enter);
      // A response was lost or another tab enrolled first, so the servers may not have these recovery codes.
      showCard(
        'Generate new recovery codes',
        'Setup was interrupted before your codes were shown. Generate new ones in Settings > Sign-in methods.',
        button('Continue', enter, '.primary'),
      );
    },
  };
  /** @type {Enrolment} */
  const enrolment = {
    show: showCard,
    name,
    factors: [],
    recovery: newRecoveryCodes(),
    back: () => askToEnrol(call, flow),
    send: (proof) => openDevice({ ...call, ...proof }, enrolling),
  };
  showCard(
    'Protect your account',
    `${teamName()} requires two-factor authentication. You only need to set it up once.`,
    !whyNoPasskeys() && button('Add a passkey', () => enrolPasskey(enrolment), '.primary'),
    button('Set up an authenticator app', () => enrolApp(enrolment), whyNoPasskeys() ? '.primary' : ''),
    textButton('Back', flow.back),
  );
}

/**
 * showStep shows the next screen when a password alone wasn't enough.
 * @param {SignInReply} reply
 * @param {Sent.Call} call
 * @param {Flow} flow
 */
export async function showStep({ code, onlyPasskeysAt }, call, flow) {
  await refreshPolicy();
  if (code === 'E_CODE_NEEDED') return askForCode(call, flow, onlyPasskeysAt ?? []);
  if (code === 'E_FACTOR_NEEDED') return askToEnrol(call, flow);
  if (code === 'E_COMPANY_SIGN_IN') await flow.back();
  showError(new Refusal(code));
}
