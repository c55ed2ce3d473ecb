// Leaving for the company's provider, by OpenID Connect with PKCE. provider_return.js takes the answer.

import { utf8 } from '../../lib/bytes.js';
import { el, theDialog } from '../../lib/dom.js';
import { state } from '../../lib/state.js';
import { request } from '../../net/connection.js';
import { Refusal } from '../../net/refusals.js';
import { showCard } from '../../chat/signin.js';
import { base64url, randomBytes, showDialog, textButton } from './elements.js';

/**
 * @typedef {{name: 'give up', why: string, address: string}} GiveUp
 *   address may hold an invite, so it must stay in this tab, like a trip's from
 */
/**
 * @typedef {{name: 'approve' | 'delete' | 'email' | 'single password' | 'ways'} | {name: 'lost phone' | 'unlink',
 *   account: string, uid: number} | GiveUp} Task a dialog to return to
 */

/**
 * @typedef {object} Purpose why the page leaves
 * @property {Sent.SignIn} [signIn] to open a device
 * @property {string} [invited] the account that a personal invite names
 * @property {Task} [task] or to give a proof on the device that is signed in
 * @property {boolean} [links] that proof links the account
 * @property {boolean} [fresh] the provider is to ask who signs in, even if it knows the browser
 * @property {boolean} [repeated] the code of the first trip was spent without an answer
 */
/**
 * @typedef {Purpose & {state: string, verifier: string, device: string, from: string}} Trip
 *   from: the address that the page had
 */

export const TRIP = 'provider trip'; // in sessionStorage, so only this tab can finish it
const USED = 'provider used'; // in localStorage, once a company account was signed in here

/**
 * noteUnlinked tells the next sign-in card that this browser's person has an account with a password.
 * @param {'' | 'guest' | 'member'} role
 */
export function noteUnlinked(role) {
  if (!role || providerKnowsBrowser()) localStorage.setItem(USED, '1');
  localStorage.setItem('unlinked', role);
}

export const lastUnlinked = () => localStorage.getItem('unlinked');

export const providerName = () => state.hello.policy.providerName || 'your company';

// The provider's session outlasts ours, however that has ended. The person at the screen may be another one by now.
export const providerKnowsBrowser = () => Boolean(localStorage.getItem(USED)) || lastUnlinked() === '';

/**
 * withSignOutLink adds a link to an element, if the provider has a page for signing out. It asks only this origin,
 * because the provider returns here, and the cookie of the answer is needed then.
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
  // the provider returns only there, where this origin's storage cannot be read
  if (providerPage && providerPage !== location.origin) {
    return (theDialog().open ? showDialog : showCard)(
      'Open Parley at its main address',
      `Signing in with ${providerName()} only works there.`,
      el('p', el('a', { href: providerPage + from }, providerPage)),
      !theDialog().open && textButton('Back', () => location.reload()),
    );
  }
  // An approval needs a fresh proof, which would otherwise take a second trip.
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
