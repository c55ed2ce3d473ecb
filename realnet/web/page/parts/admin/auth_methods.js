// Searches and summarises the account list by authentication method.

import { state } from '../../lib/state.js';

/** @typedef {typeof import('../signin/signin.js')} SignInPart */

/**
 * wordsOf returns the keywords by which the account search matches an account's authentication methods.
 * @param {Received.Account} a
 * @param {SignInPart} signin
 */
export const wordsOf = (a, signin) =>
  Object.entries({
    linked: a.linked,
    unlinked: signin.isUnlinked(a),
    app: a.app,
    passkeys: a.passkeys,
    password: signin.hasOnlyPassword(a),
    removed: a.removed && !a.suspended,
    doubt: a.inDoubt,
    'not confirmed': a.inDoubt,
  }).flatMap(([word, holds]) => (holds ? [word] : []));

/**
 * countWays summarises the accounts by authentication method. It returns an empty string for a team that uses only
 * passwords.
 * @param {Received.Account[]} all
 * @param {SignInPart} signin
 */
export function countWays(all, signin) {
  const { providerPage, factorRequired } = state.hello.policy;
  if (!providerPage && !factorRequired && !all.some(signin.waysOf)) return '';
  const words = all.flatMap((a) => wordsOf(a, signin));
  return Object.entries({
    linked: 'linked',
    password: 'with only a password',
    removed: 'removed at the SSO provider',
    doubt: 'not confirmed',
  })
    .flatMap(([word, text]) => (words.includes(word) ? `${words.filter((w) => w === word).length} ${text}` : []))
    .join(' · ');
}
