// What the refusals of proofs mean to people.

import { count } from '../../lib/numbers.js';
import { addRefusals } from '../../net/refusals.js';
import { providerName } from './provider.js';

/** @type {Record<string, string | undefined>} by the label of E_NOT_ADMITTED */
const REASONS = {
  unverified: 'Its e-mail address is not verified, or is not one of the company.',
  'groups-omitted':
    'It is in so many groups that the provider names none. An operator can admit by application roles instead.',
  'refused-address': 'An administrator has shut its address out.',
  'suspended-name':
    'A suspended account here has the same name. If that is not yours, ask an administrator for an invite.',
};

/** @param {number} seconds */
const wait = (seconds) =>
  seconds < 120
    ? count(seconds, 'second')
    : seconds < 7200
      ? count(Math.ceil(seconds / 60), 'minute')
      : count(Math.ceil(seconds / 3600), 'hour');

addRefusals({
  E_BAD_CODE: 'That code is wrong. An app needs the right time on its phone, and a recovery code works only once.',
  E_BAD_PROOF:
    'The servers did not accept this sign-in. If that happens again, an operator finds the cause in their log.',
  E_CODE_NEEDED: 'This account has a second factor. Sign in with a password and a code, or with a passkey.',
  E_CODE_USED: 'That code was used already. Wait for your app to show the next one.',
  E_CODES_LOCKED: (reply) =>
    `Too many wrong codes. Try again in ${wait(reply.result?.seq ?? 30)}, or use a recovery code.`,
  E_COMPANY_SIGN_IN: () => `This account must sign in with ${providerName()}.`,
  E_FACTOR_NEEDED:
    'This team requires a passkey or an authenticator app. Add one first, under Settings and Signing in.',
  E_LINK_NEEDED: () =>
    `This team signs in with ${providerName()}, and your account is not linked yet. ` +
    'Link it under Settings on a device where you are signed in, or ask an administrator for a reset link.',
  E_NAME_NEEDED: 'Choose a name for your new account.',
  E_NO_PROVIDER: 'Company sign-in is turned off.',
  E_NO_SUCH_FACTOR: 'That was removed already.',
  E_NOT_ADMITTED: (reply) =>
    `That company account has no access to this team. ${REASONS[reply.result?.label ?? ''] ?? 'Ask an administrator.'}`,
  E_OTHER_IDENTITY: 'That company account does not belong to this account. It may be linked to another one here.',
  E_PROOF_NEEDED: 'Confirm that it is you, and try again.',
  E_PROOF_SPENT: 'The sign-in was interrupted, or took too long. Try again.',
  E_PROVIDER_AWAY: () =>
    `Signing in with ${providerName()} does not work at present. Try again later, or tell an administrator.`,
  E_TOO_MANY_PASSKEYS: 'You have 20 passkeys. Remove one first.',
});
