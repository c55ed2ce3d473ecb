// Revoking a password, device or token also stops what its holder may have created or learned: scheduled messages are
// held, webhooks and bots are paused, and invites and the email address are removed. The dialogs list these beforehand
// and let the user keep them.

/** @import { Child, Classes } from '../../lib/dom.js' */
/** @import { Stopped } from './stopped.js' */
import { checkbox, el, fill, formDialog, isolated, offerCancel } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { state } from '../../lib/state.js';
import { watchCancel } from '../../net/sender.js';
import { hookNames, nameList, tryBelongings } from './belongings.js';
import { findStopped } from './stopped.js';

// The bits of a command's keep field. They must match chat.Keep on the server.
const [KEEP_CREATED, KEEP_ADDRESS] = [1, 2];

/**
 * addressAtRisk returns the account's email address, unless the user confirmed it on this device.
 * @param {string} name
 * @param {Received.Belongings | undefined} b
 */
function addressAtRisk(name, b) {
  if (!b) return '';
  const device = Array.from(atob(b.addressDevice ?? ''), (c) => c.charCodeAt(0).toString(16).padStart(2, '0')).join('');
  return name === state.me.name && device === state.device ? '' : b.address;
}

/**
 * describeCreated lists what a revocation stops.
 * @param {Received.Belongings | undefined} b
 * @param {boolean} endsInvites whether the user's choice also decides about the account's invites
 */
function describeCreated(b, endsInvites) {
  if (!b) return ['Any scheduled messages, webhooks and bots of this account will be stopped.'];
  const hooks = b.hooks.filter((hook) => !hook.paused);
  const bots = b.bots.filter((bot) => !b.pausedBots?.includes(bot));
  return [
    b.scheduled > 0 && `${count(b.scheduled, 'scheduled item')} will be held for review.`,
    hooks.length > 0 && `These webhooks will be paused: ${hookNames(hooks)}.`,
    bots.length > 0 && `These bots will be paused: ${nameList(bots)}.`,
    endsInvites && b.invites.length > 0 && `${count(b.invites.length, 'invite')} will be revoked.`,
    endsInvites && b.resetLinks > 0 && `${count(b.resetLinks, 'reset link')} will be revoked.`,
  ].filter((line) => typeof line === 'string');
}

/**
 * describePasskeys says what happens to an account's passkeys, which sign in without the password.
 * @param {number | undefined} passkeys
 * @param {'password' | 'access' | 'reset'} what
 * @param {boolean} isOwn
 */
function describePasskeys(passkeys, what, isOwn) {
  if (!passkeys || what === 'access') return [];
  if (what === 'reset') return [`You will be asked to check your ${count(passkeys, 'passkey')}.`];
  return isOwn
    ? ['Your passkeys will be removed, except those that were last added or used on this device.']
    : [`${count(passkeys, 'passkey')} will be removed.`];
}

/** @param {string} name @param {number} lost */
function describeLostPasskeys(name, lost) {
  if (lost <= 0) return [];
  const remedy =
    name === state.me.name
      ? 'You can add them again in Settings > Sign-in methods.'
      : `If ${name} has no authenticator app or recovery code, also reset their 2FA under Reset password.`;
  return [`${count(lost, 'passkey was', 'passkeys were')} removed. ${remedy}`];
}

// A Revocation is the part of a dialog that lists what else will stop. Nothing is kept unless the user asks for that.
export class Revocation {
  element = el('div.revocation');
  #keepCreated = checkbox('Keep these working, because no one else had access', 'keepCreated');
  #keepAddress = checkbox('', 'keepAddress');
  #name;
  #isOwn;
  #what;
  /** @type {Received.Belongings | undefined} */
  #before;
  #address = '';
  /** @type {Promise<boolean>} resolves once the list is shown, to whether anything is in it */
  listed;

  /**
   * @param {string} name the account's name
   * @param {'password' | 'access' | 'reset'} what a new password always revokes invites, and if an administrator sets
   *   it, also the email address. The review after a reset link has no checkboxes, and keeps the address
   */
  constructor(name, what) {
    this.#name = name;
    this.#what = what;
    this.#isOwn = name === state.me.name;
    this.#keepAddress.children[0].toggleAttribute('checked', what === 'reset');
    this.listed = this.#list();
  }

  get #asksAboutAddress() {
    return this.#what !== (this.#isOwn ? 'reset' : 'password');
  }

  async #list() {
    const what = this.#what;
    const [isPassword, isReview] = [what === 'password', what === 'reset'];
    const b = (this.#before = await tryBelongings(this.#name));
    const address = (this.#address = this.#asksAboutAddress ? addressAtRisk(this.#name, b) : '');
    const lines = [...describeCreated(b, !isPassword), ...describePasskeys(b?.passkeys, what, this.#isOwn)];
    this.#keepAddress.append(this.#isOwn ? 'Keep this address, because it is mine' : 'Keep this address');
    /** @type {(texts: string[], choice: Child) => Child} */
    const section = (texts, choice) =>
      texts.length > 0 && [
        el(
          'ul.consequences',
          texts.map((text) => el('li', text)),
        ),
        choice,
      ];
    fill(
      this.element,
      section(lines, !isReview && this.#keepCreated),
      section(
        address ? [`The email address ${isolated(address)} will be removed, because it can reset the password.`] : [],
        this.#keepAddress,
      ),
    );
    return lines.length > 0 || Boolean(address);
  }

  /**
   * run revokes the access, and returns what has stopped as a result.
   * @param {(keep: {keep?: number}) => Promise<unknown>} give sends the command, with these additional fields
   * @returns {Promise<Stopped>}
   */
  async run(give) {
    const checkCancel = watchCancel();
    await this.listed;
    checkCancel();
    const [keepsCreated, keepsAddress] = [this.#keepCreated, this.#keepAddress].map((box) =>
      Boolean(box.querySelector('input')?.checked),
    );
    const keep = Number(keepsCreated) * KEEP_CREATED + Number(keepsAddress) * KEEP_ADDRESS;
    await give(keep ? { keep } : {});
    const stopped = await findStopped(this.#name, keepsCreated ? undefined : this.#before);
    if (this.#what === 'password') stopped.notes.push(...describeLostPasskeys(this.#name, stopped.lostPasskeys ?? 0));
    const invites = this.#before?.invites.length ?? 0;
    if (invites > 0 && (!keepsCreated || this.#what === 'password'))
      stopped.notes.push(
        `${count(invites, 'invite was', 'invites were')} revoked. You can create new ones under Invites.`,
      );
    if (this.#address && !keepsAddress) stopped.notes.push(this.#describeRemovedAddress());
    return stopped;
  }

  #describeRemovedAddress() {
    const address = isolated(this.#address);
    return this.#isOwn
      ? `${address} was removed from your account. If it is yours, add it again in Settings > Email.`
      : `${address} was removed from the account. ${this.#name} can add it again in Settings > Email.`;
  }
}

/**
 * confirmRevocation asks the user to confirm revoking a device or token.
 * @param {{name: string, title: string, text: Child, label: string, style?: Classes}} question
 * @param {(revocation: Revocation) => unknown} action
 */
export function confirmRevocation({ name, title, text, label, style = '.danger' }, action) {
  const revocation = new Revocation(name, 'access');
  formDialog(title, [el('p', text), revocation.element], label, () => action(revocation), style);
  offerCancel();
}
