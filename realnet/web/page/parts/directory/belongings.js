// Describes how a change to an account affects its "belongings": the rooms, webhooks, bots and invites that it owns.

import { supports } from '../../lib/capabilities.js';
import { el, isolated } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { personOf, titleOf } from '../../chat/people.js';
import { refreshPolicy } from '../../chat/signin.js';

const MOST_NAMES = 20;

/** @param {string[]} names */
const list = (names) =>
  names.slice(0, MOST_NAMES).join(', ') + (names.length > MOST_NAMES ? ` and ${names.length - MOST_NAMES} more` : '');

/**
 * tryBelongings fetches the rooms, webhooks, bots and invites that an account owns. It returns undefined if the server
 * is too old or the request fails, so no change may depend on its result.
 * @param {string} name
 */
export async function tryBelongings(name) {
  if (!supports('belongings')) return undefined;
  // Also refresh the cluster's policy, because stepsElsewhere reads the SSO provider and support contact from it.
  const [reply] = await Promise.all([
    askNow({ listBelongings: { name } }).catch(() => undefined),
    state.online && !personOf(name)?.bot && refreshPolicy(),
  ]);
  return reply?.belongings;
}

/**
 * stepsElsewhere returns the manual follow-up steps that changing the account doesn't cover, such as removing the user
 * at the identity provider.
 * @param {Received.Belongings} b
 * @param {boolean} shutsOut
 */
export function stepsElsewhere(b, shutsOut) {
  const { contact, providerPage, providerName } = state.hello.policy;
  const p = personOf(b.name);
  return p?.bot
    ? []
    : [
        shutsOut &&
          providerPage &&
          !p?.guest &&
          `Remove ${b.name} at ${providerName || 'your provider'} too. Otherwise, they may be able to create a new account through SSO under a different name.`,
        b.admin &&
          contact &&
          `People who cannot sign in are told to contact “${isolated(contact)}”. If that is ${b.name}, change “Support contact” in Administration > Settings.`,
      ].filter(Boolean);
}

/** @param {Received.Belongings | undefined} b @param {'demote' | 'suspend' | 'delete' | 'erase'} change */
export function renderConsequences(b, change) {
  if (!b) return null;
  const deletes = change === 'delete' || change === 'erase';
  const [who, is] = b.uid === state.me.uid ? ['You', 'are'] : [b.name, 'is'];
  const hooks = list(b.hooks.map((hook) => `${hook.name} in ${titleOf({ name: hook.roomName })}`));
  const rooms = list(b.rooms.filter((r) => r.owners.length === 0).map(titleOf));
  const lines = [
    b.lastAdmin &&
      `${who} ${is} the last administrator. Without an administrator, no one receives warnings or reports. Make someone else an administrator first.`,
    hooks &&
      change === 'suspend' &&
      `These webhooks will stop until ${who} ${is} reactivated${supports('webhookTakeover') ? ' or someone takes them over' : ''}: ${hooks}.`,
    hooks &&
      deletes &&
      b.suspended &&
      `These webhooks will be revoked permanently${supports('webhookTakeover') ? ' unless someone takes them over first' : ''}: ${hooks}.`,
    hooks && change !== 'suspend' && !b.suspended && `These webhooks will keep working with the same URLs: ${hooks}.`,
    rooms && change !== 'demote' && `These rooms have no other owner: ${rooms}.`,
    b.bots.length > 0 && `${who} received these bots’ tokens and can use them until they are revoked: ${list(b.bots)}.`,
    b.admin && b.otherBots.length > 0 && `There is no record of who received these bots’ tokens: ${list(b.otherBots)}.`,
    deletes && b.userGroups?.length > 0 && `This removes the account from these user groups: ${list(b.userGroups)}.`,
    b.invites.length > 0 && `This revokes ${count(b.invites.length, 'invite')}.`,
    b.resetLinks > 0 && `This revokes ${count(b.resetLinks, 'reset link')}.`,
    deletes && b.groups > 0 && `This closes ${count(b.groups, 'group DM')}, which the other members can still read.`,
    change === 'erase' && b.reports > 0 && `This closes ${count(b.reports, 'open report')}.`,
    ...stepsElsewhere(b, change !== 'demote' && b.uid !== state.me.uid),
  ].filter(Boolean);
  return (
    lines.length > 0 &&
    el(
      'ul.consequences',
      lines.map((line) => el('li', line)),
    )
  );
}
