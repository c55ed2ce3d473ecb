// The administrator's view of each account's authentication methods ("ways"), and the actions for a user who is locked
// out.

/** @import { Task } from './provider.js' */
import { button, confirm, el } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { state } from '../../lib/state.js';
import { runNow } from '../../net/sender.js';
import { checkSame } from '../../chat/namesake.js';
import { directory } from '../../chat/people.js';
import { needFreshProof, runFresh } from './fresh.js';
import { providerName } from './provider.js';

/** @typedef {Received.Account} Account */

/**
 * waysOf describes an account's authentication methods. It returns an empty string for an account with only a password.
 * @param {Account} a
 */
export const waysOf = (a) =>
  [
    a.linked && `SSO${a.outsideRules ? ' outside the allowed domains and groups' : ''}`,
    a.app && 'authenticator app',
    a.passkeys && count(a.passkeys, 'passkey'),
  ]
    .filter(Boolean)
    .join(', ');

/** @param {Account} a */
const isActive = (a) => !a.bot && !a.unclaimed && !a.suspended;

/** isUnlinked reports whether an account has yet to be linked to the SSO provider. @param {Account} a */
export const isUnlinked = (a) => isActive(a) && !a.linked && !a.guest;

/** @param {Account} a */
export const hasOnlyPassword = (a) => isActive(a) && !waysOf(a);

/** @param {Account} a @param {() => unknown} offboard @param {() => unknown} offerReset */
export function renderWays(a, offboard, offerReset) {
  const { name, uid } = a;
  const isOther = uid !== state.me.uid;
  return [
    a.removed &&
      !a.suspended &&
      isOther &&
      el(
        'div.caution.parts',
        el(
          'p',
          `${name} was signed out because ${providerName()} no longer confirms their account. If they have left, offboard them. Otherwise, they can sign in again.`,
        ),
        el('div.buttons', button(`Offboard ${name}`, offboard, '.primary')),
      ),
    a.inDoubt && renderDoubt(a),
    waysOf(a) &&
      el(
        'ul.ways',
        el(
          'li',
          el('p', el('b', 'Signs in with'), ' ', el('small', waysOf(a))),
          isOther &&
            (a.linked
              ? button('Unlink', () => confirmUnlink(name, uid, offerReset))
              : button('Reset 2FA', () => helpWithLostPhone(name, uid))),
        ),
      ),
    state.hello.policy.providerRequired &&
      isUnlinked(a) &&
      el(
        'p.hint',
        `${name} has not linked an SSO account. They can link one from a device that is still signed in, or with a reset link.`,
      ),
  ];
}

/** @param {Account} a */
function renderDoubt({ name, uid, devices }) {
  async function signOut() {
    const { confirmRevocation, showStopped } = await directory();
    const text = `They can sign in again once ${providerName()} allows it.`;
    confirmRevocation({ name, title: `Sign out ${name}?`, text, label: 'Sign out' }, async (revocation) => {
      await checkSame(name, uid);
      const stopped = await revocation.run((keep) => runNow({ endDevices: { name, all: true, ...keep } }));
      showStopped(`${name} was signed out.`, stopped);
    });
  }
  return el(
    'div.caution.parts',
    el('p', `${providerName()} is not confirming ${name}’s account. The provider may be down, or they may have left.`),
    devices > 0 && uid !== state.me.uid && el('div.buttons', button(`Sign out ${name}`, signOut, '.primary')),
  );
}

/** @param {string} name @param {number} uid */
export async function helpWithLostPhone(name, uid) {
  /** @type {Task} */
  const task = { name: 'lost phone', account: name, uid };
  await needFreshProof(task);
  const text = [
    el('b', `First confirm in person or on a call that the request came from ${name}.`),
    ' This signs out all their devices and removes their authenticator app, passkeys and recovery codes. ',
    state.hello.policy.factorRequired
      ? 'Anyone who has their password can then set up new ones.'
      : 'They can then sign in with just their password.',
  ];
  const { confirmRevocation, showStopped } = await directory();
  confirmRevocation(
    { name, title: `Reset 2FA for ${name}?`, text, label: 'Sign out and reset', resetsFactors: true },
    async (revocation) => {
      await checkSame(name, uid);
      const stopped = await revocation.run(async (keep) => {
        const signOut = () => runNow({ endDevices: { name, all: true, ...keep } });
        // Sign out all devices before the reset, so that the lost phone can't add a new second factor.
        const first = await signOut();
        await runFresh({ resetFactors: { name } }, null, task);
        // Sign out again, because the lost phone's passkey could still sign in until the reset.
        return [first, await signOut()];
      });
      showStopped(`${name} was signed out, and their 2FA was reset.`, stopped);
    },
  );
}

/** @param {string} name @param {number} uid @param {() => unknown} [offerReset] */
export function confirmUnlink(name, uid, offerReset) {
  confirm(
    `Unlink ${name}?`,
    `${name} will be signed out and will need a reset link to set a password or link another SSO account. Their scheduled messages will be held, and their webhooks and bots will be paused.`,
    'Unlink',
    async () => {
      const { findStopped, showStopped } = await directory();
      await checkSame(name, uid);
      const reply = await runFresh({ unlink: { name } }, null, { name: 'unlink', account: name, uid });
      showStopped(`${name} was unlinked and needs a reset link.`, await findStopped(name, reply), {
        next: offerReset,
      });
    },
  );
}
