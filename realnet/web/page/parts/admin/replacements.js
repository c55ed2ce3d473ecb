// Offers equivalent replacements for the invites that were revoked or have lost a room, because someone who has lost
// access may know their links.

import { button, el, field, fill, inputOf } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { state } from '../../lib/state.js';
import { runNow } from '../../net/sender.js';
import { drawCode, duration, nanoseconds, sharingHint } from './elements.js';

const HOUR_NS = 3600e9;

/** @param {Received.Stop} stop */
function renderInvite({ invite, room: lostRoom, needsMember }) {
  const { by, uses, admins, guests, leftNs, rooms, address, account } = /** @type {Received.OpenInvite} */ (invite);
  // An invite that still had uses for both administrators and members is replaced by one for members.
  const admin = admins === uses;
  const people = address || count(uses, guests ? 'guest' : admin ? 'administrator' : 'member');
  const terms = { lifeNs: nanoseconds(Math.ceil(leftNs / HOUR_NS)), rooms, ...(guests ? { guest: true } : { admin }) };
  /** @returns {Promise<void>} */
  async function replace() {
    if (address) {
      await runNow({ mailInvite: account ? { address, name: account, lifeNs: terms.lifeNs } : { address, ...terms } });
      fill(item, el('span.words', { role: 'status', tabIndex: -1 }, `Sending a new invite to ${address}.`));
      return item.querySelector('span')?.focus();
    }
    const { code, hash } = await drawCode();
    await runNow({ createInvite: { hash, uses, ...terms } });
    const link = field(
      `New invite for ${people}`,
      'link',
      { value: `${state.url}/join#${code}`, readOnly: true, onfocus: (event) => inputOf(event).select() },
      sharingHint(state.url),
    );
    return fill(item, link).querySelector('input')?.focus();
  }
  const details = [
    `Created by ${by || 'an operator'}`,
    `had ${duration(leftNs / 1e6)} left`,
    rooms && `for ${rooms.replaceAll(',', ', ')}`,
    lostRoom && `still works, but no longer leads to ${lostRoom}`,
    needsMember && 'only an administrator in these rooms can replace it',
  ];
  const item = el(
    'li.hook',
    el('span.words', el('b', `For ${people}`), ' ', el('small', details.filter(Boolean).join(' · '))),
    !needsMember && button('Create a replacement', replace),
  );
  return item;
}

/** @param {Received.Stop[]} stops */
export const renderReplacements = (stops) =>
  el(
    'section.belongings',
    el('h3', stops.every((s) => s.room) ? 'Changed invites' : 'Revoked invites'),
    el('p.hint', 'Someone who has lost access may know these links. Anyone who has not joined yet needs a new one.'),
    el('ul.hooks', stops.map(renderInvite)),
  );
