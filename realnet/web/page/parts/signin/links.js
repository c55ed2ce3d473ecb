// The screens for a forgotten password and for links that sign a user in.
//
// A reset link is /reset#NAME.CODE. A personal invite is a reset link for an account without a password and ends in
// /welcome, which changes only the wording. A link that was requested by email ends in /email and can't be used with
// SSO. An operator's rescue link, /rescue#NAME.CODE, signs in without any other credential.

/** @import { Flow } from '../../chat/signin.js' */
import { el, field, fill, form, isolated } from '../../lib/dom.js';
import { state, teamName } from '../../lib/state.js';
import { deviceLabel, isDeadLink, newPasswordField, openDevice, refreshPolicy, showCard } from '../../chat/signin.js';
import { textButton } from './elements.js';
import { showResetRequest } from './email_reset.js';
import { providerName } from './provider.js';
import { showChoice } from './steps.js';

const leave = () => location.replace('/');

function whomToAsk() {
  const { contact } = state.hello.policy;
  return contact
    ? `For a reset link, contact: ${isolated(contact)}`
    : `Ask an administrator of ${teamName()} for a reset link.`;
}

/** @param {() => unknown} showLogin */
export function showForgotten(showLogin) {
  if (!state.hello.policy.mailResets) return showWhomToAsk(showLogin);
  showResetRequest([textButton('Can’t get the email?', () => showWhomToAsk(showLogin)), textButton('Back', showLogin)]);
}

/** @param {() => unknown} showLogin */
function showWhomToAsk(showLogin) {
  const whom = el('p', { role: 'status' }, whomToAsk());
  refreshPolicy().then(() => fill(whom, whomToAsk()));
  showCard(
    'Forgot your password?',
    'An administrator can send you a link to choose a new password.',
    whom,
    el('p.hint', 'Moved from Slack? Your Slack password does not work here. Open your personal invite instead.'),
    state.hello.policy.providerPage &&
      el('p.hint', `Accounts that use SSO have no password. Go back and continue with ${providerName()}.`),
    el(
      'p.hint',
      'Are you the only administrator? Run ',
      el('code', 'parleyd user passwd NAME --data DIR'),
      ' on a server.',
    ),
    textButton('Back', showLogin),
  );
}

// readLink parses the link in the URL, ignoring any characters that an email client appended.
function readLink() {
  // Reload if the user pastes another link into the address bar, which changes only the URL fragment.
  addEventListener('hashchange', () => location.reload());
  const [, name, code, suffix] =
    location.hash.match(/^#([\w.-]{1,64})\.([\w-]{22})(?![\w-])(\/welcome|\/email)?/) ?? [];
  return name ? { name, code, welcome: suffix === '/welcome', emailed: suffix === '/email' } : null;
}

/** @param {{welcome: boolean, emailed: boolean}} link */
function whyUseless({ welcome, emailed }) {
  const remedy = emailed ? 'To request another, choose “Forgot your password?” when you sign in.' : whomToAsk();
  if (!welcome) return `This link has expired, has been used or was replaced by a newer one. ${remedy}`;
  const { contact } = state.hello.policy;
  return (
    'This invite has expired, has been used or was replaced by a newer one. If you have already set a password, sign in. ' +
    (contact ? `For a new invite, contact: ${isolated(contact)}` : 'Otherwise, ask an administrator for a new invite.')
  );
}

/** @param {string} signedInAs */
const wayOut = (signedInAs) => textButton(signedInAs ? `Continue as ${signedInAs}` : 'Sign in instead', leave);

/** @param {string} signedInAs @param {string} name */
const replaces = (signedInAs, name) =>
  signedInAs && signedInAs.toLowerCase() !== name.toLowerCase() && ` This signs ${signedInAs} out of this browser.`;

/** @param {string} signedInAs the name of the account that is currently signed in, if any */
export async function resetPassword(signedInAs) {
  const link = readLink();
  if (!link)
    return showCard(
      'This link is incomplete',
      ['Copy the whole link into the address bar. ', whomToAsk()],
      wayOut(signedInAs),
    );
  const { name, code, welcome } = link;
  if (await isDeadLink('reset', code, name))
    return showCard(`This ${welcome ? 'invite' : 'link'} no longer works`, whyUseless(link), wayOut(signedInAs));
  const offersProvider = () => state.hello.policy.providerPage && !link.emailed;
  const label = deviceLabel();
  const text = [
    welcome
      ? 'Your account and conversations are ready.'
      : `This signs you in to ${teamName()} and signs out your other devices. It also removes any passkeys.`,
    replaces(signedInAs, name),
  ];

  /** @type {Flow} */
  const flow = {
    back: showFirst,
    done: leave,
    async refused(error, { password }) {
      if (error.code !== 'E_NO_SUCH_RESET') throw error;
      const useless = () => Promise.reject(new Error(whyUseless(link)));
      // An earlier attempt whose response was lost may have used up the link, in which case the new password works.
      return this.inDoubt
        ? openDevice({ login: { name, label, takeover: true }, password }, this).catch(useless)
        : useless();
    },
  };

  function showForm() {
    const fields = [
      field('Account name', 'name', { autocomplete: 'username', value: name, readOnly: true }),
      newPasswordField('password', '', welcome ? 'Password' : 'New password'),
    ];
    showCard(
      welcome ? `Welcome to ${teamName()}` : 'Choose a new password',
      [text, welcome && ' Choose a password to get started.'],
      form(fields, 'Set password and sign in', ({ password }) =>
        openDevice({ useReset: { name, code, label }, password }, flow),
      ),
      offersProvider() ? textButton('Back', showFirst) : wayOut(signedInAs),
    );
  }

  function showFirst() {
    if (!offersProvider()) return showForm();
    showChoice(
      `Welcome to ${teamName()}`,
      [text, ` Choose how you will sign in as ${name} from now on.`],
      () => ({ signIn: { code, label }, invited: name }),
      showForm,
      wayOut(signedInAs),
    );
  }
  showFirst();
}

/**
 * rescue shows the screen for a single-use sign-in link from an operator. It waits for a click before using the link,
 * because mail scanners open links.
 * @param {string} signedInAs
 */
export async function rescue(signedInAs) {
  const link = readLink();
  if (!link)
    return showCard('This link is incomplete', 'Copy the whole link into the address bar.', wayOut(signedInAs));
  const { name, code } = link;
  const useless = 'This link has expired, has been used or was replaced by a newer one. Ask the operator for another.';
  if (await isDeadLink('rescue', code, name)) return showCard('This link no longer works', useless, wayOut(signedInAs));
  /** @type {Flow} */
  const flow = {
    back: () => rescue(signedInAs),
    done: leave,
    refused(error) {
      throw error.code === 'E_NO_SUCH_RESET' ? new Error(useless) : error;
    },
  };
  showCard(
    'Sign in with a rescue link',
    ['The link works once, and administrators can see that it was used.', replaces(signedInAs, name)],
    form([], `Sign in as ${name}`, () =>
      openDevice({ signIn: { name, code, label: deviceLabel() }, way: 'WAY_RESCUE' }, flow),
    ),
    el('small', 'You then have ten minutes to change your sign-in methods in Settings.'),
    wayOut(signedInAs),
  );
}
