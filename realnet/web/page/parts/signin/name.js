// The screen on which a new SSO user confirms their account name.

import { button, el, field, form, showError, textFields } from '../../lib/dom.js';
import { state, teamName } from '../../lib/state.js';
import { NAME_RULE, Refusal } from '../../net/refusals.js';
import { isAccountName } from '../../chat/people_signup.js';
import { showCard } from '../../chat/signin.js';
import { textButton } from './elements.js';
import { noteUnlinked } from './provider.js';

export const howToReachOldAccount = () =>
  `${state.hello.policy.providerRequired ? 'ask an administrator for a reset link to your old account' : 'sign in with your old password'}, or open your personal invite.`;

/**
 * @typedef {object} Naming
 * @property {string} proposal an available name, or an empty string
 * @property {string} [refused] the name that the user tried, which was taken
 * @property {(name: string) => Promise<unknown>} create
 * @property {() => unknown} useAnother signs in with a different account at the identity provider
 * @property {() => unknown} leave
 */

/** @param {Naming} naming */
export function askForName(naming) {
  const { proposal, refused, create, useAnother } = naming;
  const input = field('Account name', 'name', { value: proposal, maxLength: 64 }, NAME_RULE);
  showCard(
    `Welcome to ${teamName()}`,
    `${proposal ? 'Check' : 'Choose'} your account name. It is used for @mentions and cannot be changed later.`,
    form(input, 'Start chatting', ({ name }) => {
      if (!isAccountName(name.trim())) throw new Refusal('E_BAD_NAME');
      return create(name.trim());
    }),
    button('I already have an account', () => showWayBack(naming)),
    el('small', 'If you had an account here or in this team’s Slack, your conversations are in that account.'),
    textButton('Use another SSO account', useAnother),
  );
  textFields(input)[0].focus();
  if (refused) showError(new Error(`${refused} is taken. Try ${proposal}, or choose another account name.`));
}

/** @param {Naming} naming */
function showWayBack(naming) {
  function leave() {
    noteUnlinked('member');
    naming.leave();
  }
  showCard(
    'Use your existing account',
    `No new account was created. To link your SSO account, ${howToReachOldAccount()}`,
    button('Continue', leave, '.primary'),
    textButton('Back', () => askForName(naming)),
  );
}
