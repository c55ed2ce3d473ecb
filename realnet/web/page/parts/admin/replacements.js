// Offers replacements for the shared invites that were revoked because a departing user may know their links.

import { button, el, field, fill, inputOf } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { state } from '../../lib/state.js';
import { runNow } from '../../net/sender.js';
import { drawCode, duration, nanoseconds, sharingHint } from './elements.js';

const HOUR_NS = 3600e9;

/** @param {Received.OpenInvite} invite */
function renderInvite({ by, uses, admins, guests, leftNs }) {
  // An invite that still had uses for both administrators and members is replaced by one for members.
  const admin = admins === uses;
  const people = count(uses, guests ? 'guest' : admin ? 'administrator' : 'member');
  const hours = Math.ceil(leftNs / HOUR_NS);
  async function replace() {
    const { code, hash } = await drawCode();
    await runNow({
      createInvite: { hash, uses, lifeNs: nanoseconds(hours), ...(guests ? { guest: true } : { admin }) },
    });
    const link = field(
      `New invite for ${people}`,
      'link',
      { value: `${state.url}/join#${code}`, readOnly: true, onfocus: (event) => inputOf(event).select() },
      sharingHint(state.url),
    );
    fill(item, link).querySelector('input')?.focus();
  }
  const item = el(
    'li.hook',
    el(
      'span.words',
      el('b', `For ${people}`),
      ' ',
      el('small', `Created by ${by || 'an operator'} · had ${duration(leftNs / 1e6)} left`),
    ),
    button('Create a replacement', replace),
  );
  return item;
}

/** @param {Received.OpenInvite[]} invites @param {string} name the departing user's name */
export const renderReplacements = (invites, name) =>
  invites.length > 0 &&
  el(
    'section.belongings',
    el('h3', 'Revoked invites'),
    el('p.hint', `${name} may know these links. Anyone who has not joined yet needs a new one.`),
    el('ul.hooks', invites.map(renderInvite)),
  );
