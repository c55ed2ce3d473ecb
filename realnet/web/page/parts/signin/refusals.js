// User-facing messages for authentication error codes.

import { count } from '../../lib/numbers.js';
import { addRefusals } from '../../net/refusals.js';
import { providerName } from './provider.js';

/**
 * The reasons for E_NOT_ADMITTED, keyed by the error's label.
 * @type {Record<string, string | undefined>}
 */
const REASONS = {
  unverified: 'Its email address is not verified or does not belong to the company.',
  'groups-omitted':
    'It belongs to too many groups for the provider to list. An operator can grant access by application role instead.',
  'refused-address': 'An administrator has blocked its email address.',
  'suspended-name':
    'A suspended account has the same name. If that account is not yours, ask an administrator for an invite.',
};

/** @param {number} seconds */
const wait = (seconds) =>
  seconds < 120
    ? count(seconds, 'second')
    : seconds < 7200
      ? count(Math.ceil(seconds / 60), 'minute')
      : count(Math.ceil(seconds / 3600), 'hour');

addRefusals({
  E_NO_SUCH_RESET: 'This link has expired or was already used. Ask for a new one.',
  E_BAD_CODE: 'Incorrect code. Check that your phone’s clock is correct. Each recovery code works only once.',
  E_BAD_PROOF:
    'The servers rejected this sign-in. If it happens again, an operator can find the cause in the server log.',
  E_CODE_NEEDED: 'This account uses two-factor authentication. Sign in with a password and a code, or with a passkey.',
  E_CODE_USED: 'That code has already been used. Wait for your app to show the next one.',
  E_CODES_LOCKED: (reply) =>
    `Too many incorrect codes. Try again in ${wait(reply.result?.seq ?? 30)}, or use a recovery code.`,
  E_COMPANY_SIGN_IN: () => `This account must sign in with ${providerName()}.`,
  E_FACTOR_NEEDED:
    'This team requires a passkey or an authenticator app. Add one first, in Settings > Sign-in methods.',
  E_LINK_NEEDED: () =>
    `This team signs in with ${providerName()}, and your account is not linked yet. ` +
    'Link it in Settings on a device where you are signed in, or ask an administrator for a reset link.',
  E_NAME_NEEDED: 'Choose a name for your new account.',
  E_NO_PROVIDER: 'SSO is turned off.',
  E_NO_SUCH_CONFIRMATION:
    'This link has expired, has been used or was replaced. Use the link in the latest email, or resend it in Settings > Email.',
  E_NO_SUCH_FACTOR: 'That has already been removed.',
  E_NOT_ADMITTED: (reply) =>
    `That SSO account does not have access to this team. ${REASONS[reply.result?.label ?? ''] ?? 'Ask an administrator.'}`,
  E_OTHER_IDENTITY: 'That SSO account is not linked to this account. It may be linked to another one.',
  E_PROOF_NEEDED: 'Confirm your identity and try again.',
  E_PROOF_SPENT: 'The sign-in was interrupted or timed out. Try again.',
  E_PROVIDER_AWAY: () =>
    `Signing in with ${providerName()} is currently unavailable. Try again later, or contact an administrator.`,
  E_TOO_MANY_PASSKEYS: 'You have 20 passkeys. Remove one first.',
});
