// Signing up and signing in.

/** @import { Child, Values } from '../lib/dom.js' */
import { $, button, checkbox, el, errorLine, field, fill, form, textFields } from '../lib/dom.js';
import { state, teamName } from '../lib/state.js';
import { request } from '../net/connection.js';
import { Refusal, explain } from '../net/refusals.js';
import { clearNotifications } from './installed.js';
import { inviteCode } from './invite.js';
import { directory } from './people.js';
import { isAccountName, propose, signupNames } from './people_signup.js';
import { dateAndTime } from './text.js';

// deviceLabel is what the account's other devices are told of this one.
export function deviceLabel() {
  /** @param {string[]} names */
  const find = (names) => names.find((name) => navigator.userAgent.includes(name));
  const system = find(['Android', 'iPhone', 'iPad', 'Windows', 'Mac', 'Linux']);
  return (find(['Firefox', 'Edg', 'Chrome', 'Safari']) ?? 'a browser').replace('Edg', 'Edge') + (system ? ` on ${system}` : '');
}

// refreshPolicy is for a page that may have been open since before a setting was changed.
export async function refreshPolicy() {
  const session = await request('GET', '/api/session').catch(() => null);
  if (session) state.hello.policy = session.hello.policy;
}

/** newPasswordField names the least length. @param {string} name */
export function newPasswordField(name, more = '', label = 'New password') {
  const rule = () => [state.hello.policy.minPassword > 1 && `At least ${state.hello.policy.minPassword} characters. `, more];
  const hint = el('span', rule());
  if (state.online) refreshPolicy().then(() => fill(hint, rule()));
  return field(label, name, { type: 'password', autocomplete: 'new-password' }, hint);
}

/** @param {string} text */
function wholeCode(text) {
  const code = inviteCode(text);
  if (!code) throw new Error('The invite is damaged or cut off. Copy all of it.');
  return code;
}

/** @param {string} title @param {Child} text @param {Child[]} content */
export function showCard(title, text, ...content) {
  $('app').hidden = true;
  $('signin').hidden = false;
  document.title = 'Parley';
  fill($('signin'), el('div.card', el('img', { src: '/icon.svg', alt: '', width: 40, height: 40 }), el('h1', title), el('p.hint', text), errorLine(), content));
  (textFields($('signin')).find((input) => !input.value) ?? $('signin').querySelector('button'))?.focus();
}

/** renderUnsent shows the texts only on request, as somebody else may be at the screen by now. An account that has ended cannot come back for them. @param {Line[]} unsent */
function renderUnsent(unsent) {
  const texts = el('div', { role: 'status' });
  return [el('p.hint', 'Not all of your messages were sent. When you are back, you can send them again or discard them. ',
    button('Show them', () => fill(texts, unsent.map((line) => el('blockquote', line.text))), '.link')), texts];
}

/**
 * signIn returns when the browser has a device. why and unsent are for a page that was signed out.
 * @param {Line[]} unsent
 */
export function signIn(why = '', unsent = []) {
  clearNotifications();
  const { policy } = state.hello;
  const team = teamName() === 'Parley' ? 'Parley' : `${teamName()} on Parley`;
  const invite = location.pathname === '/join' && location.hash ? `/join${location.hash}` : '';
  const lastName = localStorage.getItem('name') ?? '';
  let resolve = () => {};
  /** @type {Promise<void>} */
  const promise = new Promise((done) => { resolve = done; });

  /** @param {boolean} isNew */
  const passwordField = (isNew) => !policy.openAuth
    && (isNew ? newPasswordField('password', '', 'Password') : field('Password', 'password', { type: 'password', autocomplete: 'current-password' }));

  /** @param {'signup' | 'login'} kind @param {Values} values @param {Sent.Signup & Sent.Login} [more] */
  async function submit(kind, { name, password }, more) {
    /** @type {Sent.Signup & Sent.Login} */
    const who = { name: name.trim(), label: deviceLabel(), ...more };
    const reply = await request('POST', '/api/session', kind === 'signup' ? { signup: who, password } : { login: who, password });
    if (reply.code === 'E_LOGGED_IN_ELSEWHERE' && reply.result) return showTakeover({ name, password }, reply.result);
    if (reply.code === 'E_TOO_MANY_DEVICES' && !who.takeover) return showTooManyDevices({ name, password });
    const inDoubt = reply.class === 'CLASS_UNKNOWN' || (reply.repeated && reply.code);
    if (inDoubt && kind === 'signup') throw new Error(`${explain(reply.code, reply)} The account may have been made: try to sign in later.`);
    if (reply.code === 'E_SHORT_PASSWORD') await refreshPolicy();
    if (reply.code) throw new Refusal(reply.code, reply);
    localStorage.setItem('name', name.trim());
    resolve();
  }

  function showSignup() {
    const cutOff = Boolean(invite) && !inviteCode(invite);
    const names = signupNames();
    const all = [names.fields, passwordField(true), (cutOff || (policy.inviteOnly && !invite)) &&
      field('Invite', 'code', {}, cutOff ? 'The link is cut off. Paste all of its lines here.' : 'Paste what an administrator has sent you.')];
    showCard('Create your account', invite ? `You are invited to ${team}.` : `Join ${team}.`,
      form(all, 'Create account', ({ code = invite, password }) => names.create((name) => submit('signup', { name, password }, code ? { invite: wholeCode(code) } : {}))),
      el('p.hint', 'Been here before? ', button('Sign in', showLogin, '.link')));
  }

  /** @param {Values} values */
  function logIn(values) {
    if (isAccountName(values.name.trim())) return submit('login', values);
    throw Object.assign(new Error(`Sign in with your account name, such as ${propose(values.name) || 'ada'}, and not with your display name.`), { field: 'name' });
  }

  function showLogin() {
    const fields = [field('Account name', 'name', { autocomplete: 'username', maxLength: 64, value: lastName }), passwordField(false)];
    showCard('Sign in', why || `Welcome back to ${teamName()}.`, form(fields, 'Sign in', logIn),
      !policy.openAuth && el('p.hint', button('Forgot your password?', async () => (await directory()).showForgotten(showLogin), '.link')),
      unsent.length > 0 && renderUnsent(unsent),
      !policy.closedRegistration && el('p.hint', 'New here? ', button('Create an account', showSignup, '.link')));
  }

  /** @param {Values} values @param {Received.Result} other */
  function showTakeover(values, { label, since }) {
    const offer = checkbox('Allow several devices from now on (needs an administrator)', 'several');
    showCard('You are signed in elsewhere',
      ['This cluster allows one device at a time. Signing in here ends your session on ', el('bdi', label || 'another device'), `, open since ${dateAndTime(since)}.`],
      form(offer, 'Sign in here', ({ several = '' }) => {
        sessionStorage.setItem('several', several);
        return submit('login', values, { takeover: true });
      }),
      el('p.hint', button('Back', showLogin, '.link')));
  }

  /** @param {Values} values */
  function showTooManyDevices(values) {
    showCard('You have too many devices', 'A browser counts until it signs out, even a private window that was closed. Signing in here signs out the device that was idle longest.',
      form([], 'Sign in here', () => submit('login', values, { takeover: true })), el('p.hint', button('Back', showLogin, '.link')));
  }

  if (policy.closedRegistration || (!invite && (why || lastName || policy.inviteOnly))) showLogin();
  else showSignup();
  return promise;
}
