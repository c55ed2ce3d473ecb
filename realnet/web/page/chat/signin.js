// Sign-up and password sign-in. The other authentication methods are in parts/signin.

/** @import { Child, Values } from '../lib/dom.js' */
import { base64 } from '../lib/bytes.js';
import { $, button, el, errorLine, field, fill, form, inputOf, showError, textFields } from '../lib/dom.js';
import { forgetVisit, sleep, state, teamName } from '../lib/state.js';
import { request } from '../net/connection.js';
import { Refusal, explain } from '../net/refusals.js';
import { clearNotifications } from './installed.js';
import { inviteCode, personalCode } from './invite.js';
import { signingIn } from './on_demand.js';
import { isAccountName, propose, signupNames } from './people_signup.js';

/**
 * Flow is the state and callbacks of one sign-in, which may span several screens ("cards").
 * @typedef {object} Flow
 * @property {() => unknown} back shows the first screen
 * @property {(reply: Received.Reply, call: Sent.Call) => unknown} done
 * @property {(error: Refusal, call: Sent.Call) => unknown} [refused] handles an error, which is otherwise thrown
 * @property {() => Promise<unknown>} [again] obtains a new proof, for methods whose proof a rejected attempt uses up
 * @property {(proposal: string) => unknown} [askForName] asks for the name of a new account that the identity provider
 *   has approved
 * @property {boolean} [inDoubt] set by openDevice if an attempt got no response and may have been applied
 */

// PROVED is the localStorage key for the time when this device last authenticated with more than a password, or
// reauthenticated. The value is empty if it never has.
export const PROVED = 'proved';
// RECOVERED is the localStorage key that is set after a sign-in with a recovery code, until the user dismisses the
// reminder.
export const RECOVERED = 'recovered';
// INVITED is the localStorage key that is set after joining with a link that may have been emailed, until the user has
// answered whether its address is theirs.
export const INVITED = 'invited';
// JOINED is the sessionStorage key that is set after a sign-up with an invite, until the first conversation has opened.
export const JOINED = 'joined';
// WAS_RESET is the localStorage key that is set after a sign-in with a reset link, until the user has reviewed the
// account.
export const WAS_RESET = 'was reset';
const NEEDS_MORE = ['E_CODE_NEEDED', 'E_FACTOR_NEEDED', 'E_COMPANY_SIGN_IN', 'E_LINK_NEEDED'];
const LINK_CHECK_MS = 3000;

// deviceLabel returns the name under which this device is listed, such as "Firefox on Linux".
export function deviceLabel() {
  /** @param {string[]} names */
  const find = (names) => names.find((name) => navigator.userAgent.includes(name));
  const system = find(['Android', 'iPhone', 'iPad', 'Windows', 'Mac', 'Linux']);
  return (
    (find(['Firefox', 'Edg', 'Chrome', 'Safari']) ?? 'a browser').replace('Edg', 'Edge') +
    (system ? ` on ${system}` : '')
  );
}

// refreshPolicy refetches the cluster's policy, which may have changed since the tab was opened.
export async function refreshPolicy() {
  const session = await request('GET', '/api/session').catch(() => null);
  if (session) state.hello.policy = session.hello.policy;
}

/**
 * newPasswordField creates a field for a new password, with a hint that states the minimum length.
 * @param {string} name
 */
export function newPasswordField(name, more = '', label = 'New password') {
  const rule = () => [
    state.hello.policy.minPassword > 1 && `At least ${state.hello.policy.minPassword} characters. `,
    more,
  ];
  const hint = el('span', rule());
  if (state.online) refreshPolicy().then(() => fill(hint, rule()));
  return field(label, name, { type: 'password', autocomplete: 'new-password' }, hint);
}

/**
 * isDeadLink reports whether the servers say that a link no longer works. Without a quick and definite response it
 * returns false, and using the link reports any error.
 * @param {'join' | 'reset' | 'rescue'} kind
 * @param {string} code
 */
export function isDeadLink(kind, code, name = '') {
  async function ask() {
    const bytes = Uint8Array.from(atob(code.replaceAll('-', '+').replaceAll('_', '/')), (c) => c.charCodeAt(0));
    const hash = base64(new Uint8Array(await crypto.subtle.digest('SHA-256', bytes)));
    return (await request('POST', '/api/link', { kind, name, hash })).code?.startsWith('E_NO_SUCH_');
  }
  return Promise.race([ask(), sleep(LINK_CHECK_MS)]).then(Boolean, () => false);
}

/** @param {string} text */
function wholeCode(text) {
  const code = inviteCode(text);
  if (!code) throw new Error('This invite is invalid or incomplete. Make sure you copied all of it.');
  return code;
}

/**
 * openPersonalInvite leaves the sign-up form if a personal invite is pasted, because such an invite is for an existing
 * account.
 * @param {Event} event
 */
function openPersonalInvite(event) {
  const code = personalCode(inputOf(event).value);
  if (code) location.assign(`/reset#${code}/welcome`);
}

/** @param {string} title @param {Child} text @param {Child[]} content */
export function showCard(title, text, ...content) {
  $('app').hidden = true;
  $('signin').hidden = false;
  document.title = 'Parley';
  fill(
    $('signin'),
    el(
      'div.card',
      el('img', { src: '/icon.svg', alt: '', width: 40, height: 40 }),
      el('h1', title),
      el('p.hint', text),
      errorLine(),
      content,
    ),
  );
  (
    textFields($('signin')).find((input) => !input.value) ??
    /** @type {HTMLElement | null} */ ($('signin').querySelector('button, a'))
  )?.focus();
}

/**
 * renderUnsent renders the notice about unsent messages. Their texts are shown only on request, because someone else
 * may now be at the screen. They must be viewable here, because a user whose account is gone can't sign in to recover
 * them.
 * @param {Line[]} unsent
 */
function renderUnsent(unsent) {
  const texts = el('div', { role: 'status' });
  return [
    el(
      'p.hint',
      'Some of your messages were not sent. After you sign in, you can resend or discard them. ',
      button(
        'Show messages',
        () =>
          fill(
            texts,
            unsent.map((line) => el('blockquote', line.text)),
          ),
        '.link',
      ),
    ),
    texts,
  ];
}

/**
 * openDevice makes one sign-in attempt, with any authentication method. It completes the flow, shows its next screen or
 * throws.
 * @param {Sent.Call} call
 * @param {Flow} flow
 * @returns {Promise<unknown>}
 */
export async function openDevice(call, flow) {
  const { inDoubt } = flow;
  flow.inDoubt = true;
  const reply = await request('POST', '/api/session', call);
  flow.inDoubt = inDoubt || reply.repeated || reply.class === 'CLASS_UNKNOWN';
  const { code } = reply;
  if (!code) {
    const typed = (call.login ?? call.signup ?? call.useReset)?.name;
    localStorage.setItem('name', reply.name || typed || reply.result?.label || '');
    localStorage.setItem(PROVED, call.way ? `${Date.now()}` : '');
    localStorage.setItem(RECOVERED, call.way === 'WAY_RECOVERY_CODE' ? '1' : '');
    const isReset = call.useReset || (call.signIn?.code && call.way !== 'WAY_RESCUE');
    localStorage.setItem(WAS_RESET, isReset ? '1' : '');
    if (call.signup?.invite || call.signIn?.code) sessionStorage.setItem(JOINED, '1');
    const usedLink = call.signup?.invite || call.useReset || call.signIn?.code;
    if (usedLink && state.hello.policy.mail) localStorage.setItem(INVITED, '1');
    return flow.done(reply, call);
  }
  const who = call.login ?? call.signIn;
  if (who && !who.takeover && (code === 'E_LOGGED_IN_ELSEWHERE' || code === 'E_TOO_MANY_DEVICES')) {
    const card = $('signin').firstChild;
    return (await signingIn()).askToTakeOver(
      reply,
      () => {
        who.takeover = true;
        return (
          flow.again?.() ??
          openDevice(call, flow).catch((error) => {
            // The one-time code expired while the user was deciding whether to sign out the other device, so show its
            // form again.
            if (error.field === 'code') textFields(fill($('signin'), card))[0].select();
            throw error;
          })
        );
      },
      flow.back,
    );
  }
  if (code === 'E_NAME_NEEDED' && flow.askForName) return flow.askForName(reply.result?.label ?? '');
  if (NEEDS_MORE.includes(code) && !call.signIn) return (await signingIn()).showStep(reply, call, flow);
  if (code === 'E_SHORT_PASSWORD') await refreshPolicy();
  const error = new Refusal(code, reply);
  if (flow.inDoubt && call.signup)
    throw new Error(`${error.message} Your account may have been created, so try signing in later.`);
  return flow.refused?.(error, call) ?? Promise.reject(error);
}

/**
 * signIn shows the sign-in screen and resolves once the browser has a session. After a forced sign-out, why is the
 * reason and unsent contains the unsent messages.
 * @param {Line[]} unsent
 */
export function signIn(why = '', unsent = []) {
  clearNotifications();
  forgetVisit();
  const { policy } = state.hello;
  const team = teamName() === 'Parley' ? 'Parley' : `${teamName()} on Parley`;
  let invite = location.pathname === '/join' && location.hash ? `/join${location.hash}` : '';
  const lastName = localStorage.getItem('name') ?? '';
  let resolve = () => {};
  /** @type {Promise<void>} */
  const promise = new Promise((done) => {
    resolve = done;
  });
  if (location.pathname === '/join') {
    // Pasting another invite into the address bar changes only the URL fragment.
    const reload = () => location.reload();
    addEventListener('hashchange', reload);
    promise.then(() => removeEventListener('hashchange', reload));
  }

  /** @param {boolean} isNew */
  const passwordField = (isNew) =>
    !policy.openAuth &&
    (isNew
      ? newPasswordField('password', '', 'Password')
      : field('Password', 'password', { type: 'password', autocomplete: 'current-password' }));

  /** @param {'signup' | 'login'} kind @param {Values} values @param {Sent.Signup} [more] */
  function submit(kind, { name, password }, more) {
    const who = { name: name.trim(), label: deviceLabel(), ...more };
    return openDevice(kind === 'signup' ? { signup: who, password } : { login: who, password }, {
      back: () => showFirst(kind === 'signup'),
      done: resolve,
    });
  }

  const passkeyButton = () =>
    policy.passkeys &&
    button('Sign in with a passkey', async () =>
      (await signingIn()).signInWithPasskey({ back: () => showFirst(false), done: resolve }),
    );
  const backToChoice = () =>
    state.hello.policy.providerPage &&
    el(
      'p.hint',
      button('Back', () => showFirst(Boolean(invite)), '.link'),
    );

  function showSignup() {
    const cutOff = Boolean(invite) && !inviteCode(invite);
    const names = signupNames();
    const all = [
      names.fields,
      passwordField(true),
      (cutOff || (policy.inviteOnly && !invite)) &&
        field(
          'Invite',
          'code',
          { oninput: openPersonalInvite },
          cutOff
            ? 'This link is incomplete. Paste the whole link here.'
            : 'You need an invite to join. Paste the link that an administrator sent you. Whoever runs the server can create one with parleyd invite.',
        ),
    ];
    showCard(
      'Create your account',
      invite ? `You are invited to ${team}.` : `Join ${team}.`,
      form(all, 'Create account', ({ code = invite, password }) =>
        names
          .create((name) => submit('signup', { name, password }, code ? { invite: wholeCode(code) } : {}))
          .catch(askForInvite),
      ),
      el('p.hint', 'Already have an account? ', button('Sign in', showLogin, '.link')),
      backToChoice(),
    );
  }

  /**
   * askForInvite adds the missing field if the server needs an invite although its policy didn't say so.
   * @param {Refusal} error
   */
  function askForInvite(error) {
    if (error.code === 'E_INVITE_NEEDED' && !policy.inviteOnly) {
      policy.inviteOnly = true;
      showSignup();
    }
    throw error;
  }

  /** @param {Values} values */
  function logIn(values) {
    const name = values.name.trim();
    if (isAccountName(name) || (policy.mail && /^\S+@\S+\.\S+$/.test(name))) return submit('login', values);
    const example = propose(name.replace(/(.)@.*/, '$1')) || 'ada';
    const rest = policy.mail ? 'or your email address' : 'rather than your display name or email address';
    throw Object.assign(new Error(`Sign in with your account name, such as ${example}, ${rest}.`), { field: 'name' });
  }

  function showLogin() {
    const label = policy.mail ? 'Account name or email address' : 'Account name';
    const fields = [
      field(label, 'name', { autocomplete: 'username', maxLength: 254, value: lastName }),
      passwordField(false),
    ];
    showCard(
      'Sign in',
      why || `Welcome ${lastName && 'back '}to ${teamName()}.`,
      form(fields, 'Sign in', logIn),
      passkeyButton(),
      !policy.openAuth &&
        el(
          'p.hint',
          button('Forgot your password?', async () => (await signingIn()).showForgotten(showLogin), '.link'),
        ),
      unsent.length > 0 && renderUnsent(unsent),
      !policy.closedRegistration &&
        el(
          'p.hint',
          'New here? ',
          policy.inviteOnly && 'You need an invite. ',
          button('Create an account', showSignup, '.link'),
        ),
      backToChoice(),
    );
  }

  /** @param {boolean} isNew @returns {unknown} */
  function showFirst(isNew) {
    const usePassword = isNew ? showSignup : showLogin;
    if (!state.hello.policy.providerPage) return usePassword();
    return signingIn().then(
      (loaded) =>
        loaded.showChoice(
          invite ? 'Create your account' : 'Sign in',
          why || `${invite ? 'You are invited' : 'Welcome'} to ${team}.`,
          () => ({ signIn: { label: deviceLabel(), code: invite && wholeCode(invite) } }),
          usePassword,
          !invite && passkeyButton(),
          unsent.length > 0 && renderUnsent(unsent),
        ),
      (error) => {
        usePassword();
        showError(error);
      },
    );
  }

  /** @param {string} code the error that signing up would return */
  function refuseInvite(code) {
    invite = '';
    showCard(
      'This invite no longer works',
      [explain(code), policy.contact && [' Contact: ', el('bdi', policy.contact)]],
      el(
        'p.hint',
        'Already have an account? ',
        button('Sign in', () => showFirst(false), '.link'),
      ),
    );
  }

  async function begin() {
    const code = inviteCode(invite);
    if (code && policy.closedRegistration && !policy.providerPage) return refuseInvite('E_REGISTRATION_CLOSED');
    if (code && (await isDeadLink('join', code))) return refuseInvite('E_NO_SUCH_INVITE');
    return showFirst(
      !policy.closedRegistration && Boolean(invite || !(why || lastName || policy.inviteOnly || policy.providerPage)),
    );
  }

  // Preload the passkey code, because Safari shows the passkey prompt only shortly after a click.
  if (policy.passkeys) signingIn().catch(() => {});
  begin();
  return promise;
}
