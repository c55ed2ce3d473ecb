// Revoking a password, device or token also stops what its holder may have created or learned: scheduled messages are
// held, webhooks and bots are paused, and invites and the email address are removed. The dialogs list these beforehand
// and let the user keep them.

/** @import { Child, Classes } from '../../lib/dom.js' */
/** @import { Stopped } from './stopped.js' */
import { checkbox, el, fill, formDialog, isolated, offerCancel } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { state } from '../../lib/state.js';
import { watchCancel } from '../../net/sender.js';
import { tryBelongings } from './belongings.js';
import { KIND, findStopped, namesOf, select } from './stopped.js';

// The bits of a command's keep field. They must match chat.Keep on the server.
const [KEEP_CREATED, KEEP_ADDRESS] = [1, 2];

// These must match chat.RevocationEvent on the server.
const [ON_SIGN_OUT, ON_NEW_PASSWORD] = [1, 2];

/**
 * describeCreated lists what a revocation stops, unless the user keeps it.
 * @param {Received.Stop[] | undefined} atRisk
 * @param {boolean} endsInvites whether the user's choice also decides about the account's invites
 */
function describeCreated(atRisk, endsInvites) {
  if (!atRisk) return ['Any scheduled messages, webhooks and bots of this account may be stopped.'];
  const working = atRisk.filter((s) => !s.again);
  /** @type {(kind: number, text: (stops: Received.Stop[]) => string) => string} */
  const say = (kind, text) => (select(working, kind).length > 0 ? text(select(working, kind)) : '');
  return [
    say(KIND.device, (s) => `These devices were signed in from it, and will be signed out too: ${namesOf(s)}.`),
    say(KIND.scheduled, ([s]) => `${count(s.count, 'scheduled item')} will be held for review.`),
    say(KIND.hook, (s) => `These webhooks will be paused: ${namesOf(s)}.`),
    say(KIND.bot, (s) => `These bots will be paused: ${namesOf(s)}.`),
    say(KIND.passkey, (s) => `These passkeys will be removed: ${namesOf(s)}.`),
    endsInvites ? say(KIND.invite, (s) => `${count(s.length, 'invite')} will be revoked.`) : '',
    endsInvites ? say(KIND.reset, (s) => `${count(s.length, 'reset link')} will be revoked.`) : '',
  ].filter(Boolean);
}

/**
 * @typedef {object} Scope
 * @property {string} [device] the ID of the only device that is signed out
 * @property {boolean} [resetsFactors] whether the passkeys are removed in any case, so that they need no mention
 */

// A Revocation is the part of a dialog that lists what else will stop. Nothing is kept unless the user asks for that.
export class Revocation {
  element = el('div.revocation');
  #keepCreated = checkbox('Keep these working, because no one else had access', 'keepCreated');
  #keepAddress = checkbox('', 'keepAddress');
  #name;
  #isOwn;
  #what;
  #isRelevant;
  /** @type {Received.Belongings | undefined} */
  belongings;
  /** @type {Promise<boolean>} resolves once the list is shown, to whether anything is in it */
  listed;

  /**
   * @param {string} name the account's name
   * @param {'password' | 'access' | 'reset'} what a new password always revokes invites, and if an administrator sets
   *   it, also the email address. The review after a reset link has no checkboxes, and keeps the address
   * @param {Scope} [scope]
   */
  constructor(name, what, { device, resetsFactors } = {}) {
    this.#isRelevant = (/** @type {Received.Stop} */ stop) => !resetsFactors || stop.kind !== KIND.passkey;
    this.#name = name;
    this.#what = what;
    this.#isOwn = name === state.me.name;
    this.#keepAddress.children[0].toggleAttribute('checked', what === 'reset');
    this.listed = this.#list(device);
  }

  get #asksAboutAddress() {
    return this.#what !== (this.#isOwn ? 'reset' : 'password');
  }

  /** @param {string} [device] */
  async #list(device) {
    const what = this.#what;
    const [isPassword, isReview] = [what === 'password', what === 'reset'];
    this.belongings = await tryBelongings(this.#name, { event: isPassword ? ON_NEW_PASSWORD : ON_SIGN_OUT, device });
    const atRisk = this.belongings?.atRisk.filter(this.#isRelevant);
    const address = this.#asksAboutAddress && select(atRisk ?? [], KIND.address)[0]?.name;
    const lines = describeCreated(atRisk, !isPassword);
    const links = isPassword ? select(atRisk ?? [], KIND.invite).length : 0;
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
      links > 0 && el('p', `This revokes ${count(links, 'active invite')}. You can create replacements afterwards.`),
    );
    return lines.length > 0 || Boolean(address);
  }

  /**
   * run revokes the access, and returns what has stopped as a result.
   * @param {(keep: {keep?: number}) => Promise<Received.Reply | Received.Reply[]>} give sends the commands, with
   *   these additional fields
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
    const stopped = await findStopped(this.#name, ...[await give(keep ? { keep } : {})].flat());
    return { ...stopped, stops: stopped.stops.filter(this.#isRelevant) };
  }
}

/**
 * confirmRevocation asks the user to confirm revoking a device or token.
 * @param {{name: string, title: string, text: Child, label: string, style?: Classes} & Scope} question
 * @param {(revocation: Revocation) => unknown} action
 */
export function confirmRevocation({ name, title, text, label, style = '.danger', ...scope }, action) {
  const revocation = new Revocation(name, 'access', scope);
  formDialog(title, [el('p', text), revocation.element], label, () => action(revocation), style);
  offerCancel();
}
