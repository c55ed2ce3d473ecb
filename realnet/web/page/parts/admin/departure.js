// Helpers for suspending, demoting or offboarding a user: how the user could regain access, and who takes over their
// rooms.

import { checkbox, el, field } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { runNow } from '../../net/sender.js';
import { personOf } from '../../chat/people.js';

/**
 * waysBack lists the ways in which a user could rejoin. The shared invites are revoked in any case, and the
 * administrator can select others. Call the returned close function after the change.
 * @param {Received.Belongings} b
 */
export async function waysBack({ name, sharedInvites: shared }) {
  const [reply, settings] = await Promise.all([askNow({ listInvites: {} }), askNow({ listSettings: {} })]).catch(
    () => [],
  );
  const { bot } = personOf(name) ?? {};
  const open = bot ? [] : (reply?.invites.open ?? []);
  const others = open.filter((v) => v.by !== name && !shared.some(({ hash }) => hash === v.hash));
  const describe = (/** @type {Received.OpenInvite} */ v) =>
    `the invite from ${v.by || 'an operator'}${v.address && ` to ${v.address}`}, with ${count(v.uses, 'use')} left`;
  const boxes = others.map((v) => checkbox(`Revoke ${describe(v)}`, 'invite'));
  const hints = [
    ...shared.map((v) => `This revokes ${describe(v)}, because ${name} may know its link.`),
    shared.length > 0 && 'You can create a replacement afterwards.',
    (!reply || others.length > 0) && `If ${name} has seen another invite, they could rejoin under another name.`,
    settings?.settings.settings.some((s) => s.name === 'registration' && s.value === 'open') &&
      'Anyone can sign up without an invite. You can change this in Settings.',
  ].filter(Boolean);
  const matters = hints.length > 0 && !bot;
  return {
    node: matters ? el('section.belongings', el('h3', 'Ways to rejoin'), el('p.hint', hints.join(' ')), boxes) : '',
    async close() {
      const chosen = others.filter((_, i) => boxes[i].querySelector('input')?.checked);
      for (const { hash } of chosen)
        await runNow({ revokeInvite: { hash: hash ?? '' } }).catch((error) => {
          if (error.code !== 'E_NO_SUCH_INVITE') throw error; // the change itself revokes the user's own invites
        });
    },
  };
}

/** @param {Received.Belongings} b */
export const addressField = (b) =>
  state.hello.policy.providerPage &&
  !b.deleted &&
  field(
    'SSO email address to block',
    'refuse',
    { type: 'email', multiple: true, required: false },
    `Optional. This address cannot be used for a new account until ${b.name} is reactivated or deleted.`,
  );

/**
 * renderMembership shows which of a departing user's rooms the account that takes them over is a member of. That
 * account is named in an input field, and the text updates as the field changes.
 * @param {string} name the departing user's name
 * @param {HTMLInputElement | null} input
 */
export function renderMembership(name, input) {
  const node = el('p.hint', { role: 'status' });
  if (!input) return '';
  const named = () => input.value.normalize('NFKC').trim().replace(/^@/, '');
  const update = async () => {
    const to = named();
    node.textContent = '';
    const reply = await askNow({ listBelongings: { name, to } }).catch(() => undefined);
    if (!reply || to !== named()) return;
    /** @param {string} is @param {string[]} rooms */
    const say = (is, rooms) => (rooms.length > 0 ? `${to} ${is} a member of ${rooms.join(', ')}. ` : '');
    node.textContent = say('is', reply.belongings.withTo) + say('is not', reply.belongings.withoutTo);
  };
  input.addEventListener('input', update);
  update();
  return node;
}
