// Caches the user groups. They are fetched after the first screen, and again when the feed reports a change. Their
// dialogs are in parts/directory/usergroup_dialogs.js.

import { emit, firstScreen, on, state } from '../lib/state.js';
import { ask } from '../net/connection.js';
import { mentionedNames } from './markup.js';

/** @typedef {Received.UserGroup} UserGroup */

/**
 * The user groups by lower-case name.
 * @type {Map<string, UserGroup>}
 */
const userGroups = new Map();
/**
 * The member count of each conversation, tracked only for a guest.
 * @type {Map<number, number>}
 */
const sizes = new Map();
let readsBegun = 0;
// The ordinal of the fetch whose result is in userGroups, so that an older fetch that finishes late can't overwrite it.
let readTaken = 0;
let isDue = false;
let isReading = false;

/** @param {string} name */
export const userGroupOf = (name) => userGroups.get(name.toLowerCase());

export const allUserGroups = () => [...userGroups.values()];

// userGroupNames returns the user groups' names in lower case, as typedNames needs them. A name typed in lower case
// means the group, even if it is also a user's display name.
export const userGroupNames = () => [...userGroups.keys()];

/** @param {string} text */
export const userGroupsIn = (text) => mentionedNames(text, userGroupOf).flatMap((name) => userGroups.get(name) ?? []);

/** @param {UserGroup[]} all */
export function takeUserGroups(all) {
  userGroups.clear();
  for (const group of all) userGroups.set(group.name.toLowerCase(), group);
  emit('userGroups');
}

export async function readUserGroups(query = ask) {
  const mine = ++readsBegun;
  /** @type {UserGroup[]} */
  const all = [];
  for (let more = true; more;) {
    const page = (await query({ listUserGroups: { after: all.at(-1)?.name } })).userGroups;
    all.push(...page.list);
    ({ more } = page);
  }
  if (mine < readTaken) return;
  readTaken = mine;
  takeUserGroups(all);
}

// refresh refetches the user groups if they are stale. Hidden tabs wait, because a change reaches all tabs at once.
// After a failure, the next connection retries.
async function refresh() {
  await firstScreen;
  if (!isDue || isReading || document.hidden) return;
  isDue = false;
  isReading = true;
  await readUserGroups().catch(() => {});
  isReading = false;
  refresh();
}

function readSoon() {
  isDue = true;
  refresh();
}

on('online', readSoon);
on('userGroupsChanged', readSoon);
// A guest sees only the user groups of users in the same rooms, so refetch when a room's membership changes.
on('changed', (c) => {
  const size = state.me.guest ? c.members : 0;
  if (size !== (sizes.get(c.id) ?? 0)) readSoon();
  sizes.set(c.id, size);
});
document.addEventListener('visibilitychange', refresh);
