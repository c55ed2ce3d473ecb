// Redirects to the SSO identity provider, using OpenID Connect with PKCE. A "trip" is one redirect there and back.
// provider_return.js handles the response.

import { utf8 } from '../../lib/bytes.js';
import { el, theDialog } from '../../lib/dom.js';
import { state } from '../../lib/state.js';
import { request } from '../../net/connection.js';
import { Refusal } from '../../net/refusals.js';
import { showCard } from '../../chat/signin.js';
import { base64url, randomBytes, showDialog, textButton } from './elements.js';

/**
 * GiveUp is the task of deleting an account so that its SSO identity can be linked to another. address is the URL to
 * open afterwards. It may contain an invite code, so it must not leave this tab.
 * @typedef {{name: 'give up', why: string, address: string}} GiveUp
 */
/**
 * The dialog to return to after the redirect.
 * @typedef {{name: 'approve' | 'delete' | 'email' | 'single password' | 'ways'} | {name: 'lost phone' | 'unlink',
 *   account: string, uid: number} | GiveUp} Task
 */

/**
 * Purpose describes why the app redirects to the identity provider.
 * @typedef {object} Purpose
 * @property {Sent.SignIn} [signIn] set to sign in a new device
 * @property {string} [invited] the account that a personal invite names
 * @property {Task} [task] set to reauthenticate a device that is already signed in
 * @property {boolean} [links] whether the proof links the account to SSO
 * @property {boolean} [fresh] whether the provider must prompt for credentials even if it has a session
 * @property {boolean} [repeated] whether this is a retry, after the first code was used up without a response
 */
/**
 * The state of one redirect. from is the URL that the app had before it.
 * @typedef {Purpose & {state: string, verifier: string, device: string, from: string}} Trip
 */

// The sessionStorage key for the state of an SSO redirect, so that only the tab that started it can finish it.
export const TRIP = 'provider trip';
// The localStorage key that is set once an SSO account has signed in with this browser.
const USED = 'provider used';

/**
 * noteUnlinked records for the next sign-in screen whether this browser's user has a password account. role is empty
 * for an SSO account.
 * @param {'' | 'guest' | 'member'} role
 */
export function noteUnlinked(role) {
  if (!role || providerKnowsBrowser()) localStorage.setItem(USED, '1');
  localStorage.setItem('unlinked', role);
}

export const lastUnlinked = () => localStorage.getItem('unlinked');

export const providerName = () => state.hello.policy.providerName || 'your company';

// providerKnowsBrowser reports whether the browser may still have a session at the identity provider. That session
// outlives Parley's, and a different user may be at the screen by now.
export const providerKnowsBrowser = () => Boolean(localStorage.getItem(USED)) || lastUnlinked() === '';

/**
 * withSignOutLink appends a link to the provider's sign-out page, if it has one. It sends the request only to this
 * origin, because the provider redirects back here and the response's cookie is needed then.
 * @param {HTMLElement} node
 */
export function withSignOutLink(node) {
  /** @param {string} href */
  const link = (href) => el('a', { href, target: '_blank', rel: 'noreferrer' }, `Sign out of ${providerName()}`);
  fetch('/api/signout', { method: 'POST' })
    .then((response) => response.json())
    .then((/** @type {{address?: string}} */ { address }) => address && node.append(' ', link(address)))
    .catch(() => {});
  return node;
}

/** @param {Purpose & {from?: string}} purpose */
export async function leaveForProvider(purpose) {
  const from = purpose.from ?? location.pathname + location.search + location.hash;
  const { providerPage } = state.hello.policy;
  // The identity provider redirects back only to the cluster's main address (providerPage). A page there can't read
  // this origin's storage, so the sign-in must start there too.
  if (providerPage && providerPage !== location.origin) {
    return (theDialog().open ? showDialog : showCard)(
      'Open Parley at its main address',
      `Signing in with ${providerName()} only works there.`,
      el('p', el('a', { href: providerPage + from }, providerPage)),
      !theDialog().open && textButton('Back', () => location.reload()),
    );
  }
  // Make the identity provider prompt for credentials if it may still have another user's session. Also do so when
  // approving a terminal, which needs a recent authentication and would otherwise take a second redirect.
  const fresh = purpose.fresh ?? (providerKnowsBrowser() || from.startsWith('/approve'));
  /** @type {Trip} */
  const trip = {
    ...purpose,
    from,
    state: base64url(randomBytes(32)),
    verifier: base64url(randomBytes(32)),
    device: state.device,
  };
  const challenge = base64url(await crypto.subtle.digest('SHA-256', utf8(trip.verifier)));
  const answer = await request('POST', '/api/provider', { state: trip.state, challenge, fresh });
  if (answer.code) throw new Refusal(answer.code, answer);
  sessionStorage.setItem(TRIP, JSON.stringify(trip));
  location[location.pathname === '/signin' ? 'replace' : 'assign'](answer.address);
}
