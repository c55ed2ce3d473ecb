// Describes how a change to an account affects its "belongings": the rooms, webhooks, bots and invites that it owns.

import { el, isolated } from '../../lib/dom.js';
import { count } from '../../lib/numbers.js';
import { state } from '../../lib/state.js';
import { askNow } from '../../net/connection.js';
import { personOf, titleOf } from '../../chat/people.js';
import { refreshPolicy } from '../../chat/signin.js';

const MOST_NAMES = 20;

/** @param {string[]} names */
export const nameList = (names) =>
  names.slice(0, MOST_NAMES).join(', ') + (names.length > MOST_NAMES ? ` and ${names.length - MOST_NAMES} more` : '');

/** @param {{name: string, roomName: string}[]} hooks */
export const hookNames = (hooks) =>
  nameList(hooks.map((hook) => `${hook.name} in ${titleOf({ name: hook.roomName })}`));

/**
 * nameAfterDeletion says whether a deleted account's name can be used again.
 * @param {string} subject such as "Its name"
 */
export function nameAfterDeletion(subject) {
  const { inviteOnly, closedRegistration } = state.hello.policy;
  return inviteOnly || closedRegistration
    ? `${subject} stays reserved until an administrator releases it.`
    : `${subject} will become available.`;
}

/**
 * tryBelongings fetches the rooms, webhooks, bots and invites that an account owns. It returns undefined if the
 * request fails, so no change may depend on its result.
 * @param {string} name
 * @param {Sent.ListBelongings} [preview] selects the revocation whose effect atRisk lists
 */
export async function tryBelongings(name, preview) {
  // Also refresh the cluster's policy, because stepsElsewhere reads the SSO provider and support contact from it.
  const [reply] = await Promise.all([
    askNow({ listBelongings: { name, ...preview } }).catch(() => undefined),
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

/** @typedef {'demote' | 'guest' | 'suspend' | 'delete' | 'erase'} Change */

/** @param {Received.Belongings} b @param {Change} change */
function describeHooks(b, change) {
  if (b.hooks.length === 0) return '';
  const hooks = hookNames(b.hooks);
  const deletes = change === 'delete' || change === 'erase';
  if (change === 'suspend')
    return `These webhooks will stop until ${b.name} is reactivated or someone takes them over: ${hooks}.`;
  if (deletes && b.suspended)
    return `These webhooks will be revoked permanently unless someone takes them over first: ${hooks}.`;
  if (change !== 'demote')
    return `These webhooks will be paused until someone resumes them or gets new URLs: ${hooks}.`;
  return b.suspended ? '' : `These webhooks will keep working with the same URLs: ${hooks}.`;
}

/** @param {Received.Belongings} b @param {Change} change @param {string} who */
function describeBots(b, change, who) {
  if (b.bots.length === 0) return '';
  const [lead, bots] = [`${who} received these bots’ tokens`, nameList(b.bots)];
  return {
    demote: `${lead}: ${bots}. Those that can read more than ${b.name} will be paused.`,
    guest: `${lead}, so the bots will be paused: ${bots}.`,
    suspend: `${lead}, so the bots will be paused until ${b.name} is reactivated or you resume them: ${bots}.`,
    delete: `${lead}, so the bots will stop until an administrator gives them new tokens: ${bots}.`,
  }[change === 'erase' ? 'delete' : change];
}

/** @param {Received.Belongings | undefined} b @param {Change} change */
export function renderConsequences(b, change) {
  if (!b) return null;
  const deletes = change === 'delete' || change === 'erase';
  const [who, is] = b.uid === state.me.uid ? ['You', 'are'] : [b.name, 'is'];
  const rooms = nameList(b.rooms.filter((r) => r.owners.length === 0).map(titleOf));
  const lines = [
    b.lastAdmin &&
      `${who} ${is} the last administrator. Without an administrator, no one receives warnings or reports. Make someone else an administrator first.`,
    describeHooks(b, change),
    rooms && change !== 'demote' && `These rooms have no other owner: ${rooms}.`,
    describeBots(b, change, who),
    b.admin &&
      b.otherBots.length > 0 &&
      `There is no record of who received these bots’ tokens: ${nameList(b.otherBots)}.`,
    deletes && b.userGroups.length > 0 && `This removes the account from these user groups: ${nameList(b.userGroups)}.`,
    b.invites.length > 0 && `This revokes ${count(b.invites.length, 'invite')}.`,
    change === 'erase' &&
      b.sharedInvites.length > 0 &&
      `This revokes ${count(b.sharedInvites.length, 'shared invite')} that ${b.name} may know. You can create new ones under Invites.`,
    b.resetLinks > 0 && `This revokes ${count(b.resetLinks, 'reset link')}.`,
    deletes && b.groups > 0 && `This closes ${count(b.groups, 'group DM')}, which the other members can still read.`,
    change === 'erase' && b.reports > 0 && `This closes ${count(b.reports, 'open report')}.`,
    ...stepsElsewhere(b, change !== 'demote' && change !== 'guest' && b.uid !== state.me.uid),
  ].filter(Boolean);
  return (
    lines.length > 0 &&
    el(
      'ul.consequences',
      lines.map((line) => el('li', line)),
    )
  );
}
