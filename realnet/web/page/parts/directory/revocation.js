// Revoking a password, device or token also stops what its holder may have created or learned: scheduled messages are
// held, webhooks and bots are paused, and invites and the email address are removed. The dialogs list these beforehand
// and let the user keep them. From feature level 13 the servers do the rest. Below it, the web app does what it can.

/** @import { Child, Classes } from '../../lib/dom.js' */
/** @import { Stopped } from './stopped.js' */
import { supports } from '../../lib/capabilities.js';
import { checkbox, el, fill, formDialog, isolated, offerCancel } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { runNow, watchCancel } from '../../net/sender.js';
import { hookNames, nameList, tryBelongings } from './belongings.js';
import { findStopped } from './stopped.js';

// The bits of a command's keep field. They must match chat.Keep on the server.
const [KEEP_CREATED, KEEP_ADDRESS] = [1, 2];

/**
 * holdScheduled holds an account's scheduled messages for review, and returns their number. Call it after revoking the
 * compromised credential, when an intruder can no longer schedule anything.
 * @param {string} name
 */
export async function holdScheduled(name) {
  const { result } = await runNow({ holdScheduled: { name } }).catch((error) => {
    throw new Error(`The change was saved, but scheduled messages may still be sent. ${error.message}`);
  });
  return result?.discarded ?? 0;
}

/**
 * revokeInvites revokes the invites that an account has created. Like holdScheduled, call it after the revocation.
 * @param {string} name
 */
async function revokeInvites(name) {
  if (!state.me.admin) return; // only administrators have invites, or can revoke another account's access
  try {
    const { open, personal } = (await askNow({ listInvites: {} })).invites;
    for (const { hash } of [...open, ...personal].filter(({ by }) => by === name))
      await runNow({ revokeInvite: { hash: hash ?? '' } });
  } catch {
    throw new Error(`The change was saved, but the invites of ${name} may still work. Revoke them under Invites.`);
  }
}

/**
 * addressOnOlderServer returns the address that an account has added, if the server's preview doesn't include it.
 * @param {string} name
 */
async function addressOnOlderServer(name) {
  if (name === state.me.name) return state.me.linked ? '' : (await askNow({ showEmail: {} })).email.address;
  const [account] = (await askNow({ listAccounts: { from: name } })).accounts.accounts;
  return account?.name === name && !account.linked ? account.email : '';
}

/**
 * addressAtRisk returns the account's email address, unless the user confirmed it on this device.
 * @param {string} name
 * @param {Received.Belongings | undefined} b
 */
async function addressAtRisk(name, b) {
  if (!b || !supports('revocationPreview'))
    return state.hello.policy.mail ? addressOnOlderServer(name).catch(() => '') : '';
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
  const pauses = supports('pauses');
  return [
    supports('revocationPreview')
      ? b.scheduled > 0 && `${count(b.scheduled, 'scheduled item')} will be held for review.`
      : 'Any scheduled messages will be held for review.',
    pauses && hooks.length > 0 && `These webhooks will be paused: ${hookNames(hooks)}.`,
    pauses && bots.length > 0 && `These bots will be paused: ${nameList(bots)}.`,
    endsInvites && b.invites.length > 0 && `${count(b.invites.length, 'invite')} will be revoked.`,
    pauses && endsInvites && b.resetLinks > 0 && `${count(b.resetLinks, 'reset link')} will be revoked.`,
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
  if (!supports('pauses')) return [];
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
    const address = (this.#address = this.#asksAboutAddress ? await addressAtRisk(this.#name, b) : '');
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
    const isAutomatic = supports('pauses');
    const keep = Number(keepsCreated) * KEEP_CREATED + Number(keepsAddress) * KEEP_ADDRESS;
    await give(isAutomatic && keep ? { keep } : {});
    const stopped = await findStopped(this.#name, keepsCreated ? undefined : this.#before);
    if (this.#what === 'password') stopped.notes.push(...describeLostPasskeys(this.#name, stopped.lostPasskeys ?? 0));
    // A failure from here on is reported with the result, because the access has been revoked.
    const note = (/** @type {Error} */ error) => void stopped.notes.push(error.message);
    if (!isAutomatic && !keepsCreated) stopped.held = (await holdScheduled(this.#name).catch(note)) ?? 0;
    if (!keepsCreated || this.#what === 'password') await this.#endInvites(isAutomatic, stopped.notes).catch(note);
    if (this.#asksAboutAddress && !keepsAddress) await this.#removeAddress(isAutomatic, stopped.notes).catch(note);
    return stopped;
  }

  /** @param {boolean} isAutomatic @param {string[]} notes */
  async #endInvites(isAutomatic, notes) {
    const { invites = [], resetLinks = 0 } = this.#before ?? {};
    // A new password revokes invites and reset links at every level.
    if (!isAutomatic && this.#what !== 'password') {
      await revokeInvites(this.#name);
      if (resetLinks > 0)
        notes.push(
          `Reset links that ${this.#name} created may work until they expire. To revoke them now, change the password of ${this.#name}.`,
        );
    }
    if (invites.length > 0)
      notes.push(
        `${count(invites.length, 'invite was', 'invites were')} revoked. You can create new ones under Invites.`,
      );
  }

  /** @param {boolean} isAutomatic @param {string[]} notes */
  async #removeAddress(isAutomatic, notes) {
    // An intruder may have added an address while the dialog was open.
    if (!isAutomatic)
      this.#address = (await addressAtRisk(this.#name, await tryBelongings(this.#name))) || this.#address;
    if (!this.#address) return;
    const address = isolated(this.#address);
    if (!isAutomatic)
      await runNow({ removeEmail: this.#isOwn ? {} : { name: this.#name } }).catch(() => {
        throw new Error(
          `${address} could not be removed. Check it ${this.#isOwn ? 'in Settings > Email' : 'under Accounts'}.`,
        );
      });
    notes.push(
      this.#isOwn
        ? `${address} was removed from your account. If it is yours, add it again in Settings > Email.`
        : `${address} was removed from the account. ${this.#name} can add it again in Settings > Email.`,
    );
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
